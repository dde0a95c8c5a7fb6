#!/usr/bin/env bash
# Runs a whole cluster on this machine, for experiments and tests. Each storage node is a process on its own loopback
# address (127.0.0.11, .12, ...), the frontends listen on 127.0.0.1, and all processes use mutual TLS with each other.
#
#   dev_cluster.sh start [--nodes 3] [--frontends 2] [--mx] [--users N] [--insecure-auth] [--dir DIR] [--flush-delay-ms N]
#                        [--net 127.0.0] [--port-base 2000] [--shards 64] [--replicas 5] [--set key=value]...
#   dev_cluster.sh stop | status [--json]
#   dev_cluster.sh add-node                     (adds a storage node)
#   dev_cluster.sh kill N | start-node N | pause N | resume N | cut N [in|out] | heal N     (storage node N)
#   dev_cluster.sh kill-frontend N | start-frontend N | kill-mx N | start-mx N | ctl [--] ARGUMENT...
#
#   --dir DIR      directory for all files (default: $PILLARBOX_DEV_DIR, or ./pillarbox-cluster); `start` reuses an existing cluster there
#   --mx           runs an MX frontend for each frontend. It serves SMTP instead, and cannot read stored mail; its HTTP port is 2 higher
#   --users N      adds u0001..uNNNN@example.test with password pw
#   --net A.B.C    the nodes' addresses are A.B.C.11 and up; A must be 127
#   --port-base N  frontend 1 listens on N+525 (SMTP), N+587, N+465, N+424 (LMTP), N+110, N+995, N+143 (IMAP), N+993, N+80 (HTTP),
#                  N+419 (ManageSieve), frontend 2 a thousand higher, and so on; the nodes' ports are N+100 to N+102, and N+81 (HTTP)
#   --set k=v      sets any other key for all processes started from now on. No mail is sent out without relay.enabled=true and dns.servers=...
#
# `kill` sends SIGKILL, and `pause` SIGSTOP. `cut` drops all packets from and to the node (in: only to it, out: only from it); it needs nft and root.
# If a node's data directory was emptied, `start-node` makes it join the cluster as a new node.
# PB_BIN names the program to run, in place of build/release/program/pillarbox.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
dir=${PILLARBOX_DEV_DIR:-./pillarbox-cluster}
unset PILLARBOX_DEV_DIR # the program would warn of it
nodes=3 frontends=2 users=0 insecure=false flush_delay=0 net=127.0.0 base=2000 shards=64 replicas=5 json=false mx=false
settings=()
domain=example.test

usage() { sed -n '2,24s/^# \{0,1\}//p' "$0"; exit "$1"; }
say() { printf '==> %s\n' "$*" >&2; }
die() { printf 'dev_cluster: %s\n' "$*" >&2; exit 1; }

[ $# -gt 0 ] || usage 2 >&2
case $1 in -h | --help) usage 0 ;; esac
command=$1
shift
arguments=()
while [ $# -gt 0 ]; do
  case $1 in
    --nodes | --frontends | --users | --dir | --flush-delay-ms | --net | --port-base | --shards | --replicas | --set)
      [ -n "${2:-}" ] || die "$1 needs a value"
      case $1 in
        --nodes) nodes=$2 ;;
        --frontends) frontends=$2 ;;
        --users) users=$2 ;;
        --dir) dir=$2 ;;
        --flush-delay-ms) flush_delay=$2 ;;
        --net) net=$2 ;;
        --port-base) base=$2 ;;
        --shards) shards=$2 ;;
        --replicas) replicas=$2 ;;
        --set) settings+=("$2") ;;
      esac
      shift 2
      ;;
    --insecure-auth) insecure=true; shift ;;
    --mx) mx=true; shift ;;
    --json) json=true; shift ;;
    --) shift; arguments+=("$@"); break ;;
    -h | --help) usage 0 ;;
    -*) echo "dev_cluster: unknown option '$1'" >&2; usage 2 >&2 ;;
    *) arguments+=("$1"); shift ;;
  esac
