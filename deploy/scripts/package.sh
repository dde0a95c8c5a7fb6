#!/usr/bin/env bash
# Installs missing dependencies, builds the program, and creates the Debian package for this machine's Debian release, 12 or 13.
#
#   package.sh [FOLDER]          writes the package and its debug symbols to FOLDER (default: build/package), and removes the package of an earlier run
#   package.sh --ldap [FOLDER]   creates the package pillarbox-ldap instead
#   --build FOLDER               uses the program from this build folder; installs and builds nothing
set -euo pipefail

name=pillarbox build=''
while [[ ${1:-} = -* ]]; do
  case $1 in
    --ldap) name=pillarbox-ldap && shift ;;
    --build) build=$(realpath -e "${2:?--build needs a folder}") && shift 2 ;;
    -h | --help) sed -n '2,6s/^# \{0,1\}//p' "$0" && exit ;;
    *) echo "package: unknown option '$1'" >&2 && exit 2 ;;
  esac
done
root=$(cd "$(dirname "$0")/../.." && pwd)
out=$(realpath -m "${1:-$root/build/package}")
cd "$root"

say() { printf '==> %s\n' "$*"; }

if [ -z "$build" ]; then
  say "packages (installs what is missing)"
  ./deploy/scripts/install_deps.sh package

  say "building (release); the first run takes a few minutes"
  [ -f build/release/build.ninja ] || cmake --preset release --log-level=WARNING >/dev/null
  progress=() # for people; a log needs no line a file
  [ -t 1 ] || progress=(--quiet)
  ninja -C build/release "${progress[@]}" "$name"
  build=build/release
fi

say "package"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cpack --config "$build/CPackConfig.cmake" -P "$name" -B "$work" >"$work/log" 2>&1 || { cat "$work/log" >&2 && exit 1; }
mkdir -p "$out"
rm -f "$out"/"$name"_*.deb
mv "$work"/"$name"_*.deb "$out/"
symbols=$(deploy/package/symbols.sh "$build/program/$name" "$out")
say "keep the debug symbols, which resolve crash reports: $symbols"
say "install it with: sudo apt install $(printf %q "$out"/"$name"_*.deb)"
