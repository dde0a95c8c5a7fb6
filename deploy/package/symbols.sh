#!/usr/bin/env bash
# Copies a program's debug symbols to FOLDER/NAME-symbols_BUILDID.debug, and prints that path: symbols.sh PROGRAM FOLDER.
set -euo pipefail

program=$1
folder=$2

die() { printf 'symbols: %s\n' "$*" >&2; exit 1; }

headers=$(LC_ALL=C readelf --wide --notes --section-headers "$program")
[[ $headers =~ Build\ ID:\ ([0-9a-f]+) ]] || die "$program has no build id"
file=$folder/$(basename "$program")-symbols_${BASH_REMATCH[1]}.debug
[[ $headers = *.debug_line* ]] || echo "symbols: $program was built without -g, so crash reports will not resolve to lines" >&2
objcopy --only-keep-debug --compress-debug-sections "$program" "$file"
chmod 0644 "$file"
printf '%s\n' "$file"
