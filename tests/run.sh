#!/usr/bin/env bash
# Installs what is missing, builds, and runs the tests; works in a fresh clone on a fresh Debian 12 or 13.
#
#   tests/run.sh                  the basic tests (tests/support/basic.py); installs no server and no browser
#   tests/run.sh rest             the rest of the short run; CI runs both. Like those below, it installs other mail servers and Chromium
#   tests/run.sh long             larger sizes, fuzzing, other programs at length
#   tests/run.sh LABEL...         those with some labels, of basic rest quick full fuzz e2e cluster sim
#   tests/run.sh fuzzers [S]      each fuzzer for ten minutes, or for S seconds (tests/fuzz/README.md)
#   tests/run.sh --changed        only those that the change can affect, in minutes (tests/support/changed.py)
#
# tests/README.md says what is tested, and how to run one test or some for hours.
#
# Builds, all below build/: asan (gcc, address + undefined), the only one that the basic tests need; release (what the crash rounds kill
# and the micro-benchmarks count) and older (what upgrades begin with); for the long run tsan (the unit tests of what has threads,
# again), fuzz (clang libFuzzer) and the simulators of release.
#
# Then all tests run in one ctest (tests/support/summary.py), and the last line counts them. The logs of those that fail stay in
# build/log. A test that cannot run exits 77 and counts as skipped; with CI=true it counts as failed, but for kubernetes_chart.
set -euo pipefail
cd "$(dirname "$0")/.."

jobs=$(nproc)
slots=$((jobs * 7 / 2)) # ctest_merge.py counts halves of a processor, and tests seldom use all that they ask for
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
  configure asan && targets=$(python3 tests/support/basic.py build/asan) && build asan $targets
}
build_release() { configure release -DPB_TESTS=ON && build release "$@"; }
# clang warns of more than gcc does; our warnings are errors in the builds by gcc.
build_fuzz() { configure fuzz -DPB_WERROR=OFF -DPB_FUZZ_SECONDS="$1" && build fuzz fuzzers; }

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

other_programs() { # what suites with real processes run beside the program of asan
  phase "build release" build_release pillarbox micro_count
  phase "build older" python3 tests/support/older.py
  # Only here, where they cannot be stale.
  export PB_RELEASE_BIN="$PWD/build/release/program/pillarbox" PB_RELEASE_MICRO="$PWD/build/release/bench/micro/micro_count"
  export PB_ARRANGE_BIN=$PB_RELEASE_BIN
}

# Each prepare_ installs and builds what its tests need, and puts into `lists` one list of tests for each build (ctest_merge.py).
prepare_basic() {
  phase "install packages" ./deploy/scripts/install_deps.sh basic
  phase "build asan" build_basic
  lists=(build/asan)
}

prepare_labels() {
  phase "install packages" ./deploy/scripts/install_deps.sh test
  if want rest full e2e long; then phase "install npm clients" npm_packages tests/e2e build/npm; fi
  if want rest full e2e long; then phase "install console tests" npm_packages tests/console build/npm-console; fi
  if want rest full; then phase "install API types" api_types; fi
  if want rest full long; then helm_install; fi
  phase "build asan" build_asan
  lists=(build/asan)
  if want rest full cluster e2e long; then other_programs; fi
  if want long; then
    phase "build level 8" python3 tests/support/older.py 8
    phase "unpack Cyrus" python3 tests/support/cyrus.py
    phase "unpack 389" python3 tests/support/dirsrv.py
    phase "unpack Courier" python3 tests/support/courier.py
    phase "unpack Dovecot" python3 tests/support/dovecot.py
    phase "install S3 engines" python3 tests/support/s3_engines.py
    phase "build release of ldap" build_release pillarbox-ldap
    phase "install release tools" ./deploy/scripts/install_deps.sh release
    phase "build tsan" build_tsan
    lists+=("build/tsan=long:$threaded")
    # Without sanitizers and with optimisation a simulator gets six times as far.
    phase "build simulators" build_release sim_mail sim_queue sim_outcome sim_shares sim_import sim_long_time sim_archive sim_planted sim_gossip sim_cluster
    lists+=('build/release=long:^sim_')
    phase "build fuzz" build_fuzz 5
    lists+=(build/fuzz=long)
  fi
}

prepare_fuzzers() {
  phase "install packages" ./deploy/scripts/install_deps.sh test
  phase "build fuzz" build_fuzz "$fuzz_seconds"
  lists=(build/fuzz=long)
  slots=$((jobs * 2)) # a whole processor for each
}

prepare_changed() {
  local targets names
  phase "install packages" ./deploy/scripts/install_deps.sh test
  phase "install npm clients" npm_packages tests/e2e build/npm
  phase "install console tests" npm_packages tests/console build/npm-console
  phase "configure asan" configure asan
  { read -r targets && read -r names; } < <(python3 tests/support/changed.py build/asan)
  echo "tests: $names"
  # shellcheck disable=SC2086 # targets are words
  if [ -n "$targets" ]; then phase "build asan" build asan $targets; fi
  if [[ $names = *kubernetes_* ]]; then phase "install API types" api_types && helm_install; fi
  if [[ $names =~ (^| )(e2e|cluster|bench|package)_ ]]; then other_programs; fi
  lists=("build/asan=:^(${names// /|})\$")
}

if [ $# -eq 0 ]; then set -- basic; fi
labels=("$@")
case $* in
  basic) prepare=prepare_basic ;;
  --changed) prepare=prepare_changed labels=() ;;
  fuzzers | fuzzers\ [1-9]*) prepare=prepare_fuzzers labels=(long) fuzz_seconds=${2:-600} ;;
  *) prepare=prepare_labels ;;
esac
for label in "${labels[@]}"; do
  case $label in
    basic | rest | quick | full | fuzz | e2e | cluster | sim | long) ;;
    *) echo "usage: tests/run.sh [--changed | fuzzers [SECONDS] | long | basic|rest|quick|full|fuzz|e2e|cluster|sim...]" >&2 && exit 2 ;;
  esac
done

run=$(IFS=- && echo "${*#--}")
count=build/log/count-$run.txt # .ci/run adds these up
rm -f "$count"
$prepare
python3 tests/support/ctest_merge.py --out build/tests --labels "${labels[*]}" "${lists[@]}"

# With the default quarantine of 256 MiB, tests that allocate much spend a quarter of their time on fresh pages.
export ASAN_OPTIONS=${ASAN_OPTIONS:-strict_string_checks=1:quarantine_size_mb=32:malloc_context_size=12}
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
export TSAN_OPTIONS=${TSAN_OPTIONS:-halt_on_error=1:suppressions=$PWD/tests/support/tsan.supp}
# Sanitizers of these compilers cannot map their shadow where newer kernels randomize with 32 bits.
plain=()
if setarch "$(uname -m)" -R true 2>/dev/null; then plain=(setarch "$(uname -m)" -R); fi

status=0
before=$SECONDS
echo "== tests"
"${plain[@]}" python3 tests/support/summary.py --logs "build/log/$run-$(date +%Y%m%d-%H%M%S)" --count "$count" build/tests -j "$slots" --timeout 600 2>&1 |
  tee "build/log/ctest-$run.log" || status=$?
took "$before" tests
took "$started" "in all"
printf '\n%s\n' "$timing"
cat "$count"
exit "$status"
