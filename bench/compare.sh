#!/usr/bin/env bash
# Runs one load after the other against Pillarbox (one process, and a cluster), Dovecot and Postfix on this machine and prints how they compare.
#
#   ./bench/compare.sh [--quick] [--seconds N] [--rounds N] [--only ROW]... [--before FILE] [--without SERVER]... [--tuned]
#                      [--mail NAME=DIR]... [--texts N] [--sorted N] [--keep DIR] [--flush-delay-ms N] [--bin FILE] [--data DIR] [--port-base N]
#                      [--day-memory MIB] [--day-load N] [--large-mb N] [--one-node] [--mx] [--json FILE] [--list]
#
#   --quick            small mailboxes and 2 seconds each: shows that it works, not how fast
#   --seconds N        length of each measurement (5; a step of the row `day`: 10)
#   --rounds N         measures each row N times, the servers in turn, and prints the medians (1)
#   --only ROW         only this row of the table, or those of a pattern like 'text_*' (repeat for more); --list prints their names
#   --before FILE      also this older Pillarbox, as the servers `before` and `cluster_before`
#   --without SERVER   leaves a server out (repeat for more)
#   --mail NAME=DIR    one more kind of mail for the rows `disk`, `day` and `sort_answers`, a folder of .eml files; the kind `real` has a bar
#   --texts N          messages that the rows text_* and body_* search (100000)
#   --keep DIR         keeps those messages and Dovecot's stores of them, and the stores of the row `day`, for the next run
#   --sorted N         messages of the rows sort_*, thread_* and qresync_* (100000)
#   --day-memory MIB   memory for each copy of the mail in the row `day`; the stores are over ten times as large (256)
#   --day-load N       runs the row `day` at N arrivals a second, instead of looking for the highest load
#   --large-mb N       the store of the row `large`, which runs only with --only large (30000)
#   --one-node         the server `cluster` has one storage node: shows what calls cost without replication
#   --mx               the server `cluster` receives SMTP through an MX frontend
#   --tuned            also Dovecot with login processes that serve many connections (service_count = 0)
#   --flush-delay-ms N Pillarbox sleeps N ms in each flush (one in a commit), to stand for an ordinary disk
#   --bin FILE         another Pillarbox than build/release/program/pillarbox
#   --data DIR         where all mail and sockets lie; removed at the end (a new folder below ${TMPDIR:-/tmp})
#   --port-base N      loopback ports N to N+2299 (14000)
#   --json FILE        keeps every result, one JSON object a line
#
# Needs root: Dovecot and Postfix (installed from Debian when missing, never started by their packages) change users.
# shellcheck disable=SC2034,SC2154 # the parts in support/ share its variables
set -euo pipefail
shopt -s inherit_errexit

root=$(cd "$(dirname "$0")/.." && pwd)
here=$root/bench
seconds=5
rounds=1
tuned=false
flush_delay=0
bin=$root/build/release/program/pillarbox
before_bin=
data=
keep=
base=14000
json=
only=()
without=()
corpora=()
corpus_divisor=1
domain=example.test
many=10000 # messages of the mailboxes for FETCH and SEARCH, and of the one for SELECT
huge=100000
texts=100000
sorted=100000
idle=400 # connections of the row `idle`
day_accounts=10000
day_memory_mib=256
day_mail_mib=
day_load=
day_seconds=
day_steps=16
large_mb=30000

usage() { sed -n '/^# shellcheck/q; 2,$s/^# \{0,1\}//p' "$0"; exit "$1"; }
say() { printf '==> %s\n' "$*" >&2; }
fail() { printf 'compare: %s\n' "$*" >&2; exit 1; }

. "$here/support/rows.sh"
. "$here/support/disk.sh"

