# The parts of bench/cluster.sh.

normal() { cluster_up normal --users $users; }

one_down() {
  server_down pillarbox
  rm -rf "$data/pillarbox"
}

rate_line() { # rate_line LABEL JSON
  report "$1: $(field "$2" ops_per_s)/s, p50 $(field "$2" p50_ms) ms, p99 $(field "$2" p99_ms) ms"
}

# writes_one SERVER ARGUMENT...: a load of the single node.
writes_one() {
  "$load" lmtp --port "$(port_of "$1" 424)" --users $written --warm 0 --server "$1" --domain "$domain" "${@:2}"
  index_build "$1" || true
}

# writes_three ARGUMENT...: a load of the cluster, with the CPU time a delivery of all its processes: during the load, and until all is
# in the text index.
writes_three() {
  local before result ops during
  before=$(cpu_us | tr '\n' ' ')
  result=$(deliver "$@") || fail "a delivery to the cluster failed"
  ops=$(field "$result" ops)
  during=$(cpu_sum_since "$before" "$ops")
  say "$running: $(field "$result" ops_per_s)/s; CPU us a delivery: $(cpu_since "$before" "$ops" 0)"
  cluster_index_build
  echo "${result%\}}, \"cpu_us\": $during, \"indexed_cpu_us\": $(cpu_sum_since "$before" "$ops")}"
}

writes_line() { # writes_line LABEL NAME
  local line
  line="$1: $(median "$2" ops_per_s)/s, p50 $(median "$2" p50_ms) ms, p99 $(median "$2" p99_ms) ms"
  if [[ $2 == three* ]]; then line+="; CPU us a delivery $(median "$2" cpu_us)"; fi
  if [ "$2" = three ]; then line+=", $(median "$2" indexed_cpu_us) until the text index is complete"; fi
  report "$line"
}

