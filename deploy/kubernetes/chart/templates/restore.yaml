{{- if .Values.restore.enabled -}}
{{- $pod := include "pillarbox.withSettings" (list . "restore" (include "pillarbox.restorePod" .)) -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job's pod cannot be changed, so another pod needs another name. */}}
  {{- include "pillarbox.metadata" (list . (printf "restore-%s" (sha256sum $pod | trunc 6))) | nindent 2 }}
    app.kubernetes.io/component: restore
spec:
  backoffLimit: 3
  template:
    {{- $pod | nindent 4 }}
{{- end }}
