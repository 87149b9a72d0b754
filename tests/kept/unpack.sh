#!/bin/sh
# Unpacks the archive on standard input into the current directory. Usage: unpack.sh TERRAFORM
# The files of an unfinished run have absolute paths, so those of the daemon that wrote them are replaced.
set -eu

tar -xz
{ read -r directory && read -r terraform; } <paths
find data/runs -name '*.json' -exec sed -i "s|$directory|$PWD|g; s|\"$terraform\"|\"$1\"|g" {} +
for link in data/runs/*/work; do
  if [ -L "$link" ]; then ln -sfn "$(readlink "$link" | sed "s|$directory|$PWD|")" "$link"; fi
done