wanted() {
  local pattern
  [[ $1 != large || " ${only[*]} " == *" large "* ]] || return 1
  [ ${#only[@]} -gt 0 ] || return 0
  # shellcheck disable=SC2053
  for pattern in "${only[@]}"; do [[ $1 != $pattern ]] || return 0; done
  return 1
}

while [ $# -gt 0 ]; do
  case "$1" in
    --quick) seconds=2; many=1000; huge=4000; idle=40; cold_users=100; texts=1000; sorted=1000; corpus_divisor=10
      day_accounts=100; day_mail_mib=20; day_seconds=1; day_steps=2; large_mb=200; shift ;;
    --seconds) seconds=${2:?--seconds needs a number}; day_seconds=$2; shift 2 ;;
    --rounds) rounds=${2:?--rounds needs a number}; shift 2 ;;
    --before) before_bin=${2:?--before needs a file}; shift 2 ;;
    --without) without+=("${2:?--without needs a server}"); shift 2 ;;
    --mail) corpus_add "${2:?--mail needs NAME=DIR}"; shift 2 ;;
    --texts) texts=${2:?--texts needs a number}; shift 2 ;;
    --sorted) sorted=${2:?--sorted needs a number}; shift 2 ;;
    --day-memory) day_memory_mib=${2:?--day-memory needs a number}; shift 2 ;;
    --day-load) day_load=${2:?--day-load needs a number}; shift 2 ;;
    --large-mb) large_mb=${2:?--large-mb needs a number}; shift 2 ;;
    --keep) keep=${2:?--keep needs a folder}; shift 2 ;;
    --only) only+=("${2:?--only needs a row}"); shift 2 ;;
    --mx) cluster_mx=1; shift ;;
    --one-node) cluster_nodes=1; shift ;;
    --tuned) tuned=true; shift ;;
    --flush-delay-ms) flush_delay=${2:?--flush-delay-ms needs a number}; shift 2 ;;
    --bin) bin=${2:?--bin needs a file}; shift 2 ;;
    --data) data=${2:?--data needs a folder}; shift 2 ;;
    --port-base) base=${2:?--port-base needs a number}; shift 2 ;;
    --json) json=${2:?--json needs a file}; shift 2 ;;
    --list) rows_names; exit 0 ;;
    -h | --help) usage 0 ;;
    *) echo "compare: unknown argument '$1'" >&2; usage 2 >&2 ;;
  esac
done
case "$seconds$rounds$texts$sorted$day_memory_mib$day_load$large_mb$flush_delay$base" in
  *[!0-9]*) fail "--seconds, --rounds, --texts, --sorted, --day-memory, --day-load, --large-mb, --flush-delay-ms and --port-base take numbers" ;;
esac
[ "$rounds" -gt 0 ] && [ "$texts" -ge 100 ] && [ "$sorted" -ge 100 ] || fail "there must be one round, 100 texts and 100 sorted messages at least"
: "${day_mail_mib:=$((16 * day_memory_mib))}" # both servers store it in about two thirds of that
for r in "${only[@]}"; do
  compgen -W "$(rows_names)" -X "!$r" >/dev/null || fail "no row '$r'; --list prints them"
done
for s in "${without[@]}"; do
  [[ " ${ours[*]} $(rows | cut -d'|' -f4 | xargs) " == *" $s "* ]] || fail "no server '$s' can be left out; bench/README.md lists the servers"
done
if [ -z "$before_bin" ]; then without+=(before cluster_before); elif [ ! -x "$before_bin" ]; then fail "$before_bin is no program"; fi
[ "$tuned" = true ] || without+=(dovecot_tuned)
[ "$(id -u)" = 0 ] || fail "needs root (Dovecot and Postfix change users)"

load=${PB_LOAD:-$root/build/release/bench/pb_bench_load}
if [ ! -x "$load" ] || [ ! -x "${load%_load}_sink" ] || [ ! -x "$bin" ]; then
  say "build (release)"
  (cd "$root" && cmake --preset release >/dev/null && ninja -C build/release --quiet pillarbox pb_bench_load pb_bench_sink)
fi
"$root/deploy/scripts/install_deps.sh" bench

if [ -z "$data" ]; then data=$(mktemp -d "${TMPDIR:-/tmp}/pillarbox-bench.XXXXXX"); else mkdir -p "$data"; fi
data=$(cd "$data" && pwd)
chmod 755 "$data"
mkdir -p "${keep:=$data}/search-$texts"
kept=$(cd "$keep/search-$texts" && pwd)
results=${json:-$data/results.jsonl}
: >"$results"

. "$here/support/servers.sh"
. "$here/support/day.sh"
. "$here/support/large.sh"
trap servers_stop EXIT
trap 'exit 130' INT TERM

# attempt COMMAND...: the members of the JSON object that it prints. A failure is a row without a figure, not the end of the comparison.
attempt() {
  local out
  if out=$("$@" 2>"$data/load.err"); then
    sed 's/^{//; s/}$//; s/"server": "[a-z_]*", //' <<<"$out"
  else
    say "failed: $(tail -c 400 "$data/load.err")"
    echo '"failed": true'
  fi
}

