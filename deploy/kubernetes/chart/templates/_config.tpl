{{/* (list TEXT KEYS): a configuration file, in which the keys of the values replace the chart's. null takes such a key back. */}}
{{- define "pillarbox.withKeys" -}}
{{- $given := dict -}}
{{- range $key, $value := index . 1 }}{{ if not (kindIs "invalid" $value) }}{{ $_ := set $given $key $value }}{{ end }}{{ end -}}
{{- if $given -}}
{{- $keys := fromYaml (index . 0) -}}
{{- range $key, $value := $given }}{{ $_ := set $keys $key $value }}{{ end -}}
{{- toYaml $keys -}}
{{- else -}}
{{- index . 0 -}}
{{- end -}}
{{- end }}

{{/* (KEYS): entries of env that set these keys. Each entry begins with a line break. */}}
{{- define "pillarbox.keysEnv" -}}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
- name: PILLARBOX_{{ $key | replace "." "_" | upper }}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* (list . NAME): with kustomize, the entry of env that reads this setting from the overlay's ConfigMap. */}}
{{- define "pillarbox.settingEnv" -}}
- name: {{ last . }}
  valueFrom:
    configMapKeyRef:
      name: {{ include "pillarbox.name" (first .) }}-settings
      key: {{ last . }}
{{- end }}

{{/* With kustomize, the entries of env that tell a process the MX host name. They follow the definition of MX_HOSTNAME. */}}
{{- define "pillarbox.mxNameEnv" -}}
- name: PILLARBOX_PUBLIC_MX
  value: $(MX_HOSTNAME)
- name: PILLARBOX_CLUSTER_MX_HOSTS
  value: $(MX_HOSTNAME)
{{- end }}

{{/* (ADDRESSES): not empty if a listener with this value is off, or on loopback only. */}}
{{- define "pillarbox.isClosed" -}}
{{- if regexMatch `^ *((127\.|\[::1\]|localhost)[^,]*,? *)*$` (toString .) }}true{{ end -}}
{{- end }}

{{- define "pillarbox.storageConfig" -}}
{{- include "pillarbox.withKeys" (list (include "pillarbox.storageKeys" .) .Values.storage.config) -}}
{{- end }}

{{- define "pillarbox.frontendConfig" -}}
{{- include "pillarbox.withKeys" (list (include "pillarbox.frontendKeys" .) .Values.frontend.config) -}}
{{- end }}

{{/* The frontends' keys, with the MX name and without the certificates of other names. */}}
{{- define "pillarbox.mxConfig" -}}
{{- if include "pillarbox.hasMx" . -}}
{{- $keys := omit (include "pillarbox.frontendConfig" . | fromYaml) "tls.certificate" "tls.key" "tls.more" "tls.directory" "acme.hosts" "acme.ca_file" -}}
{{- $keys = merge (dict "hostname" (include "pillarbox.publicName" (list . "mx") | lower)) $keys (dict "smtp.authserv_id" $keys.hostname) -}}
{{- if include "pillarbox.mxTlsSecret" . -}}
  {{- $keys = merge $keys (dict "tls.certificate" "/etc/pillarbox/tls/tls.crt" "tls.key" "/etc/pillarbox/tls/tls.key") -}}
{{- end -}}
{{- /* Closing port 25 in frontend.config does not close it on the MX frontends. */ -}}
{{- if include "pillarbox.isClosed" (get $keys "smtp.listen") }}{{ $_ := set $keys "smtp.listen" "*:2525" }}{{ end -}}
{{- include "pillarbox.withKeys" (list (toYaml $keys) .Values.mx.config) -}}
{{- end -}}
{{- end }}

{{/* The console's public address. Empty if it has none. */}}
{{- define "pillarbox.publicApiUrl" -}}
{{- if not (.Values.rehearsal).enabled -}}
{{- $ingress := ternary (print "https://" .Values.api.ingress.host) "" .Values.api.ingress.enabled -}}
{{- $route := "" -}}
{{- if (.Values.api.httpRoute).enabled }}{{ $route = print "https://" .Values.api.httpRoute.host }}{{ end -}}
{{- .Values.api.url | default (get .Values.api.config "api.url") | default $ingress | default $route -}}
{{- end -}}
{{- end }}

{{/* Without a public address the console is reached by `kubectl port-forward`. */}}
{{- define "pillarbox.apiUrl" -}}
{{- include "pillarbox.publicApiUrl" . | default "http://127.0.0.1:2088" -}}
{{- end }}

{{- define "pillarbox.apiConfig" -}}
{{- $own := dict "api.listen" "*:2088" "api.plain" "true" "api.admin_listen" "*:2080" "api.url" (include "pillarbox.apiUrl" .) -}}
{{- $_ := set $own "api.trusted_proxies" (join ", " .Values.api.trustedProxies) -}}
{{- $base := include "pillarbox.withKeys" (list (include "pillarbox.frontendConfig" .) $own) -}}
{{- include "pillarbox.withKeys" (list $base .Values.api.config) -}}
{{- end }}

