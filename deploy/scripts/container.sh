#!/usr/bin/env bash
# Builds the image of Pillarbox with buildah, and runs it with podman (deploy/docs/CONTAINER.md).
#
#   container.sh build [--tag NAME] [--base IMAGE] [--jobs N] [--archive FILE]
#   container.sh run   [--tag NAME] [--name CONTAINER] [--data VOLUME] [PODMAN-OPTION...]
#   container.sh resolver [--tag NAME] [--name CONTAINER]
#   container.sh api   [--tag NAME] [--name CONTAINER] [PODMAN-OPTION...]
#   container.sh base
#
#   --tag NAME       name of the image (default: pillarbox:dev)
#   --base IMAGE     a Debian 12 or 13 image with apt sources, for the build stage. By default, debootstrap creates a Debian 13 image
#                    named localhost/pillarbox-base:trixie from this machine's apt mirror. This happens once, and needs root
#   --archive FILE   also writes the image to FILE as an OCI archive
#   --name, --data   names of the container (default: pillarbox) and of its data volume (default: pillarbox-data)
#
# `run` stays in the foreground until SIGTERM or Ctrl-C. It uses a read-only root, no capabilities and the runtime's default seccomp profile, and publishes
# all ports on 127.0.0.1. Other options are passed to podman, e.g. --volume ./tls:/tls:ro --env PILLARBOX_TLS_CERTIFICATE=/tls/tls.crt ...
# `resolver` runs the validating DNS resolver in the network of that container, at 127.0.0.1:5353.
# `api` runs the HTTP API and the console beside that container, at http://127.0.0.1:2088.
# `base` creates the default base image if it is missing, and prints its name.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
tag=pillarbox:dev base='' jobs=$(nproc) archive='' name=pillarbox volume=pillarbox-data
more=()
base_suite=trixie

usage() { sed -n '2,21s/^# \{0,1\}//p' "$0"; exit "$1"; }
say() { printf '==> %s\n' "$*" >&2; }
die() { printf 'container: %s\n' "$*" >&2; exit 1; }
need() { command -v "$1" >/dev/null || die "$1 is missing: apt-get install $2"; }

[ $# -gt 0 ] || usage 2 >&2
command=$1
shift
while [ $# -gt 0 ]; do
  case $1 in --tag | --base | --jobs | --archive | --name | --data) [ -n "${2:-}" ] || die "$1 needs a value" ;; esac
  case $command-$1 in
    build---tag | run---tag | resolver---tag | api---tag) tag=$2; shift 2 ;;
    build---base) base=$2; shift 2 ;;
    build---jobs) jobs=$2; shift 2 ;;
    build---archive) archive=$2; shift 2 ;;
    run---name | resolver---name | api---name) name=$2; shift 2 ;;
    run---data) volume=$2; shift 2 ;;
    *--h | *---help) usage 0 ;;
    run-* | api-*) more+=("$@"); break ;;
    *) echo "container: unknown option '$1'" >&2; usage 2 >&2 ;;
  esac
done

# --- the base of the build stage ---

suite() { . /etc/os-release && echo "$VERSION_CODENAME"; }

mirror() { # the first archive that this machine's apt uses for the suite
  apt-get indextargets --format '$(SITE) $(CODENAME) $(COMPONENT) $(CREATED_BY)' |
    awk -v s="$1" '$2 == s && $3 == "main" && $4 == "Packages" {print $1; exit}'
}

