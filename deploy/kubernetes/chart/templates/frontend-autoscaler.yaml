{{- with .Values.frontend.autoscaling -}}
{{- if .enabled -}}
{{- if lt (int .maxReplicas) (int $.Values.frontend.replicas) }}{{ fail "frontend.autoscaling.maxReplicas is less than frontend.replicas" }}{{ end -}}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "pillarbox.metadata" (list $ "frontend-autoscaler") | nindent 2 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: {{ include "pillarbox.name" $ }}-frontend
  minReplicas: {{ $.Values.frontend.replicas }}
  maxReplicas: {{ .maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: {{ .cpuPercent }}
  behavior:
    scaleDown:
      {{- if $.Values.kustomize }}
      # An overlay's `replicas` may be above minReplicas, and has to hold.
      selectPolicy: Disabled
      {{- else }}
      # The sessions of a pod that stops all log in again.
      stabilizationWindowSeconds: 900
      policies:
        - {type: Pods, value: 1, periodSeconds: 300}
      {{- end }}
{{- end }}
{{- end }}
