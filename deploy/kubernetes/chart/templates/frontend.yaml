{{- define "pillarbox.frontend" -}}
{{- $replicas := include "pillarbox.autoscaledReplicas" (list . "frontend" .Values.frontend) -}}
{{ include "pillarbox.frontendDeployment" (list . "frontend" .Values.frontend $replicas) }}
      {{- with include "pillarbox.ldapSidecar" . }}{{ nindent 6 . }}{{ end }}
      containers:
        - name: frontend
          {{- include "pillarbox.image" . | nindent 10 }}
          args: [frontend, --config, /etc/pillarbox/pillarbox.yaml]
          env:
            # Only the relays send.
            - name: PILLARBOX_RELAY_ENABLED
              value: "false"
            {{- if .Values.kustomize }}
            {{- include "pillarbox.storageNameEnv" . | nindent 12 }}
            {{- include "pillarbox.settingEnv" (list . "MX_HOSTNAME") | nindent 12 }}
            {{- include "pillarbox.mxNameEnv" . | nindent 12 }}
            {{- else if include "pillarbox.mxOnly" . }}
            # Only the MX frontends take mail from other servers.
            - name: PILLARBOX_SMTP_LISTEN
              value: ""
            - name: PILLARBOX_SMTP_PROXY_LISTEN
              value: ""
            {{- end }}
          ports:
            {{- /* With kustomize, the overlay's copy of the configuration decides whether the frontends serve port 25. */}}
            {{- if or .Values.kustomize (not (include "pillarbox.mxOnly" .)) }}
            - name: smtp
              containerPort: 2525
            {{- end }}
            - name: submission
              containerPort: 2587
            - name: submissions
              containerPort: 2465
            - name: lmtp
              containerPort: 2424
            - name: pop3
              containerPort: 2110
            - name: pop3s
              containerPort: 2995
            - name: imap
              containerPort: 2143
            - name: imaps
              containerPort: 2993
            - name: managesieve
              containerPort: 2419
            - name: admin
              containerPort: 2080
            {{- if .Values.autoconfig.enabled }}
            - name: https
              containerPort: 2443
            {{- end }}
            {{- if .Values.acme.enabled }}
            - name: acme
              containerPort: 2880
            {{- end }}
            {{- if .Values.proxy.enabled }}
            {{- range include "pillarbox.portsOf" (list . "frontend") | fromYamlArray }}
            - name: proxy-{{ .port }}
              containerPort: {{ .proxied }}
            {{- end }}
            {{- end }}
          {{- include "pillarbox.frontendLifecycle" . | nindent 10 }}
          resources:
            {{- toYaml .Values.frontend.resources | nindent 12 }}
          {{- include "pillarbox.frontendContainer" . | nindent 10 }}
            - name: tls
              mountPath: /etc/pillarbox/tls
              readOnly: true
            - name: login-key
              mountPath: /etc/pillarbox/login
              readOnly: true
            - name: spool
              mountPath: /var/tmp
      volumes:
        {{- with include "pillarbox.ldapVolume" . }}{{ nindent 8 . }}{{ end }}
        {{- include "pillarbox.spoolVolume" . | nindent 8 }}
        {{- include "pillarbox.frontendVolumes" (list . "frontend" "frontend") | nindent 8 }}
        - name: tls
          secret:
            secretName: {{ include "pillarbox.tlsSecret" . }}
            {{- if or .Values.acme.enabled .Values.kustomize }}
            # Frontends that order certificates by ACME start without it.
            optional: true
            {{- end }}
            defaultMode: 288 # 0440: the group is fsGroup
        - name: login-key
          secret:
            secretName: {{ include "pillarbox.name" . }}-login-key
            optional: true
            defaultMode: 288 # 0440: the group is fsGroup
{{- end }}
{{- include "pillarbox.withSettings" (list . "frontend" (include "pillarbox.frontend" .)) }}
