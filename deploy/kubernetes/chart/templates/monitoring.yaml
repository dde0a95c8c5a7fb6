{{- if .Values.serviceMonitor.enabled -}}
# The admin ports of all pods, also of those that are not ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "pillarbox.metadata" (list . "metrics") | nindent 2 }}
    app.kubernetes.io/component: metrics
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "pillarbox.labels" . | nindent 4 }}
  ports:
    - name: admin
      port: 2080
      targetPort: admin
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "pillarbox.labelledMetadata" (list . "metrics" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "metrics") | nindent 6 }}
  endpoints:
    - port: admin
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      # The alerts take a job for one cluster, whose targets differ in `instance` and in nothing else.
      relabelings:
        - action: replace
          targetLabel: job
          replacement: pillarbox/{{ .Release.Namespace }}/{{ .Release.Name }}
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
        - action: labeldrop
          regex: pod|container
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "pillarbox.labelledMetadata" (list . "alerts" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  {{- .Files.Get "files/alerts.yml" | required "files/alerts.yml is missing" | nindent 2 }}
{{- end }}