done
case "$nodes$frontends$users$flush_delay$base$shards" in *[!0-9]*) die "--nodes, --frontends, --users, --flush-delay-ms, --port-base and --shards must be numbers" ;; esac
case $replicas in 1 | 3 | 5) ;; *) die "--replicas must be 1, 3 or 5" ;; esac
case $net in 127.*.*) ;; *) die "--net must be the first three numbers of a loopback address, e.g. 127.0.1" ;; esac

# --- what lies in the folder ---

bin=${PB_BIN:-$root/build/release/program/pillarbox}
node_dir() { echo "$dir/node-$1"; }
front_dir() { echo "$dir/frontend-$1"; }
mx_dir() { echo "$dir/mx-$1"; }
mx_count() { if [ "$mx" = true ]; then echo "$frontends"; else echo 0; fi; }
node_host() { # .11 to .250; further nodes go on with the next second number
  local b=${net#*.}
  echo "127.$(((${b%.*} + ($1 - 1) / 240) % 256)).${net##*.}.$((11 + ($1 - 1) % 240))"
}
front_port() { echo $((base + ($1 - 1) * 1000 + $2)); }

remember() {
  {
    printf 'nodes=%s frontends=%s insecure=%s flush_delay=%s net=%s base=%s shards=%s replicas=%s\n' \
      "$nodes" "$frontends" "$insecure" "$flush_delay" "$net" "$base" "$shards" "$replicas"
    printf 'mx=%s bin=%q\n' "$mx" "$bin"
    printf 'settings=('
    [ ${#settings[@]} -eq 0 ] || printf '%q ' "${settings[@]}"
    printf ')\n'
  } >"$dir/cluster.env"
}
recall() { # what `start` was told
  [ -f "$dir/cluster.env" ] || die "no cluster in $dir; create one with dev_cluster.sh start, or choose another directory with --dir or PILLARBOX_DEV_DIR"
  dir=$(cd "$dir" && pwd)
  mx=false # an older file does not say
  . "$dir/cluster.env"
  bin=${PB_BIN:-$bin} # another version, for what is started from now on
}
node_of() { # the command's first argument
  local n=${arguments[0]:-}
  case $n in '' | *[!0-9]*) die "$command needs the number of a node" ;; esac
  [ "$n" -ge 1 ] && [ "$n" -le "$nodes" ] || die "there is no node $n; the nodes are numbered 1 to $nodes"
  echo "$n"
}

# A process by its pid file; the command line is looked at, so that a reused number is not taken for ours.
pid_in() {
  local pid
  pid=$(cat "$1/pid" 2>/dev/null) || return 1
  [ -n "$pid" ] && tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline" | grep -qF -- "$1" && echo "$pid"
}
launch() { # launch FOLDER ROLE ARGUMENT...: a process that outlives this script
  local folder=$1
  shift
  (cd "$folder" && exec setsid "$bin" "$@" --set "log_level=${PB_LOG_LEVEL:-info}" </dev/null >>"$folder/log" 2>&1) &
  echo $! >"$folder/pid"
  disown
}
# Waits up to $1 seconds until the rest succeeds.
until_true() {
  local tries=$(($1 * 10))
  shift
  until "$@"; do
    tries=$((tries - 1))
    [ $tries -gt 0 ] || return 1
    sleep 0.1
  done
}
http() { # http HOST PORT PATH: whether it answers 200
  local status=""
  { exec 3<>"/dev/tcp/$1/$2" && printf 'GET %s HTTP/1.0\r\n\r\n' "$3" >&3 && read -r status <&3; exec 3>&-; } 2>/dev/null
  case $status in *" 200 "*) return 0 ;; *) return 1 ;; esac
}

# --- processes ---

