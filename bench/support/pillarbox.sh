# shellcheck shell=bash disable=SC2154,SC2191,SC2206
# Pillarbox as an operator would run it, with password commands allowed without TLS.

# Limits are counted, and never reached.
to_sink=(relay.enabled=true "relay.smarthost=127.0.0.1:$sink_port" relay.tls=off "dns.servers=127.0.0.1:$((base + 53))"
  limits.user_recipients_hour=100000000 limits.user_recipients_day=100000000)
# All that is asked of mail from other servers but a spam filter. The sender is known good after its first message.
incoming=(abuse.{connections_max,connections_per_minute,messages_per_minute,bad_recipients_per_minute}=1000000 abuse.greylist=true
  "abuse.tarpit=5 s" abuse.dns_lists=list.example "reports.sender=u0001@$domain")

program_of() { if [[ $1 == *before ]]; then echo "$before_bin"; else echo "$bin"; fi; }
stores_of() { if is_cluster "$1"; then seq -f "${data//%/%%}/$1/node-%g/data" "$(nodes_of "$1")"; else echo "$data/$1"; fi; }
ctl() { "$(program_of "$1")" ctl --data "$(stores_of "$1" | sed -n 1p)" "${@:2}"; } # ctl SERVER ARGUMENT...

# pillarbox_start [SERVER [OPTION]...]
pillarbox_start() {
  local name=${1:-pillarbox}
  local d=$data/$name
  local setting key environment=() # an older program would refuse these keys as options
  if [ "$name" = pillarbox_scan ]; then environment=(PILLARBOX_STORAGE_TEXT_INDEX=false); fi
  if [ "$name" = pillarbox_large ]; then environment=(PILLARBOX_STORAGE_UNDELETE_RETENTION=0); fi # It measures the reuse of freed space.
  if [ "$name" = cluster_epoll ]; then environment=(PILLARBOX_FRONTEND_IO_BACKEND=epoll); fi
  for setting in "${to_sink[@]}" "${incoming[@]}"; do
    key=${setting%%=*} key=${key//./_}
    environment+=("PILLARBOX_${key^^}=${setting#*=}")
  done
  mkdir -p "$d"
  if is_cluster "$name"; then
    three_nodes_start "$@"
    return
  fi
  local args=(--set "data_dir=$d" --set hostname=mail.$domain --set auth.insecure=true --set log_level=warn
    --set "storage.flush_delay_ms=$flush_delay" --set "storage.copy_rate=${copy_rate:-64} MiB" --set "submission.listen=127.0.0.1:$(port_of "$name" 587)" --set submissions.listen= --set pop3s.listen=
    --set imaps.listen= --set "smtp.listen=127.0.0.1:$(port_of "$name" 525)"
    --set "lmtp.listen=127.0.0.1:$(port_of "$name" 424)" --set "pop3.listen=127.0.0.1:$(port_of "$name" 110)"
    --set "imap.listen=127.0.0.1:$(port_of "$name" 143)" --set "admin.listen=127.0.0.1:$(port_of "$name" 80)")
  in_cgroup "$name" "$d.log" env "${environment[@]}" "$(program_of "$name")" all "${args[@]}" "${@:2}"
}

# pillarbox_users [SERVER]
pillarbox_users() {
  is_cluster "${1:-pillarbox}" || ctl "${1:-pillarbox}" domain add "$domain" >/dev/null
  printf 'pw\n' | ctl "${1:-pillarbox}" user add-many "$domain" 420 >/dev/null
}

has_index() { [[ $("$1" ctl --help 2>&1) == *"index build"* ]]; } # has_index PROGRAM

# index_build SERVER: waits until all of its mail is in its text index. False if it keeps none.
index_build() {
  [[ ($1 == pillarbox || $1 == before || $1 == cluster*) && ${PILLARBOX_STORAGE_TEXT_INDEX:-} != false ]] && has_index "$(program_of "$1")" || return 1
  ctl "$1" index build --wait || fail "$1 cannot build its text index"
}

# domain_users DOMAIN COUNT CTL...: adds a domain without DKIM keys, and its users.
domain_users() {
  "${@:3}" domain add "$1" --no-dkim >/dev/null
  printf 'pw\n' | "${@:3}" user add-many "$1" "$2" >/dev/null
}

unsigned_users() { domain_users "$unsigned" 128 "$@"; } # unsigned_users CTL...: users whose mail is not signed, as Postfix's is not
