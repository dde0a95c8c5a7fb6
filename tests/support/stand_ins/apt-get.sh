#!/usr/bin/env bash
# Stands in for `apt-get install` in tests/support/machine.py: the packages must be installed already.
set -euo pipefail

[ "$1" = install ]
for package in "${@:2}"; do
  [ "$package" != --no-install-recommends ] || continue
  [ "$(dpkg-query -W -f='${db:Status-Status}' "$package")" = installed ] || { echo "$package is not installed" >&2; exit 100; }
done
