{{/* (list . COMPONENT PLACE): a pod with the rights, the Secrets and the placement of a restore. It ends inside its container. */}}
{{- define "pillarbox.standbySitePod" -}}
{{- $ := first . -}}
{{- $promotes := eq (index . 1) "promote" -}}
metadata:
  labels:
    {{- include "pillarbox.podLabels" . | nindent 4 }}
spec:
  {{- include "pillarbox.pod" $ | nindent 2 }}
  {{- with include "pillarbox.nodes" $.Values.backup }}{{ nindent 2 . }}{{ end }}
  # Both commands may be killed at any time, and the follower of an upgrade starts before the old one is gone.
  terminationGracePeriodSeconds: 1
  volumes:
    {{- include "pillarbox.backupVolumes" (list $ (last .)) | nindent 4 }}
    {{- with and $promotes (include "pillarbox.archiveVolumes" $) }}{{ trim . | nindent 4 }}{{ end }}
  containers:
    - name: {{ index . 1 }}
      {{- include "pillarbox.image" $ | nindent 6 }}
      env:
        {{- include "pillarbox.backupEnv" (list $ (last .)) | nindent 8 }}
        {{- with and $promotes (include "pillarbox.archiveEnv" $) }}{{ trim . | nindent 8 }}{{ end }}
      resources:
        {{- toYaml $.Values.restore.resources | nindent 8 }}
      {{- include "pillarbox.containerSecurity" $ | nindent 6 }}
      volumeMounts:
        {{- include "pillarbox.backupSecretMounts" (list $ (last .)) | nindent 8 }}
        {{- with and $promotes (include "pillarbox.archiveMounts" $) }}{{ trim . | nindent 8 }}{{ end }}
{{- end }}

{{- define "pillarbox.followerPod" -}}
{{- $place := include "pillarbox.backupPlace" (list . "backup") | fromYaml -}}
{{- $_ := set $place "secretName" (.Values.standbySite.readSecretName | default $place.secretName) -}}
{{ include "pillarbox.standbySitePod" (list . "standby-site" $place) }}
      args:
        - ctl
        - --node
        - {{ include "pillarbox.seeds" . }}
        - restore
        - --from
        - {{ toYaml $place.path }}
        - --follow
        - --nodes
        - {{ .Values.storage.replicas | int | quote }}
        - --lag-max
        - {{ .Values.standbySite.lagMax | default "5min" | quote }}
  # With Never, each failure would leave a pod behind.
  restartPolicy: OnFailure
{{- end }}

{{- define "pillarbox.promotePod" -}}
{{ include "pillarbox.standbySitePod" (list . "promote" (include "pillarbox.backupPlace" (list . "backup") | fromYaml)) }}
      command: [/usr/bin/sleep, infinity]
{{- end }}

{{- if (.Values.standbySite).enabled -}}
{{- $pod := include "pillarbox.withSettings" (list . "restore" (include "pillarbox.followerPod" .)) -}}
# Follows the bucket until a promotion or a drill. A Deployment would start it again after that.
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job's pod cannot be changed, so another pod needs another name. */}}
  {{- include "pillarbox.metadata" (list . (printf "standby-site-%s" (sha256sum $pod | trunc 6))) | nindent 2 }}
    app.kubernetes.io/component: standby-site
spec:
  backoffLimit: 2147483647
  template:
    {{- $pod | nindent 4 }}
---
# A place for `ctl cluster promote`. The follower's pod ends with the promotion, and would cut that command off.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pillarbox.metadata" (list . "promote") | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "promote") | nindent 6 }}
  template:
    {{- include "pillarbox.withSettings" (list . "restore" (include "pillarbox.promotePod" .)) | nindent 4 }}
{{- end }}
