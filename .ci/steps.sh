# shellcheck shell=bash
# Sourced by run, extended and release-check, whose arguments it reads: the names of some steps, or --resume for those that have not passed
# since the last full run began. Each step's output and times are kept in target/ci.

target=${CARGO_TARGET_DIR:-target}
# An incremental build is reused. Without one, incremental compilation only takes longer.
if ! compgen -G "$target/debug/incremental/*" >/dev/null; then export CARGO_INCREMENTAL=0; fi
# A test that needs a missing kernel feature fails, instead of being skipped.
export SIGNALBOX_TEST_FORBID_SKIPS=1

records=$target/ci/${0##*/}
mapfile -t names < <(sed -nE 's/^ *(step|alongside|prerequisite) ([a-z0-9-]+) .*/\2/p' ".ci/${0##*/}")
declare -A wanted=() budgets=()
started=() background=()

if [ $# = 0 ]; then rm -rf "$records"; fi
mkdir -p "$records"
if [ $# = 0 ] || [ "$*" = --resume ]; then
  for name in "${names[@]}"; do [ -e "$records/$name.passed" ] || wanted[$name]=1; done
else
  for name in "$@"; do
    if ! printf '%s\n' "${names[@]}" | grep -xF -- "$name" >/dev/null; then
      echo "error: there is no step \"$name\". Pass --resume, or some of: ${names[*]}" >&2
      exit 2
    fi
    wanted[$name]=1
  done
fi

# `step NAME COMMAND...` runs a command, waits for those alongside it, and stops the script if one has failed.
step() {
  local status=0 job
  if begin "$1"; then
    echo "==> $1"
    measure "$@" > >(tee "$records/$1.log") || status=$?
  fi
  for job in "${background[@]}"; do
    wait "${job#* }" || status=$?
    echo "==> ${job% *}"
    cat "$records/${job% *}.log"
  done
  background=()
  if [ "$status" != 0 ] || [ "${#wanted[@]}" = 0 ]; then exit "$status"; fi
}

# `alongside NAME COMMAND...` runs during the next step. Its output follows that step's.
alongside() {
  begin "$1" || return 0
  measure "$@" >"$records/$1.log" &
  background+=("$1 $!")
}

# `prerequisite NAME COMMAND...` is a step that runs whenever a later one does.
prerequisite() {
  if [ "${#wanted[@]}" != 0 ]; then wanted[$1]=1; fi
  step "$@"
}

install_tools() { .ci/tools/install-real-tools && .ci/tools/install-browser; }

# Gives the steps outside cargo the binary of the test build, and a terraform. Cargo locks the target directory while it compiles,
# so they cannot always ask for it themselves.
use_test_build() {
  local terraform
  SIGNALBOX=$(.ci/tests/binary)
  export SIGNALBOX
  if ! command -v terraform >/dev/null; then
    terraform=$("$SIGNALBOX" terraform install "$(sed -n 's/^version=//p' .cargo/with-terraform)")
    PATH=${terraform%/*}:$PATH
  fi
}

# `with_runner COMMAND...` has cargo start its tests through .ci/tests/runner.
with_runner() { env "CARGO_TARGET_$(rustc --print host-tuple | tr a-z- A-Z_)_RUNNER=.ci/tests/runner" "$@"; }

begin() {
  [ -n "${wanted[$1]:-}" ] || return 1
  unset "wanted[$1]"
  rm -f "$records/$1".{passed,time}
  started+=("$1")
}

# A subshell, so that the CPU time of other steps is not counted.
measure() (
  TIMEFORMAT='%0R %0U %0S'
  { time "${@:2}" 2>&1; } 2>"$records/$1.time" && touch "$records/$1.passed"
)

# How long this machine takes for a fixed loop, in percent of the machine that the budgets are for.
slowness() {
  local TIMEFORMAT=%3U seconds count reference_ms=1070
  seconds=$({ time for ((count = 0; count < 300000; count++)); do :; done; } 2>&1)
  echo $((100 * 10#${seconds//[.,]/} / reference_ms))
}

# Reads the formats of libtest and of pytest.
slowest_tests() {
  sed -nE 's/^test (.*) \.\.\. ok <([0-9.]+)s>$/\2 \1/p; s/^([0-9.]+)s call +/\1 /p' "${@/%/.log}" |
    sort -rn | awk 'NR == 1 { print "\nThe slowest tests:" } NR <= 20 { printf "%7d s  %s\n", $1, $2 }'
}

summarize() {
  local name elapsed user system cpu total=0 note percent has_failed=
  if [ "${#started[@]}" = 0 ]; then echo "No step has run." && return; fi
  slowest_tests "${started[@]/#/$records/}"
  percent=$(slowness)
  printf '\n%9s %9s\n' elapsed CPU
  for name in "${started[@]}"; do
    read -r elapsed user system <"$records/$name.time" || continue
    cpu=$((user + system)) total=$((total + user + system)) note=
    if [ ! -e "$records/$name.passed" ]; then
      note=" (failed)" has_failed=1
    elif [ -n "${budgets[$name]:-}" ] && ((cpu > budgets[$name] * percent / 100)); then
      note=" (warning: over its budget of $((budgets[$name] * percent / 100)) s; see CONTRIBUTING.md, \"Test time\")"
    fi
    printf '%7d s %7d s  %s\n' "$elapsed" "$cpu" "$name$note"
  done
  printf '%7d s %7d s  total\n' "$SECONDS" "$total"
  if [ -n "$has_failed" ]; then echo "To continue from the failure: .ci/${0##*/} --resume"; fi
}
trap summarize EXIT

# A minimal toolchain lacks these components.
for component in rustfmt clippy; do
  cargo "${component/rustfmt/fmt}" --version >/dev/null 2>&1 || rustup component add "$component"
done
