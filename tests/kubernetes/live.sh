#!/usr/bin/env bash
# Tries the chart and the base on a real cluster, by hand. A client delivers and reads mail during each step. A step fails if a
# message is lost, doubled or refused for good, or if a command waits longer than 5 s (the restore apart).
#
#   live.sh --image REPOSITORY:TAG [OPTION...] [STEP...]
#
# Steps, by default all: evict scale volume-0 volume-1 machine renew api-away bad-value pod-down placement zones relay
# addresses reinstall restore policies closed-port stolen-key bucket rehearsal copy promotion mx components upgrade deletion
#
#   --image REPOSITORY:TAG      this version; the cluster's nodes must have it or be able to pull it
#   --old-image REPOSITORY:TAG  for `upgrade`: the version that tests/data/upgrade_from names
#   --lose-machine COMMAND      for `machine`, `zones` and `relay`: cuts the node off whose name it is given
#   --return-machine COMMAND    brings that node back
#   --machine NODE              which node that is; by default the one with the last storage pod
#   --lose-api COMMAND          for `api-away`: cuts the pods off from the API server
#   --return-api COMMAND        undoes that
#   --give-address COMMAND      for `addresses`, if nothing gives balancers an address: is given the namespace and the Service
#   --client-address ADDRESS    for `relay`: where the pods reach the client's machine, whose port 587 must be free
#   --bucket URL                for the steps from `bucket` to `components`: https://ENDPOINT/BUCKET. Each run leaves a prefix there
#   --bucket-credentials FILE   its credentials file, without ca_bundle
#   --bucket-ca FILE            its CA, if that is private
#   --nft COMMAND               enforces NetworkPolicies, if the cluster does not: `COMMAND NODE ARGUMENT...` runs nft on that node
#   --kubectl, --helm COMMAND   programs that reach the cluster, words and all
#   --client COMMAND            what python3 is put behind to reach addresses of Services (e.g. ssh NODE); else this machine must
#   --resolver ADDRESS          a name server that the relays ask in place of the root servers
#   --values FILE               more values for the chart
#   --namespace NAME            pillarbox-live; it is made, and deleted at the end, as are NAME-copy and NAME-standby
#   --keep                      leaves the namespace behind. A later run goes on with the release in it
#
# The cluster needs three nodes and a default storage class. `placement` and `zones` need five nodes without zones, and label
# them for a while. Needs git, curl and openssl here.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
chart=$root/deploy/kubernetes/chart
image='' old_image='' lose_machine='' return_machine='' machine='' kubectl=kubectl helm=helm client='' resolver=''
lose_api='' return_api='' give_address='' client_address='' values=/dev/null namespace=pillarbox-live keep=false steps=()
bucket='' bucket_credentials='' bucket_ca='' nft=''
all_steps=(evict scale volume-0 volume-1 machine renew api-away bad-value pod-down placement zones relay addresses reinstall
  restore policies closed-port stolen-key bucket rehearsal copy promotion mx components upgrade deletion)
wait_max_s=5

usage() { sed -n '2,31s/^# \{0,1\}//p' "$0"; exit "$1"; }
say() { printf '==> %s %s\n' "$(date +%T)" "$*"; }
die() { printf 'live: %s\n' "$*" >&2; exit 1; }
has_step() { [[ " ${steps[*]} " == *" $1 "* ]]; }

while [ $# -gt 0 ]; do
  case $1 in
    --image | --old-image | --lose-machine | --return-machine | --machine | --kubectl | --helm | --client | --resolver | --values | --namespace | \
      --lose-api | --return-api | --give-address | --client-address | --bucket | --bucket-credentials | --bucket-ca | --nft)
      [ $# -ge 2 ] || die "$1 needs a value"
      option=${1#--}
      printf -v "${option//-/_}" %s "$2"
      shift ;;
    --keep) keep=true ;;
    -h | --help) usage 0 ;;
    *) if [[ " ${all_steps[*]} " == *" $1 "* ]]; then steps+=("$1"); else usage 2 >&2; fi ;;
  esac
  shift
