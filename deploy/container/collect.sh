#!/usr/bin/env bash
# Puts what the program needs at run time into a folder that becomes the image's root: collect.sh PROGRAM FOLDER.
# pillarbox-ldap must lie beside PROGRAM.
set -euo pipefail

program=$1
out=$2

copy() { install -D -m "$1" "$2" "$out$2"; } # copy MODE FILE: to the same path

libraries() { # libraries PROGRAM: the libraries that the loader would load, and the loader
  # The loader's cache may prefer the runtime libraries of a separately installed GCC. The image gets Debian's.
  LD_LIBRARY_PATH=/lib/$(uname -m)-linux-gnu ldd "$1" | sed -nE 's/.*=> (\/[^ ]+) .*/\1/p; s/^[[:space:]]*(\/[^ ]+) .*/\1/p'
}

packaged() { # packaged LIBRARY: prints Debian's file, even if a separately installed GCC has pointed the link at its own
  case $1 in
    */libstdc++.so.6) dpkg-query --listfiles "libstdc++6:$(dpkg --print-architecture)" | grep '/libstdc++\.so\.6\.[0-9.]*$' ;;
    *) echo "$1" ;;
  esac
}

conversions() { # iconv loads its character sets when a message asks for one: ldd does not know them
  local folder
  folder=$(dirname "$(realpath "$(libraries "$program" | grep '/libc\.so')")")/gconv # the machine may have those of other processors too
  [ -d "$folder" ] || { echo "collect: no gconv modules; the image could read UTF-8 only" >&2; exit 1; }
  mkdir -p "$out$folder"
  cp -a "$folder/." "$out$folder/"
}

add_program() { # add_program FILE PATH: with its libraries
  install -D -m 0755 "$1" "$out$2"
  strip --strip-debug "$out$2"
  libraries "$1" | while read -r file; do install -D -m 0755 "$(packaged "$file")" "$out$file"; done
}

ldap() { # a process of its own, since it loads OpenLDAP's TLS library
  add_program "$(dirname "$program")/pillarbox-ldap" /usr/bin/pillarbox-ldap
  echo 'TLS_CACERT /etc/ssl/certs/ca-certificates.crt' | install -D -m 0644 /dev/stdin "$out/etc/ldap/ldap.conf"
}

resolver() { # a process of its own, since it loads OpenSSL
  add_program /usr/sbin/unbound /usr/sbin/unbound
  copy 0644 /usr/share/dns/root.key
  install -D -m 0644 "$(dirname "$0")/unbound.conf" "$out/etc/unbound/unbound.conf"
}

notices() { # of the libraries that are linked into the program
  install -D -m 0644 "$(dirname "$0")/../package/copyright.lmdb" "$out/usr/share/doc/pillarbox/copyright"
  install -D -m 0644 /usr/share/doc/liblmdb-dev/copyright "$out/usr/share/doc/pillarbox/copyright.lmdb"
  copy 0644 /usr/share/doc/libnng-dev/copyright
  copy 0644 /usr/share/doc/libraft-dev/copyright
}

accounts() {
  mkdir -p "$out/etc"
  printf 'pillarbox:x:10001:10001::/var/lib/pillarbox:/nonexistent\n' >"$out/etc/passwd"
  printf 'pillarbox:x:10001:\n' >"$out/etc/group"
  printf 'hosts: files dns\n' >"$out/etc/nsswitch.conf"
  # A named volume takes owner and mode from here.
  install -d -m 0700 -o 10001 -g 10001 "$out/var/lib/pillarbox"
  install -d -m 1777 "$out/var/tmp"
}

add_program "$program" /usr/bin/pillarbox
add_program /usr/bin/sleep /usr/bin/sleep # keeps a pod alive for `kubectl exec`
conversions
ldap
resolver
notices
accounts
copy 0644 /etc/ssl/certs/ca-certificates.crt
# BoringSSL lies outside the loader's own folders; the cache leads there.
ldconfig -r "$out" -f /dev/null "$(dirname "$(libraries "$program" | grep -m 1 'libssl\.so')")"