writes_with() { # writes_with CONNECTIONS
  local n=$1 round arguments
  rm -f "$data"/*.rounds
  for round in $(seq "${rounds:-3}"); do
    arguments=(--connections "$n" --seconds "$seconds" --seed "$round$n")
    writes_one pillarbox "${arguments[@]}" >>"$data/one.rounds"
    writes_three "${arguments[@]}" >>"$data/three.rounds"
    [ -n "$before_bin" ] || continue
    as_before writes_three "${arguments[@]}" >>"$data/three_before.rounds"
    writes_one before "${arguments[@]}" >>"$data/one_before.rounds"
  done
  writes_line "$n connections, one node" one
  writes_line "$n connections, three nodes" three
  bar "$n connections, rate against one node" "$(calc "$(median three ops_per_s) / $(median one ops_per_s)")" '>=' 0.35 ''
  [ -n "$before_bin" ] || return 0
  writes_line "$n connections, one node before" one_before
  writes_line "$n connections, three nodes before" three_before
  bar "$n connections, CPU a delivery against before" "$(median three cpu_us)" '<' "$(median three_before cpu_us)" ' us'
}

part_writes() {
  part=writes
  local first=(--connections 8 --ops "$written" --seed 7) # so that no measurement makes mailboxes
  normal
  server_up pillarbox
  writes_one pillarbox "${first[@]}" >/dev/null
  deliver "${first[@]}" >/dev/null
  if [ -n "$before_bin" ]; then
    as_before cluster_start before_cluster --users $users
    as_before spread
    server_up before
    writes_one before "${first[@]}" >/dev/null
    as_before deliver "${first[@]}" >/dev/null
  fi
  writes_with 16
  writes_with 128
  one_down
  if [ -n "$before_bin" ]; then as_before cluster_down; server_down before; fi
}

rpc_fill() {
  deliver --connections 8 --ops $written --seed 7 >/dev/null # so that no measurement makes mailboxes
  run append --port "$imap" --user-first $((written + 1)) --connections 1 --ops 100 --seed 8 >/dev/null
}

# rpc_one WORK ARGUMENT...: a load, with the CPU time an operation of the node and the frontend together.
rpc_one() {
  local before result port=$imap
  if [ "$1" = lmtp ]; then port=$lmtp; fi
  before=$(cpu_us | tr '\n' ' ')
  result=$(run "$@" --port "$port" --warm 0 --seconds "$seconds") || fail "the load $1 failed"
  echo "${result%\}}, \"cpu_us\": $(cpu_sum_since "$before" "$(field "$result" ops)")}"
}

rpc_row() { # rpc_row LABEL BAR WORK ARGUMENT...
  local round
  rm -f "$data"/*.rounds
  for round in $(seq "${rounds:-5}"); do
    rpc_one "${@:3}" --seed "$round" >>"$data/now.rounds"
    [ -z "$before_bin" ] || as_before rpc_one "${@:3}" --seed "$round" >>"$data/before.rounds"
  done
  report "$1: $(median now ops_per_s)/s, p50 $(median now p50_ms) ms, CPU $(median now cpu_us) us"
  [ -n "$before_bin" ] || return 0
  report "$1, before: $(median before ops_per_s)/s, p50 $(median before p50_ms) ms, CPU $(median before cpu_us) us"
  bar "$1, CPU against before" "$(calc "$(median now cpu_us) / $(median before cpu_us)")" '<=' "$2" ''
}

part_rpc() {
  part=rpc
  local two=(--nodes 1 --users "$users" --set storage.text_index=false) # the index works on after a load has ended
  local small=(--connections 1 --user-first $((written + 1)) --messages 100)
  cluster_up rpc "${two[@]}"
  rpc_fill
  if [ -n "$before_bin" ]; then
    as_before cluster_start before_cluster "${two[@]}"
    as_before rpc_fill
  fi
  rpc_row lmtp_4k_1 1.25 lmtp --users $written --connections 1
  rpc_row lmtp_4k_16 1.25 lmtp --users $written --connections 16
  rpc_row lmtp_64k_16 1.25 lmtp --users $written --connections 16 --size 65536
  rpc_row store_1 2 store "${small[@]}"
  rpc_row fetch_body_4k_1 2 fetch_body "${small[@]}"
  if [ -n "$before_bin" ]; then as_before cluster_down; fi
}

part_disk() {
  local corpus results=$data/disk.jsonl
  corpora_generate
  for corpus in "${corpora[@]}"; do
    say "disk of ${corpus%%=*}"
    disk_of_pillarbox pillarbox "$corpus"
    disk_of_pillarbox cluster "$corpus"
  done
  python3 "$here/support/table.py" "$results"
}

part_relay() {
  part=relay
  local n one many before setting options=()
  for setting in "${to_sink[@]}"; do options+=(--set "$setting"); done
  [ -n "$sink" ] || sink_start
  cluster_up relay "${options[@]}"
  server_up pillarbox
  unsigned_users ctl pillarbox
  unsigned_users dev ctl --
  submit() { "$load" submit --port "$1" --connections $n --users $n --domain "$unsigned" --delivered-port "$sink_port" "${@:2}"; }
  for n in 16 128; do
    one=$(submit "$(port_of pillarbox 587)" --seconds "$seconds")
    rate_line "$n connections, one node" "$one"
    submit $((port_base + 587)) --ops $n >/dev/null # so that the logins' hashes do not count
    before=$(cpu_us | tr '\n' ' ')
    many=$(submit $((port_base + 587)) --seconds "$seconds")
    rate_line "$n connections, three nodes" "$many"
    report "CPU us a message: $(cpu_since "$before" "$(field "$many" ops)" 0)"
    report "rate against one node: $(calc "$(field "$many" ops_per_s) / $(field "$one" ops_per_s)")"
  done
  one_down
}

part_delay() {
  part=delay
  local many before
  cluster_up delay --users $users --flush-delay-ms 2
  deliver --connections 8 --ops $written --seed 7 >/dev/null
  before=$(cpu_us | tr '\n' ' ')
  many=$(deliver --connections 128 --seconds "$seconds")
  rate_line "128 connections, 2 ms more a flush" "$many"
  report "CPU us a delivery: $(cpu_since "$before" "$(field "$many" ops)" 0)"
  bar "deliveries a second" "$(field "$many" ops_per_s)" '>=' 4000 /s
}

list_50() { run fetch_list --port "$imap" --user-first $((written + 1)) --users 8 --connections 4 --messages "$messages" --seconds "$seconds"; }

part_reads() {
  part=reads
  local alone beside writes
  normal
  if [ ! -f "$data/normal/filled" ]; then
    run append --port "$imap" --user-first $((written + 1)) --users 8 --connections 8 --ops-each "$messages" --seed 9 >/dev/null
    : >"$data/normal/filled"
  fi
  alone=$(list_50)
  rate_line "list of 50, 4 connections, alone" "$alone"
  deliver --connections 16 --seconds $((seconds + 3)) --seed 31 >"$data/beside.json" &
  loading=$!
  beside=$(list_50)
  wait "$loading" || fail "the deliveries beside failed"
  loading=
  writes=$(cat "$data/beside.json")
  rate_line "the same while 16 connections write" "$beside"
  rate_line "what they wrote" "$writes"
  report "p99 $(calc "$(field "$beside" p99_ms) / $(field "$alone" p99_ms)") times what it is alone"
}

most_leads() { # the node that leads most
  dev status --json | grep -o '"leads":[0-9]*' | awk -F: '$2 > most { most = $2; node = NR } END { print node, most }'
}

failover_round() { # failover_round N: leaves the load's line in $data/round.json
  local victim leads
  normal
  read -r victim leads < <(most_leads)
  deliver --connections 16 --seconds 14 --seed $((100 + $1)) >"$data/round.json" 2>"$data/round.err" &
  loading=$!
  sleep 3
  dev kill "$victim"
  wait "$loading" || { say "round $1: $(head -c 300 "$data/round.err")"; : >"$data/round.json"; }
  loading=
  dev start-node "$victim"
  round_what="round $1: node $victim, leading $leads"
}

# share PERMILLE: of the numbers on stdin
share() { sort -n | awk -v p="$1" '{ v[NR] = $1 } END { i = int((NR * p + 999) / 1000); print v[i < 1 ? 1 : i] }'; }

part_failover() {
  part=failover
  local rounds=${rounds:-12}
  local i line longest=() failed=0
  normal
  for ((i = 1; i <= rounds; i++)); do
    failover_round "$i"
    line=$(cat "$data/round.json")
    if [ -z "$line" ]; then
      failed=$((failed + 1))
      report "$round_what: a delivery failed"
      continue
    fi
    longest+=("$(field "$line" longest_ms)")
    report "$round_what: longest delivery ${longest[-1]} ms, none at all for $(field "$line" gap_max_ms) ms"
  done
  settle 120
  bar "rounds in which a delivery failed" $failed '==' 0 ''
  if [ ${#longest[@]} -eq 0 ]; then return; fi
  bar "longest delivery of $rounds rounds, p50" "$(printf '%s\n' "${longest[@]}" | share 500)" '<=' 500 ' ms'
  bar "longest delivery of $rounds rounds, p99" "$(printf '%s\n' "${longest[@]}" | share 990)" '<=' 3000 ' ms'
}

part_catchup() {
  part=catchup
  local writes began
  normal
  dev kill 2
  writes=$(deliver --connections 16 --seconds "$away" --deadline $((away + 120)) --seed 41)
  rate_line "without node 2" "$writes"
  began=$(now_ms)
  dev start-node 2
  settle $((away * 2 + 60))
  bar "whole again after $away s of writing" "$(calc "($(now_ms) - $began) / 1000" 1)" '<' "$away" ' s'
}

# Three nodes whose logs do not have the first mail. It was delivered while node 1 was alone, which keeps little log.
copied_cluster() {
  cluster_up copied --nodes 1 --users $users --set "storage.copy_rate=$copy_rate MiB"
  [ ! -f "$data/copied/filled" ] || return 0
  run append --port "$imap" --user-first $((written + 1)) --users 8 --connections 8 --ops-each "$messages" --seed 9 >/dev/null
  deliver --connections 8 --ops $((copy_mib * 16)) --size 65536 --deadline 600 --seed 51 >/dev/null
  sed -i 's/^nodes=1 /nodes=3 /' "$data/copied/cluster.env"
  dev start >"$data/copied.start" 2>&1 || fail "nodes 2 and 3 do not join: $(tail -n 3 "$data/copied.start")"
  : >"$data/copied/filled"
  spread
}
node_metric() { # node_metric NODE NAME
  { exec 3<>"/dev/tcp/$net.$((10 + $1))/$((port_base + 81))" && printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3; } 2>/dev/null || return 0
  sed -n "s/^$2 \([0-9]*\).*/\1/p" <&3
  exec 3>&-
}
copy_sent() { node_metric "$1" pillarbox_copy_sent_bytes; }
elections() { # elections NODE...: of all of them
  local n sum=0
  for n in "$@"; do sum=$((sum + $(node_metric "$n" pillarbox_elections))); done
  echo "$sum"
}
# Every quarter of a second, until it is killed: time in ms, node, bytes.
watch_copies() {
  while :; do
    printf '%s 1 %s\n%s 2 %s\n' "$(now_ms)" "$(copy_sent 1)" "$(now_ms)" "$(copy_sent 2)"
    sleep 0.25
  done
}
# "MIB SECONDS FASTEST": all that was sent, from the first to the last byte, and MiB/s of the node that sent most within about a second.
copies_seen() {
  awk 'NF == 3 {
         if (!($2 in n)) { n[$2] = 0; first[$2] = $3 }
         if ($3 > sent[$2] && ($2 in sent)) { began = began ? began : was; ended = $1 }
         was = $1; sent[$2] = $3; at[$2, n[$2]] = $1; bytes[$2, n[$2]] = $3
         for (j = n[$2]; j > 0 && $1 - at[$2, j] < 1000; j--) {}
         if ($1 > at[$2, j]) { rate = ($3 - bytes[$2, j]) / 1048.576 / ($1 - at[$2, j]); most = rate > most ? rate : most }
         n[$2]++
       }
       END { for (i in sent) all += sent[i] - first[i]; printf "%.0f %.1f %.1f\n", all / 1048576, (ended - began) / 1000, most }'
}
load_both() { # load_both LABEL: deliveries and lists at once; their p99 in p99_deliveries and p99_lists
  deliver --connections 16 --seconds "$seconds" --seed 61 >"$data/deliveries.json" &
  loading=$!
  local lists
  lists=$(list_50)
  wait "$loading" || fail "the deliveries failed"
  loading=
  rate_line "deliveries, $1" "$(cat "$data/deliveries.json")"
  rate_line "lists of 50, $1" "$lists"
  p99_deliveries=$(field "$(cat "$data/deliveries.json")" p99_ms)
  p99_lists=$(field "$lists" p99_ms)
}

