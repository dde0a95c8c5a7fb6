{{/* pillarbox-ldap, for the pods that check passwords. As a sidecar it starts before the program and ends after it. */}}
{{- define "pillarbox.ldapSidecar" -}}
{{- if (.Values.ldap).enabled -}}
initContainers:
  - name: ldap
    restartPolicy: Always
    {{- include "pillarbox.image" . | nindent 4 }}
    command: [/usr/bin/pillarbox-ldap, --config, /etc/pillarbox/ldap/ldap.yaml]
    resources:
      {{- include "pillarbox.resources" (list . "ldap") | nindent 6 }}
    {{- include "pillarbox.containerSecurity" . | nindent 4 }}
    volumeMounts:
      - name: ldap
        mountPath: /etc/pillarbox/ldap
        readOnly: true
{{- end -}}
{{- end }}

{{- define "pillarbox.ldapVolume" -}}
{{- if (.Values.ldap).enabled -}}
- name: ldap
  secret:
    secretName: {{ .Values.ldap.secretName | quote }}
    defaultMode: 288 # 0440: the group is fsGroup
{{- end -}}
{{- end }}
