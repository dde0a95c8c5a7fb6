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
    {{- with $.Values.commonLabels }}{{ toYaml . | nindent 4 }}{{ end }}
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

{{/* The pod of the restore Job. */}}
{{- define "pillarbox.restorePod" -}}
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
  containers:
    - name: restore
      {{- include "pillarbox.image" . | nindent 6 }}
      args:
        - ctl
        - --node
        - {{ include "pillarbox.seeds" . }}
        - restore
        # A Job with another chain or time takes the place of one that has not ended.
        - --afresh
        - --nodes
        - {{ .Values.storage.replicas | int | quote }}
        - --from
        - /backup{{ with .Values.restore.chain }}/{{ . }}{{ end }}
        {{- with .Values.restore.until }}
        - --until
        - {{ . | quote }}
        {{- end }}
      env:
        {{- include "pillarbox.operatorEnv" . | nindent 8 }}
      resources:
        {{- toYaml .Values.restore.resources | nindent 8 }}
      {{- include "pillarbox.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - name: backup
          mountPath: /backup
          readOnly: true
        - name: cluster
          mountPath: /etc/pillarbox/cluster
          readOnly: true
  volumes:
    - name: backup
      persistentVolumeClaim:
        claimName: {{ include "pillarbox.backupClaim" . }}
    {{- include "pillarbox.clusterVolume" (list . "operator") | nindent 4 }}
{{- end }}
