# shellcheck shell=bash disable=SC2154
# The rows for SORT, THREAD and QRESYNC. u0404's INBOX has $sorted messages of a mailing list, and in Pillarbox its mailbox Tenth has a
# tenth of them. u0405 gets the mail of --mail.

order() { python3 "$here/support/order.py" "$1" "$(imap "$2")" "${@:3}"; } # order STEP SERVER ARGUMENT...

dovecot_index_of() { echo "$data/$1/mail/u0404/mdbox/mailboxes/INBOX/dbox-Mails"; }

# These rows come last, and use no text index. Building one would take longer than all of them.
order_begin() {
  local server
  export PILLARBOX_STORAGE_TEXT_INDEX=false
  for server in "${ours[@]}"; do [ -z "${pid_of[$server]:-}" ] || server_down "$server"; done
}

fill_list() {
  say "$1: a mailbox of $sorted list mails"
  order fill "$1" "u0404@$domain" INBOX "$sorted"
  if [ "$(family_of "$1")" = dovecot ]; then
    cp -aT "$(dovecot_index_of "$1")" "$data/$1/index-as-filled"
  else
    order fill "$1" "u0404@$domain" Tenth $((sorted / 10))
  fi
}

# order_forget SERVER: makes it lose what earlier commands have left in its caches. Its files are read, since the kernel may have
# dropped those of one server and not those of the other.
order_forget() {
  server_down "$1"
  if [ "$(family_of "$1")" = dovecot ]; then
    rm -rf "$(dovecot_index_of "$1")"
    cp -aT "$data/$1/index-as-filled" "$(dovecot_index_of "$1")"
  fi
  find "$data/$1" -type f -exec cat {} + >/dev/null
  server_up "$1"
}

# order_result SERVER
order_result() {
  case "$name" in
    sort_answers) attempt order answers "$1" "u0405@$domain" "${corpora[@]}" ;;
    sort_hold) attempt order hold "$1" "u0404@$domain" ;;
    *) attempt order measure "$1" "u0404@$domain" "$name" "$(cgroup_of "$1")" ;;
  esac
}
