# Pillarbox as an operator would run it, with password commands allowed without TLS.

# Limits are counted, and never reached.
to_sink=(relay.enabled=true "relay.smarthost=127.0.0.1:$sink_port" relay.tls=off "dns.servers=127.0.0.1:$((base + 53))"
  limits.user_recipients_hour=100000000 limits.user_recipients_day=100000000)

pillarbox_start() {
  local d=$data/pillarbox
  local setting key environment=() # an older program (--bin) would refuse these keys as options
  for setting in "${to_sink[@]}"; do
    key=${setting%%=*} key=${key//./_}
    environment+=("PILLARBOX_${key^^}=${setting#*=}")
  done
  mkdir -p "$d"
  local args=(--set "data_dir=$d" --set hostname=mail.$domain --set auth.insecure=true --set log_level=warn
    --set "storage.flush_delay_ms=$flush_delay" --set "storage.copy_rate=${copy_rate:-64} MiB" --set "submission.listen=127.0.0.1:$(port_of pillarbox 587)" --set submissions.listen= --set pop3s.listen=
    --set imaps.listen= --set "smtp.listen=127.0.0.1:$(port_of pillarbox 525)"
    --set "lmtp.listen=127.0.0.1:$(port_of pillarbox 424)" --set "pop3.listen=127.0.0.1:$(port_of pillarbox 110)"
    --set "imap.listen=127.0.0.1:$(port_of pillarbox 143)" --set "admin.listen=127.0.0.1:$(port_of pillarbox 80)")
  in_cgroup pillarbox "$data/pillarbox.log" env "${environment[@]}" "$bin" all "${args[@]}"
}

pillarbox_users() {
  "$bin" ctl --data "$data/pillarbox" domain add "$domain"
  printf 'pw\n' | "$bin" ctl --data "$data/pillarbox" user add-many "$domain" 420 >/dev/null
}

unsigned_users() { # unsigned_users CTL...: users whose mail is not signed, as Postfix's is not
  "$@" domain add "$unsigned" --no-dkim >/dev/null
  printf 'pw\n' | "$@" user add-many "$unsigned" 128 >/dev/null
}
