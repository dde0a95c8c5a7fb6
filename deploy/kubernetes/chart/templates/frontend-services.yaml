# Mail from other servers.
{{ include "pillarbox.publicService" (list . "mx") }}
---
# Users' programs{{ if .Values.service.single }}, and mail from other servers{{ end }}.
{{ include "pillarbox.publicService" (list . "mail") }}
{{- if include "pillarbox.listens" (list . "frontend" "lmtp.listen") }}
---
# For a trusted mail server within the cluster. Never reachable from outside.
apiVersion: v1
kind: Service
metadata:
  {{- include "pillarbox.metadata" (list . "lmtp") | nindent 2 }}
spec:
  selector:
    {{- include "pillarbox.podLabels" (list . "frontend") | nindent 4 }}
  ports:
    - name: lmtp
      port: 24
      targetPort: lmtp
{{- end }}
{{- if .Values.proxy.enabled }}
---
# The world's way in. The other Services stay for clients within the cluster, which send no header.
{{ include "pillarbox.publicService" (list . "balancer") }}
{{- if include "pillarbox.hasMx" . }}
---
{{ include "pillarbox.publicService" (list . "mx-balancer") }}
{{- end }}
{{- end }}