tls_args() { # tls_args NAME
  echo --set "cluster.certificate=$dir/certs/$1.pem" --set "cluster.key=$dir/certs/$1.key" --set "cluster.node_ca=$dir/certs/node-ca.pem" \
    --set "cluster.frontend_ca=$dir/certs/frontend-ca.pem"
  # PB_BIN may be a version that has no such key.
  case $("$bin" config) in *operator_ca:*) echo --set "cluster.operator_ca=$dir/certs/operator-ca.pem" ;; esac
  [ "$mx" = false ] || echo --set "cluster.mx_ca=$dir/certs/mx-ca.pem"
}
common_args() {
  local s
  for s in "${settings[@]}"; do printf -- '--set\n%s\n' "$s"; done
}
mail_args() { # mail_args N: the name and the ports of frontend N
  local p
  echo --set "hostname=mail.$domain"
  for p in smtp:525 submission:587 submissions:465 lmtp:424 pop3:110 pop3s:995 imap:143 imaps:993; do
    echo --set "${p%:*}.listen=127.0.0.1:$(front_port "$1" "${p#*:}")"
  done
  # PB_BIN may be a version that has no such key.
  case $("$bin" config) in *managesieve*) echo --set "managesieve.listen=127.0.0.1:$(front_port "$1" 419)" ;; esac
}
seeds() { # the first nodes; they name the others
  local i out=""
  for ((i = 1; i <= nodes && i <= 7; i++)); do out+="tcp://$(node_host "$i"):$((base + 100)),"; done
  echo "${out%,}"
}

node_start() {
  local n=$1 host folder
  host=$(node_host "$n")
  folder=$(node_dir "$n")
  mkdir -p "$folder"
  if pid_in "$folder" >/dev/null; then return 0; fi
  local more
  mapfile -t more < <(common_args)
  # A node opens no mail ports and asks no resolver. It notes those of frontend 1 for `ctl domain dns`.
  # shellcheck disable=SC2046 # mail_args and tls_args are words
  PILLARBOX_DNS_SERVERS=127.0.0.1:$(front_port 1 53) \
    launch "$folder" storage --set "data_dir=$folder/data" --set cluster.start=wait --set "cluster.seeds=$(seeds)" \
    --set "storage.listen=tcp://$host:$((base + 100))" --set "storage.publish=tcp://$host:$((base + 101))" \
    --set "cluster.peer_listen=tcp://$host:$((base + 102))" --set "storage.admin=$host:$((base + 81))" \
    --set "storage.flush_delay_ms=$flush_delay" --set "storage.shards=$shards" $(mail_args 1) $(tls_args "node-$n") "${more[@]}"
}

# Another program's ports would answer in place of this frontend's. Only listeners on 127.0.0.1 and on all addresses conflict.
front_ports_free() { # front_ports_free N OFFSETS
  local p ports=""
  for p in $2; do ports+=$(printf ':%04X ' "$(front_port "$1" "$p")"); done
  awk -v ports="$ports" '$4 == "0A" && $2 ~ /^(0100007F|00000000):/ && index(ports, substr($2, length($2) - 4) " ") { taken = 1 } END { exit taken }' /proc/net/tcp
}
front_launch() { # front_launch ROLE N CERTIFICATE OFFSETS ARGUMENT...: the first offset is that of its HTTP port
  local role=$1 n=$2 certificate=$dir/certs/$3 offsets=$4 folder=$dir/$1-$2
  shift 4
  mkdir -p "$folder"
  if pid_in "$folder" >/dev/null; then return 0; fi
  # The kernel frees the ports of a killed frontend's io_uring only after the process has ended.
  until_true 3 front_ports_free "$n" "$offsets" || die "$role $n: another program listens on its ports, $(front_port "$n" 80) to $(front_port "$n" 995); choose other ports with --port-base"
  p() { echo "127.0.0.1:$(front_port "$n" "$1")"; }
  local more
  mapfile -t more < <(common_args)
  # The environment, as an older version takes no option that it does not know.
  # shellcheck disable=SC2046
  PILLARBOX_AUTH_KEY_FILE=$dir/certs/login.key PILLARBOX_RELAY_ENABLED=${PILLARBOX_RELAY_ENABLED:-false} PILLARBOX_DNS_SERVERS=$(p 53) \
    launch "$folder" "$role" --set "data_dir=$folder/data" --set "frontend.storage=$(seeds)" $(mail_args "$n") \
    --set "tls.certificate=$certificate.pem" --set "tls.key=$certificate.key" --set "auth.insecure=$insecure" \
    --set "admin.listen=$(p "${offsets%% *}")" $(tls_args "$role-$n") "${more[@]}" "$@"
}
front_start() {
  local offsets="80 587 465 424 110 995 143 993"
  if [ "$mx" = true ]; then
    front_launch frontend "$1" mail "$offsets" --set smtp.listen= --set smtp.proxy_listen=
  else
    front_launch frontend "$1" mail "$offsets 525"
  fi
}
mx_start() {
  [ "$1" -le "$(mx_count)" ] || die "there is no MX frontend $1; start --mx creates one for each frontend"
  front_launch mx "$1" mx "82 525"
}

