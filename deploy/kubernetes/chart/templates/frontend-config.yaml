apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pillarbox.metadata" (list . "frontend") | nindent 2 }}
data:
  pillarbox.yaml: |
    {{- include "pillarbox.frontendConfig" . | nindent 4 }}
