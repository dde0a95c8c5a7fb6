# shellcheck shell=bash disable=SC2034,SC2154
unsigned=unsigned.test # a domain without DKIM keys
busy_domain=busy.test # the domain of the busy tenant
cold_users=2000 # accounts of the row cold_lmtp, in a domain of their own
cold_domain=cold.test
journaled=journaled.test # a domain whose journal goes to the sink
ours=(pillarbox before cluster cluster_before)

# The rows of the comparison: name | work | mailboxes that it needs | servers | arguments of the load program.
# Ours take part in every row, beside the servers that it names.
rows() {
  local all="dovecot dovecot_tuned" sync="dovecot dovecot_fsync" key words
  cat <<EOT
disk|disk||dovecot dovecot_zstd|
day|day||dovecot|
large|large|||
lmtp_4k_1|lmtp|users|$sync|--connections 1 --users 200
lmtp_4k_16|lmtp|users|$sync dovecot_zstd cluster_epoll|--connections 16 --users 200
lmtp_4k_128|lmtp|users|$sync|--connections 128 --users 200
lmtp_64k_1|lmtp|users|$all|--connections 1 --users 200 --size 65536
lmtp_64k_16|lmtp|users|$all dovecot_zstd|--connections 16 --users 200 --size 65536
lmtp_64k_128|lmtp|users|$all|--connections 128 --users 200 --size 65536
sieve_4k_1|lmtp|scripts|dovecot_sieve|--connections 1 --user-first 201 --users 100
sieve_4k_16|lmtp|scripts|dovecot_sieve|--connections 16 --user-first 201 --users 100
smtp_4k_16|smtp|users|dovecot|--connections 16 --users 16
smtp_4k_128|smtp|users|dovecot|--connections 128 --users 16
smtp_64k_16|smtp|users|dovecot|--connections 16 --users 16 --size 65536
smtp_signed_4k|smtp|users||--connections 16 --users 16 --mail $data/signed-4096.eml
smtp_signed_64k|smtp|users||--connections 16 --users 16 --size 65536 --mail $data/signed-65536.eml
relay_4k_16|submit||postfix|--connections 16 --users 16 --domain $unsigned
relay_4k_128|submit||postfix|--connections 128 --users 128 --domain $unsigned
relay_signed|submit||postfix|--connections 16 --users 16
journal_4k_16|journal|journaled||--connections 16 --users 200 --domain $journaled
append_4k_1|append|users|$sync|--connections 1 --users 1
append_4k_16|append|users|$sync dovecot_zstd|--connections 16 --users 16
fetch_flags|fetch_flags|many|$all|--connections 4 --user-first 401 --messages $many
fetch_envelope|fetch_envelope|many|$all dovecot_zstd|--connections 4 --user-first 401 --messages $many
fetch_headers|fetch_headers|many|$all dovecot_zstd|--connections 4 --user-first 401 --messages $many
fetch_structure|fetch_structure|many|$all|--connections 4 --user-first 401 --messages $many
fetch_list|fetch_list|many|$all cluster_epoll|--connections 4 --user-first 401 --messages $many
fetch_body|fetch_body|bodies|$all dovecot_zstd cluster_epoll|--connections 4 --user-first 402 --messages 500
store_1|store|small|$sync|--connections 1 --user-first 301 --messages 100 --watchers 1
store_16|store|small|$sync|--connections 16 --user-first 301 --users 16 --messages 100 --watchers 16
store_shared|store|small|$sync|--connections 4 --user-first 301 --messages 100 --watchers 2
store_4_mailboxes|store_flip|four|$sync|--connections 4 --user-first 411 --users 4 --messages $many --watchers 8 --poll-ms 25
store_1_mailbox|store_flip|four|$sync|--connections 4 --user-first 411 --messages $many --watchers 2 --poll-ms 25
store_fetch|store_fetch|small|$sync|--connections 1 --user-first 301 --messages 100
search_header|search_header|many|$all|--connections 4 --user-first 401 --messages $many
search_date|search_date|many|$all|--connections 4 --user-first 401 --messages $many
search_sent|search_sent|four|$all|--connections 4 --user-first 411 --users 4 --messages $many
login|login|users|$all cluster_epoll|--connections 16 --users 200
pop3|pop3|small|$all|--connections 8 --user-first 301 --users 16 --messages 100
pop3_poll|pop3_poll|small|$all|--connections 8 --user-first 301 --users 16 --messages 100
select|select|huge|$all|--connections 8 --user-first 401 --mailbox Big
idle|lmtp|users|$all|--connections 1 --users 200 --interval-ms 25 --watchers $idle
cold_lmtp|lmtp|cold|dovecot|--connections 1 --domain $cold_domain --users $cold_users --interval-ms 25 --warm 0
busy_tenant|busy|users small busy|dovecot|
EOT
  for key in text body; do
    for words in 1in10000 1in1000 1in100 common 2chars 1char; do echo "${key}_$words|text|texts|pillarbox_scan dovecot dovecot_xapian|"; done
  done
  echo "sort_answers|order||dovecot|"
  # QRESYNC changes the mailbox, and sort_hold leaves a server with one event loop. So they come last.
  for key in sort_{arrival,date,subject,from} thread_references qresync; do printf '%s|order|list|dovecot|\n' "$key"_{first,again}; done
  echo "sort_hold|order|list||"
}

rows_names() { rows | cut -d'|' -f1; }

row_of() {
  local line
  line=$(rows | grep "^$1|")
  IFS='|' read -r _ row_work row_sets row_servers row_args <<<"$line"
}

# A row's work on a server, and the ports that it speaks to. Postfix relays for loopback without a login.
row_work_at() {
  local server=$1 work=$row_work port
  if [ "$server" = postfix ]; then work=relay; fi
  case "$work" in
    lmtp | journal) port=424 ;;
    smtp | relay) port=525 ;;
    submit) port=587 ;;
    pop3*) port=110 ;;
    *) port=143 ;;
  esac
  printf -- '%s --port %s' "$work" "$(port_of "$server" $port)"
  case "$row_args" in *--watchers*) printf -- ' --watch-port %s' "$(port_of "$server" 143)" ;; esac
  if [ "$row_work" = smtp ]; then printf -- ' --delivered-port %s' "$(port_of "$server" 143)"; fi
  if [[ $row_work == submit || $row_work == journal ]]; then printf -- ' --delivered-port %s' "$sink_port"; fi
}
