#!/usr/bin/env bash
# Installs what is missing, builds, and makes a release for this machine's Debian and processor (deploy/docs/RELEASES.md):
# the packages, their debug symbols, the image's archive, the chart's archive, an SBOM and SHA256SUMS.
#
#   release.sh [--build FOLDER] [--repository NAME] [FOLDER]
#
#   FOLDER              empty, or not yet there (build/releases/TAG)
#   --build FOLDER      takes both programs from this build of the present sources; installs and builds nothing
#   --repository NAME   where you will push the image: its name in the archive, and the chart's image.repository
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
scripts=$root/deploy/scripts
programs=(pillarbox pillarbox-ldap)
build='' repository='' out=''

usage() { sed -n '2,9s/^# \{0,1\}//p' "$0"; exit "$1"; }
say() { printf '==> %s\n' "$*"; }
die() { printf 'release: %s\n' "$*" >&2; exit 1; }

while [ $# -gt 0 ]; do
  case $1 in --build | --repository) [ -n "${2:-}" ] || die "$1 needs a value" ;; esac
  case $1 in
    --build) build=$(realpath -m "$2") && shift ;;
    --repository) repository=$2 && shift ;;
    -h | --help) usage 0 ;;
    -*) echo "release: unknown option '$1'" >&2 && usage 2 >&2 ;;
    *) [ -z "$out" ] || usage 2 >&2 && out=$(realpath -m "$1") ;;
  esac
  shift
done

programs_build() {
  say "build (release), some minutes the first time"
  "$scripts/install_deps.sh" release
  build=$root/build/release
  [ -f "$build/build.ninja" ] || (cd "$root" && cmake --preset release --log-level=WARNING >/dev/null)
  ninja -C "$build" --quiet "${programs[@]}"
}

# The chart, the pages and the scripts come from the sources, so the programs must be of the same commit.
programs_check() {
  local name said
  for name in "${programs[@]}"; do
    said=$("$build/program/$name" --version 2>/dev/null) || said=missing
    [ "$said" = "$name $version" ] || die "$name is ${said#"$name "}, and the sources are $version: ninja -C $build ${programs[*]}"
  done
}

# Nothing in it depends on who packs it, or when.
archive() { tar --create --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX "$@"; }

packages_make() {
  "$scripts/package.sh" --build "$build" "$work/release" >/dev/null
  "$scripts/package.sh" --ldap --build "$build" "$work/release" >/dev/null
}

# The Containerfile's last stage, around what its first stage would have collected here.
image_make() {
  local buildah=(buildah --root "$work/store" --runroot "$work/run" --storage-driver vfs)
  "$root/deploy/container/collect.sh" "$build/program/pillarbox" "$work/image"
  # This machine's own bundle may have private CAs.
  cat /usr/share/ca-certificates/mozilla/*.crt >"$work/image/etc/ssl/certs/ca-certificates.crt"
  mkdir "$work/context"
  tar --create --sort=name --numeric-owner --file "$work/context/image.tar" -C "$work/image" . # COPY would give all files to root
  sed -n '/^FROM scratch/,$ { s|^COPY --from=build .*|ADD image.tar /|; p }' "$root/deploy/container/Containerfile" >"$work/context/Containerfile"
  "${buildah[@]}" bud -q --isolation chroot --timestamp "$SOURCE_DATE_EPOCH" --build-arg "PB_VERSION=$version" --tag release "$work/context" >/dev/null
  "${buildah[@]}" push -q release "oci:$work/oci:${repository:-localhost/pillarbox}:$tag"
  archive --file "$work/release/pillarbox-image_${tag}_$(dpkg --print-architecture).tar" -C "$work/oci" blobs index.json oci-layout
}

chart_make() {
  local chart=$work/chart/pillarbox chart_version
  chart_version=$("$scripts/version.sh" chart "$version")
  mkdir "$work/chart"
  cp -rL "$root/deploy/kubernetes/chart" "$chart"
  sed -i "/^#/d; s/^version: .*/version: $chart_version/; s/^appVersion: .*/appVersion: \"$version\"/" "$chart/Chart.yaml"
  sed -i "/^image:/,/^[a-z]/ { s/^  tag: .*/  tag: \"$tag\"/; ${repository:+s|^  repository: .*|  repository: \"$repository\"|} }" "$chart/values.yaml"
  archive -C "$work/chart" pillarbox | gzip -9n >"$work/release/pillarbox-$chart_version.tgz"
}

version=$("$scripts/version.sh")
tag=$("$scripts/version.sh" tag "$version")
SOURCE_DATE_EPOCH=$("$scripts/version.sh" seconds "$version")
export SOURCE_DATE_EPOCH LC_ALL=C
umask 022
out=${out:-$root/build/releases/$tag}
[[ $repository =~ ^([a-z0-9][a-z0-9.-]*(:[0-9]+)?(/[a-z0-9][a-z0-9._-]*)+)?$ ]] || die "--repository '$repository' is not HOST/NAME without a tag"
[ ! -e "$out" ] || { [ -d "$out" ] && [ -z "$(ls -A "$out")" ]; } || die "$out is not an empty folder"
[ "$(id -u)" = 0 ] || die "the image's files have several owners: run this as root or with sudo"

[ -n "$build" ] || programs_build
for file in /usr/bin/buildah /usr/sbin/unbound /usr/share/dns/root.key /usr/bin/python3; do
  [ -e "$file" ] || die "$file is missing: run $scripts/install_deps.sh release"
done
programs_check

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
say "packages"
packages_make
say "image"
image_make
say "chart"
chart_make
say "SBOM and checksums"
python3 "$scripts/sbom.py" "$version" "$build" "$work/image" "$work/release" >"$work/sbom"
mv "$work/sbom" "$work/release/pillarbox_${tag}_$(dpkg --print-architecture).cdx.json"
(cd "$work/release" && sha256sum -- * >../sums && mv ../sums SHA256SUMS)
mkdir -p "$out"
mv "$work/release"/* "$out/"
say "Pillarbox $version is in $out"
