{{/*
The settings that every pod takes (deploy/docs/KUBERNETES-PLATFORM.md). A template renders its objects without them, and
passes the text through pillarbox.withSettings. Helpers whose comment says "Changes" work on their argument and print nothing.
*/}}

{{/* (list . COMPONENT TEXT): the objects of TEXT with the component's settings. One that they do not change keeps its comments. */}}
{{- define "pillarbox.withSettings" -}}
{{- $ := index . 0 -}}
{{- $component := index . 1 -}}
{{- $texts := list -}}
{{- range $text := regexSplit "(?m)^---$" (index . 2) -1 -}}
  {{- $doc := fromYaml $text -}}
  {{- with $doc.Error }}{{ fail (printf "%s: %s" $component .) }}{{ end -}}
  {{- $before := toYaml $doc -}}
  {{- $kind := $doc.kind | default "" -}}
  {{- if has $kind (list "Deployment" "StatefulSet" "Job") -}}
    {{- include "pillarbox.changePod" (list $ $component $doc.spec.template) -}}
  {{- else if eq $kind "CronJob" -}}
    {{- include "pillarbox.changePod" (list $ $component $doc.spec.jobTemplate.spec.template) -}}
  {{- else if and $doc (has $kind (list "Pod" "")) -}}
    {{- include "pillarbox.changePod" (list $ $component $doc) -}}
  {{- else if eq $kind "NetworkPolicy" -}}
    {{- include "pillarbox.changePolicy" (list $ $doc.spec) -}}
  {{- end -}}
  {{- if and $doc (or (ne $kind "NetworkPolicy") (dig "enabled" true ($.Values.networkPolicy | default dict))) -}}
    {{- $texts = append $texts (eq (toYaml $doc) $before | ternary (trim $text) (toYaml $doc)) -}}
  {{- end -}}
{{- end -}}
{{- join "\n---\n" $texts -}}
{{- end }}

{{/* (list INTO FROM). Changes INTO: maps are merged, lists are joined, and null removes a key. */}}
{{- define "pillarbox.merge" -}}
{{- $into := index . 0 -}}
{{- range $key, $value := index . 1 -}}
  {{- $old := get $into $key -}}
  {{- if kindIs "invalid" $value -}}
    {{- $_ := unset $into $key -}}
  {{- else if kindIs "map" $value -}}
    {{- $_ := set $into $key ($old | default dict) -}}
    {{- include "pillarbox.merge" (list (get $into $key) $value) -}}
  {{- else if kindIs "slice" $value -}}
    {{- $_ := set $into $key (concat ($old | default list) (deepCopy $value) | uniq) -}}
  {{- else -}}
    {{- $_ := set $into $key $value -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* (list INTO FIELD ENTRIES KEY). Changes the list FIELD: an entry replaces the one with the same KEY, or is added. */}}
{{- define "pillarbox.putEntries" -}}
{{- $into := index . 0 -}}
{{- $field := index . 1 -}}
{{- $key := index . 3 -}}
{{- range $entry := index . 2 -}}
  {{- $others := list -}}
  {{- $found := false -}}
  {{- range get $into $field | default list -}}
    {{- $same := eq (get . $key) (get $entry $key) -}}
    {{- $others = append $others (ternary $entry . $same) -}}
    {{- $found = or $found $same -}}
  {{- end -}}
  {{- $_ := set $into $field ($found | ternary $others (append $others $entry)) -}}
{{- end -}}
{{- end }}

