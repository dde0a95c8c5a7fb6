#!/usr/bin/env bash
# Installs the Debian packages that Pillarbox needs: `install_deps.sh build` to compile and run it,
# `install_deps.sh package` for the package and the manual's site as well,
# `install_deps.sh basic` for the basic tests as well, `install_deps.sh test` for all tests, which need other servers and a browser,
# `install_deps.sh desktop` for the graphical clients that tests/README.md names,
# `install_deps.sh release` for release.sh, `install_deps.sh arm64` for the cross build of tests/arm64,
# `install_deps.sh bench` for what bench/compare.sh compares with. Works as root and with sudo, on Debian 12 and 13.
# GCC 16 and CMake 4.4 must be in PATH already, and `test` also needs Node.js 26. toolchain.sh installs them.
# Installs only what is missing, so a second run costs a fraction of a second.
set -euo pipefail

want=${1:-build}
build_pkgs=(build-essential ninja-build ccache pkg-config liburing-dev liblmdb-dev libnng-dev libprotobuf-c-dev
  protobuf-c-compiler libraft-dev android-libboringssl-dev libutf8proc-dev libargon2-dev libcrypt-dev libidn2-dev
  libyaml-dev libzstd-dev liblz4-dev zlib1g-dev libc-ares-dev libjansson-dev libbz2-dev libldap-dev ca-certificates openssl file)
site_pkgs=(mkdocs python3-cmarkgfm)
text_pkgs=(fortunes fortunes-de fortunes-ru fortunes-zh wamerican) # the words of generated mail (bench/corpus.py)
basic_pkgs=(libgtest-dev mold iproute2 python3 python3-dkim python3-authres python3-nacl) # no server and no browser
test_pkgs=("${basic_pkgs[@]}" clang-22 clang-format clang-tidy-22 llvm-22 libclang-rt-22-dev git curl swaks isync fetchmail
  neomutt libnet-ssleay-perl netcat-openbsd procps time valgrind strace nbdkit libnbd-bin fuse3 e2fsprogs xfsprogs mount nftables iptables faketime
  devscripts shellcheck flake8 mypy gcovr msmtp knot knot-dnsutils knot-dnssecutils unbound dns-root-data postfix
  libsasl2-modules mandoc pebble debootstrap systemd systemd-container rspamd fail2ban haproxy python3-systemd python3-yaml prometheus "${text_pkgs[@]}"
  clamav-daemon clamav-milter amavisd-milter sieve-connect dovecot-imapd dovecot-pop3d dovecot-lmtpd dovecot-managesieved dovecot-fts-xapian mpop slapd ldap-utils
  tinyproxy-bin chromium fonts-liberation "${site_pkgs[@]}"
  php-common php-cgi php-curl roundcube-sqlite3 roundcube-core roundcube-plugins php-net-sieve) # in this order, or apt takes Apache for Roundcube
release_pkgs=(buildah debootstrap unbound dns-root-data python3 "${site_pkgs[@]}")
arm64_pkgs=("${basic_pkgs[@]}" clang-22 g++-aarch64-linux-gnu qemu-user)
desktop_pkgs=(thunderbird xvfb imagemagick fonts-dejavu-core fonts-inter)
bench_pkgs=(dovecot-imapd dovecot-pop3d dovecot-lmtpd dovecot-sieve dovecot-managesieved dovecot-fts-xapian postfix unbound iptables time python3 python3-dkim python3-authres "${text_pkgs[@]}")

as_root() {
  if [ "$(id -u)" = 0 ]; then
    "$@"
  elif command -v sudo >/dev/null 2>&1; then
    sudo env DEBIAN_FRONTEND=noninteractive "$@" # sudo keeps no environment
  else
    echo "install_deps: run this as root, or install sudo; missing: ${missing[*]}" >&2
    exit 1
  fi
}

