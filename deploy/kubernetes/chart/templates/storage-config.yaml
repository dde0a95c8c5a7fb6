apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pillarbox.revisionMetadata" (list . "storage") | nindent 2 }}
data:
  pillarbox.yaml: |
    {{- include "pillarbox.storageConfig" . | nindent 4 }}