# ctl through the first node that runs and is a member.
ctl() {
  local i
  for ((i = 1; i <= nodes; i++)); do
    if pid_in "$(node_dir "$i")" >/dev/null && [ -f "$(node_dir "$i")/data/node.id" ]; then
      "$bin" ctl --data "$(node_dir "$i")/data" "$@"
      return
    fi
  done
  return 1
}

peer_address() { echo "tcp://$(node_host "$1"):$((base + 102))"; }
member() { [ -f "$(node_dir "$1")/data/node.id" ]; }

founded() { [ "$(metric "$1" pillarbox_shards_led)" -eq $((shards + 1)) ]; }
takes_many_nodes() { grep -qE '^level (9|[1-9][0-9])$' "$(node_dir 1)/data/node.id"; } # a new cluster's level rises within seconds

# Makes node N a member: of a cluster of its own if it is the first, else by asking the others.
join() {
  local n=$1
  if member "$n"; then return 0; fi
  if [ ! -f "$dir/founded" ]; then
    "$bin" ctl cluster init --data "$(node_dir "$n")/data" --shards "$shards" >/dev/null
    : >"$dir/founded"
    until_true 30 founded "$n" || die "node $n did not start serving; see $(node_dir "$n")/log"
    [ "$replicas" = 5 ] || until_true 30 ctl cluster replicas "$replicas" 2>/dev/null || die "the number of replicas cannot be set"
  elif [ -f "$dir/node-$n/joined" ]; then
    ctl node add --replace "$(peer_address "$n")" >/dev/null # its data directory was emptied
  else
    if [ "$n" -gt 16 ]; then until_true 30 takes_many_nodes || true; fi # else `node add` says why it refuses
    ctl node add "$(peer_address "$n")" >/dev/null
  fi
  until_true 30 member "$n" || die "node $n did not become a member; see $(node_dir "$n")/log"
  : >"$dir/node-$n/joined"
}

# --- looking ---

