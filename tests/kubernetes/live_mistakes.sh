# The steps of live.sh in which an operator errs, or the cluster around Pillarbox fails. live.sh reads this file.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables are those of live.sh

zone_label=topology.kubernetes.io/zone

health() { ctl health --json </dev/null || true; }
has_finding() { grep -q "\"id\": *\"$1\"" <<<"$(health)"; }
lacks_finding() { local found; found=$(health) && [ -n "$found" ] && ! grep -q "\"id\": *\"$1\"" <<<"$found"; }
pod_ids() { k get pods -l 'app.kubernetes.io/component in (storage,frontend,mx,relay,api)' -o 'jsonpath={.items[*].metadata.uid}'; }
pods_of() { k get pods -l "app.kubernetes.io/component=$1" -o name; }
machine_of() { field "$1" .spec.nodeName; }
has_settled() { ! grep -q 'Terminating\|Pending\|ContainerCreating' <<<"$(k get pods --no-headers)"; }

refused() { # refused TEXT HELM-OPTION...: the upgrade fails, says that text, and replaces no pod
  local before
  await 120 "no pod comes or goes" has_settled
  before=$(pod_ids)
  if release_try "${@:2}"; then die "helm has taken ${*:2}"; fi
  grep -F -m1 -- "$1" "$work/helm" || { cat "$work/helm"; die "helm has not said $1"; }
  is "$before" pod_ids || die "a refused upgrade has replaced a pod"
}

scale_to() {
  k scale statefulset/pillarbox-storage --replicas="$1"
  await_whole "$1"
}

# --- the API server is away ---

api_return() {
  [ "$api_lost" = false ] || $return_api
  api_lost=false
}

scale_without_api() {
  scale_to 5
  api_lost=true
  $lose_api
  k scale statefulset/pillarbox-storage --replicas=3
  sleep 45
  ctl cluster status >/dev/null </dev/null || [ "$(pods_of storage | wc -l)" -gt 3 ] || die "the pods have ended undrained"
  api_return
  await_whole 3
}

# --- a bad value ---

replace_pod() { # as when its machine is lost: no budget is asked
  local uid
  uid=$(field "$1" .metadata.uid)
  k delete "$1"
  await 120 "$1 is made anew" is_not "$uid" field "$1" .metadata.uid
}

bad_value() {
  local storage='storage.config.storage\.scrub_rat=1MiB' frontend='frontend.config.imap\.idle_timeot=5min' pod
  refused storage.scrub_rat --set "$storage"
  refused imap.idle_timeot --set "$frontend"
  say "the same without the check"
  release --no-hooks --set "$storage" --set "$frontend"
  await 180 "the status says that a node has refused it" has_finding config_refused
  k logs pillarbox-storage-2 | grep config.fallback | grep storage.scrub_rat || die "the log does not name the key"
  for pod in 0 1; do
    await 120 "all nodes are up" lacks_finding node_down
    await 120 "all replicas have caught up" ctl shard status
    replace_pod "pod/pillarbox-storage-$pod"
    await 120 "pod $pod serves" k exec "pillarbox-storage-$pod" -- /usr/bin/pillarbox ctl cluster status
  done
  pod=$(k get pods -l app.kubernetes.io/component=frontend --sort-by .metadata.creationTimestamp -o name | sed -n 1p)
  k delete "$pod"
  await 120 "a frontend takes the place of $pod" is 2 field deployment/pillarbox-frontend .status.readyReplicas
  await_mail
  release --set "${storage%=*}=null" --set "${frontend%=*}=null"
  await_whole 3
}

# --- an upgrade while a pod is down ---

machines_uncordon() {
  # shellcheck disable=SC2086 # names are words
  [ -z "$cordoned" ] || k uncordon $cordoned >/dev/null
  cordoned=''
}

upgrade_with_pod_down() {
  cordoned=$(machines)
  # shellcheck disable=SC2086
  k cordon $cordoned >/dev/null
  await 120 "the budget lets pod 1 go" evict pillarbox-storage-1
  await 120 "pod 1 is pending" is Pending field pod/pillarbox-storage-1 .status.phase
  release --no-hooks --set-string "storage.podAnnotations.run=$RANDOM"
  await 120 "the status says that pod 2 serves on" has_finding node_scaled_away
  await_mail
  machines_uncordon
  await_whole 3
}

# --- the namespace is deleted while pods serve on ---

deletion() {
  local began
  say deletion
  k scale statefulset/pillarbox-storage --replicas=1
  await 120 "the status says that pods serve on" has_finding node_scaled_away
  began=$SECONDS
  namespace_remove 180 >/dev/null
  ours=false
  printf '%-11s %-6s after %s s\n' deletion ok $((SECONDS - began)) | tee -a "$work/results"
}

# --- zones ---

machines() { k get nodes -o 'jsonpath={.items[*].metadata.name}'; }

zones_remove() {
  # shellcheck disable=SC2086 # names are words
  [ -z "$labelled" ] || k label node $labelled "$zone_label-" >/dev/null
  labelled=''
}

zone_set() { # zone_set MACHINE ZONE. It fails for a machine that has a zone
  k label node "$1" "$zone_label=$2" >/dev/null
  labelled+=" $1"
}

has_zones() { is "$1" eval "ctl node list | grep -v removed | grep -c 'zone=[a-z]'"; }

