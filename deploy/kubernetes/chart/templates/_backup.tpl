{{/* What the CronJob that backs up, the Job that restores and the pods of a standby site share. */}}

{{- define "pillarbox.backupClaim" -}}
{{- .Values.backup.existingClaim | default (printf "%s-backup" (include "pillarbox.name" .)) -}}
{{- end }}

{{/* (list . NAME COMPONENT VALUES), with size and storageClass in VALUES: a claim that neither Helm nor Argo CD ever deletes. */}}
{{- define "pillarbox.keptClaim" -}}
{{- $ := index . 0 -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ index . 1 }}
  {{- if not $.Values.kustomize }}
  namespace: {{ $.Release.Namespace | quote }}
  {{- end }}
  labels:
    {{- include "pillarbox.podLabels" (list $ (index . 2)) | nindent 4 }}
    {{- with $.Values.commonLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- if $.Values.kustomize }}
    kustomize.toolkit.fluxcd.io/prune: disabled
    {{- end }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with (index . 3).storageClass }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources:
    requests:
      storage: {{ (index . 3).size }}
{{- end }}

{{/* The environment with which ctl calls the nodes as an operator. */}}
{{- define "pillarbox.operatorEnv" -}}
{{- if .Values.kustomize -}}
{{ include "pillarbox.storageNameEnv" . }}
{{ end -}}
- name: PILLARBOX_CLUSTER_CERTIFICATE
  value: /etc/pillarbox/cluster/tls.crt
- name: PILLARBOX_CLUSTER_KEY
  value: /etc/pillarbox/cluster/tls.key
- name: PILLARBOX_CLUSTER_NODE_CA
  value: /etc/pillarbox/cluster/node-ca.crt
{{- end }}

{{/* (list . backup|restore): where that pod finds the backups, as YAML: a path, and either a claim or the bucket's secretName. */}}
{{- define "pillarbox.backupPlace" -}}
{{- $ := first . -}}
{{- $own := get $.Values (last .) -}}
{{- $url := ($own.bucket).url | default ($.Values.backup.bucket).url -}}
{{- if and $url (not $own.existingClaim) -}}
path: {{ trimSuffix "/" $url | quote }}
secretName: {{ ($own.bucket).secretName | default ($.Values.backup.bucket).secretName | quote }}
{{- else -}}
path: /backup
claim: {{ $own.existingClaim | default (include "pillarbox.backupClaim" $) | quote }}
{{- end -}}
{{- end }}

{{/* (list . KEYS): entries of env for these keys. ctl uses the storage nodes' proxy for buckets, unless the keys name another. */}}
{{- define "pillarbox.bucketEnv" -}}
{{- $keys := pick (first .).Values.storage.config "bucket.proxy_url" -}}
{{- range $key, $value := last . }}{{ $_ := set $keys $key $value }}{{ end -}}
{{- include "pillarbox.keysEnv" $keys -}}
{{- end }}

{{/* (list . PLACE) */}}
{{- define "pillarbox.backupEnv" -}}
{{- include "pillarbox.operatorEnv" (first .) }}
{{- if (first .).Values.backup.keySecretName }}
- name: PILLARBOX_BACKUP_KEY_FILE
  value: /etc/pillarbox/backup-key/key
{{- end }}
{{- if (last .).secretName }}
- name: PILLARBOX_BACKUP_CREDENTIALS_FILE
  value: /etc/pillarbox/bucket/credentials
{{- end }}
{{- if ((first .).Values.rehearsal).enabled }}{{ include "pillarbox.keysEnv" (dict "cluster.copy" true) }}{{ end }}
{{- include "pillarbox.bucketEnv" (list (first .) (first .).Values.backup.config) }}
{{- end }}