part_copy() {
  part=copy
  local began watcher before mib took fastest
  copied_cluster
  dev kill 3
  sleep 8 # its shards have other leaders
  load_both "node 3 away"
  before=$(elections 1 2)
  [ "$before" -gt 0 ] || fail "no election after a node was killed: they are not counted"
  rm -rf "$data/copied/node-3/data"
  watch_copies >"$data/copies" 2>/dev/null &
  watcher=$!
  began=$(now_ms)
  dev start-node 3
  load_both "node 3 copied to"
  settle 300
  took=$(calc "($(now_ms) - $began) / 1000" 1)
  kill "$watcher"
  wait "$watcher" 2>/dev/null || true
  report "whole again after $took s"
  read -r mib took fastest < <(copies_seen <"$data/copies")
  report "copied $mib MiB in $took s, with storage.copy_rate = $copy_rate MiB"
  bar "elections" "$(($(elections 1 2 3) - before))" '==' 0 ''
  bar "the node that sends fastest" "$fastest" '<=' "$(calc "$copy_rate * 1.05 + 2" 1)" ' MiB/s'
}

# Four nodes, three replicas of each of four shards, mail in all of them.
moving_cluster() {
  cluster_up moving --nodes 4 --shards 4 --users $users --set "storage.copy_rate=$copy_rate MiB"
  dev ctl -- cluster replicas 3
  run append --port "$imap" --user-first $((written + 1)) --users 8 --connections 8 --ops-each "$messages" --seed 9 >/dev/null
  deliver --connections 8 --ops $((move_mib * 16)) --size 65536 --deadline 900 --seed 51 >/dev/null
  settle 300
}
shard_line() { dev ctl -- shard status "$1"; }
# move_turns: shard 1 goes to the node without it and back, until it is told to stop. Lines of milliseconds.
move_turns() {
  local from to leader began
  while [ ! -f "$data/moves.stop" ]; do
    leader=$(shard_line 1 | sed -n 's/.*leader=\([0-9]*\).*/\1/p')
    to=$(shard_line 1 | tr '\t' '\n' | sed -n 's/^\([0-9]*\)=voter.*/\1/p' | sort | comm -13 - <(seq 4) | head -n 1)
    from=$(seq 4 | grep -vx -e "$leader" -e "$to" | head -n 1)
    began=$(now_ms)
    dev ctl -- shard move 1 "$from" "$to" >"$data/move.out" 2>&1 || { echo failed; return; }
    now=$(now_ms)
    echo $((now - began))
    sleep 20 # the node that it left deletes its replica before the shard comes back
  done
}

