# shellcheck shell=bash disable=SC2154
# The row `large`. Its server, pillarbox_large, has a thirtieth of its store as memory, but at least that of the row `day`.

large_row() {
  local server=pillarbox_large members
  mkdir "$data/large"
  day pool "$data/large" $((2000 / corpus_divisor)) "${day_real[@]}"
  memory_limit $server $((large_mb / 30 > day_memory_mib ? large_mb * 1000000 / 30 : day_memory_mib << 20))
  server_up $server
  say "pillarbox: a store of $large_mb MB, process ${pid_of[$server]}"
  members=$(attempt python3 "$here/support/large.py" "$data/large" $((large_mb * 1000000)) "$domain" "$(cgroup_of $server)" $((6 * seconds)) \
    "$(imap $server)" "$(port_of $server 424)" "$(port_of $server 80)" "$bin" ctl --data "$data/$server")
  printf '{"row": "large", "server": "pillarbox", %s}\n' "$members" >>"$results"
  server_down $server
}
