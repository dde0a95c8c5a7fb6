#!/usr/bin/env bash
# Installs GCC 16, CMake 4.4 and Node.js 26 from conda-forge into build/toolchain, and prints the folder to put first in PATH:
#
#   PATH=$(deploy/scripts/toolchain.sh):$PATH
#
# Debian 12 and 13 have only older versions. The script needs micromamba, and changes nothing outside that folder.
# The folder also works when it is copied or mounted into another Debian system, such as the one in which the image is built.
set -euo pipefail

folder=$(cd "$(dirname "$0")/../.." && pwd)/build/toolchain
case $(uname -m) in
  x86_64) platform=linux-64 ;;
  aarch64) platform=linux-aarch64 ;;
  *) echo "toolchain: the processor $(uname -m) is not supported" >&2 && exit 1 ;;
esac
triple=$(uname -m)-conda-linux-gnu

create() { # create NAME ARGUMENT...
  micromamba create --yes --quiet --always-copy --prefix "$folder/$1" --override-channels --channel conda-forge "${@:2}" >&2
}

# The compiler uses Debian's headers and libraries. Only tests, which use C++ or a sanitizer, load the compiler's own runtime libraries.
write_compiler() { # write_compiler NAME
  cat >"$folder/bin/$1" <<EOT
#!/bin/sh
gcc=\$(realpath "\${0%/*}/../gcc")
case "$1 \$*" in *"++ "* | *" -fsanitize="*) set -- "\$@" "-Wl,-rpath,\$gcc/lib" ;; esac
exec "\$gcc/bin/$triple-$1" --sysroot=/ "\$@"
EOT
  chmod 755 "$folder/bin/$1"
}

if [ ! -e "$folder/finished" ]; then
  if ! command -v micromamba >/dev/null; then
    echo "toolchain: micromamba is missing. It is needed to install GCC 16 and CMake 4.4 from conda-forge." >&2
    exit 1
  fi
  rm -rf "$folder"
  # The compiler searches its own prefix first. That prefix must therefore hold no C library, and none of the libraries of CMake or Node.js.
  create gcc --no-deps {gcc_impl,gxx_impl,libgcc-devel,libstdcxx-devel}_"$platform=16" {libgcc,libstdcxx,libsanitizer}=16 {binutils_impl,ld_impl}_"$platform"
  create tools cmake=4.4 nodejs=26
  specs=$(echo "$folder"/gcc/lib/gcc/"$triple"/*/specs)
  sed -i 's/%{!static:-rpath [^}]*}//' "$specs" # A released program must not load libraries from this folder.
  printf '\n*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$(uname -m)" >>"$specs" # Debian's folders are named after the architecture.
  mkdir "$folder/bin"
  for name in gcc cc g++ c++; do write_compiler "$name"; done
  ln -s "../gcc/bin/$triple-gcov" "$folder/bin/gcov"
  ln -s ../tools/bin/{cmake,ctest,cpack,node,npm} "$folder/bin/"
  touch "$folder/finished"
fi
echo "$folder/bin"
