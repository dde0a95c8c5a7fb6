# shellcheck shell=bash disable=SC2154
# The rows for SORT, THREAD and QRESYNC. u0404's INBOX has $sorted messages of a mailing list, and u0405 gets the mail of --mail.

order() { python3 "$here/support/order.py" "$1" "$(imap "$2")" "${@:3}"; } # order STEP SERVER ARGUMENT...

dovecot_index_of() { echo "$data/$1/mail/u0404/mdbox/mailboxes/INBOX/dbox-Mails"; }

fill_list() {
  say "$1: a mailbox of $sorted list mails"
  order fill "$1" "u0404@$domain" "$sorted"
  if [ "$(family_of "$1")" = dovecot ]; then cp -aT "$(dovecot_index_of "$1")" "$data/$1/index-as-filled"; fi
}

# order_forget SERVER: makes it lose what earlier commands have left in its caches.
order_forget() {
  server_down "$1"
  if [ "$(family_of "$1")" = dovecot ]; then
    rm -rf "$(dovecot_index_of "$1")"
    cp -aT "$data/$1/index-as-filled" "$(dovecot_index_of "$1")"
  fi
  server_up "$1"
  index_build "$1" || true
}

# order_result SERVER
order_result() {
  if [ "$name" = sort_answers ]; then
    attempt order answers "$1" "u0405@$domain" "${corpora[@]}"
  else
    attempt order measure "$1" "u0404@$domain" "$name" "$(cgroup_of "$1")"
  fi
}
