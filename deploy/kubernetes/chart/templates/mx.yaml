{{- define "pillarbox.mx" -}}
{{- $own := merge (deepCopy .Values.mx) (dict "replicas" 2 "autoscaling" (dict "maxReplicas" 16 "cpuPercent" 200)) -}}
{{- $tls := include "pillarbox.mxTlsSecret" . -}}
# MX frontends take mail from other servers. They have no key that gives stored mail.
{{ include "pillarbox.frontendDeployment" (list . "mx" $own (include "pillarbox.autoscaledReplicas" (list . "mx" $own))) }}
      containers:
        - name: mx
          {{- include "pillarbox.image" . | nindent 10 }}
          args: [mx, --config, /etc/pillarbox/pillarbox.yaml]
          {{- if .Values.kustomize }}
          env:
            {{- range list "MAIL_HOSTNAME" "MX_HOSTNAME" }}{{ include "pillarbox.settingEnv" (list $ .) | nindent 12 }}{{ end }}
            {{- include "pillarbox.storageNameEnv" . | nindent 12 }}
            {{- include "pillarbox.mxEnv" . | trim | nindent 12 }}
            {{- include "pillarbox.mxNameEnv" . | nindent 12 }}
          {{- end }}
          ports:
            - name: admin
              containerPort: 2080
            {{- range include "pillarbox.portsOf" (list . "mx") | fromYamlArray }}
            - name: {{ .name }}
              containerPort: {{ .plain }}
            {{- if $.Values.proxy.enabled }}
            - name: proxy-{{ .port }}
              containerPort: {{ .proxied }}
            {{- end }}
            {{- end }}
          {{- include "pillarbox.frontendLifecycle" . | nindent 10 }}
          resources:
            {{- $resources := deepCopy .Values.frontend.resources }}
            {{- include "pillarbox.merge" (list $resources $own.resources) }}
            {{- toYaml $resources | nindent 12 }}
          {{- include "pillarbox.baseContainer" . | nindent 10 }}
            - name: spool
              mountPath: /var/tmp
            {{- if $tls }}
            - name: tls
              mountPath: /etc/pillarbox/tls
              readOnly: true
            {{- end }}
      volumes:
        {{- include "pillarbox.spoolVolume" . | nindent 8 }}
        {{- include "pillarbox.frontendVolumes" (list . (ternary "frontend" "mx" .Values.kustomize) "mx") | nindent 8 }}
        {{- if $tls }}
        - name: tls
          secret:
            secretName: {{ $tls | quote }}
            {{- if and .Values.kustomize .Values.acme.enabled }}
            optional: true
            {{- end }}
            defaultMode: 288 # 0440: the group is fsGroup
        {{- end }}
{{- if not .Values.kustomize }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pillarbox.revisionMetadata" (list . "mx") | nindent 2 }}
data:
  pillarbox.yaml: |
    {{- include "pillarbox.mxConfig" . | nindent 4 }}
{{- end }}
---
{{ include "pillarbox.budget" (list . "mx") }}
---
{{ include "pillarbox.autoscaler" (list . "mx" $own) }}
---
# They reach storage, name servers and filters: neither the API, nor LMTP, nor other mail servers.
{{ include "pillarbox.frontendPolicy" (list . "mx") }}
  egress:
    {{- include "pillarbox.storageEgress" . | nindent 4 }}
    - ports:
        - port: 53
        - port: 53
          protocol: UDP
        {{- with include "pillarbox.dnsPorts" . }}{{ trim . | nindent 8 }}{{ end }}
    {{- with include "pillarbox.filterEgress" . | fromYamlArray }}{{ toYaml . | nindent 4 }}{{ end }}
    {{- with $own.extraEgress }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}

{{/* With kustomize, MX pods read the overlay's copy of the frontends' file, so that its filters apply. These variables override it. */}}
{{- define "pillarbox.mxEnv" -}}
{{- $keys := pick (include "pillarbox.mxConfig" . | fromYaml) "smtp.listen" "tls.certificate" "tls.key" -}}
{{- $keys = merge $keys (dict "hostname" "$(MX_HOSTNAME)" "smtp.authserv_id" "$(MAIL_HOSTNAME)") -}}
{{- include "pillarbox.keysEnv" (merge $keys (dict "tls.more" "" "tls.directory" "" "acme.hosts" "" "acme.ca_file" "")) -}}
{{- end }}

{{/* The rules for Rspamd and the milters. A policy cannot name a host, so those of yours are known by their ports. */}}
{{- define "pillarbox.filterEgress" -}}
{{- $keys := include "pillarbox.mxConfig" . | fromYaml -}}
{{- with get $keys "rspamd.url" }}
- ports:
    - port: {{ regexFind ":[0-9]+$" (urlParse .).host | trimPrefix ":" | default 80 }}
  {{- if eq . (printf "http://%s-rspamd:11333" (include "pillarbox.name" $)) }}
  to:
    - podSelector:
        matchLabels:
          {{- include "pillarbox.podLabels" (list $ "rspamd") | nindent 10 }}
  {{- end }}
{{- end }}
{{- range get $keys "milter.servers" | splitList "," }}
{{- with regexFind ":[0-9]+$" (trim .) }}
- ports:
    - port: {{ trimPrefix ":" . }}
{{- end }}
{{- end }}
{{- end }}

{{- if include "pillarbox.hasMx" . }}{{ include "pillarbox.withSettings" (list . "mx" (include "pillarbox.mx" .)) }}{{ end }}