# The base asks for packages where this machine does: Debian's own entries, with security updates and backports.
sources_copy() {
  local file
  for file in /etc/apt/sources.list.d/*.sources /etc/apt/sources.list; do
    if [ -f "$file" ] && grep -q 'debian-archive-keyring\|^deb .* main' "$file"; then
      sed "s/\\b$(suite)\\b/$base_suite/g" "$file" >"$1$file"
    fi
  done
  apt-config dump | grep -E '^Acquire::(Check-|https?::Proxy)' >"$1/etc/apt/apt.conf.d/99host" || true
}

base_make() { # base_make IMAGE SUITE
  local tree from container
  [ "$(id -u)" = 0 ] || die "creating a base image needs root; run as root, or name an existing image with --base"
  need debootstrap debootstrap
  from=$(mirror "$(suite)")
  [ -n "$from" ] || die "apt has no archive for $(suite); name a base image with --base"
  say "creating the base image $1, which is needed only once (debootstrap $2)"
  tree=$(mktemp -d)
  debootstrap --variant=minbase "$2" "$tree" "$from" >"$tree.log" || { tail -n 20 "$tree.log" >&2; die "debootstrap failed"; }
  rm -f "$tree/etc/apt/sources.list"
  sources_copy "$tree"
  rm -rf "$tree"/var/cache/apt/archives/*.deb
  container=$(buildah from scratch)
  buildah add -q "$container" "$tree" / >/dev/null
  buildah commit -q "$container" "$1" >/dev/null
  buildah rm "$container" >/dev/null
  rm -rf "$tree" "$tree.log"
}

base_default() {
  need buildah buildah
  base=localhost/pillarbox-base:$base_suite
  buildah inspect --type image "$base" >/dev/null 2>&1 || base_make "$base" "$base_suite"
}

# --- commands ---

build() {
  local version toolchain mounts=()
  need buildah buildah
  if toolchain=$("$root/deploy/scripts/toolchain.sh"); then
    mounts=(--volume "${toolchain%/bin}:/toolchain:ro")
  elif [ -n "$base" ]; then
    say "the build uses the GCC and CMake of $base instead"
  else
    die "install micromamba, or name a Debian image that has GCC 16 and CMake 4.4 with --base"
  fi
  version=$("$root/deploy/scripts/version.sh")
  [ -n "$base" ] || base_default
  say "image $tag on $base"
  # chroot: as little of a container as possible, so that a build works inside of one too.
  buildah bud --isolation chroot --network host --layers=false --pull-never --ignorefile "$root/deploy/container/ignore" \
    --build-arg "BASE=$base" --build-arg "JOBS=$jobs" --build-arg "PB_VERSION=$version" "${mounts[@]}" \
    --tag "$tag" --file "$root/deploy/container/Containerfile" "$root"
  if [ -n "$archive" ]; then
    rm -f "$archive"
    buildah push -q "$tag" "oci-archive:$archive:localhost/$tag"
  fi
}

run() {
  local port ports=()
  need podman podman
  for port in 2525 2587 2465 2424 2110 2995 2143 2993 2419 2080 2088; do ports+=(--publish "127.0.0.1:$port:$port"); done
  # /var/tmp is a volume that goes with the container; --read-only alone would put it into memory.
  # 30 s: the drain takes up to frontend.drain_timeout, 25 s.
  exec podman run --rm --name "$name" --read-only --cap-drop=all --security-opt no-new-privileges --stop-timeout 30 \
    --volume "$volume:/var/lib/pillarbox" --volume /var/tmp "${ports[@]}" "${more[@]}" "$tag"
}

resolver() {
  need podman podman
  exec podman run --rm --name "$name-resolver" --network "container:$name" --read-only --cap-drop=all \
    --security-opt no-new-privileges --entrypoint /usr/sbin/unbound "$tag" -d
}

api() {
  need podman podman
  exec podman run --rm --name "$name-api" --network "container:$name" --volumes-from "$name" --read-only --cap-drop=all \
    --security-opt no-new-privileges --stop-timeout 30 --env PILLARBOX_API_PLAIN=true --env PILLARBOX_API_URL=http://127.0.0.1:2088 \
    "${more[@]}" "$tag" api
}

case $command in
  build) build ;;
  base) base_default; echo "$base" ;;
  run) run ;;
  resolver) resolver ;;
  api) api ;;
  -h | --help) usage 0 ;;
  *) usage 2 >&2 ;;
esac
