{{/* The Services that the world reaches, and their names in DNS. `--reuse-values` may bring values without these keys. */}}

{{/* (list . mx|mail): the name in DNS that leads to this Service's ports. */}}
{{- define "pillarbox.publicName" -}}
{{- dig (index . 1) "hostname" "" (index . 0).Values.service | default (index . 0).Values.hostname -}}
{{- end }}

{{/* All names that need a certificate, with spaces between them. The first is `hostname`. */}}
{{- define "pillarbox.publicNames" -}}
{{- list .Values.hostname (include "pillarbox.publicName" (list . "mx")) (include "pillarbox.publicName" (list . "mail")) | uniq | join " " -}}
{{- end }}

{{/* (list . frontend|mx KEY): not empty unless the values close that listener of these pods. A variable overrides the file. */}}
{{- define "pillarbox.listens" -}}
{{- $ := first . -}}
{{- $own := get $.Values (index . 1) -}}
{{- $closed := include "pillarbox.isClosed" (get (include (printf "pillarbox.%sConfig" (index . 1)) $ | fromYaml) (last .)) -}}
{{- $variable := print "PILLARBOX_" (last . | replace "." "_" | upper) -}}
{{- range concat ($.Values.extraEnv | default list) ($own.extraEnv | default list) -}}
  {{- if eq .name $variable }}{{ $closed = not (or .value .valueFrom) }}{{ end -}}
{{- end -}}
{{- if not $closed }}true{{ end -}}
{{- end }}

{{/* (list . mx|mail|balancer|mx-balancer): the Service's settings as YAML, with its type, its component and its entries of pillarbox.publicPorts. */}}
{{- define "pillarbox.service" -}}
{{- $ := index . 0 -}}
{{- $which := index . 1 -}}
{{- $all := $.Values.service -}}
{{- $s := dict "type" "ClusterIP" -}}
{{- $mx := hasPrefix "mx" $which -}}
{{- if eq $which "balancer" -}}
  {{- $s = set (deepCopy $.Values.proxy) "type" "LoadBalancer" -}}
{{- else if eq $which "mx-balancer" -}}
  {{- $s = omit $.Values.proxy "loadBalancerIP" "externalIPs" "nodePorts" | deepCopy -}}
  {{- $s = mergeOverwrite $s ($.Values.proxy.mx | default dict | deepCopy) (dict "type" "LoadBalancer") -}}
{{- else if not (and $all.single $mx (not (include "pillarbox.hasMx" $))) -}}
  {{- $s = omit $all "mx" "mail" | deepCopy -}}
  {{- range $key, $value := get $all $which | default dict -}}
    {{- if $value }}{{ $_ := mergeOverwrite $s (dict $key $value | deepCopy) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- /* A rehearsal has production's values, and must not take over its addresses or DNS names. */ -}}
{{- if ($.Values.rehearsal).enabled }}{{ $s = dict "type" "ClusterIP" }}{{ end -}}
{{- $whole := or (eq $which "balancer") (and $all.single (eq $which "mail")) -}}
{{- /* During a migration, the addresses that the world knows still lead to the frontends. */ -}}
{{- $separate := and $mx (include "pillarbox.hasMx" $) (or (include "pillarbox.mxOnly" $) $all.single (eq $which "mx-balancer")) -}}
{{- $_ := set $s "component" (empty $separate | ternary "frontend" "mx") -}}
{{- $ports := list -}}
{{- range include "pillarbox.portsOf" (list $ $s.component) | fromYamlArray -}}
  {{- $key := print .name (hasSuffix "balancer" $which | ternary ".proxy_listen" ".listen") -}}
  {{- if and (or $whole (eq .name "acme") (eq (eq .name "smtp") $mx)) (include "pillarbox.listens" (list $ $s.component $key)) -}}
    {{- $ports = append $ports (set . "nodePort" (get ($s.nodePorts | default dict) .name)) -}}
  {{- end -}}
{{- end -}}
{{- toYaml (set $s "ports" $ports) -}}
{{- end }}

{{/* (list . mx|mail|balancer|mx-balancer): that Service, unless all its ports are closed. */}}
{{- define "pillarbox.publicService" -}}
{{- $ := index . 0 -}}
{{- $which := index . 1 -}}
{{- $s := include "pillarbox.service" . | fromYaml -}}
{{- if $s.ports -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "pillarbox.labelledMetadata" (list $ $which $s.labels) | nindent 2 }}
  {{- with $s.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne $s.type "ClusterIP" }}
  type: {{ $s.type }}
  # With Cluster, connections have the address of the node over which they come.
  externalTrafficPolicy: {{ $s.externalTrafficPolicy | default "Local" }}
  {{- end }}
  {{- range $key := list "loadBalancerIP" "loadBalancerClass" "loadBalancerSourceRanges" "externalIPs" "ipFamilyPolicy" "ipFamilies" }}
  {{- with get $s $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "pillarbox.podLabels" (list $ $s.component) | nindent 4 }}
  ports:
    {{- range $s.ports }}
    - name: {{ .name }}
      port: {{ .port }}
      targetPort: {{ hasSuffix "balancer" $which | ternary (print "proxy-" .port) .name }}
      {{- with .nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}

{{/* For NOTES.txt: which name must lead to which Service. */}}
{{- define "pillarbox.addressNotes" -}}
{{- $name := include "pillarbox.name" . -}}
{{- $names := dict -}}
{{- $services := dict -}}
{{- range list "mx" "mail" -}}
  {{- $_ := set $names . (include "pillarbox.publicName" (list $ .)) -}}
  {{- $_ := set $services . (include "pillarbox.service" (list $ .) | fromYaml) -}}
{{- end -}}
{{- $single := and .Values.service.single (not (include "pillarbox.hasMx" .)) -}}
{{- $get := printf "kubectl -n %s get service" .Release.Namespace -}}
{{- if and .Values.proxy.enabled (include "pillarbox.hasMx" .) }}

Publish the address of {{ $name }}-mx-balancer for {{ $names.mx }}, and that of {{ $name }}-balancer for {{ $names.mail }}:

    {{ $get }} {{ $name }}-mx-balancer {{ $name }}-balancer
{{- else if or .Values.proxy.enabled (and $single (ne .Values.service.type "ClusterIP")) }}

Publish the address of this Service for {{ list $names.mail $names.mx | uniq | join " and " }}:

    {{ $get }} {{ $name }}-{{ ternary "balancer" "mail" .Values.proxy.enabled }}
{{- else if or (ne .Values.service.type "LoadBalancer") (get .Values.frontend.config "public.mx") }}
{{- else if or (ne $names.mx $names.mail) (and $services.mx.loadBalancerIP (eq $services.mx.loadBalancerIP $services.mail.loadBalancerIP)) }}

Publish the address of {{ $name }}-mx for {{ $names.mx }}, and that of {{ $name }}-mail for {{ $names.mail }}:

    {{ $get }} {{ $name }}-mx {{ $name }}-mail
{{- else }}

WARNING: {{ $name }}-mx (port 25) and {{ $name }}-mail (users) are two balancers, but `domain dns` prints the one name {{ $names.mx }} for both.
Unless they share an address, either other servers or users cannot connect. Set service.single=true for one address, or service.mx.hostname for a second name.
{{- end }}
{{- if $single }}
{{- range dig "status" "loadBalancer" "ingress" list (lookup "v1" "Service" .Release.Namespace (print $name "-mx")) }}

WARNING: {{ $name }}-mx gives up the address {{ .ip | default .hostname }}. Change the DNS records that point to that address. Until then, other servers keep their mail queued.
{{- end }}
{{- end }}
{{- end }}
