{{- with .Values.grafanaDashboard -}}
{{- if .enabled -}}
# Grafana's sidecar finds it by its label.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- $metadata := include "pillarbox.labelledMetadata" (list $ "dashboard" (.labels | default (dict "grafana_dashboard" "1"))) | fromYaml }}
  {{- with .namespace }}{{ $_ := set $metadata "namespace" . }}{{ end }}
  {{- with .annotations }}{{ $_ := set $metadata "annotations" . }}{{ end }}
  {{- toYaml $metadata | nindent 2 }}
data:
  pillarbox.json: |
    {{- $.Files.Get "files/dashboard.json" | required "files/dashboard.json is missing" | nindent 4 }}
{{- end -}}
{{- end -}}