{{/* (list . PLACE): the mounts of the Secrets. With a subPath, new credentials would not reach a running pod. */}}
{{- define "pillarbox.backupSecretMounts" -}}
- name: cluster
  mountPath: /etc/pillarbox/cluster
  readOnly: true
{{- if (first .).Values.backup.keySecretName }}
- name: backup-key
  mountPath: /etc/pillarbox/backup-key
  readOnly: true
{{- end }}
{{- if (last .).secretName }}
- name: bucket
  mountPath: /etc/pillarbox/bucket
  readOnly: true
{{- end }}
{{- end }}

{{/* (list . PLACE) */}}
{{- define "pillarbox.backupVolumes" -}}
{{- with (last .).claim -}}
- name: backup
  persistentVolumeClaim:
    claimName: {{ . }}
{{ end -}}
{{- include "pillarbox.clusterVolume" (list (first .) "operator") }}
{{- range $volume, $secret := dict "backup-key" (first .).Values.backup.keySecretName "bucket" (last .).secretName }}
{{- if $secret }}
- name: {{ $volume }}
  secret:
    secretName: {{ $secret | quote }}
    defaultMode: 288 # 0440: the group is fsGroup
{{- end }}
{{- end }}
{{- end }}

{{/*
With a key, ctl needs up to 25 MiB more for each of up to 64 shards. `kubectl scale` changes that number without Helm, so the
default limit grows by the worst case. It is recognized by its value, which --reuse-values brings too.
*/}}
{{- define "pillarbox.backupResources" -}}
{{- $resources := deepCopy .Values.backup.resources -}}
{{- if and .Values.backup.keySecretName (eq (toString ($resources.limits).memory) "1Gi") -}}
  {{- $_ := set $resources.limits "memory" "3Gi" -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end }}

{{/* Not empty if this release writes backups. */}}
{{- define "pillarbox.takesBackups" -}}
{{- if and .Values.backup.enabled (not (.Values.standbySite).enabled) (not (.Values.rehearsal).enabled) }}true{{ end -}}
{{- end }}

{{/* (list . PLACE): only one machine can mount the claim, so pods that may overlap share a machine. The first pod may run anywhere. */}}
{{- define "pillarbox.claimAffinity" -}}
{{- $backup := (first .).Values.backup -}}
{{- if and (eq ((last .).claim | default "") (include "pillarbox.backupClaim" (first .))) (or ($backup.verify).enabled ($backup.tools).enabled) -}}
affinity:
  podAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            {{- include "pillarbox.labels" (first .) | nindent 12 }}
          matchExpressions:
            - {key: app.kubernetes.io/component, operator: In, values: [backup, backup-tools, backup-verify, restore]}
{{- end -}}
{{- end }}

{{/* (list . COMPONENT PLACE): a pod whose ctl reads backups, with the resources of a restore. It ends inside its container. */}}
{{- define "pillarbox.backupReaderPod" -}}
{{- $ := first . -}}
{{- $place := last . -}}
{{- $readsArchive := ne (index . 1) "standby-site" -}}
metadata:
  {{- include "pillarbox.podMetadata" (list $ (index . 1) nil) | nindent 2 }}
spec:
  {{- include "pillarbox.pod" $ | nindent 2 }}
  {{- with include "pillarbox.nodes" $.Values.backup }}{{ nindent 2 . }}{{ end }}
  {{- with include "pillarbox.claimAffinity" . }}{{ nindent 2 . }}{{ end }}
  # The commands may be killed at any time, and after an upgrade the new follower starts before the old one has stopped.
  terminationGracePeriodSeconds: 1
  volumes:
    {{- include "pillarbox.backupVolumes" . | nindent 4 }}
    {{- with and $readsArchive (include "pillarbox.archiveVolumes" $) }}{{ trim . | nindent 4 }}{{ end }}
    {{- if eq (index . 1) "backup-tools" }}
    - {name: scratch, emptyDir: {}}
    {{- end }}
  containers:
    - name: {{ index . 1 }}
      {{- include "pillarbox.image" $ | nindent 6 }}
      env:
        {{- include "pillarbox.backupEnv" . | nindent 8 }}
        {{- with and $readsArchive (include "pillarbox.archiveEnv" $) }}{{ trim . | nindent 8 }}{{ end }}
      resources:
        {{- toYaml $.Values.restore.resources | nindent 8 }}
      {{- include "pillarbox.containerSecurity" $ | nindent 6 }}
      volumeMounts:
        {{- if $place.claim }}
        - {name: backup, mountPath: /backup}
        {{- end }}
        {{- include "pillarbox.backupSecretMounts" . | nindent 8 }}
        {{- with and $readsArchive (include "pillarbox.archiveMounts" $) }}{{ trim . | nindent 8 }}{{ end }}
        {{- if eq (index . 1) "backup-tools" }}
        - {name: scratch, mountPath: /var/tmp}
        {{- end }}
{{- end }}

