# shellcheck shell=bash disable=SC2154,SC2034
# The row `day`. Its servers, pillarbox_day, cluster_day and dovecot_day, are filled once. The stores lie in $day_kept, and each run gets a copy.

day_real=("${corpora[@]}") # those of --mail; other rows add generated ones
day_kind=$(IFS=+ && echo "${day_real[*]%%=*}")
day_kept=${kept%/*}/day-$day_accounts-$day_memory_mib-${day_kind:-generated}

day() { python3 "$here/support/day.py" "$@"; }

day_certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=mail.$domain" -addext "subjectAltName=DNS:mail.$domain" \
    -keyout "$data/day.key" -out "$data/day.crt" 2>/dev/null
}

# Pillarbox checks no senders and asks no DNSBL, since the peer does not.
day_start_ours() {
  local incoming=()
  pillarbox_start "$1" --set smtp.verify=false --set "tls.certificate=$data/day.crt" --set "tls.key=$data/day.key" \
    --set "imaps.listen=127.0.0.1:$(port_of "$1" 993)" --set "pop3s.listen=127.0.0.1:$(port_of "$1" 995)" \
    --set "submissions.listen=127.0.0.1:$(port_of "$1" 465)"
  started_as "$1"
  wait_port "$(port_of "$1" 993)" "$1"
}
day_start_pillarbox() { day_start_ours pillarbox_day; }
day_start_cluster() { day_start_ours cluster_day; }

# What dovecot_start adds for dovecot_day. README.md gives the reasons.
day_dovecot_settings() {
  local protocol port
  cat <<EOT
ssl = yes
ssl_cert = <$data/day.crt
ssl_key = <$data/day.key
info_log_path = /dev/null
auth_cache_size = 10M
mail_fsync = ${day_fsync:-optimized}
mail_plugins = zlib
mailbox_list_index_very_dirty_syncs = yes
pop3_no_flag_updates = yes
imap_hibernate_timeout = 1s
plugin {
  zlib_save = zstd
  zlib_save_level = 3
  sieve = file:$day_kept/scripts/%n.sieve
}
protocol lmtp {
  mail_plugins = zlib sieve
}
service pop3 {
  process_limit = 10
}
service imap {
  process_limit = 60
  unix_listener imap-master {
    user = \$default_internal_user
  }
}
service auth {
  unix_listener auth-postfix {
    user = postfix
  }
}
EOT
  for protocol in imap pop3; do
    if [ $protocol = imap ]; then port=993; else port=995; fi
    cat <<EOT
service $protocol {
  service_count = 100
}
service $protocol-login {
  service_count = 0
  process_min_avail = $(nproc)
  inet_listener ${protocol}s {
    port = $(port_of dovecot_day $port)
  }
}
EOT
  done
}

# The users file of dovecot_day: the passwords that Pillarbox has made, stored as Pillarbox stores them.
day_dovecot_users() { day passwd "$day_kept" "$domain" "$data/dovecot_day/mail"; }

# day_postfix_settings FOLDER: what postfix_start adds for dovecot_day.
day_postfix_settings() {
  postconf -c "$1" -e smtpd_tls_security_level=may "smtpd_tls_chain_files=$data/day.key,$data/day.crt" in_flow_delay=0 \
    default_process_limit=10 \
    smtpd_sasl_type=dovecot "smtpd_sasl_path=$data/dovecot_day/run/auth-postfix" lmtp_connection_cache_destinations=static:all
  cat >>"$1/master.cf" <<EOT
tlsmgr unix - - n 1000? 1 tlsmgr
127.0.0.1:$(port_of dovecot_day 465) inet n - n - - smtpd -o smtpd_tls_wrappermode=yes -o smtpd_sasl_auth_enable=yes
  -o smtpd_relay_restrictions=permit_sasl_authenticated,reject
EOT
}

# Each session in IDLE takes an inotify instance. Without one, Dovecot looks for new mail only twice a minute.
day_start_dovecot() {
  [ "$(cat /proc/sys/fs/inotify/max_user_instances)" -gt $((day_accounts / 15)) ] || fail "Dovecot needs: sysctl fs.inotify.max_user_instances=1024"
  server_up dovecot_day
  postfix_start dovecot_day
}

# day_keep FOLDER NAME: a store gets its name only when it is complete.
day_keep() {
  rm -rf "$day_kept/$2.new"
  mv "$1" "$day_kept/$2.new"
  mv "$day_kept/$2.new" "$day_kept/$2"
}

day_fill_pillarbox() {
  local name=pillarbox_day
  say "pillarbox: $day_accounts accounts with $day_mail_mib MiB of mail"
  day_start_pillarbox
  ctl $name domain add "$domain" --no-dkim >/dev/null
  printf 'pw\n' | ctl $name user add-many "$domain" "$day_accounts" >/dev/null
  day accounts "$day_kept" "$day_accounts" $((day_mail_mib << 20)) "$domain" "$bin" ctl --data "$data/$name"
  day fill "$day_kept" "$domain" "$(imap $name)"
  ctl $name index build --wait >&2
  server_down $name
  day_keep "$data/$name" pillarbox
}

# It grows from the single process's store, which has the passwords.
day_fill_cluster() {
  local name=cluster_day
  say "cluster: two more copies of that store"
  three_nodes_seed $name "$day_kept/pillarbox"
  day_start_cluster
  ctl $name index build --wait >&2
  server_down $name
  rm "$data/$name/cluster.env" # it names files of this run
  day_keep "$data/$name" cluster
}

# A compiled script names its file, so the scripts are not copied for a run.
day_fill_dovecot() {
  local name=dovecot_day day_fsync=never script user
  say "dovecot: $day_accounts accounts with $day_mail_mib MiB of mail"
  server_up $name
  script=$(cat "$here/support/rules.sieve")
  for user in $(seq -f 'u%04g' "$day_accounts"); do echo "$script" >"$day_kept/scripts/$user.sieve"; done
  chown -R 65534:65534 "$day_kept/scripts"
  sievec -c "$data/$name/dovecot.conf" -o mail_uid=65534 -o mail_gid=65534 "$day_kept/scripts"
  day fill "$day_kept" "$domain" "$(imap $name)"
  server_down $name
  day_keep "$data/$name/mail" dovecot
}

# day_in_parallel FOLDER COMMAND...: on all entries of the folder. With Dovecot's many files a single process would mostly wait for the disk.
day_in_parallel() { find "$1" -mindepth 1 -maxdepth 1 -print0 | xargs -0 -P 16 -n 200 "${@:2}"; }

# day_measure SERVER
day_measure() {
  local server=$1 name=$1_day store=$data/$1_day started=() members store_kib limit_mib
  limit_mib=$((day_memory_mib * $(stores_of "$name" | wc -l)))
  local arguments=(--seconds "${day_seconds:-10}" --steps "$day_steps")
  [ -z "$day_load" ] || arguments+=(--steps 1 --rate "$day_load")
  say "$server: copy the store"
  if [ "$server" = dovecot ]; then store+=/mail; fi
  mkdir -p "$store"
  day_in_parallel "$day_kept/$server" cp -a -t "$store"
  store_kib=$(du -sk "$store" | cut -f1)
  day evict "$store" "$day_kept/scripts"
  memory_limit "$name" $((limit_mib << 20))
  "day_start_$server"
  say "$server: process ${pid_of[$name]}"
  members=$("$load" day --port "$(port_of "$name" 993)" --smtp-port "$(port_of "$name" 525)" --pop3-port "$(port_of "$name" 995)" \
    --submit-port "$(port_of "$name" 465)" --delivered-port "$sink_port" --domain "$domain" --day "$day_kept" --warm 2 "${arguments[@]}" \
    --cgroup "$(cgroup_of "$name")" --memory-cgroup "$(memory_group_of "$name")" --store "$store") || members='{"failed": true}'
  printf '{"row": "day", "server": "%s", "mail": "%s", "store_mib": %s, "limit_mib": %s, %s\n' \
    "$server" "${day_kind:-generated}" $((store_kib >> 10)) "$limit_mib" "${members#\{}" >>"$results"
  kill -TERM "${pid_of[$name]}" "${started[@]}" 2>/dev/null || true
  unset "pid_of[$name]"
  group_stop "$name"
  [ -n "${KEEP_DATA:-}" ] || day_in_parallel "$store" rm -rf
}

# Pillarbox makes the passwords, so its store is filled even if it takes no part.
day_row() {
  local server
  [ -n "$day_kind" ] || say "the day runs on generated mail only; --mail real=DIR adds real mail"
  mkdir -p "$day_kept/scripts"
  day_certificate
  [ -e "$day_kept/pool" ] || day pool "$day_kept" $((2000 / corpus_divisor)) "${day_real[@]}"
  for server in pillarbox $(servers_of cluster dovecot); do [ -d "$day_kept/$server" ] || "day_fill_$server"; done
  for server in $(servers_of pillarbox cluster dovecot); do day_measure "$server"; done
}
