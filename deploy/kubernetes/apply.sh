#!/usr/bin/env bash
# Runs `kubectl apply -k` without reducing any workload's number of pods, so pods added by `kubectl scale` or the autoscaler are kept.
#
#   apply.sh OVERLAY [KUBECTL-OPTION...]        options such as --context are passed to every kubectl call; set $KUBECTL to use another command
#
# Manifests alone cannot do this: an apply sets `replicas` to the number in the manifest, or to 1 if the field was removed from it.
set -euo pipefail

if [ ! -d "${1:-}" ]; then
  sed -n '2,4s/^# \{0,1\}//p' "$0" >&2
  exit 2
fi
overlay=$1
shift
options=("$@")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# shellcheck disable=SC2086 # the command is words
k() { command ${KUBECTL:-kubectl} "${options[@]}" "$@"; }

# Prints "KIND NAMESPACE NAME REPLICAS" for each workload of an object or a list.
workload='{{if or (eq .kind "StatefulSet") (eq .kind "Deployment")}}{{.kind}} {{.metadata.namespace}} {{.metadata.name}} {{or .spec.replicas 0}}{{"\n"}}{{end}}'
workloads="go-template={{if .items}}{{range .items}}$workload{{end}}{{else}}$workload{{end}}"

k kustomize "$overlay" >"$work/manifests.yaml"
k create --dry-run=client --validate=false -f "$work/manifests.yaml" -o "$workloads" >"$work/wanted"
printf 'resources: [manifests.yaml]\npatches:\n' >"$work/kustomization.yaml"
while read -r kind namespace name wanted; do
  live=$(k get "$kind" "$name" --namespace "$namespace" --ignore-not-found -o 'jsonpath={.spec.replicas}' </dev/null)
  if [ -z "$live" ] && [ "$kind" = StatefulSet ]; then # a reinstall: a shard's majority may lie in any of the claims
    live=$(k get pvc --namespace "$namespace" -o name </dev/null | awk -F "/data-$name-" '$2 ~ /^[0-9]+$/ && $2 >= n {n = $2 + 1} END {print n}')
  fi
  if [ "${live:-0}" -gt "$wanted" ]; then
    echo "apply.sh: $kind/$name keeps its $live pods"
    # To kustomize an object without a namespace is in "default".
    printf '  - target: {kind: %s, namespace: "%s|default", name: "%s"}\n    patch: "- {op: add, path: /spec/replicas, value: %s}"\n' \
      "$kind" "$namespace" "$name" "$live" >>"$work/kustomization.yaml"
  fi
done <"$work/wanted"
k apply -k "$work"
