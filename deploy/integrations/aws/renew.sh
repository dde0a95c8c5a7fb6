#!/bin/sh
# Writes the keys of an IAM role to a credentials file, and renews them every minute. It needs version 2 of the AWS CLI.
#
# Usage: AWS_REGION=REGION sh renew.sh CREDENTIALS-FILE [SETTINGS-FILE]
# The lines of SETTINGS-FILE, such as "storage_class = STANDARD_IA", are added to the credentials file.
set -eu
umask 027
file=${1:?name the credentials file}
settings=${2:-/dev/null}
: "${AWS_REGION:?set it to the region of the bucket}"

# A container's first process ignores the signals that it does not handle. The shell runs a handler only between
# commands or during `wait`, so slow commands run in the background.
child=
stop() {
  kill "$child" 2>/dev/null || true
  rm -f "$file.keys" "$file.new"
  exit 0
}
trap stop TERM INT

run() {
  "$@" &
  child=$!
  wait "$child"
}

while :; do
  if run aws configure export-credentials --format env-no-export >"$file.keys"; then
    printf '[default]\nregion = %s\n%s\n' "$AWS_REGION" "$(cat "$file.keys")" | cat - "$settings" >"$file.new"
    mv "$file.new" "$file"
  fi
  rm -f "$file.keys"
  run sleep 60
done
