#!/usr/bin/env bash
# Runs `kubectl apply -k` without reducing any workload's number of pods, so pods added by `kubectl scale` or the autoscaler are kept.
#
#   apply.sh OVERLAY [KUBECTL-OPTION...]        options such as --context are passed to every kubectl call; set $KUBECTL to use another command
#
# Manifests alone cannot do this: an apply sets `replicas` to the number in the manifest, or to 1 if the field was removed from it.
# The script also refuses, before it changes anything, manifests that would stop the pods or port 25 of a running cluster.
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

# Prints "WHAT NAMESPACE NAME" for each object that the manifests contain (has) or mount (needs), each StatefulSet that requires
# separate machines (apart), each Service of the MX pods (mx), and each ClusterRoleBinding with its subject's namespace (binding).
# shellcheck disable=SC2016 # these are the template's variables
fact='{{$ns := .metadata.namespace}}{{$name := .metadata.name}}
{{if or (eq .kind "Secret") (eq .kind "ConfigMap")}}has {{$ns}} {{.kind}}/{{$name}}{{end}}
{{if or (eq .kind "StatefulSet") (eq .kind "Deployment")}}{{range .spec.template.spec.volumes}}
  {{with .secret}}{{if not .optional}}needs {{$ns}} Secret/{{.secretName}}{{end}}{{end}}
  {{range .projected.sources}}{{with .secret}}{{if not .optional}}needs {{$ns}} Secret/{{.name}}{{end}}{{end}}
  {{end}}{{end}}
  {{range .spec.template.spec.containers}}{{range .env}}{{with .valueFrom.configMapKeyRef}}{{if not .optional}}needs {{$ns}} ConfigMap/{{.name}}{{end}}{{end}}
  {{end}}{{end}}{{end}}
{{if eq .kind "StatefulSet"}}{{if .spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution}}apart {{$ns}} {{$name}}{{end}}{{end}}
{{if eq .kind "Service"}}{{range $key, $value := .spec.selector}}{{if eq $value "mx"}}mx {{$ns}} {{$name}}{{end}}{{end}}{{end}}
{{if eq .kind "ClusterRoleBinding"}}{{with (index .subjects 0).namespace}}binding {{.}} {{$name}}{{end}}{{end}}
'

# Prints what would go wrong if the manifests were applied, a line for each problem.
problems() {
  local what namespace name live facts
  facts=$(cat "$work/facts")
  while read -r what namespace name; do
    case $what in
      needs)
        grep -qxF "has $namespace $name" <<<"$facts" || [ -n "$(k get "$name" --namespace "$namespace" --ignore-not-found -o name </dev/null)" ] ||
          echo "The new pods need $name, which does not exist." ;;
      apart)
        k get pods --namespace "$namespace" -o 'jsonpath={range .items[*]}{.metadata.name} {.spec.nodeName}{"\n"}{end}' </dev/null |
          awk -v pod="^$name-[0-9]+$" '$1 ~ pod && $2 != "" && seen[$2]++ == 1 {print "Storage pods share the machine " $2 ". Move them apart, or add the component shared-machines."}' ;;
      mx)
        live=$(k get service "$name" --namespace "$namespace" --ignore-not-found -o 'jsonpath={.spec.selector.app\.kubernetes\.io/component}' </dev/null)
        [ "$live" != frontend ] || [ -n "$(k get deployment "$name" --namespace "$namespace" --ignore-not-found -o 'jsonpath={.status.readyReplicas}' </dev/null)" ] ||
          echo "Port 25 would move to MX pods, and none is Ready. Add the component no-mx to keep it on the frontends, or mx-pods to start moving it." ;;
      binding) # A user who may not read the binding cannot replace it either.
        live=$(k get clusterrolebinding "$name" --ignore-not-found -o 'jsonpath={.subjects[0].namespace}' </dev/null) ||
          echo "The manifests contain a ClusterRole. If you may not create one, add the component no-zones."
        [ "${live:-$namespace}" = "$namespace" ] ||
          echo "The ClusterRoleBinding $name belongs to the namespace $live. Rename yours with a patch, or add the component no-zones." ;;
    esac
  done <<<"$facts"
}

k kustomize "$overlay" >"$work/manifests.yaml"
k create --dry-run=client --validate=false -f "$work/manifests.yaml" -o "$workloads" >"$work/wanted"
running=false
printf 'resources: [manifests.yaml]\npatches:\n' >"$work/kustomization.yaml"
while read -r kind namespace name wanted; do
  live=$(k get "$kind" "$name" --namespace "$namespace" --ignore-not-found -o 'jsonpath={.spec.replicas}' </dev/null)
  if [ -n "$live" ]; then
    running=true
  elif [ "$kind" = StatefulSet ]; then # a reinstall: a shard's majority may lie in any of the claims
    live=$(k get pvc --namespace "$namespace" -o name </dev/null | awk -F "/data-$name-" '$2 ~ /^[0-9]+$/ && $2 >= n {n = $2 + 1} END {print n}')
  fi
  if [ "${live:-0}" -gt "$wanted" ]; then
    echo "apply.sh: $kind/$name keeps its $live pods"
    # To kustomize an object without a namespace is in "default".
    printf '  - target: {kind: %s, namespace: "%s|default", name: "%s"}\n    patch: "- {op: add, path: /spec/replicas, value: %s}"\n' \
      "$kind" "$namespace" "$name" "$live" >>"$work/kustomization.yaml"
  fi
done <"$work/wanted"

k create --dry-run=client --validate=false -f "$work/manifests.yaml" -o "go-template={{if .items}}{{range .items}}$fact{{end}}{{else}}$fact{{end}}" |
  awk -v running=$running 'NF == 3 && (running == "true" || $1 == "binding") && !seen[$1, $2, $3]++ {print $1, $2, $3}' >"$work/facts"
problems >"$work/problems"
if [ -s "$work/problems" ]; then
  sed 's/^/apply.sh: /' "$work/problems" >&2
  echo "apply.sh: Nothing was applied. See deploy/docs/KUBERNETES-KUSTOMIZE.md." >&2
  exit 1
fi
k apply -k "$work"