unsupported() { # unsupported REASON
  cat >&2 <<EOT
install_deps: $1.
Pillarbox builds on Debian 12 or 13, for amd64 or arm64. On another system, use one of these:
  - a container or a virtual machine with Debian 13;
  - the container image, which deploy/scripts/container.sh builds on such a machine (deploy/docs/CONTAINER.md);
  - on Linux, your own build with GCC 16, CMake 4.4, BoringSSL, C raft 0.22 or newer, and the equivalents of these Debian packages:
$(echo "${build_pkgs[*]}" | fold -s -w 110 | sed 's/^/      /')
    Then run: cmake --preset release && ninja -C build/release pillarbox && PB_BIN=build/release/program/pillarbox deploy/quickstart.sh
EOT
  exit 1
}

[ ! -r /etc/os-release ] || . /etc/os-release
system=${PRETTY_NAME:-$(uname -s)}
if [ ! -x "$(command -v apt-get)" ]; then unsupported "this system, $system, has no apt"; fi
if [ "${ID:-}" = debian ] && [ "${VERSION_ID:-12}" -lt 12 ]; then unsupported "this system, $system, is too old"; fi
case $(uname -m) in x86_64 | aarch64) ;; *) unsupported "this machine's processor, $(uname -m), is not supported" ;; esac
if [ "${VERSION_CODENAME:-}" != bookworm ]; then test_pkgs+=(promtool); fi

require_version() { # require_version NAME MINIMUM COMMAND...: COMMAND prints the version
  local found
  found=$("${@:3}" 2>/dev/null | sed -nE '1s/^[^0-9]*([0-9][0-9.]*).*/\1/p') || found=
  if [ -n "$found" ] && dpkg --compare-versions "$found" ge "$2"; then return; fi
  cat >&2 <<EOT
install_deps: Pillarbox needs $1 $2 or newer, but '$3' is ${found:+version }${found:-missing}.
Put a newer version first in PATH. If you have micromamba, this command does that:
    PATH=\$($(dirname "$0")/toolchain.sh):\$PATH
EOT
  exit 1
}
require_version GCC 16 "${CC:-cc}" -dumpversion
require_version GCC 16 "${CXX:-c++}" -dumpversion
require_version CMake 4.4 cmake --version
if [ "$want" = test ]; then require_version Node.js 26 node --version; fi

installed() { [ "$(dpkg-query -W -f='${db:Status-Status}' "$1" 2>/dev/null)" = installed ]; }

# raft before 0.22 loses acknowledged data (deploy/docs/ARCHITECTURE.md, section 4): bookworm needs its backport.
raft_ok() {
  local v
  v=$(dpkg-query -W -f='${Version}' libraft-dev 2>/dev/null) && dpkg --compare-versions "$v" ge 0.22
}

