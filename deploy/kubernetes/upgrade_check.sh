#!/usr/bin/env bash
# Runs `pillarbox upgrade-check` of a new image against a running Helm release or kustomize site, without changing it.
#
#   upgrade_check.sh IMAGE STATEFULSET [KUBECTL-OPTION...]        options such as -n are passed to every kubectl call; set $KUBECTL to use another command
#
# The check runs twice, in temporary pods that have the configuration, environment and Secrets of the storage pods and of the frontends.
# The exit status is 0 if no step is required, 1 if one is, and higher if the check has failed or is incomplete.
set -euo pipefail

if [ $# -lt 2 ]; then
  sed -n '2,4s/^# \{0,1\}//p' "$0" >&2
  exit 2
fi
image=$1 storage=$2
options=("${@:3}")
pod=${storage/-storage/-upgrade-check}

# shellcheck disable=SC2086 # the command is words
k() { command ${KUBECTL:-kubectl} "${options[@]}" "$@"; }
field() { k get "$1" -o "jsonpath={$2}"; }
pod_delete() { k delete pod "$pod" --ignore-not-found >/dev/null; }

operator=$(field "statefulset/$storage" '.spec.template.spec.volumes[?(@.name=="cluster")].projected.sources[*].secret.name' | tr ' ' '\n' | sed -n '/-operator$/p')
service=$(field "statefulset/$storage" .spec.serviceName)
if [ -z "$operator" ] || ! k get secret "$operator" >/dev/null; then
  echo "upgrade_check.sh: the upgrade needs the operator's Secret. Create it as KUBERNETES-KUSTOMIZE.md describes, restart the storage pods, and run this check again." >&2
  exit 1
fi
trap pod_delete EXIT

# No Service or workload selects the pod, because it has another component. It gets an empty volume in place of a storage pod's claim.
changes() { # changes CONTAINER
  cat <<EOF
metadata: {name: "$pod", labels: {app.kubernetes.io/component: upgrade-check}}
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 900
  terminationGracePeriodSeconds: 1
  affinity: {podAntiAffinity: null}
  topologySpreadConstraints: null
  volumes:
    - {name: data, emptyDir: {}}
    - {name: operator, secret: {secretName: "$operator", defaultMode: 288}}
  containers:
    - name: $1
      image: "$image"
      args: [upgrade-check, --config, /etc/pillarbox/pillarbox.yaml, --node, "tcp://$service:2100",
        --set, cluster.certificate=/etc/pillarbox/operator/tls.crt, --set, cluster.key=/etc/pillarbox/operator/tls.key]
      resources: {requests: {cpu: 50m, memory: 128Mi}}
      volumeMounts: [{name: operator, mountPath: /etc/pillarbox/operator, readOnly: true}]
      ports: null
      lifecycle: null
      startupProbe: null
      readinessProbe: null
      livenessProbe: null
EOF
}

check() { # check WORKLOAD CONTAINER: prints the findings, and updates $status
  local template code='' end=$((SECONDS + 900))
  echo "With the configuration of $1:"
  template=$(field "$1" .spec.template)
  pod_delete
  k patch --local -f - -o json -p "$(changes "$2")" <<<"{\"apiVersion\": \"v1\", \"kind\": \"Pod\", ${template#\{}" | k create -f - >/dev/null
  until code=$(field "pod/$pod" ".status.containerStatuses[?(@.name==\"$2\")].state.terminated.exitCode") && [ -n "$code" ]; do
    if [ $SECONDS -ge $end ]; then
      k describe pod "$pod" >&2
      echo "upgrade_check.sh: the check has not ended within 15 minutes" >&2
      exit 3
    fi
    sleep 1
  done
  k logs "$pod" -c "$2"
  if [ "$code" != 0 ] && [ "$status" != 1 ]; then status=$code; fi
}

status=0
check "statefulset/$storage" storage
# The first run is incomplete without the frontends' configuration. The second has it, and repeats everything that concerns the cluster.
if [ "$status" = 3 ]; then status=0; fi
check "deployment/${storage/-storage/-frontend}" frontend
exit "$status"
