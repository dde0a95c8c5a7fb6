# The mailboxes that rows need, made through the protocols like everything else.

imap() { port_of "$1" 143; }

# u0001..u0200: one message each, so that no measurement makes mailboxes. Pillarbox hashes a password at its first login and
# remembers it; Dovecot's are plain (README.md).
fill_users() {
  say "$1: users"
  fill "$1" lmtp --port "$(port_of "$1" 424)" --users 200 --connections 8 --ops 200 --seed 7
  if [ "$(family_of "$1")" = pillarbox ]; then
    fill "$1" login --port "$(imap "$1")" --users 200 --connections 200 --ops-each 1
  fi
}

# u0201..u0300: the script rules.sieve, and one message each.
fill_scripts() {
  local user
  say "$1: users with scripts"
  for user in $(seq -f 'u%04g' 201 300); do
    case $(family_of "$1") in
      pillarbox) ctl "$1" sieve put "$user@$domain" "$here/support/rules.sieve" --activate --no-wait >/dev/null ;;
      dovecot)
        install -d -o 65534 -g 65534 "$data/$1/mail/$user"
        install -o 65534 -g 65534 "$here/support/rules.sieve" "$data/$1/mail/$user/.dovecot.sieve"
        ;;
    esac
  done
  fill "$1" lmtp --port "$(port_of "$1" 424)" --user-first 201 --users 100 --connections 8 --ops 100 --seed 7
}

# u0301..u0316: 100 messages each.
fill_small() {
  say "$1: 16 mailboxes of 100 messages"
  fill "$1" append --port "$(imap "$1")" --user-first 301 --users 16 --connections 16 --ops-each 100 --seed 8
}

# u0401: INBOX of $many messages.
fill_many() {
  say "$1: a mailbox of $many messages"
  fill "$1" append --port "$(imap "$1")" --user-first 401 --connections 8 --ops "$many" --seed 9
}

# u0411..u0414: INBOX of $many messages each.
fill_four() {
  say "$1: 4 mailboxes of $many messages"
  fill "$1" append --port "$(imap "$1")" --user-first 411 --users 4 --connections 8 --ops-each $((many / 2)) --seed 11
}

# u0402: INBOX of 500 messages of 64 KiB.
fill_bodies() {
  say "$1: 500 messages of 64 KiB"
  fill "$1" append --port "$(imap "$1")" --user-first 402 --connections 8 --ops 500 --size 65536 --seed 10
}

# Each account of $cold_domain gets ten messages.
fill_cold() {
  say "$1: $cold_users accounts of 10 messages"
  if [ "$(family_of "$1")" = pillarbox ]; then domain_users "$cold_domain" "$cold_users" ctl "$1"; fi
  fill "$1" lmtp --port "$(port_of "$1" 424)" --domain "$cold_domain" --users "$cold_users" --connections 16 --ops $((10 * cold_users)) --seed 12
}

# The domain $journaled gets 200 accounts, and a journal whose target is at the sink.
fill_journaled() {
  say "$1: a domain with a journal"
  domain_users "$journaled" 200 ctl "$1"
  ctl "$1" journal set "$journaled" --to archive@archiver.example >/dev/null
  sleep 5 # Frontends cache the directory's answers for this long.
}

# Of the 32 accounts of $busy_domain, the first 16 get 200 messages of 64 KiB each. busy.py relies on these numbers.
fill_busy() {
  say "$1: the busy tenant's mailboxes"
  if [ "$(family_of "$1")" = pillarbox ]; then domain_users "$busy_domain" 32 ctl "$1"; fi
  fill "$1" append --port "$(imap "$1")" --domain "$busy_domain" --users 16 --connections 16 --ops-each 200 --size 65536 --seed 13
  fill "$1" login --port "$(imap "$1")" --domain "$busy_domain" --users 32 --connections 32 --ops-each 1
}

# u0401: Big, ten times the INBOX.
fill_huge() {
  once "$1.many" fill_many "$1"
  say "$1: a mailbox of $huge messages"
  fill "$1" create --port "$(imap "$1")" --user-first 401 --mailbox Big --ops 1
  fill "$1" copy --port "$(imap "$1")" --user-first 401 --mailbox Big --ops $((huge / many))
}

# u0403: INBOX of $texts different notes. The notes, the words to search for and Dovecot's stores lie in $kept. Each gets its name
# or a mark only when it is complete, so a run that was interrupted can be repeated.
text_user=u0403@$domain

search() { python3 "$here/support/search.py" "$@"; }

notes_make() {
  [ ! -e "$kept/words.json" ] || return 0
  say "$texts notes, and words that stand in them"
  "$here/corpus.py" plain "$texts" "$kept/corpus" --seed 2
  search words "$kept/corpus" >"$kept/words.new"
  mv "$kept/words.new" "$kept/words.json"
}

notes_append() {
  say "$1: a mailbox of $texts notes"
  search append "$(imap "$1")" "$text_user" "$kept/corpus"
}

notes_for_dovecot() {
  [ ! -e "$kept/dovecot.filled" ] || return 0
  rm -rf "$kept/dovecot"
  install -d -o 65534 -g 65534 "$kept/dovecot"
  server_up dovecot
  notes_append dovecot
  touch "$kept/dovecot.filled"
}

# The index is made in one go, from a copy of the plain store. doveadm goes on where it was interrupted.
notes_for_xapian() {
  local doveadm=(doveadm -c "$data/dovecot_xapian/dovecot.conf")
  [ ! -e "$kept/dovecot_xapian.filled" ] || return 0
  if [ ! -d "$kept/dovecot_xapian" ]; then
    cp -aT "$kept/dovecot" "$kept/copy"
    mv "$kept/copy" "$kept/dovecot_xapian"
  fi
  say "dovecot_xapian: the index, some 50 messages a second"
  "${doveadm[@]}" -v index -u "$text_user" INBOX >&2
  "${doveadm[@]}" fts optimize -u "$text_user"
  touch "$kept/dovecot_xapian.filled"
}

fill_texts() {
  notes_make
  if [ "$(family_of "$1")" = pillarbox ]; then notes_append "$1"; return; fi
  notes_for_dovecot
  if [ "$1" = dovecot_xapian ]; then notes_for_xapian; fi
  find "$kept/$1" -type f -exec cat {} + >/dev/null # into the page cache, where a store that was just filled is, too
}
