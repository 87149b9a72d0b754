# shellcheck shell=bash
# Sourced by run and release-check. `step NAME COMMAND...` times a command and stops the script if it fails.

export CARGO_INCREMENTAL=0
# A test that needs a missing kernel feature fails, instead of being skipped.
export SIGNALBOX_TEST_FORBID_SKIPS=1

timings=()
step() {
  local name=$1 start=$SECONDS status=0 line
  echo "==> $name"
  "${@:2}" || status=$?
  printf -v line '%5d s  %s' $((SECONDS - start)) "$name"
  if [ "$status" != 0 ]; then line+=" (failed)"; fi
  timings+=("$line")
  echo "<== $line"
  return "$status"
}

# `alongside FUNCTION COMMAND...` runs both at once, and fails if either does. The function's output comes last.
alongside() {
  local log pid status=0
  log=$(mktemp) || return
  "$1" >"$log" 2>&1 &
  pid=$!
  "${@:2}" || status=$?
  wait "$pid" || status=$?
  cat "$log"
  rm "$log"
  return "$status"
}

trap 'printf "%s\n" "" "${timings[@]}"; printf "%5d s  total\n" "$SECONDS"' EXIT

# A minimal toolchain lacks these components.
for component in rustfmt clippy; do
  cargo "${component/rustfmt/fmt}" --version >/dev/null 2>&1 || rustup component add "$component"
done
