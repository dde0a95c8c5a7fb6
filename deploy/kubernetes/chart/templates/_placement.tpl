{{/*
How many storage pods there are, and how strictly they are kept apart. A volume binds its pod to a zone or a machine, so both
depend on what is there.
*/}}

{{/* How many pods the storage claims are for: the highest ordinal and one. */}}
{{- define "pillarbox.claimedPods" -}}
{{- $prefix := printf "data-%s-storage-" (include "pillarbox.name" .) -}}
{{- $pods := 0 -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
  {{- if and (regexMatch (printf "^%s[0-9]+$" $prefix) .metadata.name) (not .metadata.deletionTimestamp) -}}
    {{- $pods = max $pods (trimPrefix $prefix .metadata.name | atoi | add1) -}}
  {{- end -}}
{{- end -}}
{{- $pods -}}
{{- end }}

{{/* The storage pods that are not being deleted, as JSON: {"pods": [...]}. */}}
{{- define "pillarbox.liveStoragePods" -}}
{{- $pattern := printf "^%s-storage-[0-9]+$" (include "pillarbox.name" .) -}}
{{- $pods := list -}}
{{- range (lookup "v1" "Pod" .Release.Namespace "").items -}}
  {{- if and (regexMatch $pattern .metadata.name) (not .metadata.deletionTimestamp) }}{{ $pods = append $pods . }}{{ end -}}
{{- end -}}
{{- toJson (dict "pods" $pods) -}}
{{- end }}

{{/*
Without a StatefulSet, the pods that outlived it stay. If there are none, each claim gets its pod, because a shard's majority may
lie in any of them.
*/}}
{{- define "pillarbox.storageReplicas" -}}
{{- $wanted := include "pillarbox.replicas" (list . "StatefulSet" "storage" .Values.storage.replicas) | atoi -}}
{{- if not (lookup "apps/v1" "StatefulSet" .Release.Namespace (print (include "pillarbox.name" .) "-storage")) -}}
  {{- $found := 0 -}}
  {{- range (include "pillarbox.liveStoragePods" . | fromJson).pods -}}
    {{- $found = max $found (regexFind "[0-9]+$" .metadata.name | atoi | add1) -}}
  {{- end -}}
  {{- $wanted = max $wanted ($found | default (include "pillarbox.claimedPods" . | atoi)) -}}
{{- end -}}
{{- $wanted -}}
{{- end }}

{{/* The spec by which the storage pods were placed, as JSON. Empty if there is neither a StatefulSet nor a pod. */}}
{{- define "pillarbox.liveStorageSpec" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print (include "pillarbox.name" .) "-storage") -}}
  {{- toJson .spec.template.spec -}}
{{- else -}}
  {{- with (include "pillarbox.liveStoragePods" . | fromJson).pods }}{{ toJson (first .).spec }}{{ end -}}
{{- end -}}
{{- end }}

{{/* (list . KEY): a rule may get stricter only while the pods show where their volumes are. */}}
{{- define "pillarbox.checkPlaced" -}}
{{- $ := index . 0 -}}
{{- $key := index . 1 -}}
{{- $placed := list -}}
{{- range (include "pillarbox.liveStoragePods" $ | fromJson).pods }}{{ if .spec.nodeName }}{{ $placed = append $placed .metadata.name }}{{ end }}{{ end -}}
{{- range until (max (include "pillarbox.storageReplicas" $) $.Values.storage.replicas | int) -}}
  {{- $pod := printf "%s-storage-%d" (include "pillarbox.name" $) . -}}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (print "data-" $pod) -}}
  {{- if and $claim (ne (dig "status" "phase" "" $claim) "Pending") (not (has $pod $placed)) -}}
    {{- fail (printf "storage.%s=required might prevent a storage pod from being scheduled where its volume is: %s is not scheduled on any machine. Keep the value preferred until all pods are running." $key $pod) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Why a storage pod could not return to its volume if zones were required. Empty: each could. */}}
{{- define "pillarbox.zoneObstacle" -}}
{{- $zoneOf := dict -}}
{{- $counts := dict -}}
{{- $selector := merge (dict) (.Values.storage.nodeSelector | default dict) (.Values.nodeSelector | default dict) -}}
{{- range $node := (lookup "v1" "Node" "" "").items -}}
  {{- $labels := dig "metadata" "labels" dict $node -}}
  {{- $zone := get $labels "topology.kubernetes.io/zone" -}}
  {{- $_ := set $zoneOf $node.metadata.name $zone -}}
  {{- $eligible := ne $zone "" -}}
  {{- range $key, $value := $selector }}{{ $eligible = and $eligible (eq (get $labels $key) $value) }}{{ end -}}
  {{- range dig "spec" "taints" list $node -}}
    {{- $eligible = and $eligible (or (eq .effect "PreferNoSchedule") $.Values.storage.tolerations $.Values.tolerations) -}}
  {{- end -}}
  {{- if $eligible }}{{ $_ := set $counts $zone 0 }}{{ end -}}
{{- end -}}
{{- $obstacle := "" -}}
{{- range (include "pillarbox.liveStoragePods" . | fromJson).pods -}}
  {{- $zone := get $zoneOf (.spec.nodeName | default "") -}}
  {{- if and (not .spec.nodeName) (contains "topology spread" (toJson .status)) -}}
    {{- $obstacle = printf "%s fits no zone" .metadata.name -}}
  {{- end -}}
  {{- if $zone -}}
    {{- $_ := set $counts $zone (get $counts $zone | default 0 | add1) -}}
  {{- else if hasKey $zoneOf (.spec.nodeName | default "") -}}
    {{- $obstacle = printf "%s is on %s, which has no zone" .metadata.name .spec.nodeName -}}
  {{- end -}}
{{- end -}}
{{- range $full, $many := $counts -}}
  {{- range $bare, $few := $counts -}}
    {{- if gt (sub $many $few) 1 }}{{ $obstacle = printf "zone %s has %d storage pods, and zone %s has %d" $full $many $bare $few }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- $obstacle -}}
{{- end }}

