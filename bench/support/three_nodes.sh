# shellcheck shell=bash disable=SC2154
# The servers whose names begin with `cluster`: a frontend and three storage nodes with mutual TLS, all in one control group.

dev_cluster=$root/deploy/scripts/dev_cluster.sh

is_cluster() { [[ $1 == cluster* ]]; }
nodes_of() { if [ "$1" = cluster ]; then echo "${cluster_nodes:-3}"; else echo 3; fi; }

# leaders_spread FOLDER: leadership goes to its preferred nodes 10 s after they came up, and a measurement should not see that.
leaders_spread() {
  local end=$((SECONDS + 60))
  until [ $SECONDS -ge $end ] || "$dev_cluster" status --dir "$1" --json | grep -o '"leads":[0-9]*' |
    awk -F: '{ all += $2; most = $2 > most ? $2 : most } END { exit !(most * NR <= all + 2 * NR) }'; do sleep 0.5; done
}

# three_nodes_start SERVER [OPTION]...: returns when the cluster is at rest. It takes pillarbox_start's $environment.
# If $leaders_anywhere is set, it does not wait for the leaders to be spread over the nodes.
three_nodes_start() {
  local d=$data/$1
  # The nodes share this machine's CPUs, so they divide the share of busy accounts, as sizing.md advises.
  if [[ $1 != *before* ]]; then set -- "$@" --set "storage.busy_percent=$((25 / $(nodes_of "$1")))"; fi
  if [ "$1" = cluster ] && [ -n "${cluster_mx:-}" ]; then set -- "$@" --mx; fi
  in_cgroup "$1" "$d.log" env "${environment[@]}" PB_BIN="$(realpath "$(program_of "$1")")" PB_LOG_LEVEL=warn "$dev_cluster" start --dir "$d" \
    --nodes "$(nodes_of "$1")" --frontends 1 --insecure-auth --net "127.57.$(place_of "$1")" --port-base "$(port_of "$1" 0)" --flush-delay-ms "$flush_delay" \
    --set "dns.servers=127.0.0.1:$((base + 53))" "${@:2}"
  wait $! || fail "$1 does not start: $(tail -n 3 "$d.log")"
  [ -n "${leaders_anywhere:-}" ] || leaders_spread "$d"
}

# three_nodes_seed SERVER STORE: at its first start the cluster grows from this store of a single process.
three_nodes_seed() {
  mkdir -p "$data/$1/node-1"
  cp -aT "$2" "$data/$1/node-1/data"
  touch "$data/$1"/{founded,domain}
}