# Writes a bookworm-backports entry with the mirror and key of the entry that the machine already uses for bookworm.
add_backports() {
  local out=/etc/apt/sources.list.d/pillarbox-backports.sources src uri signed
  grep -rqsE '^[^#]*bookworm-backports' /etc/apt/sources.list /etc/apt/sources.list.d/ && return 0
  src=$(grep -lsE '^Suites:.*\bbookworm\b' /etc/apt/sources.list.d/*.sources | head -n 1 || true)
  if [ -n "$src" ]; then
    uri=$(awk '/^URIs:/{u=$2} /^Suites:/ && / bookworm( |$)/{s=1} /^$/{if(s)exit; u=""} END{print u}' "$src")
    signed=$(awk '/^Signed-By:/{print $2; exit}' "$src")
  else
    # Either of them may be missing, which is no reason to stop here.
    uri=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/*.list 2>/dev/null |
      sed -nE 's/^deb +(\[[^]]*\] +)?([^ ]+) +bookworm +.*/\2/p' | head -n 1 || true)
    signed=/usr/share/keyrings/debian-archive-keyring.gpg
  fi
  if [ -z "$uri" ]; then
    echo "install_deps: no apt entry for Debian bookworm found; add bookworm-backports by hand and run this again" >&2
    exit 1
  fi
  echo "install_deps: adding bookworm-backports (for C raft 0.22.1) as $out"
  printf 'Types: deb\nURIs: %s\nSuites: bookworm-backports\nComponents: main\nSigned-By: %s\n' "$uri" "$signed" |
    as_root tee "$out" >/dev/null
}

pkgs=("${build_pkgs[@]}")
if [ "$want" = package ]; then pkgs+=("${site_pkgs[@]}"); fi
if [ "$want" = basic ]; then pkgs+=("${basic_pkgs[@]}"); fi
if [ "$want" = test ]; then pkgs+=("${test_pkgs[@]}"); fi
if [ "$want" = desktop ]; then pkgs+=("${desktop_pkgs[@]}"); fi
if [ "$want" = release ]; then pkgs+=("${release_pkgs[@]}"); fi
if [ "$want" = arm64 ]; then pkgs+=("${arm64_pkgs[@]}"); fi
if [ "$want" = bench ]; then pkgs+=("${bench_pkgs[@]}"); fi

missing=()
for p in "${pkgs[@]}"; do
  # Debian allows one mail server, so apt would remove the machine's own.
  if [ "$p" = postfix ] && [ -e /usr/sbin/sendmail ] && ! installed postfix; then
    echo "install_deps: this machine has another mail server; what needs Postfix will be skipped"
    continue
  fi
  if [ "$p" = libraft-dev ]; then raft_ok || missing+=("$p"); else installed "$p" || missing+=("$p"); fi
done
[ ${#missing[@]} -gt 0 ] || exit 0

echo "install_deps: installing ${missing[*]}"
export DEBIAN_FRONTEND=noninteractive
# Tests and benchmarks start other servers by themselves, on loopback. Their packages must not start them.
if [ "$want" != build ] && [ "$want" != package ] && [ "$want" != basic ] && [ ! -e /usr/sbin/policy-rc.d ]; then
  printf '#!/bin/sh\nexit 101\n' | as_root tee /usr/sbin/policy-rc.d >/dev/null
  as_root chmod 755 /usr/sbin/policy-rc.d
  trap 'as_root rm -f /usr/sbin/policy-rc.d' EXIT
fi
case " ${missing[*]} " in
  *" libraft-dev "*) if [ "${VERSION_CODENAME:-}" = bookworm ]; then add_backports; fi ;;
esac
case " ${missing[*]} " in
  *" postfix "*) echo "postfix postfix/main_mailer_type select No configuration" | as_root debconf-set-selections ;;
esac
case " ${missing[*]} " in # else it would make its database in a PostgreSQL or MySQL that the machine has
  *" roundcube-core "*) echo "roundcube-core roundcube/dbconfig-install boolean false" | as_root debconf-set-selections ;;
esac
case " ${missing[*]} " in # the tests bring a signature of their own
  *" clamav-daemon "*) echo "clamav-freshclam clamav-freshclam/autoupdate_freshclam select manual" | as_root debconf-set-selections ;;
esac
as_root apt-get update -q
if [ "${ID:-}" != debian ]; then # A derivative works if it has all the packages.
  apt-get install --simulate --no-install-recommends "${missing[@]}" >/dev/null || unsupported "this system, $system, lacks the packages that apt names above"
fi
rest=()
for p in "${missing[@]}"; do
  if [ "$p" = libraft-dev ] && [ "${VERSION_CODENAME:-}" = bookworm ]; then
    as_root apt-get install -y -q --no-install-recommends -t bookworm-backports libraft-dev libraft0
  else
    rest+=("$p")
  fi
done
if [ ${#rest[@]} -gt 0 ]; then as_root apt-get install -y -q --no-install-recommends --no-remove "${rest[@]}"; fi
raft_ok || unsupported "this system, $system, has no libraft-dev of version 0.22 or newer"
for p in "${missing[@]}"; do # nor may the next boot
  case $p in
    postfix | slapd | knot | unbound | rspamd | fail2ban | haproxy | prometheus) units=("$p") ;;
    clamav-daemon) units=(clamav-daemon clamav-daemon.socket clamav-freshclam) ;;
    clamav-milter) units=("$p") ;;
    amavisd-milter) units=(amavis "$p") ;;
    dovecot-imapd) units=(dovecot) ;;
    roundcube-core) units=(roundcube-cleandb.timer roundcube-gc.timer) ;;
    php-common) units=(phpsessionclean.timer) ;;
    *) continue ;;
  esac
  as_root systemctl disable --quiet "${units[@]}" 2>/dev/null || true
done
raft_ok || { echo "install_deps: libraft-dev is older than 0.22; Pillarbox refuses to build on it" >&2; exit 1; }
