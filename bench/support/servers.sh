# Starts and stops the servers under test, each in a control group of its own, all below $data and on loopback only.
# A server stays up once a row has needed it, but only one is loaded at a time.

servers=(pillarbox dovecot dovecot_fsync postfix dovecot_tuned before pillarbox_scan dovecot_zstd cluster_epoll dovecot_sieve
  pillarbox_day dovecot_day cluster cluster_before cluster_day pillarbox_large dovecot_xapian)
declare -A pid_of=() # of the servers that server_up has started
started=()           # other process ids
sink_port=$((base + 26)) # where all mail for other domains goes
sink=                    # its process id

place_of() {
  local i
  for i in "${!servers[@]}"; do
    if [ "${servers[$i]}" = "$1" ]; then echo "$i"; fi
  done
}

# Every server has 100 ports: base + 100 * its place + the well-known number modulo 100 (imap 43, pop3 10, lmtp 24, smtp 25).
# The clusters have the numbers of dev_cluster.sh, interleaved above those. The ports of two clusters collide if their places
# differ by 3 or 6. That is harmless for cluster_day, which never runs together with another cluster.
port_of() {
  local place
  place=$(place_of "$1")
  if is_cluster "$1"; then echo $((base + 1100 + 10 * place + $2)); else echo $((base + 100 * place + $2 % 100)); fi
}

cgroup_prefix=pillarbox-bench-$$-$SRANDOM # runs in different PID namespaces can have the same process id
cgroup_of() { echo "$cgroups/$cgroup_prefix-$1"; }

family_of() { case "$1" in dovecot*) echo dovecot ;; postfix) echo postfix ;; *) echo pillarbox ;; esac; }

# servers_of SERVER...: those of them that take part in this run.
servers_of() {
  local s
  for s in "$@"; do [[ " ${without[*]} " == *" $s "* ]] || echo "$s"; done
}

# Version 1 has a hierarchy for CPU time, version 2 one for everything.
find_cgroups() {
  local c
  for c in /sys/fs/cgroup/cpuacct /sys/fs/cgroup; do
    if [ -f "$c/cpuacct.usage" ] || [ -f "$c/cpu.stat" ]; then
      if mkdir "$c/$cgroup_prefix" 2>/dev/null; then rmdir "$c/$cgroup_prefix"; cgroups=$c; return; fi
    fi
  done
  fail "no control group can be made: the servers' CPU time cannot be measured"
}

# Version 1 has a hierarchy of its own for memory. There the group lies below that of this script, whose limit goes on holding.
memory_group_of() {
  local top=/sys/fs/cgroup/memory own
  if [ ! -f $top/memory.limit_in_bytes ]; then cgroup_of "$1"; return; fi
  own=$top$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)
  [ -d "$own" ] || own=$top # a container sees its own group as the top
  echo "$own/$cgroup_prefix-$1"
}

# memory_limit SERVER BYTES: for its processes, their page cache and their memory in the kernel together, without swap.
memory_limit() {
  local group
  group=$(memory_group_of "$1")
  mkdir -p "$group"
  if [ -f "$group/memory.limit_in_bytes" ]; then
    echo "$2" >"$group/memory.limit_in_bytes"
    echo 0 >"$group/memory.swappiness"
  else
    [ -f "$group/memory.max" ] || echo +memory >"$cgroups/cgroup.subtree_control" || fail "control groups cannot limit memory here"
    echo "$2" >"$group/memory.max"
    [ ! -f "$group/memory.swap.max" ] || echo 0 >"$group/memory.swap.max"
  fi
}

# in_cgroup SERVER LOG COMMAND...: starts it in the background, its process id in $!
in_cgroup() {
  local group memory log=$2
  group=$(cgroup_of "$1")
  memory=$(memory_group_of "$1")
  shift 2
  mkdir -p "$group"
  [ -d "$memory" ] || memory=$group
  bash -c 'echo $$ >"$1/cgroup.procs" && echo $$ >"$2/cgroup.procs" && shift 2 && exec "$@"' - "$group" "$memory" "$@" >>"$log" 2>&1 </dev/null &
}

wait_port() {
  local i
  for i in $(seq 1 200); do
    if (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; then return 0; fi
    sleep 0.1
  done
  fail "$2 does not listen on port $1; see $data"
}

. "$here/support/pillarbox.sh"
. "$here/support/three_nodes.sh"
. "$here/support/dovecot.sh"
. "$here/support/postfix.sh"

sink_start() {
  "${load%_load}_sink" "$sink_port" &
  sink=$!
  wait_port "$sink_port" "the sink"
}

# DNS for the smtp rows, and their signed mail.
resolver_start() {
  python3 "$here/support/sender.py" "$data" $((base + 53))
  /usr/sbin/unbound -d -c "$data/unbound.conf" >"$data/unbound.log" 2>&1 &
  started+=($!)
  wait_port $((base + 53)) "the resolver"
}

# started_as SERVER: notes the process that has just been started; of a cluster, the frontend.
started_as() { if is_cluster "$1"; then pid_of[$1]=$(cat "$data/$1/frontend-1/pid"); else pid_of[$1]=$!; fi; }

# server_up SERVER: starts a Pillarbox or a Dovecot unless it runs. A new store gets its users.
server_up() {
  local new=true
  [ -z "${pid_of[$1]:-}" ] || return 0
  [ ! -d "$data/$1" ] || new=false
  "$(family_of "$1")_start" "$1"
  started_as "$1"
  wait_port "$(port_of "$1" 143)" "$1"
  if $new && [ "$(family_of "$1")" = pillarbox ]; then pillarbox_users "$1"; fi
}

server_down() {
  if is_cluster "$1"; then
    "$dev_cluster" stop --dir "$data/$1"
  else
    kill -TERM "${pid_of[$1]}"
    wait "${pid_of[$1]}" || fail "$1 did not stop cleanly: $(tail -n 3 "$data/$1.log")"
  fi
  unset "pid_of[$1]"
}

# server_restart_cold SERVER: restarts it with none of its files in the page cache.
server_restart_cold() {
  server_down "$1"
  day evict "$data/$1"
  server_up "$1"
}

# Microseconds of CPU time that a server has used.
cpu_us_of() {
  local group
  group=$(cgroup_of "$1")
  if [ -f "$group/cpuacct.usage" ]; then echo $(($(cat "$group/cpuacct.usage") / 1000)); else sed -n 's/^usage_usec //p' "$group/cpu.stat"; fi
}

# Processes in the control group. Its files have no size, so they must be read.
pids_of() { cat "$(cgroup_of "$1")/cgroup.procs" 2>/dev/null || true; }

# group_stop SERVER: after a TERM. What is left in its control group, which nobody else is in, gets a KILL.
group_stop() {
  local pid i
  if is_cluster "$1"; then pids_of "$1" | xargs -r kill -TERM 2>/dev/null || true; fi
  for i in $(seq 1 100); do
    [ -n "$(pids_of "$1")" ] || break
    if [ "$i" -gt 50 ]; then for pid in $(pids_of "$1"); do kill -KILL "$pid" 2>/dev/null || true; done; fi
    sleep 0.1
  done
  rmdir "$(cgroup_of "$1")" "$(memory_group_of "$1")" 2>/dev/null || true
}

servers_stop() {
  local pid s
  trap - EXIT
  for pid in "${pid_of[@]}" "${started[@]}" $sink; do kill -TERM "$pid" 2>/dev/null || true; done
  for s in "${servers[@]}"; do group_stop "$s"; done
  if [ -n "${KEEP_DATA:-}" ]; then say "kept $data"; else rm -rf "$data"; fi
}
