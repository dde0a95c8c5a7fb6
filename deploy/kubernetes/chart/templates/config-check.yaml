{{- define "pillarbox.configCheck" -}}
{{- $configs := dict "storage" (include "pillarbox.storageConfig" .) "frontend" (include "pillarbox.frontendConfig" .) -}}
{{- if .Values.api.enabled }}{{ $_ := set $configs "api" (include "pillarbox.apiConfig" .) }}{{ end -}}
{{- if include "pillarbox.hasMx" . }}{{ $_ := set $configs "mx" (include "pillarbox.mxConfig" .) }}{{ end -}}
{{- if .Values.relay.extraEnv }}{{ $_ := set $configs "relay" $configs.frontend }}{{ end -}}
{{- with .Values.backup.config }}{{ $_ := set $configs "backup" (include "pillarbox.withKeys" (list "log_level: info" .)) }}{{ end -}}
# The new image checks the new configuration, on a machine that the storage pods may use, before Helm changes anything.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "pillarbox.metadata" (list . "config-check") | nindent 2 }}
  annotations:
    {{- /* The release itself may make the pull Secret, which is not there before the install. */}}
    helm.sh/hook: pre-upgrade{{ if not .Values.image.pullSecrets }},pre-install{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "pillarbox.podLabels" (list . "config-check") | nindent 8 }}
        # A service mesh's proxy would keep the Job from ending.
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
        {{- range $role, $text := $configs }}
        pillarbox/{{ $role }}: {{ $text | quote }}
        {{- end }}
    spec:
      restartPolicy: Never
      {{- include "pillarbox.pod" . | nindent 6 }}
      containers:
        {{- range $role, $_ := $configs }}
        - name: {{ $role }}
          {{- include "pillarbox.image" $ | nindent 10 }}
          args: [config, --config, /values/{{ $role }}.config]
          env:
            - name: PILLARBOX_QUIET
              value: "1"
            {{- $all := dict }}
            {{- include "pillarbox.putEntries" (list $all "env" (concat ($.Values.extraEnv | default list) ((get $.Values $role).extraEnv | default list)) "name") }}
            {{- range $all.env }}
            {{- if and (hasKey . "value") (not (contains "$(" (toString .value))) }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          # Those of the relays' resolver, so a LimitRange that admits the release admits this too.
          resources:
            {{- include "pillarbox.resources" (list $ "resolver") | nindent 12 }}
          {{- include "pillarbox.containerSecurity" $ | nindent 10 }}
          volumeMounts:
            - {name: values, mountPath: /values, readOnly: true}
        {{- end }}
      volumes:
        - name: values
          downwardAPI:
            items:
              {{- range $role, $_ := $configs }}
              - path: {{ $role }}.config
                fieldRef:
                  fieldPath: metadata.annotations['pillarbox/{{ $role }}']
              {{- end }}
{{- end }}


{{- if and (dig "enabled" true (.Values.configCheck | default dict)) (not .Values.kustomize) -}}
  {{- /* It takes no setting that may name an object of the release, which is not there yet. */ -}}
  {{- $keys := list "podLabels" "podSecurityContext" "securityContext" "nodeSelector" "tolerations" "schedulerName" -}}
  {{- if not .Values.extraObjects }}{{ $keys = concat $keys (list "priorityClassName" "runtimeClassName") }}{{ end -}}
  {{- $own := dict -}}
  {{- $values := set (pick .Values "commonLabels" "valuesVersion") "configCheck" $own -}}
  {{- range $key := $keys -}}
    {{- if hasKey $.Values $key }}{{ $_ := set $values $key (get $.Values $key) }}{{ end -}}
    {{- if hasKey $.Values.storage $key }}{{ $_ := set $own $key (get $.Values.storage $key) }}{{ end -}}
  {{- end -}}
  {{- with (.Values.storage.affinity | default .Values.affinity).nodeAffinity }}{{ $_ := set $own "affinity" (dict "nodeAffinity" .) }}{{ end -}}
  {{- include "pillarbox.withSettings" (list (dict "Values" $values) "configCheck" (include "pillarbox.configCheck" .)) -}}
{{- end }}
