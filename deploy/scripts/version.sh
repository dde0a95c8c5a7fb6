#!/usr/bin/env bash
# Prints the version of these sources, or one of its other forms (deploy/docs/RELEASES.md).
#
#   version.sh                     RELEASE+DATE.TIME.COMMITS.gHASH, as `pillarbox version` prints it
#   version.sh package [VERSION]   the version of the Debian package
#   version.sh tag [VERSION]       the image's tag
#   version.sh chart [VERSION]     the version of the packaged chart
#   version.sh seconds [VERSION]   the version's timestamp, in seconds since 1970
#
# Set PB_VERSION to supply the version to a copy of the sources that cannot determine it, such as a container's build context.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
folders=(CMakeLists.txt deploy frontend proto replication storage) # what a release is made of
# `git archive` writes the commit's time and hash here.
# shellcheck disable=SC2016
archived='$Format:%ct %H$'

die() { printf 'version: %s\n' "$*" >&2; exit 2; }

# The time makes the version rise. The number of commits orders those of one second; it is 0 without the whole history.
compose() { # compose SECONDS COMMITS SOURCE
  local release
  release=$(sed -nE 's/^project\(pillarbox VERSION ([0-9.]+) .*/\1/p' CMakeLists.txt)
  echo "$release+$(date -u -d "@$1" +%Y%m%d.%H%M%S).$2.$3"
}

of_checkout() { # of_checkout SECONDS HASH
  local commits=0 changes
  [ "$(git rev-parse --is-shallow-repository)" = true ] || commits=$(git rev-list --count HEAD)
  # The build finds a source file by itself, so one that git does not track is a change too.
  changes=$(git --no-optional-locks status --porcelain --untracked-files=normal -- "${folders[@]}")
  compose "$1" "$commits" "g${2:0:7}${changes:+.dirty}"
}

newest_file_seconds() { find "${folders[@]}" -type f -printf '%Ts\n' | sort -n | tail -n 1; }

of_sources() {
  local commit
  cd "$root"
  unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE # of a hook, which may be another repository's
  # Sources that are unpacked inside another repository have no .git of their own.
  if [ -e .git ] && commit=$(git log -1 --no-show-signature --format='%ct %H'); then
    of_checkout "${commit% *}" "${commit#* }"
  elif [[ $archived =~ ^([0-9]+)\ ([0-9a-f]{7}) ]]; then
    compose "${BASH_REMATCH[1]}" 0 "g${BASH_REMATCH[2]}"
  else
    compose "${SOURCE_DATE_EPOCH:-$(newest_file_seconds)}" 0 unknown
  fi
}

case ${1:-} in
  -h | --help) sed -n '2,10s/^# \{0,1\}//p' "$0" && exit ;;
esac
version=${2:-${PB_VERSION:-$(of_sources)}}
[[ $version =~ ^([0-9]+\.[0-9]+)\.[0-9]+\+([0-9]{8})\.([0-9]{6})\.([0-9]+\.(g[0-9a-f]{7}(\.dirty)?|unknown))$ ]] ||
  die "'$version' is not RELEASE+DATE.TIME.COMMITS.gHASH"
series=${BASH_REMATCH[1]} day=${BASH_REMATCH[2]} time=${BASH_REMATCH[3]} source=${BASH_REMATCH[4]}

case ${1:-} in
  '') echo "$version" ;;
  package) echo "$version+deb$(. /etc/os-release && echo "${VERSION_ID:-}")" ;;
  tag) echo "${version/+/_}" ;; # tags and labels have no +
  # Helm ignores what follows the + when it compares, and passes over pre-releases. So the time is the third number.
  chart) echo "$series.$day$time+$source" ;;
  seconds) date -u -d "$day ${time:0:2}:${time:2:2}:${time:4:2}" +%s ;;
  *) die "unknown form '$1'; use package, tag, chart or seconds" ;;
esac
