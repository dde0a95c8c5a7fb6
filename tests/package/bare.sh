#!/usr/bin/env bash
# Runs the README's two commands, or COMMAND, on a clone of HEAD in a bare Debian that debootstrap makes anew in build/bare/RELEASE. As root:
#
#   tests/package/bare.sh bookworm|trixie [COMMAND...]
#
# The system gets GCC, CMake and Node.js from deploy/scripts/toolchain.sh.
# It shares this machine's kernel and network. Its mounts and processes live in namespaces that end with the command.
set -euo pipefail
cd "$(dirname "$0")/../.."

readme_commands() {
  local output=/tmp/quickstart.log server
  : >"$output"
  ./deploy/quickstart.sh >"$output" 2>&1 &
  server=$!
  until grep -q '^Pillarbox is running' "$output" || ! kill -0 "$server" 2>/dev/null; do sleep 1; done
  cat "$output"
  kill -TERM "$server" # fails if it has ended by itself
  wait "$server"
  echo "bare.sh: the first command took $SECONDS s"
  ./tests/run.sh
}

enter() { # enter ROOT COMMAND...: in new namespaces. A chroot would not do, since tests make mount namespaces of their own.
  mount --bind "$1" "$1"
  cd "$1"
  shift
  mount -t proc proc proc
  mount --rbind /dev dev
  mount --rbind /sys sys
  pivot_root . mnt
  umount -l /mnt
  cd /src
  env -i PATH=/toolchain/bin:/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 "$@" # this shell stays as process 1, and collects the daemons that end
}

release=${1:-}
case $release in
  bookworm | trixie) shift ;;
  *) echo "usage: tests/package/bare.sh bookworm|trixie [COMMAND...]" >&2 && exit 2 ;;
esac
if [ "$(id -u)" != 0 ] || ! command -v debootstrap >/dev/null; then echo "bare.sh: this needs root and debootstrap" >&2 && exit 1; fi
if [ $# -eq 0 ]; then set -- bash -euc "$(declare -f readme_commands); readme_commands"; fi

root=$PWD/build/bare/$release
toolchain=$(deploy/scripts/toolchain.sh)
mirror=$(PYTHONPATH=tests/support python3 -B -c 'import unpacked; print(unpacked.mirror())')
rm -rf --one-file-system "$root"
mkdir -p "$root"
chmod 700 build/bare # the system has setuid programs that get no security updates
echo "bare.sh: making $root; the output is in $root.log"
unshare --mount debootstrap --variant=minbase "$release" "$root" "$mirror" >"$root.log" 2>&1 || { tail "$root.log" && exit 1; }
apt-config dump | grep -E '^Acquire::(Check-|https?::Proxy)' >"$root/etc/apt/apt.conf.d/99host" || true
printf '127.0.0.1 localhost %s\n::1 localhost\n' "$(uname -n)" >"$root/etc/hosts"
cp -a "${toolchain%/bin}" "$root/toolchain"
git clone --quiet --no-hardlinks . "$root/src"
exec unshare --mount --pid --kill-child bash -euc "$(declare -f enter); enter \"\$@\"; exit" bare.sh "$root" "$@"
