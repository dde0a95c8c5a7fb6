{{- define "pillarbox.rspamd" -}}
{{- if and .Values.rspamd.enabled (not .Values.rspamd.url) -}}
{{- $files := include "pillarbox.rspamdConfig" . | fromYaml -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pillarbox.revisionMetadata" (list . "rspamd") | nindent 2 }}
data:
  {{- toYaml $files | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pillarbox.workloadMetadata" (list . "rspamd" .Values.rspamd.replicas) | nindent 2 }}
spec:
  replicas: {{ include "pillarbox.replicas" (list . "Deployment" "rspamd" .Values.rspamd.replicas) }}
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "rspamd") | nindent 6 }}
  template:
    metadata:
      {{- include "pillarbox.podMetadata" (list . "rspamd" dict) | nindent 6 }}
    spec:
      terminationGracePeriodSeconds: 45
      {{- include "pillarbox.pod" . | nindent 6 }}
      {{- include "pillarbox.spreadByHost" (list . "rspamd" "preferred") | nindent 6 }}
      containers:
        - name: rspamd
          image: {{ .Values.rspamd.image | quote }}
          command: [/usr/bin/rspamd, --no-fork]
          ports:
            - name: rspamd
              containerPort: 11333
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          readinessProbe:
            httpGet:
              path: /ping
              port: rspamd
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml .Values.rspamd.resources | nindent 12 }}
          {{- include "pillarbox.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: files, mountPath: /etc/rspamd/local.d, readOnly: true}
            - {name: scratch, mountPath: /var/lib/rspamd, subPath: lib}
            - {name: scratch, mountPath: /run/rspamd, subPath: run}
            - {name: scratch, mountPath: /tmp, subPath: tmp}
      volumes:
        - name: files
          configMap:
            name: {{ include "pillarbox.revisionName" (list . "rspamd") }}
        - name: scratch
          emptyDir:
            sizeLimit: 1Gi
---
apiVersion: v1
kind: Service
metadata:
  {{- include "pillarbox.metadata" (list . "rspamd") | nindent 2 }}
spec:
  selector:
    {{- include "pillarbox.podLabels" (list . "rspamd") | nindent 4 }}
  ports:
    - name: rspamd
      port: 11333
      targetPort: rspamd
---
{{ include "pillarbox.budget" (list . "rspamd") }}
---
# Rspamd believes what a request says of a message, so only frontends may ask.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pillarbox.metadata" (list . "rspamd") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "rspamd") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "pillarbox.podLabels" (list . "frontend") | nindent 14 }}
        {{- if include "pillarbox.hasMx" . }}
        - podSelector:
            matchLabels:
              {{- include "pillarbox.podLabels" (list . "mx") | nindent 14 }}
        {{- end }}
      ports:
        - port: rspamd
{{- end }}
{{- end }}
{{- include "pillarbox.withSettings" (list . "rspamd" (include "pillarbox.rspamd" .)) }}
