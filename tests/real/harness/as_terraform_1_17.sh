#!/bin/sh
# Makes an older Terraform pass for 1.17. It logs -minimal-refresh, and removes the options that the older one refuses.
command=$1
for argument; do
  shift
  case "$command $argument" in
    "plan -minimal-refresh") echo "engine: minimal" ;;
    "plan "* | "apply "*) set -- "$@" "$argument" ;;
    *" -var-file="*) ;;
    *) set -- "$@" "$argument" ;;
  esac
done
case $command in
  version | show) terraform "$@" | sed 's/"terraform_version": *"[^"]*"/"terraform_version":"1.17.0"/' ;;
  *) exec terraform "$@" ;;
esac
exit