{{/* (list . COMPONENT): a Deployment of one such pod, which waits for `kubectl exec`. */}}
{{- define "pillarbox.backupCommands" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pillarbox.metadata" . | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" . | nindent 6 }}
  template:
    {{- include "pillarbox.backupReaderPod" (append . (include "pillarbox.backupPlace" (list (first .) "backup") | fromYaml)) | nindent 4 }}
          command: [/usr/bin/sleep, infinity]
{{- end }}

{{/* The pod of the restore Job. */}}
{{- define "pillarbox.restorePod" -}}
{{- $place := include "pillarbox.backupPlace" (list . "restore") | fromYaml -}}
metadata:
  labels:
    {{- include "pillarbox.podLabels" (list . "restore") | nindent 4 }}
    {{- if .Values.kustomize }}
    pillarbox/storage: {{ include "pillarbox.name" . }}-storage
    {{- end }}
spec:
  restartPolicy: Never
  {{- include "pillarbox.pod" . | nindent 2 }}
  {{- with include "pillarbox.nodes" .Values.backup }}{{ nindent 2 . }}{{ end }}
  {{- with include "pillarbox.claimAffinity" (list . $place) }}{{ nindent 2 . }}{{ end }}
  containers:
    - name: restore
      {{- include "pillarbox.image" . | nindent 6 }}
      args:
        - ctl
        - --node
        - {{ include "pillarbox.seeds" . }}
        - restore
        {{- with .Values.restore.account }}
        - --account
        - {{ . | quote }}
        {{- else }}
        # A Job with another chain or time takes the place of one that has not ended.
        - --afresh
        - --nodes
        - {{ .Values.storage.replicas | int | quote }}
        {{- end }}
        - --from
        - {{ list $place.path .Values.restore.chain | compact | join "/" | toYaml }}
        {{- with .Values.restore.until }}
        - --until
        - {{ . | quote }}
        {{- end }}
        {{- range .Values.restore.extraArgs }}
        - {{ . | quote }}
        {{- end }}
      env:
        {{- include "pillarbox.backupEnv" (list . $place) | nindent 8 }}
        {{- with include "pillarbox.archiveEnv" . }}{{ trim . | nindent 8 }}{{ end }}
      resources:
        {{- toYaml .Values.restore.resources | nindent 8 }}
      {{- include "pillarbox.containerSecurity" . | nindent 6 }}
      volumeMounts:
        {{- if $place.claim }}
        - name: backup
          mountPath: /backup
          readOnly: true
        {{- end }}
        {{- include "pillarbox.backupSecretMounts" (list . $place) | nindent 8 }}
        {{- with include "pillarbox.archiveMounts" . }}{{ trim . | nindent 8 }}{{ end }}
        {{- if .Values.restore.account }}
        - name: account
          mountPath: /var/tmp
        {{- end }}
  volumes:
    {{- include "pillarbox.backupVolumes" (list . $place) | nindent 4 }}
    {{- with include "pillarbox.archiveVolumes" . }}{{ trim . | nindent 4 }}{{ end }}
    {{- if .Values.restore.account }}
    - name: account
      emptyDir: {}
    {{- end }}
{{- end }}
