#!/usr/bin/env bash
# Installs missing dependencies, builds, and creates a release for this machine's Debian version and architecture (deploy/docs/RELEASES.md):
# the packages, their debug symbols, the image's archive, the chart's archive, an SBOM and SHA256SUMS.
# The image is built on Debian 13. On Debian 12 the script compiles the programs a second time, in a container, which needs micromamba.
#
#   release.sh [--build FOLDER] [--repository NAME] [FOLDER]
#
#   FOLDER              output folder, which must be empty or not exist yet (default: build/releases/TAG)
#   --build FOLDER      uses both programs from this build of the current sources; installs and builds nothing,
#                       so the image gets this machine's libraries
#   --repository NAME   the repository that you will push the image to; sets the image's name in the archive, and the chart's image.repository
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
scripts=$root/deploy/scripts
programs=(pillarbox pillarbox-ldap)
build='' repository='' out=''
builder='' # The Debian 13 container in which the image's programs are built. Empty: they are this machine's.
toolchain='' # The folder of that container's compiler.

usage() { sed -n '2,11s/^# \{0,1\}//p' "$0"; exit "$1"; }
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
  say "building (release); the first run takes a few minutes"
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
    [ "$said" = "$name $version" ] || die "$name is ${said#"$name "}, and the sources are $version; rebuild with: ninja -C $build ${programs[*]}"
  done
}

# Nothing in it depends on who packs it, or when.
archive() { tar --create --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX "$@"; }

packages_make() { # packages_make FOLDER
  in_builder "$scripts/package.sh" --build "$build" "$1" >/dev/null
  in_builder "$scripts/package.sh" --ldap --build "$build" "$1" >/dev/null
}

# Runs a command where the image's programs are built. The container has the sources and $work at this machine's paths.
in_builder() {
  if [ -z "$builder" ]; then
    "$@"
  else
    buildah run --isolation chroot --network host --volume "$work:$work" --volume "${toolchain%/bin}:/toolchain:ro" --workingdir "$root" "$builder" \
      env PATH=/toolchain/bin:/usr/sbin:/usr/bin "PB_VERSION=$version" "SOURCE_DATE_EPOCH=$SOURCE_DATE_EPOCH" LC_ALL=C DEBIAN_FRONTEND=noninteractive "$@"
  fi
}

builder_make() {
  local base
  say "build on Debian 13, for the image"
  base=$("$scripts/container.sh" base)
  builder=$(buildah from --pull-never "$base")
  buildah copy -q --contextdir "$root" --ignorefile "$root/deploy/container/ignore" "$builder" "$root" "$root"
  in_builder sh -ec 'apt-get update -q; apt-get upgrade -y -q' # The base may predate security updates.
  in_builder "$scripts/install_deps.sh" release
  in_builder cmake --preset release --log-level=WARNING
  in_builder ninja -C "$build" --quiet "${programs[@]}"
}

clean_up() {
  [ -z "$builder" ] || buildah rm "$builder" >/dev/null || true
  rm -rf "$work"
}

# The Containerfile's last stage, around what its first stage would have collected here.
image_make() { # image_make FOLDER
  local buildah=(buildah --root "$work/store" --runroot "$work/run" --storage-driver vfs)
  in_builder "$root/deploy/container/collect.sh" "$build/program/pillarbox" "$work/image"
  # This machine's own bundle may have private CAs.
  in_builder sh -c 'cat /usr/share/ca-certificates/mozilla/*.crt' >"$work/image/etc/ssl/certs/ca-certificates.crt"
  mkdir "$work/context"
  tar --create --sort=name --numeric-owner --file "$work/context/image.tar" -C "$work/image" . # COPY would give all files to root
  sed -n '/^FROM scratch/,$ { s|^COPY --from=build .*|ADD image.tar /|; p }' "$root/deploy/container/Containerfile" >"$work/context/Containerfile"
  "${buildah[@]}" bud -q --isolation chroot --timestamp "$SOURCE_DATE_EPOCH" --build-arg "PB_VERSION=$version" --tag release "$work/context" >/dev/null
  "${buildah[@]}" push -q release "oci:$work/oci:${repository:-localhost/pillarbox}:$tag"
  archive --file "$1/pillarbox-image_${tag}_$(dpkg --print-architecture).tar" -C "$work/oci" blobs index.json oci-layout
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

sbom_make() { # sbom_make FOLDER NAME: describes the files in FOLDER
  in_builder python3 "$scripts/sbom.py" "$version" "$build" "$work/image" "$1" >"$work/sbom"
  mv "$work/sbom" "$1/${2}_${tag}_$(dpkg --print-architecture).cdx.json"
}

# This image has other programs and libraries than the packages, so it gets its own debug symbols and SBOM.
image_make_in_container() {
  builder_make
  packages_make "$work/debian13"
  rm "$work/debian13"/*.deb
  image_make "$work/debian13"
  sbom_make "$work/debian13" pillarbox-image
  mv "$work/debian13"/* "$work/release/"
}

version=$("$scripts/version.sh")
tag=$("$scripts/version.sh" tag "$version")
SOURCE_DATE_EPOCH=$("$scripts/version.sh" seconds "$version")
export SOURCE_DATE_EPOCH LC_ALL=C
umask 022
out=${out:-$root/build/releases/$tag}
[[ $repository =~ ^([a-z0-9][a-z0-9.-]*(:[0-9]+)?(/[a-z0-9][a-z0-9._-]*)+)?$ ]] || die "--repository '$repository' must have the form HOST/NAME, without a tag"
[ ! -e "$out" ] || { [ -d "$out" ] && [ -z "$(ls -A "$out")" ]; } || die "$out is not an empty folder"
[ "$(id -u)" = 0 ] || die "run this as root or with sudo, because the image's files have several owners"

needs_container=false
if [ "$(. /etc/os-release && echo "${VERSION_CODENAME:-}")" = bookworm ]; then
  if [ -z "$build" ]; then
    needs_container=true
    toolchain=$("$scripts/toolchain.sh")
  else
    echo "release: warning: the image gets the libraries of Debian 12. Omit --build to build it on Debian 13." >&2
  fi
fi

[ -n "$build" ] || programs_build
for file in /usr/bin/buildah /usr/sbin/unbound /usr/share/dns/root.key /usr/bin/python3; do
  [ -e "$file" ] || die "$file is missing: run $scripts/install_deps.sh release"
done
programs_check

work=$(mktemp -d)
trap clean_up EXIT
say "packages"
packages_make "$work/release"
say "chart"
chart_make
say "image and SBOM"
if $needs_container; then
  sbom_make "$work/release" pillarbox
  image_make_in_container
else
  image_make "$work/release"
  sbom_make "$work/release" pillarbox
fi
say "checksums"
(cd "$work/release" && sha256sum -- * >../sums && mv ../sums SHA256SUMS)
mkdir -p "$out"
mv "$work/release"/* "$out/"
say "Pillarbox $version is in $out"
