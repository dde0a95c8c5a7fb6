#!/usr/bin/env bash
# Loads a cluster of three nodes on this machine, prints its figures, and says whether they meet the bars.
#
#   ./bench/cluster.sh [--quick] [--seconds N] [--rounds N] [--away N] [--copy-rate MIB] [--data DIR] [--bin FILE] [--net A.B.C]
#                      [--logins N] [--port-base N] [--set KEY=VALUE]... [--before FILE] [--mail NAME=DIR]... [PART]...
#
#   writes    LMTP, 4 KiB, 16 and 128 connections against `pillarbox all` beside it: at least 0.35 of its rate; medians of --rounds (3).
#             With --before FILE the same for an older program in turn: less CPU a delivery than that
#   rpc       one storage node and one frontend with TLS between them: CPU of both for deliveries and for single small calls; medians of
#             --rounds (5). With --before FILE against that program: at most 1.25 times its CPU for a delivery, and twice for a call
#   relay     as `writes`, for submitted mail, until a sink has it
#   disk      bytes on the disks of three nodes and of one for each kind of mail; --mail adds a folder of .eml files
#   delay     128 connections while each flush takes 2 ms longer: at least 4,000 deliveries/s
#   reads     a list of 50 alone, then while 16 LMTP connections write
#   failover  kill -9 of the node that leads most under 16 LMTP connections, --rounds times (12): the longest delivery of any
#             connection p50 at most 0.5 s, p99 at most 3 s
#   catchup   a node that was away for --away seconds (60) of writes has caught up in less time than that
#   copy      a node that lost its disk is copied to while 16 LMTP connections write and 4 read: no election, no node sends faster
#             than storage.copy_rate (--copy-rate, 64)
#   move      a shard moves between nodes while 16 LMTP connections write and 4 read: time, bandwidth, p99 less than twice what it is without
#   scrub     16 LMTP connections write while all nodes scrub: p99 at most 1.2 times what it is without; medians of --rounds (5)
#   logins    1,000 new users log in at once: all are in within 60 s. 10,000 known ones (--logins) come back after both frontends were
#             restarted: within 10 s
#   idle      256 shards without work: each storage node less than 3 % of a core
#
# All of them when none is named. --seconds is the length of a measurement (10); everything lies in --data (a new folder below
# ${TMPDIR:-/tmp}), and is stopped and removed at the end and on Ctrl-C. Exit 1 when a bar is missed, 2 when a part cannot run.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
here=$root/bench
load=$root/build/release/bench/pb_bench_load
bin=$root/build/release/program/pillarbox
rounds= # each part has its own default
seconds=10 away=60 idle_seconds=20 messages=500 copy_rate=64 copy_mib=320 move_mib=512 logins=10000
net=127.0.38 port_base=18000
data=
domain=example.test
unsigned=unsigned.test # a domain without DKIM keys
flush_delay=0
before_bin=
corpora=()
corpus_divisor=1
settings=() # of the cluster's processes
parts=()

usage() { sed -n '2,/^set /s/^# \{0,1\}//p' "$0"; exit "$1"; }
say() { printf '==> %s\n' "$*" >&2; }
fail() { printf 'cluster: %s\n' "$*" >&2; exit 2; }

. "$here/support/disk.sh"

while [ $# -gt 0 ]; do
  case "$1" in
    --quick) seconds=2 rounds=2 away=5 idle_seconds=5 messages=100 copy_mib=60 move_mib=60 logins=1000 corpus_divisor=10; shift ;;
    --seconds) seconds=${2:?--seconds needs a number}; shift 2 ;;
    --rounds) rounds=${2:?--rounds needs a number}; shift 2 ;;
    --copy-rate) copy_rate=${2:?--copy-rate needs a number}; shift 2 ;;
    --logins) logins=${2:?--logins needs a number}; shift 2 ;;
    --away) away=${2:?--away needs a number}; shift 2 ;;
    --data) data=${2:?--data needs a folder}; shift 2 ;;
    --bin) bin=${2:?--bin needs a file}; shift 2 ;;
    --before) before_bin=${2:?--before needs a file}; shift 2 ;;
    --mail) corpus_add "${2:?--mail needs NAME=DIR}"; shift 2 ;;
    --net) net=${2:?--net needs three numbers}; shift 2 ;;
    --set) settings+=(--set "${2:?--set needs key=value}"); shift 2 ;;
    --port-base) port_base=${2:?--port-base needs a number}; shift 2 ;;
    writes | rpc | relay | disk | delay | reads | failover | catchup | copy | move | scrub | logins | idle) parts+=("$1"); shift ;;
    -h | --help) usage 0 ;;
    *) echo "cluster: unknown argument '$1'" >&2; usage 2 >&2 ;;
  esac
done
case "$seconds$rounds$away$copy_rate$logins$port_base" in *[!0-9]*) fail "numbers are expected" ;; esac
[ "$seconds" -gt 0 ] && [ "${rounds:-1}" -gt 0 ] && [ "$away" -gt 0 ] || fail "numbers above 0 are expected"
[ $((logins % 1000)) = 0 ] && [ "$logins" -gt 0 ] || fail "--logins takes thousands"
[ ${#parts[@]} -gt 0 ] || parts=(writes rpc reads failover catchup copy move scrub logins relay disk delay idle)
[ -x "$load" ] && [ -x "$bin" ] || fail "build first: cmake --preset release && ninja -C build/release"
[ -z "$before_bin" ] || [ -x "$before_bin" ] || fail "$before_bin is no program"

if [ -z "$data" ]; then data=$(mktemp -d "${TMPDIR:-/tmp}/pillarbox-bench.XXXXXX"); else mkdir -p "$data"; fi
data=$(cd "$data" && pwd)
base=$((port_base + 2000)) # of `pillarbox all`
. "$here/support/servers.sh"
servers=(pillarbox before cluster)
. "$here/support/cluster.sh"
. "$here/support/cluster_parts.sh"
trap all_stop EXIT
trap 'exit 130' INT TERM
find_cgroups

for p in "${parts[@]}"; do
  say "$p"
  "part_$p"
done
verdicts
