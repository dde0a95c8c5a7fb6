{{/* (list . frontend|mx VALUES): the number of pods. The autoscaler's number is preserved, even if the minimum changes. */}}
{{- define "pillarbox.autoscaledReplicas" -}}
{{- $ := first . -}}
{{- $replicas := include "pillarbox.replicas" (list $ "Deployment" (index . 1) (last .).replicas) -}}
{{- if ((last .).autoscaling).enabled -}}
  {{- $replicas = dig "spec" "replicas" $replicas (lookup "apps/v1" "Deployment" $.Release.Namespace (print (include "pillarbox.name" $) "-" (index . 1))) -}}
{{- end -}}
{{- $replicas -}}
{{- end }}

{{/* (list . frontend|mx VALUES): the autoscaler of these pods, if it is enabled. */}}
{{- define "pillarbox.autoscaler" -}}
{{- $ := first . -}}
{{- $role := index . 1 -}}
{{- $own := last . -}}
{{- with $own.autoscaling -}}
{{- if .enabled -}}
{{- if lt (int .maxReplicas) (int $own.replicas) }}{{ fail (printf "%s.autoscaling.maxReplicas must not be less than %[1]s.replicas" $role) }}{{ end -}}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "pillarbox.metadata" (list $ (print $role "-autoscaler")) | nindent 2 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: {{ include "pillarbox.name" $ }}-{{ $role }}
  minReplicas: {{ $own.replicas }}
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
{{- end }}
