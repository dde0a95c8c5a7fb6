{{- $ports := include "pillarbox.publicPorts" . | fromYamlArray -}}
{{- range $service := list "mx" "mail" -}}
# {{ eq $service "mx" | ternary "Mail from other servers" "Users' programs" }}.
apiVersion: v1
kind: Service
metadata:
  {{- include "pillarbox.metadata" (list $ $service) | nindent 2 }}
  {{- with $.Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne $.Values.service.type "ClusterIP" }}
  type: {{ $.Values.service.type }}
  # Otherwise all clients that come over one node would share that node's address.
  externalTrafficPolicy: Local
  {{- end }}
  selector:
    {{- include "pillarbox.podLabels" (list $ "frontend") | nindent 4 }}
  ports:
    {{- range $ports }}
    {{- if or (eq .name "acme") (eq (eq .name "smtp") (eq $service "mx")) }}
    - name: {{ .name }}
      port: {{ .port }}
      targetPort: {{ .name }}
    {{- end }}
    {{- end }}
---
{{ end -}}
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
{{- if .Values.proxy.enabled }}
---
# The world's way in. The other Services stay for clients within the cluster, which send no header.
apiVersion: v1
kind: Service
metadata:
  {{- include "pillarbox.metadata" (list . "balancer") | nindent 2 }}
  {{- with .Values.proxy.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: LoadBalancer
  # Otherwise connections would come from the nodes' addresses, and whoever reaches a node could send a header.
  externalTrafficPolicy: Local
  selector:
    {{- include "pillarbox.podLabels" (list . "frontend") | nindent 4 }}
  ports:
    {{- range $ports }}
    - name: {{ .name }}
      port: {{ .port }}
      targetPort: proxy-{{ .port }}
    {{- end }}
{{- end }}
