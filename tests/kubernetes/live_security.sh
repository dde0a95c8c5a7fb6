# The steps of live.sh for MX frontends, NetworkPolicies and keys. live.sh reads this file.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables are those of live.sh

fails() { ! "$@"; }
pod_addresses() { k get pods -l "app.kubernetes.io/component=$1" -o 'jsonpath={.items[*].status.podIP}'; }
has_logged() { grep -q -- "$2" <<<"$(k logs -l "app.kubernetes.io/component=$1" --tail=-1 "${@:3}")"; } # has_logged COMPONENT PATTERN [OPTION...]

answers() { # answers DEPLOYMENT ARGUMENT...: the program succeeds in that pod. A dropped connection only times out
  # shellcheck disable=SC2086
  timeout 10 $kubectl -n "$namespace" exec "deployment/pillarbox-$1" -- /usr/bin/pillarbox "${@:2}" </dev/null
}

frontends_closed() { # frontends_closed PORT: every frontend serves IMAP, but not that port
  local address
  for address in $(pod_addresses frontend); do
    load greeting "$address" 2143 && fails load greeting "$address" "$1" || return 1
  done
  [ -n "${address:-}" ]
}

port_25_is_on() { # port_25_is_on frontend|mx
  is "$1" field service/pillarbox-mx '.spec.selector.app\.kubernetes\.io/component' || die "port 25 does not lead to the $1 pods"
  [ "$1" = frontend ] || await 120 "no frontend accepts mail from other servers" frontends_closed 2525
}

relays_have_own_key() {
  is pillarbox-relay field deployment/pillarbox-relay '.spec.template.spec.volumes[?(@.name=="cluster")].secret.secretName' ||
    die "the relays lack their own certificate"
}

mx_switch() { # The release has no MX frontends, like one that an earlier chart has installed.
  release --wait --timeout 10m --set mx.enabled=auto
  port_25_is_on frontend
  refused 'would close port 25' --set mx.enabled=true,service.mx.hostname=mx.example.test
  release --wait --timeout 15m --set mx.enabled=true,mx.migrating=true,service.mx.hostname=mx.example.test
  await_whole 3
  release --wait --timeout 10m --set mx.migrating=false
  port_25_is_on mx
}

policies() {
  local role
  await 60 "the API's pod reaches IMAP" answers api probe imap://pillarbox-mail
  for role in mx relay; do
    answers $role --version >/dev/null
    fails answers $role probe imap://pillarbox-mail || die "the $role pod reaches IMAP. If the cluster ignores NetworkPolicies, use --nft"
  done
  helm_run test pillarbox --logs
}

closed_port() {
  await 30 "POP3 greets" load greeting "$mail" 110
  release --wait --timeout 10m --set 'frontend.config.pop3\.listen='
  is '' field service/pillarbox-mail '.spec.ports[?(@.port==110)].name' || die "the Service still has port 110"
  await 120 "no frontend serves POP3" frontends_closed 2110
  release --wait --timeout 10m --set 'frontend.config.pop3\.listen=null'
}

secrets_refresh() { # The kubelet updates a pod's Secrets when the pod changes, and otherwise only once a minute.
  k annotate pods --all --overwrite "live/refreshed=$RANDOM" >/dev/null
  sleep 15
}

mx_restart() {
  secrets_refresh
  k delete pods -l app.kubernetes.io/component=mx
}

mx_is_ready() { is_not '' field deployment/pillarbox-mx .status.readyReplicas; }

stolen_key() {
  local revision stolen
  say stolen-key
  revision=$(helm_run history pillarbox --max 1 | awk 'END {print $1}')
  stolen=$(field secret/pillarbox-mx '.data.tls\.key')
  k patch secret pillarbox-cas -p '{"data": {"mx-ca.crt": null, "mx-ca.key": null}}'
  release --set "certificates.serial=$(($(field secret/pillarbox-node '.metadata.annotations.pillarbox/issued-for') + 1))"
  mx_restart
  await 180 "an MX pod with the new key is Ready" mx_is_ready
  helm_run rollback pillarbox "$revision"
  is "$stolen" field secret/pillarbox-mx '.data.tls\.key' || die "the rollback did not restore the old key"
  mx_restart
  sleep 20
  await 120 "the nodes refuse the old key" has_logged storage rpc.refused --since=15s
  fails mx_is_ready || die "an MX pod with the stolen key is Ready"
  release
  secrets_refresh
  await 180 "an upgrade repairs the MX pods" mx_is_ready
  under_load stolen-key await_whole 3
}