part_move() {
  part=move
  local alone_d alone_l mover sent moves took
  moving_cluster
  load_both "no shard moves"
  alone_d=$p99_deliveries alone_l=$p99_lists
  sent=$(($(copy_sent 1) + $(copy_sent 2) + $(copy_sent 3) + $(copy_sent 4)))
  rm -f "$data/moves.stop"
  move_turns >"$data/moves" &
  mover=$!
  load_both "shard 1 moves"
  : >"$data/moves.stop"
  wait "$mover"
  sent=$(($(copy_sent 1) + $(copy_sent 2) + $(copy_sent 3) + $(copy_sent 4) - sent))
  ! grep -q failed "$data/moves" || fail "a move failed: $(cat "$data/move.out")"
  moves=$(wc -l <"$data/moves")
  took=$(head -n 1 "$data/moves")
  report "$moves moves under load, the first of about $((move_mib / 4)) MiB in $took ms: $(calc "$move_mib / 4 * 1000 / $took" 1) MiB/s; $(calc "$sent / 1048576" 0) MiB of it all by copies, the rest from the log"
  bar "p99 of deliveries, times what it is without" "$(calc "$p99_deliveries / $alone_d")" '<' 2 ''
  bar "p99 of lists of 50, times what it is without" "$(calc "$p99_lists / $alone_l")" '<' 2 ''
}

