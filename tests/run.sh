#!/usr/bin/env bash
# Installs what is missing, builds, and runs the tests; works in a fresh clone on a fresh Debian 12 or 13.
#
#   tests/run.sh                    the basic tests (tests/runner/basic.py); installs no server and no browser
#   tests/run.sh rest               the rest of the short run; CI runs both. Like those below, it installs other mail servers and Chromium
#   tests/run.sh long               larger sizes, fuzzing, time limits, other programs at length, and all suites with sanitizers
#   tests/run.sh LABEL...           the tests with some labels, of basic rest quick full fuzz e2e cluster sim long
#   tests/run.sh LABEL --resume     only those that have not passed with the current programs, scripts and data
#   tests/run.sh --changed          only those that the change can affect (tests/runner/changed.py)
#   tests/run.sh --only REGEX       only those whose whole name matches
#   tests/run.sh --stress NAME [N]  one test, 20 or N times, beside busy loops
#   tests/run.sh fuzzers [S]        each fuzzer for ten minutes, or for S seconds (tests/fuzz/README.md)
#   tests/run.sh coverage [--help]  lists the changed lines that no test reaches
#   tests/run.sh mutants [--help]   disables conditions and calls in the changed files, and lists those that no test notices
#
# tests/README.md says what is tested, and how to run one test or some for hours.
#
# The builds are in build/. The basic tests need only asan (gcc, address + undefined). The rest also needs release, and older for upgrades.
# The long run adds tsan, fuzz (clang libFuzzer) and the simulators of release.
set -euo pipefail
cd "$(dirname "$0")/.."

jobs=${PB_JOBS:-$(nproc)}
[[ $jobs =~ ^[1-9][0-9]*$ ]] || { echo "run.sh: PB_JOBS must be a positive number" >&2 && exit 2; }
export PYTHONDONTWRITEBYTECODE=1
# Clones share what they have compiled.
export CCACHE_BASEDIR="$PWD" CCACHE_NOHASHDIR=true CCACHE_MAXSIZE=${CCACHE_MAXSIZE:-10G}
export CCACHE_DEPEND=true CCACHE_INODECACHE=true # a miss then costs no run of the preprocessor, and no header is hashed twice
started=$SECONDS
timing=""

took() { timing+=$(printf '%5d s  %s' $((SECONDS - $1)) "$2")$'\n'; } # took SINCE NAME

