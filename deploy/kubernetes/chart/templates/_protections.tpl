{{/*
Which protections a release has. A new release has all of them. A running release gets each one that cannot interrupt its mail.
Templates use these helpers instead of the values. Decisions that need a `lookup` are made once, and cached in .Values.
*/}}

{{/* Not empty if `lookup` reaches a cluster, which it does not with `helm template`. Even an empty list has its kind. */}}
{{- define "pillarbox.seesCluster" -}}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}true{{ end -}}
{{- end }}

{{/* Not empty if `--reuse-values` has brought the defaults of a chart in which the protections were off. */}}
{{- define "pillarbox.hasEarlierDefaults" -}}
{{- if lt (int .Values.valuesVersion) 3 }}true{{ end -}}
{{- end }}

{{- define "pillarbox.confines" -}}
{{- if or (include "pillarbox.hasEarlierDefaults" .) (ne (toString (.Values.confine).enabled) "false") }}true{{ end -}}
{{- end }}

{{- define "pillarbox.readsPods" -}}
{{- if or (include "pillarbox.hasEarlierDefaults" .) (.Values.rbac).readPods }}true{{ end -}}
{{- end }}

{{/* (DEPLOYMENT): not empty if these live frontends serve port 25. */}}
{{- define "pillarbox.servesSmtp" -}}
{{- with (((.spec).template).spec).containers -}}
  {{- range (first .).ports }}{{ if eq (.name | default "") "smtp" }}true{{ end }}{{ end -}}
{{- end -}}
{{- end }}

{{/* The state for mx.enabled=auto. Port 25 of a running release moves only if mx.migrating is set to false during a migration. */}}
{{- define "pillarbox.automaticMxState" -}}
{{- $v := .Values -}}
{{- $name := include "pillarbox.name" . -}}
{{- $frontend := lookup "apps/v1" "Deployment" .Release.Namespace (print $name "-frontend") -}}
{{- $serving := include "pillarbox.servesSmtp" $frontend -}}
{{- if lookup "apps/v1" "Deployment" .Release.Namespace (print $name "-mx") -}}
  {{- if and $serving (ne (toString $v.mx.migrating) "false") }}migrating{{ else }}on{{ end -}}
{{- else if $frontend -}}
  {{- if $serving }}off{{ else }}on{{ end -}}
{{- else if or $v.service.single ($v.rehearsal).enabled (include "pillarbox.liveStorageSpec" .) -}}
  off
{{- else if include "pillarbox.seesCluster" . -}}
  on
{{- else if or (not $v.certificates.generate) (and $v.certManager.enabled $v.proxy.enabled) -}}
  {{- /* Without a cluster, the other values generate new keys in each rendering, so they cannot belong to a running release. */ -}}
  {{- fail "Without access to the cluster, the chart cannot see which pods serve port 25. For a new release, or one that has MX frontends, set mx.enabled=true. If the frontends of a running release serve port 25, set mx.enabled=false to keep it there, and move it later with mx.migrating (KUBERNETES.md)." -}}
{{- else if .Release.IsUpgrade -}}
  off
{{- else -}}
  on
{{- end -}}
{{- end }}

{{/* `on` if only MX frontends serve port 25, `migrating` if the frontends serve it too, and `off` if there are no MX frontends. */}}
{{- define "pillarbox.mxState" -}}
{{- if not (hasKey .Values "cachedMxState") -}}
  {{- $enabled := toString (.Values.mx).enabled -}}
  {{- $state := "on" -}}
  {{- if not (has $enabled (list "true" "auto")) }}{{ $state = "off" -}}
  {{- else if eq (toString .Values.mx.migrating) "true" }}{{ $state = "migrating" -}}
  {{- else if eq $enabled "auto" }}{{ $state = include "pillarbox.automaticMxState" . }}{{ end -}}
  {{- $_ := set .Values "cachedMxState" $state -}}
{{- end -}}
{{- .Values.cachedMxState -}}
{{- end }}

{{/* Not empty if there are MX frontends. */}}
{{- define "pillarbox.hasMx" -}}
{{- if ne (include "pillarbox.mxState" .) "off" }}true{{ end -}}
{{- end }}

{{/* Not empty if only the MX frontends serve port 25. */}}
{{- define "pillarbox.mxOnly" -}}
{{- if eq (include "pillarbox.mxState" .) "on" }}true{{ end -}}
{{- end }}

{{/* The decision for relay.ownCertificate=auto. Running storage pods must not be replaced by pods that wait for a missing Secret. */}}
{{- define "pillarbox.automaticRelayCertificate" -}}
{{- $secret := print (include "pillarbox.name" .) "-relay" -}}
{{- if or .Values.certificates.generate .Values.certManager.enabled -}}
  true
{{- else if not (include "pillarbox.seesCluster" .) -}}
  {{- fail (printf "Without access to the cluster, the chart cannot see whether the Secret %s exists. Create it as KUBERNETES-KUSTOMIZE.md describes, and set relay.ownCertificate=true." $secret) -}}
{{- else if or (lookup "v1" "Secret" .Release.Namespace $secret) (not (include "pillarbox.liveStorageSpec" .)) -}}
  true
{{- end -}}
{{- end }}

{{/* Not empty if the relays have their own certificate. */}}
{{- define "pillarbox.hasRelayCertificate" -}}
{{- if not (hasKey .Values "cachedRelayCertificate") -}}
  {{- $wanted := toString .Values.relay.ownCertificate -}}
  {{- $own := eq $wanted "true" | ternary "true" "" -}}
  {{- if and (not $own) (or (ne $wanted "false") (include "pillarbox.hasEarlierDefaults" .)) -}}
    {{- $own = include "pillarbox.automaticRelayCertificate" . -}}
  {{- end -}}
  {{- $_ := set .Values "cachedRelayCertificate" $own -}}
{{- end -}}
{{- .Values.cachedRelayCertificate -}}
{{- end }}

{{/* For NOTES.txt: the protections that this release lacks, and how it gets them. */}}
{{- define "pillarbox.protectionNotes" -}}
{{- $state := include "pillarbox.mxState" . -}}
{{- if and (eq $state "off") (not (.Values.rehearsal).enabled) }}

WARNING: Port 25 is served by the frontends, which can read all mail. To move it to MX frontends, upgrade with the following options first.
The current address keeps accepting mail. See "Add MX frontends to a running release" in KUBERNETES.md.

    --set mx.enabled=true --set mx.migrating=true --set service.mx.hostname={{ (.Values.service.mx).hostname | default "MX-HOST-NAME" }}
{{- else if eq $state "migrating" }}

The frontends still accept mail from other servers. When the MX pods are Ready and all MX records name {{ include "pillarbox.publicName" (list . "mx") }}, set mx.migrating=false.
{{- end }}
{{- if not (include "pillarbox.hasRelayCertificate" .) }}

WARNING: The relays use the frontends' certificate, which can read all mail.
{{- if not (or .Values.certificates.generate .Values.certManager.enabled) }} Create the Secret {{ include "pillarbox.name" . }}-relay, and upgrade again.{{ end }}
{{- end }}
{{- if include "pillarbox.hasEarlierDefaults" . }}

WARNING: These values contain the defaults of an earlier chart, as after --reuse-values. The chart cannot tell those from your own choices, so it
ignores `false` in confine.enabled, relay.ownCertificate and rbac.readPods.{{ if not (.Values.rbac).readNodes }} rbac.readNodes is off, so storage nodes may not know their zones.{{ end }}
Upgrade with --reset-then-reuse-values, and remove valuesVersion if your own values contain it.
{{- end }}
{{- end }}