{{/* required or preferred. `auto` decides at the first install, and later only ever relaxes. */}}
{{- define "pillarbox.storageByZone" -}}
{{- $wanted := .Values.storage.spreadByZone -}}
{{- $live := include "pillarbox.liveStorageSpec" . -}}
{{- $was := "preferred" -}}
{{- range ($live | default "{}" | fromJson).topologySpreadConstraints -}}
  {{- if and (eq .topologyKey "topology.kubernetes.io/zone") (eq .whenUnsatisfiable "DoNotSchedule") }}{{ $was = "required" }}{{ end -}}
{{- end -}}
{{- if and $live (eq $wanted "required") (ne $was "required") -}}
  {{- include "pillarbox.checkPlaced" (list . "spreadByZone") -}}
  {{- with include "pillarbox.zoneObstacle" . -}}
    {{- fail (printf "storage.spreadByZone=required would prevent a storage pod from being scheduled where its volume is: %s. Keep the value preferred, or first move that pod by following the steps for a lost volume." .) -}}
  {{- end -}}
{{- end -}}
{{- if ne $wanted "auto" -}}
  {{- $wanted -}}
{{- else if $live -}}
  {{- if and (eq $was "required") (not (include "pillarbox.zoneObstacle" .)) }}required{{ else }}preferred{{ end -}}
{{- else if ne (include "pillarbox.claimedPods" .) "0" -}}
  preferred
{{- else -}}
  {{- $nodes := (lookup "v1" "Node" "" "").items -}}
  {{- $zoned := not $nodes -}}
  {{- range $nodes }}{{ if dig "metadata" "labels" "topology.kubernetes.io/zone" "" . }}{{ $zoned = true }}{{ end }}{{ end -}}
  {{- ternary "required" "preferred" $zoned -}}
{{- end -}}
{{- end }}

{{/* required or preferred. */}}
{{- define "pillarbox.storageByHost" -}}
{{- $live := include "pillarbox.liveStorageSpec" . | default "{}" | fromJson -}}
{{- if and $live (eq .Values.storage.spreadByHost "required") (not (dig "affinity" "podAntiAffinity" "requiredDuringSchedulingIgnoredDuringExecution" "" $live)) -}}
  {{- include "pillarbox.checkPlaced" (list . "spreadByHost") -}}
  {{- $podOn := dict -}}
  {{- range $pod := (include "pillarbox.liveStoragePods" . | fromJson).pods -}}
    {{- with $pod.spec.nodeName -}}
      {{- if hasKey $podOn . -}}
        {{- fail (printf "storage.spreadByHost=required would prevent a storage pod from being scheduled where its volume is: %s and %s are both on %s. Keep the value preferred, or first move one of them by following the steps for a lost volume." (get $podOn .) $pod.metadata.name .) -}}
      {{- end -}}
      {{- $_ := set $podOn . $pod.metadata.name -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- .Values.storage.spreadByHost -}}
{{- end }}