done
[ ${#steps[@]} -gt 0 ] || steps=("${all_steps[@]}")
[ -n "$image" ] || usage 2 >&2
if has_step upgrade && [ -z "$old_image" ]; then die "the step upgrade needs --old-image"; fi
for step in machine zones relay; do
  if has_step $step && [ -z "$lose_machine" ]; then die "the step $step needs --lose-machine"; fi
done
if has_step api-away && [[ -z $lose_api || -z $return_api ]]; then die "the step api-away needs --lose-api and --return-api"; fi
if has_step relay && [ -z "$client_address" ]; then die "the step relay needs --client-address"; fi
for step in bucket rehearsal copy promotion components; do
  if has_step $step && [[ -z $bucket || ! -r $bucket_credentials ]]; then die "the step $step needs --bucket and --bucket-credentials"; fi
done

work=$(mktemp -d)
sender='' watcher='' enforcer='' second='' created='' lost_nodes='' labelled='' cordoned='' api_lost=false ours=false failed=false
# shellcheck disable=SC2086 # commands are words
k() { $kubectl -n "$namespace" "$@"; }
# shellcheck disable=SC2086
load() { $client python3 - "$@" <"$here/load.py"; }
ctl() { k exec -i pillarbox-storage-0 -- /usr/bin/pillarbox ctl "$@"; }
field() { k get "$1" -o "jsonpath={$2}"; }
is() { [ "$("${@:2}")" = "$1" ]; } # is TEXT COMMAND...
is_not() { local now; now=$("${@:2}") && [ "$now" != "$1" ]; }
# shellcheck source=tests/kubernetes/live_mistakes.sh
. "$here/live_mistakes.sh"
# shellcheck source=tests/kubernetes/live_security.sh
. "$here/live_security.sh"
# shellcheck source=tests/kubernetes/live_sites.sh
. "$here/live_sites.sh"

finish() {
  for process in $sender $watcher $enforcer; do kill "$process" 2>/dev/null || true; done
  machine_return
  api_return
  zones_remove
  machines_uncordon
  if [ "$keep" = false ]; then
    for namespace in $created; do namespace_delete --wait=false --ignore-not-found >/dev/null || true; done
  fi
  cat "$work/results" 2>/dev/null || true
  rm -rf "$work"
}
trap finish EXIT

await() { # await SECONDS WHAT COMMAND...
  local end=$((SECONDS + $1)) what=$2
  shift 2
  until "$@" >"$work/awaited" 2>&1 </dev/null; do
    [ $SECONDS -lt $end ] || { cat "$work/awaited"; k get pods -o wide; die "waited in vain until $what"; }
    sleep 1
  done
}

# --- the cluster ---

members() { ctl node list | grep -cv '^id\|removed'; }

is_whole() { # is_whole N: N storage pods are ready, the cluster has them and no other nodes, and no replica is on its way
  is "$1 $1 $1" field statefulset/pillarbox-storage '.status.replicas} {.status.readyReplicas} {.status.updatedReplicas' &&
    is "$1" members && ctl cluster status && ctl shard status
}

await_whole() { # await_whole N
  await 600 "the cluster is whole with $1 nodes" is_whole "$1"
  local name
  for name in $(k get deployment pillarbox-frontend pillarbox-mx pillarbox-relay --ignore-not-found -o name); do
    k rollout status --timeout=300s "$name" >/dev/null
  done
}

namespace_make() {
  k create namespace "$namespace"
  ours=true created+=" $namespace"
  k label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted >/dev/null
}

namespace_delete() {
  k delete clusterrole,clusterrolebinding "$namespace.pillarbox-zones" --ignore-not-found
  k delete namespace "$namespace" "$@"
}

# Kubernetes may wait for half of the storage pods' grace period before it checks a deleted namespace again, unless the namespace changes.
namespace_is_gone() {
  k annotate namespace "$namespace" --overwrite "live/checked=$((SECONDS / 10))" || true
  is '' k get namespace "$namespace" --ignore-not-found
}

namespace_remove() { # namespace_remove SECONDS
  namespace_delete --wait=false
  await "$1" "the namespace $namespace is gone" namespace_is_gone
}

namespace_renew() { # replaces the namespace with an empty one
  if [ "$ours" = true ]; then namespace_remove 300; fi
  namespace_make
  : >"$work/accepted"
}

users_add() {
  ctl domain add example.test </dev/null
  echo live-test-pw | ctl user add-many example.test 8
}

# shellcheck disable=SC2086
helm_run() { $helm -n "$namespace" "$@"; }

release_try() { # release_try HELM-OPTION...: installs or upgrades the chart
  helm_run upgrade --install pillarbox "$chart" --reset-then-reuse-values -f "$work/values.yaml" -f "$values" "$@" >"$work/helm" 2>&1
}

release() { release_try "$@" || { cat "$work/helm"; die "helm failed"; }; }

values_write() { # No value turns a protection on.
  # Five pods have to fit on three small machines.
  cat >"$work/values.yaml" <<EOF
image: {repository: "${image%:*}", tag: "${image##*:}"}
storage: {spreadByHost: preferred, size: 1Gi, resources: {requests: {cpu: 100m}}}
frontend: {resources: {requests: {cpu: 100m}}, autoscaling: {maxReplicas: 2}}
restore: {resources: {requests: {cpu: 50m}}}
backup: {size: 1Gi, resources: {requests: {cpu: 50m}}}
relay: {resources: {requests: {cpu: 50m}}${resolver:+, resolver: {forwarders: [\"$resolver\"], validate: false\}}}
EOF
}

release_new() { # release_new HELM-OPTION...: installs the chart in an empty namespace
  say "installing $*"
  namespace_renew
  release --wait --timeout 10m "$@"
  users_add
  await_whole 3
}

install() {
  if [ "$keep" = true ] && k get secret pillarbox-cas >/dev/null 2>&1; then
    ours=true
    : >"$work/accepted"
    release
    await_whole 3
  else
    release_new
    port_25_is_on mx
    relays_have_own_key
  fi
}

# --- the load ---

succeeded() { grep -c "^$1 " "$work/load" || true; }
has_more() { [ "$(succeeded smtp)" -gt "$1" ] && [ "$(succeeded imap)" -gt "$2" ]; }
await_mail() { await 300 "mail is delivered and read" has_more $(($(succeeded smtp) + 10)) $(($(succeeded imap) + 2)); }

load_start() {
  mail=$(field service/pillarbox-mail .spec.clusterIP)
  : >"$work/load"
  # shellcheck disable=SC2086
  $client python3 - send "$(field service/pillarbox-mx .spec.clusterIP)" "$mail" "$(date +%s)" <"$here/load.py" >>"$work/load" &
  sender=$!
}

load_stop() { # a command that still waits has to be counted, so it goes on until more have succeeded
  await_mail
  kill "$sender"
  wait "$sender" || true
  sender=''
  awk '$1 == "smtp" {print $3}' "$work/load" >>"$work/accepted"
}

verify_mail() { # verify_mail STEP WAIT-MAX: everything that was ever accepted is there once
  local lost twice refused longest verdict=ok
  await 60 "the mailboxes are read" load list "$mail"
  sort "$work/awaited" >"$work/found"
  lost=$(sort "$work/accepted" | comm -23 - "$work/found" | wc -l)
  twice=$(uniq -d "$work/found" | wc -l)
  refused=$(succeeded refused)
  longest=$(awk '($1 == "smtp" || $1 == "imap") && $2 > max {max = $2} END {print max + 0}' "$work/load")
  awk '$1 == "retry" || $1 == "refused" {n = $0; sub(/ [0-9:]+/, "", n); if (!seen[n]++) print; next} $2 > 2' "$work/load" | sed -n 1,20p
  if [ $((lost + twice + refused)) -gt 0 ] || awk "BEGIN {exit !($longest > $2)}"; then verdict=FAILED failed=true; fi
  printf '%-11s %-6s accepted %s, lost %s, twice %s, refused %s, tried again %s, longest wait %s s\n' \
    "$1" "$verdict" "$(succeeded smtp)" "$lost" "$twice" "$refused" "$(succeeded retry)" "$longest" | tee -a "$work/results"
}

under_load() { # under_load STEP COMMAND...
  say "$1"
  load_start
  await_mail
  "${@:2}"
  load_stop
  verify_mail "$1" "$wait_max_s"
}

# --- steps ---

evict() {
  k create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" -f - <<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}"
}

evict_all() {
  local n uid
  for n in 2 1 0; do
    uid=$(field "pod/pillarbox-storage-$n" .metadata.uid)
    await 300 "the budget lets pod $n go" evict "pillarbox-storage-$n"
    say "evicted pod $n"
  done
  await 120 "pod 0 is made anew" is_not "$uid" field pod/pillarbox-storage-0 .metadata.uid
  await_whole 3
}

scale() { # scale N...
  local n
  for n in "$@"; do
    k scale statefulset/pillarbox-storage --replicas="$n"
    await_whole "$n"
    release
    is "$n" field statefulset/pillarbox-storage .spec.replicas || die "helm upgrade has undone kubectl scale"
  done
  evict_all # this stops mail if the pods that are gone still count as voters
}

lose_volume() { # lose_volume N
  local uid
  uid=$(field "pod/pillarbox-storage-$1" .metadata.uid)
  k delete pvc "data-pillarbox-storage-$1" --wait=false
  k delete pod "pillarbox-storage-$1" --ignore-not-found
  await 120 "pod $1 is made anew" is_not "$uid" field "pod/pillarbox-storage-$1" .metadata.uid
  k wait --for=condition=ready --timeout=300s "pod/pillarbox-storage-$1"
  await_whole 3
}

machine_lose() {
  lost_nodes+=" $1"
  $lose_machine "$1"
}

machine_return() {
  local node
  for node in ${return_machine:+$lost_nodes}; do
    $return_machine "$node"
    k taint node "$node" node.kubernetes.io/out-of-service- 2>/dev/null || true
  done
  lost_nodes=''
}

lose_machine() { # as KUBERNETES.md says
  local lost_node pod uid
  lost_node=${machine:-$(field pod/pillarbox-storage-2 .spec.nodeName)}
  pod=$(k get pods -l app.kubernetes.io/component=storage --field-selector "spec.nodeName=$lost_node" -o name)
  is 1 wc -w <<<"$pod" || die "$lost_node does not have exactly one storage pod"
  uid=$(field "$pod" .metadata.uid)
  machine_lose "$lost_node"
  await 300 "Kubernetes misses $lost_node" is Unknown field "node/$lost_node" '.status.conditions[?(@.type=="Ready")].status'
  k taint node "$lost_node" node.kubernetes.io/out-of-service=lost:NoExecute
  await 300 "$pod is made anew" is_not "$uid" field "$pod" .metadata.uid
  if ! k wait --for=condition=PodScheduled --timeout=10s "$pod" 2>/dev/null; then lose_volume "${pod##*-}"; fi # its volume was local
  await_whole 3
  machine_return
}

processes() { k get pods -o 'jsonpath={.items[*].status.containerStatuses[*].containerID}'; }

metrics() { # metrics POD PORT. The NetworkPolicies admit only pods to that port, so the API server's proxy cannot reach it.
  local forwarder output address status=0
  # shellcheck disable=SC2086
  exec {output}< <(exec timeout 60 $kubectl -n "$namespace" port-forward --address 127.0.0.1 "pod/$1" ":$2")
  forwarder=$!
  read -r _ _ address _ <&"$output" && curl -fsS --noproxy '*' --max-time 30 "http://$address/metrics" || status=1
  kill "$forwarder" 2>/dev/null || true
  exec {output}<&-
  return $status
}

expiry() { # expiry POD: when its own certificate between processes ends
  local port=2080
  [[ $1 != *-storage-* ]] || port=2081
  metrics "$1" $port | grep '^pillarbox_cluster_certificate_expiry'
}

renew() {
  local pod cas running shown
  local -A before
  cas=$(field secret/pillarbox-cas .data) running=$(processes) shown=$(load certificate "$mail")
  for pod in $(k get pods --field-selector status.phase=Running -o 'jsonpath={.items[*].metadata.name}'); do before[$pod]=$(expiry "$pod"); done
  release --set "certificates.serial=$(($(field secret/pillarbox-node '.metadata.annotations.pillarbox/issued-for') + 1))"
  is "$cas" field secret/pillarbox-cas .data || die "helm upgrade has made new CAs"
  for pod in "${!before[@]}"; do await 200 "$pod has its new certificate" is_not "${before[$pod]}" expiry "$pod"; done
  await 200 "users get the new certificate" is_not "$shown" load certificate "$mail"
  is "$running" processes || die "a process has restarted"
  evict_all # so that all connections between processes are made with the new ones
}

job_run() { # job_run CRONJOB
  local job=$1-$SECONDS-$RANDOM
  k create job --from="cronjob/pillarbox-$1" "$job"
  await 300 "the Job $job has ended" is_not '' field "job/$job" '.status.conditions[*].type'
  k logs --all-containers "job/$job"
  is 1 field "job/$job" .status.succeeded || k wait --for=condition=complete --timeout=10s "job/$job"
  k delete job "$job"
}

back_up() { job_run backup; }

volumes_delete() {
  k scale statefulset/pillarbox-storage --replicas=0
  k delete pvc -l app.kubernetes.io/component=storage
}

restore_finish() {
  k wait --for=condition=complete --timeout=600s job -l app.kubernetes.io/component=restore
  await_whole 3
  ctl queue start </dev/null
  release --set restore.enabled=false,restore.chain=
  await_whole 3
}

restore() { # as KUBERNETES.md says. Mail that comes after the last backup is lost by its nature, so the load pauses
  release --set backup.enabled=true
  await_whole 3
  under_load backup back_up
  back_up
  say restore
  volumes_delete
  load_start
  release --set restore.enabled=true
  k scale statefulset/pillarbox-storage --replicas=3
  restore_finish
  load_stop
  verify_mail restore 3600
}

# --- the upgrade ---

caller_secret() { # caller_secret KIND [KUBECTL-OPTION...]
  local certs=$work/certs
  k create secret generic "pillarbox-$1" --from-file=tls.crt="$certs/$1-1.pem" --from-file=tls.key="$certs/$1-1.key" \
    --from-file=node-ca.crt="$certs/node-ca.pem" --from-file="$1-ca.crt=$certs/$1-ca.pem" "${@:2}"
}

base_secrets() { # base_secrets MAKE_CERTS-OPTION...
  local certs=$work/certs
  rm -rf "$certs"
  "$work/pillarbox/deploy/scripts/make_certs.sh" "$certs" --nodes 1 --frontends 1 "$@" >/dev/null
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30 -keyout "$work/mail.key" -out "$work/mail.crt" \
    -subj "/CN=mail.example.test" -addext "subjectAltName=DNS:mail.example.test" 2>/dev/null
  k create secret generic pillarbox-node --from-file=tls.crt="$certs/node-1.pem" --from-file=tls.key="$certs/node-1.key" \
    --from-file=node-ca.crt="$certs/node-ca.pem" --from-file=frontend-ca.crt="$certs/frontend-ca.pem"
  caller_secret frontend
  k create secret tls pillarbox-tls --cert="$work/mail.crt" --key="$work/mail.key"
}

overlay_write() { # overlay_write IMAGE [CONFIGMAP]: as one was written for the old version, with its own copies of the configuration
  cat >"$work/overlay/kustomization.yaml" <<EOF
resources: [../pillarbox/deploy/kubernetes/base]
namespace: $namespace
images: [{name: pillarbox, newName: "${1%:*}", newTag: "${1##*:}"}]
configMapGenerator:
  - {name: pillarbox-frontend, behavior: merge, files: [pillarbox.yaml=frontend.yaml]}
  - {name: pillarbox-storage, behavior: merge, files: [pillarbox.yaml=storage.yaml]}
  - {name: resolver, files: [unbound.conf]}
${2:+  - $2}
replicas: [{name: pillarbox-frontend, count: 3}]
patches:
  - target: {kind: StatefulSet|Deployment}
    patch: "- {op: replace, path: /spec/template/spec/containers/0/resources/requests/cpu, value: 100m}"
  - target: {kind: StatefulSet}
    patch: "- {op: replace, path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage, value: 1Gi}"
  - target: {kind: ClusterRole|ClusterRoleBinding}
    patch: "- {op: replace, path: /metadata/name, value: $namespace.pillarbox-zones}"
  - target: {kind: ClusterRoleBinding}
    patch: "- {op: replace, path: /roleRef/name, value: $namespace.pillarbox-zones}"
  - patch: "{apiVersion: batch/v1, kind: Job, metadata: {name: pillarbox-storage-join}, spec: {backoffLimit: 100}}"
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: pillarbox-relay}
      spec: {template: {spec: {volumes: [{name: resolver, configMap: {name: resolver}}],
        containers: [{name: resolver, volumeMounts: [{name: resolver, mountPath: /etc/unbound}]}]}}}
EOF
}

overlay_prepare() { # overlay_prepare CHECKOUT: creates an empty namespace, and an overlay with copies of that version's configuration
  rm -rf "$work/overlay"
  mkdir "$work/overlay"
  ln -sfn "$1" "$work/pillarbox"
  cp "$work"/pillarbox/deploy/kubernetes/base/config/*.yaml "$work/pillarbox/deploy/container/unbound.conf" "$work/overlay"
  [ -z "$resolver" ] || printf 'server:\n  module-config: iterator\nforward-zone:\n  name: "."\n  forward-addr: %s\n' "$resolver" >>"$work/overlay/unbound.conf"
  namespace_renew
}

components_add() { # components_add COMPONENT...
  echo components: >>"$work/overlay/kustomization.yaml"
  printf '  - ../pillarbox/deploy/kubernetes/components/%s\n' "$@" >>"$work/overlay/kustomization.yaml"
}

overlay_apply() { KUBECTL=$kubectl "$root/deploy/kubernetes/apply.sh" "$work/overlay" --namespace "$namespace"; }

upgrade_check() { # upgrade_check [WORDS]: the check must require the one step with these words, or else no step
  local status=0
  KUBECTL=$kubectl "$root/deploy/kubernetes/upgrade_check.sh" "$image" pillarbox-storage -n "$namespace" >"$work/check" || status=$?
  cat "$work/check"
  if [ $status -ne $# ] || ! is $# grep -c '^required' "$work/check" || ! is $# grep -c "^required.*${1:-}" "$work/check"; then
    failed=true
    printf '%-11s %-6s with status %s\n' check FAILED $status | tee -a "$work/results"
  fi
}

old_release_install() {
  local chart=$work/old/deploy/kubernetes/chart
  release_new --set "image.repository=${old_image%:*}" --set-string "image.tag=${old_image##*:}"
}

release_upgrade() { # with the steps of the changelog
  upgrade_check
  release --wait --timeout 15m
  grep -q 'mx.migrating=true' "$work/helm" || die "the notes do not say how to move port 25"
  await_whole 3
  is "$image" field pod/pillarbox-storage-0 '.spec.containers[0].image' || die "the storage pods have the old image"
  port_25_is_on frontend
  relays_have_own_key
}

old_site_install() {
  say "installing the old version's base"
  overlay_prepare "$work/old"
  base_secrets
  caller_secret operator --from-literal=operator-ca=/etc/pillarbox/cluster/operator-ca.crt
  overlay_write "$old_image"
  k apply -k "$work/overlay" >/dev/null
  await_whole 3
  users_add
}

counts() { k get statefulset,deployment -o 'jsonpath={range .items[*]}{.metadata.name}={.spec.replicas} {end}'; }

site_upgrade() { # with the steps of the changelog
  local before components=(no-mx)
  upgrade_check 'private networks to LMTP'
  ln -sfn "$root" "$work/pillarbox"
  overlay_write "$image"
  fails overlay_apply 2>"$work/refusal" || die "apply.sh has applied an overlay that lacks the steps"
  grep 'Port 25 would move' "$work/refusal" || die "apply.sh has said: $(cat "$work/refusal")"
  "$root/deploy/scripts/make_certs.sh" "$work/certs" --nodes 1 --relays 1 >/dev/null
  caller_secret relay
  sed -i '/^lmtp.networks:/d' "$work/overlay/frontend.yaml"
  [ "$(machines | wc -w)" -ge 4 ] || components+=(shared-machines) # for the fourth pod below
  components_add "${components[@]}"
  before=$(counts)
  # The autoscaler could correct a lowered number before anybody looks, so all changes are recorded.
  # shellcheck disable=SC2086
  $kubectl -n "$namespace" get deployment --watch -o 'jsonpath={.metadata.name}={.spec.replicas}{"\n"}' >"$work/counts" &
  watcher=$!
  overlay_apply
  is "$before" counts || die "the first apply has changed $before into $(counts)"
  k rollout status --timeout=600s statefulset/pillarbox-storage
  await_whole 3
  kill "$watcher"
  watcher=''
  is 2 eval "sort -u '$work/counts' | wc -l" || die "the number of pods has changed: $(sort -u "$work/counts")"
  port_25_is_on frontend
  relays_have_own_key
  say "scaling by hand, and applying again"
  k scale statefulset/pillarbox-storage deployment/pillarbox-frontend deployment/pillarbox-relay --replicas=4
  before=$(counts)
  overlay_apply >/dev/null
  is "$before" counts || die "apply.sh has changed $before into $(counts)"
  await_whole 4
}

upgrade() {
  mkdir "$work/old"
  git -C "$root" archive "$(cat "$root/tests/data/upgrade_from")" deploy | tar -x -C "$work/old"
  old_release_install
  under_load upgrade-helm release_upgrade
  old_site_install
  under_load upgrade-base site_upgrade
}

if [ -n "$nft" ]; then
  python3 "$here/enforce_policies.py" "$kubectl" "$nft" "$namespace" &
  enforcer=$!
fi
values_write
if [[ ! ${steps[*]} =~ ^(mx|upgrade|components| )*$ ]]; then install; fi
for step in "${steps[@]}"; do
  case $step in
    evict) under_load "$step" evict_all ;;
    scale) under_load "$step" scale 5 3 ;;
    volume-*) under_load "$step" lose_volume "${step#*-}" ;;
    machine) under_load "$step" lose_machine ;;
    renew) under_load "$step" renew ;;
    api-away) under_load "$step" scale_without_api ;;
    bad-value) under_load "$step" bad_value ;;
    pod-down) under_load "$step" upgrade_with_pod_down ;;
    placement | zones) under_load "$step" "$step" ;;
    relay) under_load "$step" relay_lost ;;
    addresses | reinstall | restore) "$step" ;;
    policies) under_load "$step" policies ;;
    closed-port) under_load "$step" closed_port ;;
    stolen-key) stolen_key ;;
    bucket) bucket_enable; under_load "$step" bucket_backup ;;
    rehearsal | promotion) bucket_enable; "$step" ;;
    copy) bucket_enable; undeclared_copy ;;
  esac
done
# These three steps come late, because they need an empty namespace.
if has_step mx; then
  release_new --set mx.enabled=false
  under_load mx mx_switch
fi
if has_step components; then components; fi
if has_step upgrade; then upgrade; fi
if has_step deletion; then deletion; fi
[ "$failed" = false ] || die "a step has failed"
[ -z "$enforcer" ] || kill -0 "$enforcer" || die "the NetworkPolicies were not enforced until the end"
say "ok, after $SECONDS s"