{{/* (list . COMPONENT TEMPLATE). Changes a pod's template by the top-level settings, and then by the component's. */}}
{{- define "pillarbox.changePod" -}}
{{- $ := index . 0 -}}
{{- $component := index . 1 -}}
{{- $pod := index . 2 -}}
{{- $top := omit $.Values "podSecurityContext" -}}
{{- $own := get $.Values $component | default dict -}}
{{- if eq $component "restore" -}}
  {{- $own = merge (dict) (deepCopy $own) (pick $.Values.backup "affinity" "nodeSelector" "podSecurityContext" | deepCopy) -}}
{{- end -}}
{{- /* Helm removes a default that is set to null. Values without valuesVersion never had these defaults. */ -}}
{{- $ids := dict "runAsUser" nil "runAsGroup" nil "fsGroup" nil -}}
{{- $context := ternary (deepCopy $ids) dict (hasKey $.Values "valuesVersion") -}}
{{- range $key, $value := $.Values.podSecurityContext }}{{ $_ := set $context $key $value }}{{ end -}}
{{- $_ := set $top "podSecurityContext" $context -}}
{{- if and (hasKey $own "podSecurityContext") (kindIs "invalid" $own.podSecurityContext) -}}
  {{- $own = set (omit $own "") "podSecurityContext" $ids -}}
{{- end -}}
{{- /* A Job ends when its containers have, so one that runs beside every pod has to be a sidecar there. */ -}}
{{- if and $top.extraContainers (has ($pod.spec.restartPolicy | default "") (list "Never" "OnFailure")) -}}
  {{- $sidecars := $top.extraInitContainers | default list -}}
  {{- range $top.extraContainers }}{{ $sidecars = append $sidecars (set (deepCopy .) "restartPolicy" "Always") }}{{ end -}}
  {{- $top = set (omit $top "extraContainers") "extraInitContainers" $sidecars -}}
{{- end -}}
{{- if $own.affinity }}{{ $top = omit $top "affinity" }}{{ end -}}
{{- $ours := concat ($pod.spec.initContainers | default list) $pod.spec.containers -}}
{{- range $settings := list (dict "podLabels" $.Values.commonLabels) $top $own -}}
  {{- include "pillarbox.applySettings" (list $pod $ours $settings) -}}
{{- end -}}
{{- include "pillarbox.checkPod" (list $component $pod.spec) -}}
{{- end }}

{{/* (list TEMPLATE CONTAINERS SETTINGS). Changes the template. CONTAINERS are the chart's, and the last is the main one. */}}
{{- define "pillarbox.applySettings" -}}
{{- $pod := index . 0 -}}
{{- $main := last (index . 1) -}}
{{- $s := index . 2 -}}
{{- $fields := pick $s "priorityClassName" "runtimeClassName" "schedulerName" "nodeSelector" "tolerations" "affinity" "dnsConfig" "hostAliases" -}}
{{- $_ := set $fields "securityContext" $s.podSecurityContext -}}
{{- $_ := set $fields "initContainers" $s.extraInitContainers -}}
{{- $_ := set $fields "containers" $s.extraContainers -}}
{{- $_ := set $fields "volumes" $s.extraVolumes -}}
{{- $changes := list (list $pod.spec $fields) (list $pod.metadata (dict "labels" $s.podLabels "annotations" $s.podAnnotations)) -}}
{{- $changes = append $changes (list $main (dict "envFrom" $s.extraEnvFrom "volumeMounts" $s.extraVolumeMounts)) -}}
{{- range index . 1 }}{{ $changes = append $changes (list . (dict "securityContext" $s.securityContext)) }}{{ end -}}
{{- range $change := $changes -}}
  {{- range $key, $value := last $change -}}
    {{- if $value }}{{ include "pillarbox.merge" (list (first $change) (dict $key $value)) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- include "pillarbox.putEntries" (list $main "env" $s.extraEnv "name") -}}
{{- include "pillarbox.putEntries" (list $pod.spec "topologySpreadConstraints" $s.topologySpreadConstraints "topologyKey") -}}
{{- end }}

{{/* (list . SPEC). Changes a NetworkPolicy. The values for egress are for the relays only. */}}
{{- define "pillarbox.changePolicy" -}}
{{- $ := index . 0 -}}
{{- $spec := index . 1 -}}
{{- $values := $.Values.networkPolicy | default dict -}}
{{- with $values.extraIngress }}{{ $_ := set $spec "ingress" (concat $spec.ingress .) }}{{ end -}}
{{- if eq (get $spec.podSelector.matchLabels "app.kubernetes.io/component") "relay" -}}
  {{- $config := $.Values.frontend.config -}}
  {{- $numbers := append ($values.egressPorts | default list) (get $config "relay.port") -}}
  {{- range get $config "relay.smarthost" | toString | splitList "," -}}
    {{- $numbers = append $numbers (regexFind "^(smtps://)?(\\[.*\\]|[^:]*):[0-9]+$" (trim .) | splitList ":" | last) -}}
  {{- end -}}
  {{- $ports := list -}}
  {{- range compact $numbers }}{{ $ports = append $ports (dict "port" (float64 .)) }}{{ end -}}
  {{- range $.Values.relay.resolver.forwarders -}}
    {{- with regexFind "@[0-9]+$" . | trimPrefix "@" -}}
      {{- $ports = concat $ports (list (dict "port" (float64 .)) (dict "port" (float64 .) "protocol" "UDP")) -}}
    {{- end -}}
  {{- end -}}
  {{- include "pillarbox.merge" (list (last $spec.egress) (dict "ports" $ports)) -}}
  {{- $_ := set $spec "egress" (concat $spec.egress ($values.extraEgress | default list)) -}}
{{- end -}}
{{- end }}
