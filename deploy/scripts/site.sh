#!/usr/bin/env bash
# Installs missing dependencies, builds the program, and generates the manual as a static site (deploy/site/README.md).
#
#   site.sh [FOLDER]   writes the site to FOLDER (default: build/site), replacing the site of an earlier run
#   --program FILE     reads keys, commands, routes and metrics from this program; installs and builds nothing
set -euo pipefail

program=''
while [[ ${1:-} = -* ]]; do
  case $1 in
    --program) program=$(realpath -e "${2:?--program needs a file}") && shift 2 ;;
    -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0" && exit ;;
    *) echo "site: unknown option '$1'" >&2 && exit 2 ;;
  esac
done
root=$(cd "$(dirname "$0")/../.." && pwd)
out=$(realpath -m "${1:-$root/build/site}")
cd "$root"

# mkdocs empties the folder.
if [ -e "$out" ] && [ -n "$(ls -A "$out")" ] && [ ! -e "$out/site.css" ]; then
  echo "site: $out is neither empty nor an earlier site; choose another folder" >&2
  exit 2
fi

if [ -z "$program" ]; then
  ./deploy/scripts/install_deps.sh package
  [ -f build/release/build.ninja ] || cmake --preset release --log-level=WARNING >/dev/null
  ninja -C build/release pillarbox
  program=$root/build/release/program/pillarbox
fi

# Debian's own Python has Debian's mkdocs, whatever PATH finds first. With --quiet, mkdocs would not count warnings.
PB_PROGRAM=$program /usr/bin/python3 -B -X utf8 -m mkdocs build --config-file deploy/site/mkdocs.yml --site-dir "$out"
echo "==> open $out/index.html"
