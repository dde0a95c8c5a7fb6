{{- if .Values.restore.enabled -}}
{{- $claim := printf "data-%s-storage-0" (include "pillarbox.name" .) -}}
{{- $pod := include "pillarbox.restorePod" . -}}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) -}}
# The StatefulSet takes this claim for its pod 0. While that has no pods, the Job decides where the volume lies.
{{ include "pillarbox.keptClaim" (list . $claim "storage" .Values.storage) }}
---
{{ end -}}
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
