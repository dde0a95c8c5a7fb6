{{/* The kinds of callers, with spaces between them. Each has a CA of its own. */}}
{{- define "pillarbox.callers" -}}
node frontend operator{{ include "pillarbox.optionalCallers" . }}
{{- end }}

{{/* The kinds that values turn on, each after a space. The nodes read their CAs from the callers' own Secrets. */}}
{{- define "pillarbox.optionalCallers" -}}
{{ if .Values.api.enabled }} api{{ end }}{{ if include "pillarbox.hasMx" . }} mx{{ end }}{{ if include "pillarbox.hasRelayCertificate" . }} relay{{ end }}
{{- end }}

{{/*
(list . CALLER): the volume `cluster`, with tls.crt, tls.key and node-ca.crt; a node also has the CAs of the other
callers. Mount it at /etc/pillarbox/cluster, without subPath, or renewed files never arrive.
*/}}
{{- define "pillarbox.clusterVolume" -}}
{{- $ := index . 0 -}}
{{- $role := index . 1 -}}
{{- $name := include "pillarbox.name" $ -}}
- name: cluster
  {{- if $.Values.certManager.enabled }}
  projected:
    defaultMode: 288 # 0440: the group is fsGroup
    sources:
      - secret:
          name: {{ $name }}-{{ $role }}
          items:
            - {key: tls.crt, path: tls.crt}
            - {key: tls.key, path: tls.key}
      {{- range ternary (include "pillarbox.callers" $ | splitList " ") (list "node") (eq $role "node") }}
      - secret:
          name: {{ $name }}-{{ . }}
          items:
            - {key: ca.crt, path: {{ . }}-ca.crt}
      {{- end }}
  {{- else if eq $role "node" }}
  projected:
    defaultMode: 288 # 0440: the group is fsGroup
    sources:
      - secret:
          name: {{ $name }}-node
      - secret:
          name: {{ $name }}-operator
          items:
            - key: operator-ca.crt
              path: operator-ca.crt
      {{- range include "pillarbox.optionalCallers" $ | splitList " " | compact }}
      - secret:
          name: {{ $name }}-{{ . }}
          items:
            - key: {{ . }}-ca.crt
              path: {{ . }}-ca.crt
      {{- end }}
      {{- if $.Values.certificates.generate }}
      # The files of the last source override those of the others.
      - secret:
          name: {{ $name }}-pinned-cas
          optional: true
      {{- end }}
  {{- else }}
  secret:
    secretName: {{ $name }}-{{ $role }}
    defaultMode: 288 # 0440: the group is fsGroup
  {{- end }}
{{- end }}

{{/* Not empty if the chart makes the certificate for users. */}}
{{- define "pillarbox.selfSigned" -}}
{{- if not (or .Values.tls.secretName .Values.certManager.issuerRef .Values.acme.enabled) }}true{{ end -}}
{{- end }}

{{/* The Secret with the certificate for users. */}}
{{- define "pillarbox.tlsSecret" -}}
{{- .Values.tls.secretName | default (printf "%s-%s" (include "pillarbox.name" .) (include "pillarbox.selfSigned" . | empty | ternary "tls" "self-signed")) -}}
{{- end }}

{{/* The Secret with the MX frontends' certificate for other servers. Empty: it comes by ACME. */}}
{{- define "pillarbox.mxTlsSecret" -}}
{{- if .Values.mx.tlsSecretName }}{{ .Values.mx.tlsSecretName }}
{{- else if .Values.certManager.issuerRef }}{{ include "pillarbox.name" . }}-mx-tls
{{- else if not .Values.acme.enabled }}{{ include "pillarbox.name" . }}-mx-self-signed
{{- end -}}
{{- end }}

{{/*
(list . SUFFIX ISSUE): the live Secret NAME-SUFFIX as YAML, if it may stay: it was issued for ISSUE, less than a year ago.
The chart's certificates last two years.
*/}}
{{- define "pillarbox.keptSecret" -}}
{{- $ := index . 0 -}}
{{- $live := lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s" (include "pillarbox.name" $) (index . 1)) -}}
{{- $annotations := dig "metadata" "annotations" dict $live -}}
{{- if and (eq (get $annotations "pillarbox/issued-for") (index . 2)) (lt (now | date "2006-01-02") (get $annotations "pillarbox/renew-after")) -}}
{{- toYaml (dict "renewAfter" (get $annotations "pillarbox/renew-after") "data" $live.data) -}}
{{- end -}}
{{- end }}

{{/* (list . SUFFIX ISSUE KEPT DATA): the Secret as it was kept, or else with the new data. */}}
{{- define "pillarbox.issuedSecret" -}}
{{- $kept := index . 3 -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "pillarbox.metadata" . | nindent 2 }}
  annotations:
    pillarbox/issued-for: {{ index . 2 | quote }}
    pillarbox/renew-after: {{ $kept.renewAfter | default (now | dateModify "8760h" | date "2006-01-02") | quote }}
data:
  {{- toYaml ($kept.data | default (index . 4)) | nindent 2 }}
{{- end }}