{{- define "pillarbox.storageKeys" -}}
# Configuration of the storage nodes. What differs from pod to pod is in the environment, which overrides this file.
data_dir: /var/lib/pillarbox
storage.listen: tcp://*:2100
storage.publish: tcp://*:2101
storage.admin: "*:2081"
cluster.start: auto
# Of each shard, in a new cluster. `ctl cluster replicas` changes the number later.
cluster.first_replicas: 3
cluster.seeds: {{ include "pillarbox.seeds" . }}
cluster.peer_listen: tcp://*:2102
cluster.certificate: /etc/pillarbox/cluster/tls.crt
cluster.key: /etc/pillarbox/cluster/tls.key
cluster.node_ca: /etc/pillarbox/cluster/node-ca.crt
cluster.frontend_ca: /etc/pillarbox/cluster/frontend-ca.crt
{{- /* With kustomize these CAs are variables, which components add and remove. */}}
{{- if not .Values.kustomize }}
{{- range print "operator" (include "pillarbox.optionalCallers" .) | splitList " " }}
cluster.{{ . }}_ca: /etc/pillarbox/cluster/{{ . }}-ca.crt
{{- end }}
{{- end }}
{{- if .Values.api.enabled }}
# For the links that `ctl` makes.
api.url: {{ include "pillarbox.apiUrl" . }}
{{- end }}
{{- if and (include "pillarbox.hasMx" .) .Values.acme.enabled }}
cluster.mx_hosts: {{ include "pillarbox.publicName" (list . "mx") | lower }}
{{- end }}
{{- if not (include "pillarbox.confines" .) }}
confine.enabled: false
{{- end }}
{{- if (.Values.rehearsal).enabled }}
# An earlier image would ignore the variable for this key, but refuses to start with it here.
cluster.copy: true
{{- end }}
{{- include "pillarbox.archiveKeys" . }}
{{- end }}

{{- define "pillarbox.frontendKeys" -}}
# Configuration of the frontends and the relays.
hostname: {{ .Values.hostname }}
# For `ctl domain dns`: the Services have the standard ports, and mail leaves from addresses that only you know.
public.ports: standard
{{- $names := include "pillarbox.publicNames" . | splitList " " | rest }}
{{- if and $names (not .Values.kustomize) }}
public.hostname: {{ include "pillarbox.publicName" (list . "mail") }}
public.mx: {{ include "pillarbox.publicName" (list . "mx") }}
{{- end }}
{{- if and (include "pillarbox.hasMx" .) (not .Values.kustomize) }}
cluster.mx_hosts: {{ include "pillarbox.publicName" (list . "mx") | lower }}
{{- end }}
public.spf: {{ .Values.spf | default "unknown" | quote }}
frontend.storage: {{ include "pillarbox.seeds" . }}
# The pods have no CPU limit, so the program would start a loop for each CPU of the host.
frontend.threads: 2
cluster.certificate: /etc/pillarbox/cluster/tls.crt
cluster.key: /etc/pillarbox/cluster/tls.key
cluster.node_ca: /etc/pillarbox/cluster/node-ca.crt
tls.certificate: /etc/pillarbox/tls/tls.crt
tls.key: /etc/pillarbox/tls/tls.key
auth.key_file: /etc/pillarbox/login/key
{{- range include "pillarbox.publicPorts" . | fromYamlArray }}
{{- if and $.Values.kustomize (eq .name "smtp") }}
# The MX frontends serve port 25. They open it whatever this key says.
smtp.listen: ""
{{- else }}
{{ .name }}.listen: "*:{{ .plain }}"
{{- end }}
{{- if $.Values.proxy.enabled }}
{{ .name }}.proxy_listen: "*:{{ .proxied }}"
{{- end }}
{{- end }}
admin.listen: "*:2080"
lmtp.listen: "*:2424"
# LMTP asks for no password. Until you list the network of the pods that deliver by it, only loopback is accepted.
lmtp.networks: {{ join ", " .Values.lmtp.networks | quote }}
{{- if .Values.proxy.enabled }}
proxy.networks: {{ join ", " .Values.proxy.networks | quote }}
{{- end }}
{{- if .Values.acme.enabled }}
acme.directory: {{ .Values.acme.directory | quote }}
acme.contact: {{ .Values.acme.contact | quote }}
{{- with $names }}
acme.hosts: {{ join ", " . | lower }}
{{- end }}
{{- end }}
{{- if not (include "pillarbox.confines" .) }}
confine.enabled: false
{{- end }}
{{- if .Values.rspamd.enabled }}
{{- $rspamd := .Values.rspamd.url | default (printf "http://%s-rspamd:11333" (include "pillarbox.name" .)) }}
rspamd.url: {{ $rspamd | quote }}
{{- if .Values.rspamd.submissions }}
submission.rspamd_url: {{ $rspamd | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* What the relays' resolver reads in place of the image's file. Empty: that file will do. */}}
{{- define "pillarbox.resolverConfig" -}}
{{- with .Values.relay.resolver -}}
{{- if or .forwarders (not .validate) -}}
include: /etc/unbound/unbound.conf
server:
  module-config: "{{ if .validate }}validator {{ end }}iterator"
  {{- if .forwarders }}
  # The forwarders may know names below this one, which the resolver would deny by itself.
  local-zone: "test." nodefault
forward-zone:
  name: "."
  {{- range .forwarders }}
  forward-addr: {{ . }}
  {{- end }}
  {{- end }}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Rspamd's files, by name. */}}
{{- define "pillarbox.rspamdConfig" -}}
{{- $signing := dict -}}
{{- if .Values.rspamd.submissions -}}
{{- $signing = dict "dkim_signing.conf" "enabled = false;\n" "arc.conf" "sign_authenticated = false;\nsign_inbound = false;\nsign_local = false;\n" -}}
{{- end -}}
{{- merge (deepCopy .Values.rspamd.files) $signing (dict
  "greylist.conf" "enabled = false;\n"
  "http_headers.conf" "enabled = true;\n"
  "logging.inc" "type = \"console\";\n"
  "worker-normal.inc" "bind_socket = \"*:11333\";\n") | toYaml -}}
{{- end }}