metrics() { # metrics N: of storage node N, nothing when it does not answer
  {
    exec 3<>"/dev/tcp/$(node_host "$1")/$((base + 81))" && printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3
    timeout 3 cat <&3 || true
    exec 3>&-
  } 2>/dev/null
}
metric() { metrics "$1" | awk -v name="$2" '$1 == name { value = $2 } END { print value + 0 }' || true; } # metric N NAME
running() { pid_in "$(node_dir "$1")" >/dev/null; }
paused() { grep -q '^State:.*T' "/proc/$(cat "$(node_dir "$1")/pid")/status" 2>/dev/null; }
# Whether the nodes that run answer, every shard is led, and each group is what it should be.
# The leaders alone cannot tell: they count a node as up for some seconds after its death, while it may still be starting.
settled() {
  local i voters=$((nodes % 2 == 1 ? nodes : nodes - 1))
  if [ "$voters" -gt "$replicas" ]; then voters=$replicas; fi
  for ((i = 1; i <= nodes; i++)); do
    if running "$i" && ! paused "$i"; then printf '\nasked 1\n' && metrics "$i"; fi
  done | awk -v voters="$voters" '
    /^HTTP\// { answers++ }
    $1 == "pillarbox_shards" && $2 > shards { shards = $2 }
    { sum[$1] += $2 }
    END { exit !(answers == sum["asked"] && shards > 0 && sum["pillarbox_shards_led"] == shards &&
                 sum["pillarbox_shards_settled"] == shards && sum["pillarbox_shards_voters"] >= shards * voters) }'
}
front_ready() { pid_in "$(front_dir "$1")" >/dev/null && http 127.0.0.1 "$(front_port "$1" 80)" /readyz; }
mx_ready() { pid_in "$(mx_dir "$1")" >/dev/null && http 127.0.0.1 "$(front_port "$1" 82)" /readyz; }

node_json() {
  local i=$1 pid=0 alive=false leads=0
  if pid=$(pid_in "$(node_dir "$i")"); then
    alive=true
    paused "$i" || leads=$(metric "$i" pillarbox_shards_led)
  else
    pid=0
  fi
  printf '{"id":%s,"host":"%s","pid":%s,"alive":%s,"leads":%s,"rpc":%s,"peer":%s,"admin":%s,"data":"%s"}' "$i" "$(node_host "$i")" "$pid" "$alive" \
    "$leads" $((base + 100)) $((base + 102)) $((base + 81)) "$(node_dir "$i")/data"
}
front_json() {
  local i=$1 pid alive=true
  pid=$(pid_in "$(front_dir "$i")") || { pid=0 alive=false; }
  printf '{"id":%s,"host":"127.0.0.1","pid":%s,"alive":%s,"smtp":%s,"submission":%s,"submissions":%s,"lmtp":%s,"imap":%s,"imaps":%s,"pop3":%s,"pop3s":%s,"managesieve":%s,"admin":%s}' \
    "$i" "$pid" "$alive" "$(front_port "$i" 525)" "$(front_port "$i" 587)" "$(front_port "$i" 465)" "$(front_port "$i" 424)" \
    "$(front_port "$i" 143)" "$(front_port "$i" 993)" "$(front_port "$i" 110)" "$(front_port "$i" 995)" "$(front_port "$i" 419)" "$(front_port "$i" 80)"
}
mx_json() {
  local i=$1 pid alive=true
  pid=$(pid_in "$(mx_dir "$i")") || { pid=0 alive=false; }
  printf '{"id":%s,"host":"127.0.0.1","pid":%s,"alive":%s,"smtp":%s,"admin":%s}' "$i" "$pid" "$alive" "$(front_port "$i" 525)" "$(front_port "$i" 82)"
}
list_json() { # list_json FUNCTION COUNT
  local i
  for ((i = 1; i <= $2; i++)); do
    [ "$i" -eq 1 ] || printf ','
    "$1" "$i"
  done
}
status() {
  if [ "$json" = true ]; then
    printf '{"nodes":[%s],"frontends":[%s],"mx":[%s],"settled":%s}\n' "$(list_json node_json "$nodes")" "$(list_json front_json "$frontends")" \
      "$(list_json mx_json "$(mx_count)")" "$(settled && echo true || echo false)"
    return
  fi
  local i state
  for ((i = 1; i <= nodes; i++)); do
    state=down
    if running "$i"; then state="up, leads $(metric "$i" pillarbox_shards_led) of $(metric "$i" pillarbox_shards) shards"; fi
    if running "$i" && paused "$i"; then state=paused; fi
    printf 'node %s      %-12s %s\n' "$i" "$(node_host "$i")" "$state"
  done
  for ((i = 1; i <= frontends; i++)); do
    state=down
    if pid_in "$(front_dir "$i")" >/dev/null; then state="up, IMAP on $(front_port "$i" 143), SMTP on $(front_port "$i" 525)"; fi
    [ "$mx" = false ] || state=${state%, SMTP*}
    printf 'frontend %s  %-12s %s\n' "$i" 127.0.0.1 "$state"
  done
  for ((i = 1; i <= $(mx_count); i++)); do
    state=down
    if pid_in "$(mx_dir "$i")" >/dev/null; then state="up, SMTP on $(front_port "$i" 525)"; fi
    printf 'mx %s        %-12s %s\n' "$i" 127.0.0.1 "$state"
  done
}

