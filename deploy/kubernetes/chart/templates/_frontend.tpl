{{/* What frontends, MX frontends, relays and the API share, and the ports that the world reaches. */}}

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

{{/* (list . frontend|mx): the entries of pillarbox.publicPorts that these pods open. */}}
{{- define "pillarbox.portsOf" -}}
{{- $ports := list -}}
{{- $all := and (eq (last .) "frontend") (or (first .).Values.kustomize (not (include "pillarbox.mxOnly" (first .)))) -}}
{{- range include "pillarbox.publicPorts" (first .) | fromYamlArray -}}
  {{- if or $all (eq .name "acme") (eq (eq .name "smtp") (eq (last $) "mx")) }}{{ $ports = append $ports . }}{{ end -}}
{{- end -}}
{{- toYaml $ports -}}
{{- end }}

{{/* It ends inside volumeMounts, with those of frontend.secrets. */}}
{{- define "pillarbox.frontendContainer" -}}
{{- include "pillarbox.baseContainer" . }}
  {{- range $i, $name := .Values.frontend.secrets }}
  - name: secret-{{ $i }}
    mountPath: /etc/pillarbox/secrets/{{ $name }}
    readOnly: true
  {{- end }}
{{- end }}

{{/* The same without them. */}}
{{- define "pillarbox.baseContainer" -}}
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
{{- end }}

{{/* (list . CONFIGMAP CERTIFICATE), by the suffixes of their names. MX frontends get none of frontend.secrets. */}}
{{- define "pillarbox.frontendVolumes" -}}
- name: config
  configMap:
    name: {{ include "pillarbox.revisionName" . }}
{{ include "pillarbox.clusterVolume" (list (index . 0) (index . 2)) }}
{{- range $i, $name := eq (index . 2) "mx" | ternary list (index . 0).Values.frontend.secrets }}
- name: secret-{{ $i }}
  secret:
    secretName: {{ $name | quote }}
    defaultMode: 288 # 0440: the group is fsGroup
{{- end }}
{{- end }}

{{/* (list . frontend|mx VALUES REPLICAS): the Deployment of pods that take connections, up to their containers. */}}
{{- define "pillarbox.frontendDeployment" -}}
{{- $ := index . 0 -}}
{{- $role := index . 1 -}}
{{- $own := index . 2 -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pillarbox.workloadMetadata" (list $ $role $own.replicas) | nindent 2 }}
spec:
  {{- if $.Values.kustomize }}
  # It stays beside the autoscaler: an apply that drops this field sets it to 1.
  {{- end }}
  replicas: {{ index . 3 }}
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list $ $role) | nindent 6 }}
  template:
    metadata:
      {{- include "pillarbox.podMetadata" (list $ $role $own.podAnnotations) | nindent 6 }}
    spec:
      # 5 s below, frontend.drain_timeout (25 s), and some.
      terminationGracePeriodSeconds: 45
      {{- include "pillarbox.pod" $ | nindent 6 }}
      {{- with include "pillarbox.nodes" $own }}{{ nindent 6 . }}{{ end }}
      {{- include "pillarbox.spreadByHost" (list $ $role "preferred") | nindent 6 }}
      {{- include "pillarbox.spreadByZone" (list $ $role "preferred") | nindent 6 }}
{{- end }}

{{- define "pillarbox.frontendLifecycle" -}}
lifecycle:
  preStop:
    # The listeners close at SIGTERM. By then no Service may lead here any more.
    sleep:
      seconds: 5
{{- end }}

{{- define "pillarbox.spoolVolume" -}}
# Large mail waits here while it is checked: smtp.spool_dir, up to smtp.spool_size (4 GiB).
- name: spool
  emptyDir:
    sizeLimit: 5Gi
{{- end }}
