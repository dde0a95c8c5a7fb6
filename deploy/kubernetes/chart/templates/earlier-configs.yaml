{{- /* Helm deletes what a release does not name, so the ConfigMaps that live pods have are named until those are replaced. */ -}}
{{- $earlier := include "pillarbox.liveRevisions" (list . "StatefulSet" "storage") | splitList " " -}}
{{- range list "frontend" "mx" "relay" "api" "rspamd" -}}
  {{- $earlier = concat $earlier (include "pillarbox.liveRevisions" (list $ "Deployment" .) | splitList " ") -}}
{{- end -}}
{{- range list "storage" "frontend" "mx" "api" "resolver" "rspamd" -}}
  {{- $earlier = without $earlier (include "pillarbox.revision" (list $ .)) -}}
{{- end -}}
{{- range $suffix := $earlier | compact | uniq -}}
{{- with lookup "v1" "ConfigMap" $.Release.Namespace (printf "%s-%s" (include "pillarbox.name" $) $suffix) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pillarbox.metadata" (list $ $suffix) | nindent 2 }}
data:
  {{- toYaml .data | nindent 2 }}
{{- end }}
{{- end }}