# --- commands ---

make_users() {
  if [ ! -f "$dir/domain" ]; then
    until_true 30 ctl domain add "$domain" >/dev/null || die "cannot create the domain $domain"
    : >"$dir/domain"
  fi
  if [ "$users" -gt 0 ]; then
    printf 'pw\n' | ctl user add-many "$domain" "$users" >/dev/null || die "cannot create the users"
  fi
}

self_signed() { # self_signed NAME
  [ -f "$dir/certs/$1.pem" ] ||
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 825 -keyout "$dir/certs/$1.key" -out "$dir/certs/$1.pem" \
      -subj "/CN=localhost" -addext "subjectAltName=DNS:localhost,IP:127.0.0.1" 2>/dev/null
}

start() {
  local i more given=("${settings[@]}") mx_given=$mx
  mkdir -p "$dir" && chmod 700 "$dir"
  dir=$(cd "$dir" && pwd)
  if [ -f "$dir/cluster.env" ]; then
    recall
    settings+=("${given[@]}") # the last value of a key counts
  fi
  if [ -z "${PB_BIN:-}" ] && [ ! -x "$bin" ]; then
    say "installing packages and building (release); the first run takes a few minutes"
    "$root/deploy/scripts/install_deps.sh" build
    (cd "$root" && cmake --preset release >/dev/null && ninja -C build/release --quiet pillarbox)
  fi
  mapfile -t more < <(common_args)
  "$bin" config "${more[@]}" >/dev/null || die "the configuration is invalid, so nothing was started" # a mistake must not be remembered
  if [ "$mx_given" = true ] && [ "$mx" = false ]; then
    stop # the nodes need the new CA, and the frontends give up their port
    mx=true
  fi
  remember
  "$root/deploy/scripts/make_certs.sh" "$dir/certs" --nodes "$nodes" --frontends "$frontends" --mx "$(mx_count)" >/dev/null
  self_signed mail
  [ "$mx" = false ] || self_signed mx
  [ -f "$dir/certs/login.key" ] || (umask 077 && openssl rand -base64 48 >"$dir/certs/login.key")
  say "storage nodes"
  for ((i = 1; i <= nodes; i++)); do node_start "$i"; done
  for ((i = 1; i <= nodes; i++)); do join "$i"; done
  say "users"
  make_users
  say "frontends"
  for ((i = 1; i <= frontends; i++)); do front_start "$i"; done
  for ((i = 1; i <= $(mx_count); i++)); do mx_start "$i"; done
  for ((i = 1; i <= frontends; i++)); do
    until_true 60 front_ready "$i" || die "frontend $i is not ready; see $(front_dir "$i")/log"
    [ "$mx" = false ] || until_true 60 mx_ready "$i" || die "MX frontend $i is not ready; see $(mx_dir "$i")/log"
  done
  say "replicas"
  until_true $((120 + 10 * nodes)) settled || die "the shards are not replicated yet; see ctl cluster status and $dir/node-*/log"
  status
}

