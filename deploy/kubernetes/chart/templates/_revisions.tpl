{{/*
A ConfigMap is named by its content, so a pod that restarts reads what it ran with, whatever an upgrade has brought for its
successor. kustomize names them so by itself.
*/}}

{{/* (list . SUFFIX): the suffix of the ConfigMap that has today's values. */}}
{{- define "pillarbox.revision" -}}
{{- $ := index . 0 -}}
{{- index . 1 }}{{ if not $.Values.kustomize }}-{{ include (printf "pillarbox.%sConfig" (index . 1)) $ | sha256sum | trunc 10 }}{{ end -}}
{{- end }}

{{/* (list . SUFFIX): its name. */}}
{{- define "pillarbox.revisionName" -}}
{{- include "pillarbox.name" (index . 0) }}-{{ include "pillarbox.revision" . -}}
{{- end }}

{{/*
(list . KIND SUFFIX): the suffixes of the ConfigMaps that the live pods of a workload may have, with spaces between them. Those
of its template; and while a rollout has not ended, also those that the upgrade before has recorded.
*/}}
{{- define "pillarbox.liveRevisions" -}}
{{- $ := index . 0 -}}
{{- $name := include "pillarbox.name" $ -}}
{{- $live := lookup "apps/v1" (index . 1) $.Release.Namespace (printf "%s-%s" $name (index . 2)) -}}
{{- $found := list -}}
{{- range dig "spec" "template" "spec" "volumes" list $live -}}
  {{- $map := dig "configMap" "name" "" . -}}
  {{- if regexMatch (printf "^%s-(storage|frontend|mx|api|resolver|rspamd)(-[0-9a-f]{10})?$" $name) $map -}}
    {{- $found = append $found (trimPrefix (print $name "-") $map) -}}
  {{- end -}}
{{- end -}}
{{- $seen := eq (dig "status" "observedGeneration" 0 $live | int) (dig "metadata" "generation" 0 $live | int) -}}
{{- if not (and $seen (eq (dig "status" "updatedReplicas" 0 $live | int) (dig "status" "replicas" 0 $live | int))) -}}
  {{- $found = concat $found (dig "metadata" "annotations" "pillarbox/earlier-configs" "" $live | splitList " ") -}}
{{- end -}}
{{- $found | compact | uniq | sortAlpha | join " " -}}
{{- end }}

{{/* (list . SUFFIX): the metadata of today's ConfigMap. */}}
{{- define "pillarbox.revisionMetadata" -}}
{{- include "pillarbox.metadata" (list (index . 0) (include "pillarbox.revision" .)) }}
{{- if not (index . 0).Values.kustomize }}
annotations:
  # Argo CD cannot look up what the pods have, so it is to delete this only when they are replaced.
  argocd.argoproj.io/sync-options: PruneLast=true
{{- end }}
{{- end }}
