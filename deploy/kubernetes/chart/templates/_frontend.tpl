{{/* What frontends, relays and the API share, and the ports that the world reaches. */}}

{{- define "pillarbox.publicPorts" -}}
- {name: smtp, port: 25, plain: 2525, proxied: 3025}
- {name: submission, port: 587, plain: 2587, proxied: 3587}
- {name: submissions, port: 465, plain: 2465, proxied: 3465}
- {name: imap, port: 143, plain: 2143, proxied: 3143}
- {name: imaps, port: 993, plain: 2993, proxied: 3993}
- {name: pop3, port: 110, plain: 2110, proxied: 3110}
- {name: pop3s, port: 995, plain: 2995, proxied: 3995}
- {name: managesieve, port: 4190, plain: 2419, proxied: 7190}
{{- if .Values.autoconfig.enabled }}
- {name: https, port: 443, plain: 2443, proxied: 3443}
{{- end }}
{{- if .Values.acme.enabled }}
- {name: acme, port: 80, plain: 2880, proxied: 3880}
{{- end }}
{{- end }}

{{- define "pillarbox.frontendContainer" -}}
startupProbe:
  httpGet:
    path: /healthz
    port: admin
  periodSeconds: 1
  failureThreshold: 60
# A storage node answers and knows the leaders. Fails while the process drains.
readinessProbe:
  httpGet:
    path: /readyz
    port: admin
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 3
# The process answers, whether storage does or not.
livenessProbe:
  httpGet:
    path: /healthz
    port: admin
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
{{ include "pillarbox.containerSecurity" . }}
  {{- if .Values.ioUring.enabled }}
  seccompProfile:
    type: Localhost
    localhostProfile: {{ .Values.ioUring.seccompProfile | quote }}
  {{- end }}
volumeMounts:
  - name: config
    mountPath: /etc/pillarbox/pillarbox.yaml
    subPath: pillarbox.yaml
    readOnly: true
  - name: cluster
    mountPath: /etc/pillarbox/cluster
    readOnly: true
  {{- range $i, $name := .Values.frontend.secrets }}
  - name: secret-{{ $i }}
    mountPath: /etc/pillarbox/secrets/{{ $name }}
    readOnly: true
  {{- end }}
{{- end }}

{{/* (list . CONFIGMAP CERTIFICATE), by the suffixes of their names. */}}
{{- define "pillarbox.frontendVolumes" -}}
- name: config
  configMap:
    name: {{ include "pillarbox.revisionName" . }}
{{ include "pillarbox.clusterVolume" (list (index . 0) (index . 2)) }}
{{- range $i, $name := (index . 0).Values.frontend.secrets }}
- name: secret-{{ $i }}
  secret:
    secretName: {{ $name | quote }}
    defaultMode: 288 # 0440: the group is fsGroup
{{- end }}
{{- end }}