# end FOLDER...: SIGTERM to all, then SIGKILL to what is left after 40 s.
end() {
  local folder pid
  local left=()
  for folder in "$@"; do
    if pid=$(pid_in "$folder"); then
      kill -CONT "$pid" 2>/dev/null || true
      kill -TERM "$pid" 2>/dev/null || true
      left+=("$folder")
    fi
  done
  for folder in "${left[@]}"; do
    until_true 40 gone "$folder" || { pid=$(pid_in "$folder") && kill -KILL "$pid"; }
    rm -f "$folder/pid"
  done
}
# A process that ends loses its command line at once, but keeps its locks until its last thread has ended.
gone() { ! grep -qs '^State:[[:space:]]*[^Z[:space:]]' "/proc/$(cat "$1/pid")"/task/*/status; }

stop() {
  local i
  local fronts=() stores=()
  for ((i = 1; i <= frontends; i++)); do fronts+=("$(front_dir "$i")" "$(mx_dir "$i")"); done
  for ((i = 1; i <= nodes; i++)); do
    nft_drop "$i"
    stores+=("$(node_dir "$i")")
  done
  end "${fronts[@]}"
  end "${stores[@]}"
}

kill_hard() { # kill_hard FOLDER
  local pid
  pid=$(pid_in "$1") || die "the process of $1 is not running"
  kill -KILL "$pid"
  until_true 10 gone "$1" || die "process $pid did not exit"
  rm -f "$1/pid"
}
node_signal() {
  local pid
  pid=$(pid_in "$(node_dir "$1")") || die "node $1 is not running"
  kill "-$2" "$pid"
}
start_node() {
  local n=$1
  node_start "$n"
  join "$n"
}
add_node() {
  nodes=$((nodes + 1))
  remember
  "$root/deploy/scripts/make_certs.sh" "$dir/certs" --nodes "$nodes" --frontends "$frontends" >/dev/null
  start_node "$nodes"
}

# --- cuts: a table of nft for each node; its processes send from its own address ---

nft_table() { echo "pillarbox_$(node_host "$1" | tr . _)"; }
nft_drop() { [ ! -f "$(node_dir "$1")/cut" ] || { nft delete table ip "$(nft_table "$1")" 2>/dev/null || true; rm -f "$(node_dir "$1")/cut"; }; }
cut_node() {
  local n=$1 way=${2:-both} host table
  host=$(node_host "$n")
  table=$(nft_table "$n")
  command -v nft >/dev/null && [ "$(id -u)" = 0 ] || die "cut needs root and nft (package nftables)"
  nft_drop "$n"
  nft add table ip "$table"
  : >"$(node_dir "$n")/cut"
  nft add chain ip "$table" out '{ type filter hook output priority 0; }'
  # What the node says to itself goes on.
  nft add rule ip "$table" out ip saddr "$host" ip daddr "$host" accept
  [ "$way" = in ] || nft add rule ip "$table" out ip saddr "$host" drop
  [ "$way" = out ] || nft add rule ip "$table" out ip daddr "$host" drop
}

if [ "$command" != start ]; then recall; fi
case $command in
  start) start ;;
  stop) stop ;;
  status) status ;;
  kill) n=$(node_of) && kill_hard "$(node_dir "$n")" ;;
  add-node) add_node ;;
  start-node) n=$(node_of) && start_node "$n" ;;
  pause) n=$(node_of) && node_signal "$n" STOP ;;
  resume) n=$(node_of) && node_signal "$n" CONT ;;
  cut) n=$(node_of) && cut_node "$n" "${arguments[1]:-both}" ;;
  heal) n=$(node_of) && nft_drop "$n" ;;
  kill-frontend) kill_hard "$(front_dir "${arguments[0]:?the number of a frontend is required}")" ;;
  start-frontend) front_start "${arguments[0]:?the number of a frontend is required}" ;;
  kill-mx) kill_hard "$(mx_dir "${arguments[0]:?the number of an MX frontend is required}")" ;;
  start-mx) mx_start "${arguments[0]:?the number of an MX frontend is required}" ;;
  ctl)
    [ "$json" = false ] || arguments+=(--json)
    ctl "${arguments[@]}"
    ;;
  *) echo "dev_cluster: unknown command '$command'" >&2; usage 2 >&2 ;;
esac
