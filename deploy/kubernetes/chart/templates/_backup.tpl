{{/* What the CronJob that backs up and the Job that restores share. */}}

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
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  {{- with (index . 3).storageClass }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources:
    requests:
      storage: {{ (index . 3).size }}
{{- end }}

{{/* The pod of the restore Job. */}}
{{- define "pillarbox.restorePod" -}}
{{- $name := include "pillarbox.name" . -}}
metadata:
  labels:
    {{- include "pillarbox.podLabels" (list . "restore") | nindent 4 }}
    {{- if .Values.kustomize }}
    pillarbox/storage: {{ $name }}-storage
    {{- end }}
    # With this label the pod meets its own affinity while there is no pod 0.
    apps.kubernetes.io/pod-index: "0"
spec:
  restartPolicy: Never
  {{- include "pillarbox.pod" . | nindent 2 }}
  {{- with include "pillarbox.nodes" .Values.storage }}{{ nindent 2 . }}{{ end }}
  # Only one host can mount the volume of pod 0, so the Job runs where that pod waits.
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "pillarbox.labels" . | nindent 14 }}
              apps.kubernetes.io/pod-index: "0"
  containers:
    - name: restore
      {{- include "pillarbox.image" . | nindent 6 }}
      args:
        - ctl
        - --config
        - /etc/pillarbox/pillarbox.yaml
        - restore
        - --from
        - /backup{{ with .Values.restore.chain }}/{{ . }}{{ end }}
        {{- with .Values.restore.until }}
        - --until
        - {{ . | quote }}
        {{- end }}
      env:
        {{- if .Values.kustomize }}
        {{- include "pillarbox.storageNameEnv" . | nindent 8 }}
        {{- end }}
        # The command then refuses if a seed has a cluster.
        - name: PILLARBOX_CLUSTER_START
          value: restore
      resources:
        {{- toYaml .Values.restore.resources | nindent 8 }}
      {{- include "pillarbox.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - name: data
          mountPath: /var/lib/pillarbox
        - name: backup
          mountPath: /backup
          readOnly: true
        - name: config
          mountPath: /etc/pillarbox/pillarbox.yaml
          subPath: pillarbox.yaml
          readOnly: true
        - name: cluster
          mountPath: /etc/pillarbox/cluster
          readOnly: true
  volumes:
    - name: data
      persistentVolumeClaim:
        claimName: data-{{ $name }}-storage-0
    - name: backup
      persistentVolumeClaim:
        claimName: {{ include "pillarbox.backupClaim" . }}
    - name: config
      configMap:
        name: {{ $name }}-storage
    {{- include "pillarbox.clusterVolume" (list . "node") | nindent 4 }}
{{- end }}