# The store is large enough for a pass to outlast a round.
part_scrub() {
  part=scrub
  local round
  normal
  rm -f "$data"/*.rounds
  deliver --connections 16 --size 65536 --ops $((seconds * 400)) --seed 50 >/dev/null || fail "a delivery to the cluster failed"
  for round in $(seq "${rounds:-5}"); do
    deliver --connections 16 --seconds "$seconds" --seed "5$round" >>"$data/rest.rounds" || fail "a delivery to the cluster failed"
    cluster_index_build
    dev ctl -- scrub start >/dev/null
    deliver --connections 16 --seconds "$seconds" --seed "6$round" >>"$data/scrub.rounds" || fail "a delivery beside the scrub failed"
    [ "$(dev ctl -- scrub status --json | grep -o '"state":"running"' | wc -l)" = 3 ] || fail "a scrub has ended before its round"
    dev ctl -- scrub stop >/dev/null
    cluster_index_build
  done
  writes_line "no scrub" rest
  writes_line "all nodes scrub" scrub
  bar "p99 of deliveries, times what it is without" "$(calc "$(median scrub p99_ms) / $(median rest p99_ms)")" '<=' 1.2 ''
}

# come_back FIRST N: N users at once, half of them at each frontend, and all stay. `took` is how long until the last one was in.
come_back() {
  local half=$(($2 / 2)) began
  began=$(now_ms)
  run come_back --port "$imap" --user-first "$1" --users $half --connections $half >/dev/null &
  loading=$!
  run come_back --port $((imap + 1000)) --user-first $(($1 + half)) --users $half --connections $half >/dev/null || fail "a login was refused"
  wait "$loading" || fail "a login was refused"
  loading=
  took=$(calc "($(now_ms) - $began) / 1000" 1)
}

part_logins() {
  part=logins
  local i took
  cluster_up logins --frontends 2 --users "$logins"
  come_back 1 1000
  bar "1,000 users whom nobody knows, until the last one is in" "$took" '<=' 60 ' s'
  for ((i = 1001; i < logins; i += 1000)); do come_back $i 1000; done
  for i in 1 2; do dev kill-frontend $i; done
  dev start >/dev/null 2>&1 || fail "the frontends do not start again"
  come_back 1 "$logins"
  bar "$logins known users after a restart of both frontends, until the last one is in" "$took" '<=' 10 ' s'
}

part_idle() {
  part=idle
  local before each
  cluster_up idle --users 0 --shards 256
  sleep 5
  before=$(cpu_us | tr '\n' ' ')
  sleep "$idle_seconds"
  each=$(cpu_since "$before" $((idle_seconds * 10000)) 2)
  report "256 shards, percent of a core: $each"
  bar "the busiest storage node" "$(tr ',' '\n' <<<"$each" | awk '/node/ && $2 > most { most = $2 } END { print most + 0 }')" '<' 3 ' %'
}