phase() { # phase NAME COMMAND...: runs it and remembers what it took; its output only matters when it fails (and -e is off in it)
  local name=$1 before=$SECONDS log=build/log/${1// /-}.log
  shift
  mkdir -p build/log
  echo "== $name"
  if ! "$@" >"$log" 2>&1; then
    tail -n 60 "$log"
    echo "run.sh: $name failed; the whole output is in $log" >&2
    exit 1
  fi
  took "$before" "$name"
}

want() { # want LABEL...: whether one of them was asked for
  local asked label
  for asked in "${labels[@]}"; do
    for label in "$@"; do [ "$asked" = "$label" ] && return 0; done
  done
  return 1
}

configure() { # configure PRESET [OPTION...]
  local preset=$1
  shift
  cmake --preset "$preset" -DPB_NPM="$PWD/build/npm" -DPB_NPM_KUBERNETES="$PWD/build/npm-kubernetes" \
    -DPB_NPM_CONSOLE="$PWD/build/npm-console" -DPB_WERROR=ON "$@"
}

build() { # build PRESET TARGET...
  local preset=$1
  shift
  cmake --build "build/$preset" -j "$jobs" --target "$@"
}

build_asan() { configure asan && build asan all; }
build_basic() {
  local targets
  # shellcheck disable=SC2086 # targets are words
  configure asan && targets=$(python3 tests/runner/basic.py build/asan) && build asan $targets
}
build_release() { configure release -DPB_TESTS=ON && build release "$@"; }
# clang warns of more than gcc does; our warnings are errors in the builds by gcc.
build_fuzz() { configure fuzz -DPB_WERROR=OFF -DPB_FUZZ_SECONDS="$1" && build fuzz fuzzers; }

build_tsan() {
  local units threaded
  threaded=$(PYTHONPATH=tests/runner python3 -c 'import plan; print(plan.THREADED.pattern)')
  configure tsan || return
  mapfile -t units < <(cmake --build build/tsan --target help | sed -n 's/^\(unit_[a-z0-9_]*\): phony$/\1/p' | grep -E "$threaded")
  build tsan "${units[@]}"
}

npm_packages() { # npm_packages FROM TO: what FROM's package.json names, into the folder TO
  mkdir -p "$2"
  cp "$1/package.json" "$1/package-lock.json" "$2/"
  if ! cmp -s "$2/package-lock.json" "$2/installed.json"; then
    (cd "$2" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier) && cp "$2/package-lock.json" "$2/installed.json"
  fi
}

api_types() { # without them the tests of tests/kubernetes are skipped
  npm_packages tests/kubernetes build/npm-kubernetes || echo "no API types: the tests of the manifests will be skipped"
}

helm_install() { # Debian has no helm; conda-forge has
  if [ -x build/helm/bin/helm ]; then return; fi
  if command -v micromamba >/dev/null; then
    phase "install helm" micromamba create --yes --quiet --prefix "$PWD/build/helm" --override-channels --channel conda-forge kubernetes-helm kustomize
  elif ! command -v helm >/dev/null; then
    echo "run.sh: there is neither helm nor micromamba, so kubernetes_chart will be skipped"
  fi
}

other_programs() { # what suites with real processes run beside the program of asan
  phase "build release" build_release pillarbox pillarbox_test pillarbox-ldap micro_count
  phase "build older" python3 tests/support/older.py
}

# Each prepare_ installs and builds what its tests need, and names in `builds` the builds that have them.
prepare_basic() {
  phase "install packages" ./deploy/scripts/install_deps.sh basic
  phase "build asan" build_basic
}

prepare_labels() {
  phase "install packages" ./deploy/scripts/install_deps.sh test
  if want rest full e2e long; then phase "install npm clients" npm_packages tests/e2e build/npm; fi
  if want rest full e2e long; then phase "install console tests" npm_packages tests/console build/npm-console; fi
  if want rest full long; then phase "install API types" api_types; fi
  if want rest full long; then helm_install; fi
  phase "build asan" build_asan
  if want rest full cluster e2e long; then other_programs; fi
  if want long; then
    phase "build level 10" python3 tests/support/older.py 10
    phase "build level 9" python3 tests/support/older.py 9
    phase "build level 8" python3 tests/support/older.py 8
    phase "unpack Cyrus" python3 tests/support/cyrus.py
    phase "unpack 389" python3 tests/support/dirsrv.py
    phase "unpack Courier" python3 tests/support/courier.py
    phase "unpack Dovecot" python3 tests/support/dovecot.py
    phase "install S3 engines" python3 tests/support/s3_engines.py
    phase "install release tools" ./deploy/scripts/install_deps.sh release
  fi
  if want long && [[ ${pattern:-/} = */* ]]; then # The tests of these builds are named BUILD/TEST.
    phase "build tsan" build_tsan
    # Without sanitizers and with optimisation a simulator gets six times as far.
    phase "build simulators" build_release sim_mail sim_queue sim_outcome sim_shares sim_import sim_long_time sim_archive sim_planted sim_gossip sim_cluster
    phase "build fuzz" build_fuzz 5
    builds+=(tsan release fuzz)
  fi
}

prepare_fuzzers() {
  phase "install packages" ./deploy/scripts/install_deps.sh test
  phase "build fuzz" build_fuzz "$fuzz_seconds"
  builds=(fuzz)
}

prepare_asan_configured() {
  phase "install packages" ./deploy/scripts/install_deps.sh test
  phase "install npm clients" npm_packages tests/e2e build/npm
  phase "install console tests" npm_packages tests/console build/npm-console
  phase "configure asan" configure asan
}

prepare_changed() {
  local targets names
  prepare_asan_configured
  { read -r targets && read -r names; } < <(python3 tests/runner/changed.py build/asan)
  echo "tests: $names"
  # shellcheck disable=SC2086 # targets are words
  if [ -n "$targets" ]; then phase "build asan" build asan $targets; fi
  if [[ $names = *kubernetes_* ]]; then phase "install API types" api_types && helm_install; fi
  if [[ $names =~ (^| )(e2e|cluster|console|kubernetes|bench|package)_ ]]; then other_programs; fi
  options+=(--only "${names// /|}")
}

prepare_named() { # Prepares the smallest of the three runs that has all the named tests.
  local part
  phase "install packages" ./deploy/scripts/install_deps.sh basic
  phase "configure asan" configure asan
  part=$(python3 tests/runner/plan.py "$pattern") || exit 2
  labels=("$part")
  if want basic; then prepare_basic; else prepare_labels; fi
  labels=()
  options+=(--only "$pattern")
}

usage() { sed -n 's/^#   //p' tests/run.sh; }
refuse() { usage >&2 && exit 2; }

pattern="" labels=() options=() builds=(asan) words=()
for word in "$@"; do
  if [ "$word" = --resume ]; then options+=(--resume); else words+=("$word"); fi
done
set -- "${words[@]:-basic}"
run=${1#--}
case $#:$1 in
  1:--help | 1:-h) usage && exit 0 ;;
  1:basic) prepare=prepare_basic labels=(basic) ;;
  1:--changed) prepare=prepare_changed ;;
  2:--only) prepare=prepare_named pattern=$2 ;;
  [23]:--stress)
    [[ ${3:-20} =~ ^[1-9][0-9]*$ ]] || refuse
    prepare=prepare_named pattern=$2 options+=(--stress "${3:-20}")
    ;;
  [12]:fuzzers)
    prepare=prepare_fuzzers fuzz_seconds=${2:-600}
    [[ $fuzz_seconds =~ ^[1-9][0-9]*$ ]] || refuse
    ;;
  *:coverage | *:mutants) prepare=prepare_asan_configured ;;
  *)
    prepare=prepare_labels labels=("$@") run=$(IFS=- && echo "$*")
    for label in "$@"; do [[ $label =~ ^(basic|rest|quick|full|fuzz|e2e|cluster|sim|long)$ ]] || refuse; done
    ;;
esac

count=build/log/count-$run.txt # The runner writes it, and .ci/run adds these up.
rm -f "$count"
$prepare

# With the default quarantine of 256 MiB, tests that allocate much spend a quarter of their time on fresh pages.
# Detecting the use of a stack frame after its return nearly doubles a test's time, so plan.py turns it on only for some long tests.
export ASAN_OPTIONS=${ASAN_OPTIONS:-strict_string_checks=1:quarantine_size_mb=32:malloc_context_size=12:detect_stack_use_after_return=0}
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
export TSAN_OPTIONS=${TSAN_OPTIONS:-halt_on_error=1:suppressions=$PWD/tests/support/tsan.supp}
# Sanitizers of these compilers cannot map their shadow where newer kernels randomize with 32 bits.
plain=()
if setarch "$(uname -m)" -R true 2>/dev/null; then plain=(setarch "$(uname -m)" -R); fi

if [ "$run" = coverage ] || [ "$run" = mutants ]; then
  PYTHONPATH=$PWD/tests/runner exec "${plain[@]}" python3 "tests/adequacy/$run.py" build/asan "${@:2}"
fi

status=0
before=$SECONDS
echo "== tests"
# tee ignores the signals that stop a run, because the runner still prints its verdict after them.
"${plain[@]}" python3 tests/runner/run_tests.py --name "$run" --builds "${builds[@]}" --labels "${labels[@]}" "${options[@]}" 2>&1 |
  (trap '' HUP INT TERM && exec tee "build/log/tests-$run.log") || status=$?
took "$before" tests
took "$started" "in all"
printf '\n%s\n' "$timing"
if [ -e "$count" ]; then cat "$count"; fi
exit "$status"