# The client's way to the Services must not lead over the second or third machine.
zones() {
  local all names=(a b b a c) i pod role
  read -ra all <<<"$(machines)"
  [ ${#all[@]} -eq 5 ] || die "the step zones needs five machines"
  k delete pvc data-pillarbox-storage-{3,4} --ignore-not-found # they may lie where other pods have moved since
  scale_to 5
  is 5 eval "k get pods -l app.kubernetes.io/component=storage -o wide --no-headers | awk '{print \$7}' | sort -u | wc -l" || die "two pods share a machine"
  for i in 0 1 2 3 4; do zone_set "${all[i]}" "${names[i]}"; done
  for role in frontend mx; do
    for pod in $(pods_of $role); do # Kubernetes spreads pods over zones only when it creates them.
      k delete "$pod"
      k rollout status --timeout=300s "deployment/pillarbox-$role" >/dev/null
    done
  done
  await 180 "the nodes know their zones" has_zones 5
  await 600 "no zone has a shard's majority" lacks_finding shards_at_risk
  await_whole 5
  say "zone b is lost"
  for i in 1 2; do machine_lose "${all[i]}"; done
  sleep 30
  await_mail
  machine_return
  zones_remove
  await_whole 5
  scale_to 3
}

placement() {
  local name used=()
  for name in 0 1 2; do used+=("$(machine_of "pod/pillarbox-storage-$name")"); done
  zone_set "${used[0]}" b
  zone_set "${used[1]}" b
  zone_set "${used[2]}" a
  for name in $(machines); do [[ " ${used[*]} " == *" $name "* ]] || zone_set "$name" c; done
  release --wait --timeout 5m --set-string "storage.podAnnotations.run=$RANDOM"
  await_whole 3
  refused 'would prevent a storage pod from being scheduled where its volume is' --set storage.spreadByZone=required
  await 180 "the status says what the loss of zone b would stop" has_finding shards_at_risk
  zones_remove
}

# --- addresses ---

balancer_address() { field "service/$1" '.status.loadBalancer.ingress[0].ip'; }
balancers() { k get services -o 'jsonpath={range .items[?(@.spec.type=="LoadBalancer")]}{.metadata.name}{"\n"}{end}'; }

records_lead_to_mail() { # records_lead_to_mail NAME=SERVICE...: with these address records, the MX and SRV records reach their servers
  local pair name port service
  local -A address
  is "$#" eval 'balancers | wc -l' || die "the balancers are: $(balancers)"
  for pair in "$@"; do
    service=${pair#*=}
    [ -z "$give_address" ] || $give_address "$namespace" "$service"
    await 300 "$service has an address" is_not '' balancer_address "$service"
    address[${pair%=*}.]=$(balancer_address "$service")
  done
  ctl domain dns example.test </dev/null | awk '/ IN +MX / {print $NF, 25} / IN +SRV / && $NF != "." {print $NF, $(NF - 1)}' >"$work/records"
  [ "$(wc -l <"$work/records")" -ge 4 ] || die "domain dns prints no MX or SRV records"
  while read -r name port; do
    await 30 "$name:$port greets" load greeting "${address[$name]:?no Service has the name $name}" "$port"
  done <"$work/records"
}

addresses() { # Port 25 changes its address here, so the load starts only afterwards.
  say addresses
  release --set service.type=LoadBalancer,service.single=true,mx.enabled=false,hostname=mail.example.test
  await_whole 3
  records_lead_to_mail mail.example.test=pillarbox-mail
  release --set mx.enabled=auto,mx.migrating=true,service.mx.hostname=mx.example.test
  await_whole 3
  release --set mx.migrating=false,service.single=false
  await_whole 3
  port_25_is_on mx
  records_lead_to_mail mx.example.test=pillarbox-mx mail.example.test=pillarbox-mail
  under_load addresses helm_run test pillarbox --logs
}

# --- a reinstall ---

reinstall() {
  say reinstall
  scale_to 5
  load_start
  await_mail
  load_stop # the Services get other addresses
  helm_run uninstall pillarbox
  await 120 "the pods have ended" is '' pods_of storage
  release
  await_whole 5
  mail=$(field service/pillarbox-mail .spec.clusterIP)
  verify_mail reinstall "$wait_max_s"
  under_load reinstalled scale_to 3
}

# --- a dead relay ---

has_line() { grep -q "^$1" "$work/remote"; }

relay_lost() {
  local pod began
  # shellcheck disable=SC2086
  $client python3 - remote "$client_address" <"$here/load.py" >"$work/remote" &
  watcher=$!
  ctl route add live --to remote.test --smarthost "$client_address:587" --tls off </dev/null
  load submit "$mail" bob@remote.test
  await 60 "a relay has taken the message" has_line holding
  pod=$(k get pods -l app.kubernetes.io/component=relay --field-selector "status.podIP=$(awk '$1 == "holding" {print $2}' "$work/remote")" -o name)
  machine_lose "$(machine_of "$pod")"
  k delete "$pod" --force --grace-period=0
  began=$SECONDS
  await 60 "another relay has sent the message" has_line taken
  say "the message left after $((SECONDS - began)) s"
  machine_return
  await_whole 3
  is 1 grep -c ^taken "$work/remote" || die "the message has left twice"
  kill "$watcher"
  watcher=''
}
