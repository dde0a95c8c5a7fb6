{{- define "pillarbox.backup" -}}
{{- if .Values.backup.enabled -}}
{{- $backup := .Values.backup -}}
{{- if not $backup.existingClaim -}}
{{ include "pillarbox.keptClaim" (list . (include "pillarbox.backupClaim" .) "backup" $backup) }}
---
{{ end -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "pillarbox.metadata" (list . "backup") | nindent 2 }}
spec:
  schedule: {{ $backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A run that hangs would keep all later ones from starting.
      activeDeadlineSeconds: {{ $backup.activeDeadlineSeconds | int }}
      template:
        metadata:
          labels:
            {{- include "pillarbox.podLabels" (list . "backup") | nindent 12 }}
            {{- if .Values.kustomize }}
            pillarbox/storage: {{ include "pillarbox.name" . }}-storage
            {{- end }}
        spec:
          restartPolicy: Never
          {{- include "pillarbox.pod" . | nindent 10 }}
          {{- with include "pillarbox.nodes" $backup }}{{ nindent 10 . }}{{ end }}
          containers:
            - name: backup
              {{- include "pillarbox.image" . | nindent 14 }}
              args:
                - ctl
                - --node
                - {{ include "pillarbox.seeds" . }}
                - backup
                - rotate
                - /backup
                - --full-every
                - {{ $backup.fullEvery | quote }}
                - --keep
                - {{ $backup.keep | int | quote }}
                {{- if $backup.quick }}
                - --quick
                {{- end }}
                {{- with $backup.rate }}
                - --rate
                - {{ . | quote }}
                {{- end }}
              env:
                {{- include "pillarbox.operatorEnv" . | nindent 16 }}
              resources:
                {{- toYaml $backup.resources | nindent 16 }}
              {{- include "pillarbox.containerSecurity" . | nindent 14 }}
              volumeMounts:
                - name: backup
                  mountPath: /backup
                - name: cluster
                  mountPath: /etc/pillarbox/cluster
                  readOnly: true
          volumes:
            - name: backup
              persistentVolumeClaim:
                claimName: {{ include "pillarbox.backupClaim" . }}
            {{- include "pillarbox.clusterVolume" (list . "operator") | nindent 12 }}
{{- end }}
{{- end }}
{{- include "pillarbox.withSettings" (list . "backup" (include "pillarbox.backup" .)) }}