# measure_load SERVER ROUND. Only the first round warms up. What a load leaves for the text index is done before the next one begins.
measure_load() {
  local server=$1 work arguments used
  read -ra work <<<"$(row_work_at "$server")"
  read -ra arguments <<<"$row_args"
  sync -f "$data" # what the last server has left unwritten would delay this one's flushes
  attempt "$load" "${work[@]}" --domain "$domain" --seconds "$seconds" --warm $(($2 == 1)) "${arguments[@]}" \
    --cgroup "$(cgroup_of "$server")"
  used=$(cpu_us_of "$server")
  if [[ $row_work =~ ^(lmtp|smtp|append|journal)$ ]] && index_build "$server"; then echo ", \"index_cpu_us\": $(($(cpu_us_of "$server") - used))"; fi
}

measure_text() { attempt search measure "$(imap "$1")" "$text_user" "$kept/words.json" "$name" "$seconds" "$(cgroup_of "$1")"; }

measure_busy() {
  sync -f "$data"
  attempt python3 "$here/support/busy.py" "$load" "$domain" "$busy_domain" "$(imap "$1")" "$(port_of "$1" 424)" "$seconds"
  index_build "$1" || true
}

fill() {
  local server=$1
  shift
  "$load" "$1" --domain "$domain" "${@:2}" --server "$server" >>"$data/fill.jsonl" 2>"$data/load.err" ||
    fail "cannot fill $server: $(head -c 400 "$data/load.err")"
}

declare -A filled
. "$here/support/fill.sh"
. "$here/support/order.sh"

# once KEY COMMAND...
once() { [ -n "${filled[$1]:-}" ] || { filled[$1]=1; "${@:2}"; }; }

# prepare SERVER: all that the row needs of it.
prepare() {
  local server=$1 set
  if [ "$server" = postfix ]; then once postfix postfix_start postfix; return; fi
  if [ "$row_work" = smtp ]; then once resolver resolver_start; fi
  server_up "$server"
  case "$server $row_work" in
    "dovecot smtp") once dovecot.postfix postfix_start dovecot ;;
    *" submit") once "$server.unsigned" unsigned_users ctl "$server" ;;
  esac
  for set in $row_sets; do once "$server.$set" "fill_$set" "$server"; done
  index_build "$server" || true
}

# measure_row SERVER...: in every second round they take their turns backwards.
measure_row() {
  local round i server members
  for server in "$@"; do prepare "$server"; done
  for round in $(seq "$rounds"); do
    for i in $(seq $#); do
      server=${*:round % 2 ? i : $# + 1 - i:1}
      # Dovecot takes seconds for each search without an index.
      [[ $round -gt 1 && "$row_work $server" == "text dovecot" ]] && continue
      if [[ $name =~ ^(sort|thread)_.*_first$ ]]; then order_forget "$server"; fi
      if [ "$name" = sort_hold ]; then PILLARBOX_FRONTEND_THREADS=1 order_forget "$server"; fi
      if [ "$name" = cold_lmtp ]; then server_restart_cold "$server"; fi
      case "$row_work" in
        busy) members=$(measure_busy "$server") ;;
        text) members=$(measure_text "$server") ;;
        order) members=$(order_result "$server") ;;
        *) members=$(measure_load "$server" "$round") ;;
      esac
      printf '{"row": "%s", "server": "%s", %s}\n' "$name" "$server" "${members//$'\n'/}" | tee -a "$results" >&2
    done
  done
}

find_cgroups
sink_start
for name in $(rows_names); do
  wanted "$name" || continue
  row_of "$name"
  # shellcheck disable=SC2086
  mapfile -t taking_part < <(servers_of "${ours[@]}" $row_servers)
  if [ "$row_work" = journal ]; then mapfile -t taking_part < <(servers_of pillarbox cluster); fi # Older releases have no journals.
  if [[ $name == disk || $name == sort_answers ]]; then once corpora corpora_generate; fi
  if [ "$row_work" = order ]; then once order order_begin; fi
  if [ "$row_work" = disk ]; then
    disk_rows "${taking_part[@]}"
  elif [[ $row_work == day || $row_work == large ]]; then
    "${row_work}_row"
  else
    measure_row "${taking_part[@]}"
  fi
done

[ "$(nodes_of cluster)" = 3 ] || sed -i 's/"server": "cluster"/"server": "one_node"/' "$results" # the cluster's bars are for three copies
python3 "$here/support/table.py" "$results"
