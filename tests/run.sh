#!/usr/bin/env bash
# Installs what is missing, builds, and runs the tests; works in a fresh clone on a fresh Debian 12 or 13.
#
#   tests/run.sh                  the short run, as CI does it
#   tests/run.sh long             the rest: larger sizes, fuzzing, other programs at length
#   tests/run.sh LABEL...         those with some labels, of quick full fuzz e2e cluster sim
#   tests/run.sh --changed        only those that the change can affect, in minutes (tests/support/changed.py)
#
# tests/README.md says what is tested, and how to run one test or some for hours.
#
# Builds, all below build/: asan (gcc, address + undefined), release (what the crash rounds kill and the micro-benchmarks count) and
# older (what upgrades begin with); for the long run tsan (the unit tests of what has threads, again), fuzz (clang libFuzzer) and the
# simulators of release.
#
# Then all tests run in one ctest, whose summary comes last. One that fails is run once more; what passes then is named as
# unsteady. A test that cannot run exits 77 and counts as skipped; with CI=true it counts as failed, but for kubernetes_chart.
set -euo pipefail
cd "$(dirname "$0")/.."

jobs=$(nproc)
# Clones share what they have compiled.
export CCACHE_BASEDIR="$PWD" CCACHE_NOHASHDIR=true CCACHE_MAXSIZE=${CCACHE_MAXSIZE:-10G}
export CCACHE_DEPEND=true CCACHE_INODECACHE=true # a miss then costs no run of the preprocessor, and no header is hashed twice
started=$SECONDS
timing=""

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
  timing+=$(printf '%5d s  %s' $((SECONDS - before)) "$name")$'\n'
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
build_release() { configure release -DPB_TESTS=ON && build release "$@"; }
# clang warns of more than gcc does; our warnings are errors in the builds by gcc.
build_fuzz() { configure fuzz -DPB_WERROR=OFF && build fuzz fuzzers; }

# The folders of code with threads. Only their tests are built and run again under TSan.
threaded='^unit_(frontend_(abuse|auth|backend|dns|net|sign)|proto_(base|rpc)|replication_reads|storage_(kv|mailbox|node))'
build_tsan() {
  local units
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

# What the tests of the labels need, and in `lists` one list of tests for each build (ctest_merge.py).
prepare_labels() {
  if want full e2e long; then phase "install npm clients" npm_packages tests/e2e build/npm; fi
  if want full e2e long; then phase "install console tests" npm_packages tests/console build/npm-console; fi
  if want full; then phase "install API types" api_types; fi
  if want full; then helm_install; fi
  phase "build asan" build_asan
  lists=(build/asan)
  if want full cluster long; then
    phase "build release" build_release pillarbox micro_count
    export PB_ARRANGE_BIN="$PWD/build/release/program/pillarbox" # only here, where it cannot be stale
  fi
  if want full cluster e2e long; then phase "build older" python3 tests/support/older.py; fi
  if want long; then
    phase "unpack Cyrus" python3 tests/support/cyrus.py
    phase "build tsan" build_tsan
    lists+=("build/tsan=long:$threaded")
    # Without sanitizers and with optimisation a simulator gets six times as far.
    phase "build simulators" build_release sim_mail sim_queue sim_outcome sim_shares sim_import sim_planted sim_gossip sim_cluster
    lists+=('build/release=long:^sim_')
    phase "build fuzz" build_fuzz
    lists+=(build/fuzz=long)
  fi
}

prepare_changed() {
  local targets names
  phase "install npm clients" npm_packages tests/e2e build/npm
  phase "install console tests" npm_packages tests/console build/npm-console
  phase "configure asan" configure asan
  { read -r targets && read -r names; } < <(python3 tests/support/changed.py build/asan)
  echo "tests: $names"
  # shellcheck disable=SC2086 # targets are words
  if [ -n "$targets" ]; then phase "build asan" build asan $targets; fi
  lists=("build/asan=:^(${names// /|})\$")
}

labels=("$@")
if [ $# -eq 0 ]; then labels=(quick full); fi
prepare=prepare_labels
if [ "$*" = --changed ]; then
  labels=()
  prepare=prepare_changed
fi
for label in "${labels[@]}"; do
  case $label in
    quick | full | fuzz | e2e | cluster | sim | long) ;;
    *) echo "usage: tests/run.sh [--changed | long | quick|full|fuzz|e2e|cluster|sim...]" >&2 && exit 2 ;;
  esac
done

phase "install packages" ./deploy/scripts/install_deps.sh test
$prepare
python3 tests/support/ctest_merge.py --out build/tests --labels "${labels[*]}" "${lists[@]}"

echo
echo "Time so far:"
printf '%s%5d s  in all; the tests follow\n\n' "$timing" $((SECONDS - started))

export PB_RELEASE_BIN="$PWD/build/release/program/pillarbox"
export PB_RELEASE_MICRO="$PWD/build/release/bench/micro/micro_count"
# With the default quarantine of 256 MiB, tests that allocate much spend a quarter of their time on fresh pages.
export ASAN_OPTIONS=${ASAN_OPTIONS:-strict_string_checks=1:quarantine_size_mb=32:malloc_context_size=12}
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
export TSAN_OPTIONS=${TSAN_OPTIONS:-halt_on_error=1}
# Sanitizers of these compilers cannot map their shadow where newer kernels randomize with 32 bits.
plain=()
if setarch "$(uname -m)" -R true 2>/dev/null; then plain=(setarch "$(uname -m)" -R); fi

# ctest_merge.py counts halves of a processor, and tests seldom use all that they ask for.
status=0
"${plain[@]}" ctest --test-dir build/tests -j $((jobs * 3)) --output-on-failure --timeout 600 --repeat until-pass:2 2>&1 |
  python3 tests/support/summary.py | tee build/log/ctest.log || status=$?
exit "$status"
