apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pillarbox.revisionMetadata" (list . "frontend") | nindent 2 }}
data:
  pillarbox.yaml: |
    {{- include "pillarbox.frontendConfig" . | nindent 4 }}
