# shellcheck shell=bash disable=SC2154
# The disk rows: each kind of mail is delivered once, to a new store of Pillarbox or to a new user of Dovecot.

disk_user=411 # the next one of Dovecot

disk() { python3 "$here/support/disk.py" "$@"; }

# Adds the generated kinds to $corpora, which holds NAME=FOLDER. A user gets a text index from 500 messages on.
corpora_generate() {
  local kind
  for kind in plain=1500 newsletter=500 attach=500 modern=1000; do
    "$here/corpus.py" "${kind%=*}" $((${kind#*=} / corpus_divisor)) "$data/corpus/${kind%=*}"
    corpora+=("${kind%=*}=$data/corpus/${kind%=*}")
  done
}

# corpus_add NAME=FOLDER
corpus_add() {
  [[ $1 =~ ^[a-z0-9]+=. ]] && compgen -G "${1#*=}/*.eml" >/dev/null || fail "--mail takes NAME=FOLDER, a folder with .eml files"
  corpora+=("$1")
}

# disk_result CORPUS SERVER MEMBERS
disk_result() { printf '{"row": "disk_%s", "server": "%s", %s}\n' "${1%%=*}" "$2" "$3" >>"$results"; }

# disk_of_pillarbox SERVER CORPUS. The server must not be up.
disk_of_pillarbox() {
  local server=$1 stores empty sent full indexed=
  # shellcheck disable=SC2034 # three_nodes_start reads it
  local leaders_anywhere=1
  mapfile -t stores < <(stores_of "$server")
  server_up "$server"
  sleep 2 # a new store gets its checksums after the start, and mail that is there by then splits its pages
  server_down "$server"
  empty=$(disk nodes "${stores[@]}")
  server_up "$server"
  sent=$(disk deliver "$(port_of "$server" 424)" "u0001@$domain" "${2#*=}")
  if is_cluster "$server"; then sleep 2; fi # a follower applies the last entries at the next heartbeat
  if index_build "$server"; then
    indexed=$(ctl "$server" index status --json | grep -o '"indexed": *[0-9]*' | sed -n 1p),
  fi
  server_down "$server"
  full=$(disk nodes "${stores[@]}")
  disk_result "$2" "$server" "$indexed \"sent\": $sent, \"empty\": $empty, \"full\": $full"
  rm -rf "${data:?}/$server"
}

# disk_of_dovecot SERVER CORPUS
disk_of_dovecot() {
  local server=$1 user sent full
  printf -v user u%04d $((disk_user++))
  server_up "$server"
  sent=$(disk deliver "$(port_of "$server" 424)" "$user@$domain" "${2#*=}")
  full=$(disk files "$data/$server/mail/$user")
  disk_result "$2" "$server" "\"sent\": $sent, \"full\": $full"
}

# disk_rows SERVER...
disk_rows() {
  local corpus server
  for corpus in "${corpora[@]}"; do
    for server in "$@"; do
      say "$server: disk of ${corpus%%=*}"
      "disk_of_$(family_of "$server")" "$server" "$corpus"
    done
  done
}
