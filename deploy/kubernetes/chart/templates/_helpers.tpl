{{/* What the names of all objects begin with. A CronJob's name may have 52 characters. */}}
{{- define "pillarbox.name" -}}
{{- $release := ternary .Release.Name (printf "%s-pillarbox" .Release.Name) (contains "pillarbox" .Release.Name) -}}
{{- $name := .Values.fullnameOverride | default $release -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) -}}
  {{- fail (printf "A Service's name cannot begin with %q: set fullnameOverride." $name) -}}
{{- end -}}
{{- if gt (len $name) 40 }}{{ trunc 31 $name }}-{{ sha256sum $name | trunc 8 }}{{ else }}{{ $name }}{{ end -}}
{{- end }}

{{/* The labels of all objects of a release. They are in selectors, which cannot be changed. */}}
{{- define "pillarbox.labels" -}}
app.kubernetes.io/name: pillarbox
{{- if not .Values.kustomize }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}
{{- end }}

{{/* (list . COMPONENT): the labels of a component's pods. */}}
{{- define "pillarbox.podLabels" -}}
app.kubernetes.io/component: {{ index . 1 }}
{{ include "pillarbox.labels" (index . 0) }}
{{- end }}

{{/* (list . SUFFIX): the metadata of the object NAME-SUFFIX. */}}
{{- define "pillarbox.metadata" -}}
{{- include "pillarbox.labelledMetadata" (list (index . 0) (index . 1) dict) -}}
{{- end }}

{{/* (list . SUFFIX LABELS): the same with further labels. It ends inside labels. */}}
{{- define "pillarbox.labelledMetadata" -}}
{{- $ := index . 0 -}}
name: {{ include "pillarbox.name" $ }}-{{ index . 1 }}
{{- if not $.Values.kustomize }}
namespace: {{ $.Release.Namespace | quote }}
{{- end }}
labels:
  {{- include "pillarbox.labels" $ | nindent 2 }}
  {{- with merge (dict) (index . 2 | default dict) ($.Values.commonLabels | default dict) }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{/* The storage Service in addresses. kustomize can rename a whole value only, so there it is a variable. */}}
{{- define "pillarbox.storageName" -}}
{{- if .Values.kustomize }}$(STORAGE_NAME){{ else }}{{ include "pillarbox.name" . }}-storage{{ end -}}
{{- end }}

{{/* The entry of env for that variable. */}}
{{- define "pillarbox.storageNameEnv" -}}
# The program puts this into the addresses that name it, so that they follow a namePrefix.
- name: STORAGE_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['pillarbox/storage']
{{- end }}

{{/* The addresses of the first three nodes. They tell of the others, so scaling restarts nothing. */}}
{{- define "pillarbox.seeds" -}}
{{- $name := include "pillarbox.storageName" . -}}
{{- range $i := until (min 3 .Values.storage.replicas | int) -}}
{{ if $i }},{{ end }}tcp://{{ $name }}-{{ $i }}.{{ $name }}:2100
{{- end -}}
{{- end }}

{{/* (list . KIND SUFFIX VALUE): a workload's replicas. The live number stays while the value is what it was. */}}
{{- define "pillarbox.replicas" -}}
{{- $ := index . 0 -}}
{{- $value := index . 3 | toString -}}
{{- $live := lookup "apps/v1" (index . 1) $.Release.Namespace (printf "%s-%s" (include "pillarbox.name" $) (index . 2)) -}}
{{- if eq (dig "metadata" "annotations" "pillarbox/replicas" "" $live) $value }}{{ $live.spec.replicas }}{{ else }}{{ $value }}{{ end -}}
{{- end }}

{{/* (list . SUFFIX VALUE): a workload's metadata, which records that value, and the ConfigMaps of the pods that it replaces. */}}
{{- define "pillarbox.workloadMetadata" -}}
{{- include "pillarbox.metadata" . }}
{{- if not (index . 0).Values.kustomize }}
annotations:
  pillarbox/replicas: {{ index . 2 | quote }}
  {{- if ((index . 0).Values.rehearsal).enabled }}
  pillarbox/rehearsal: "true"
  {{- end }}
  {{- with include "pillarbox.liveRevisions" (list (index . 0) (eq (index . 1) "storage" | ternary "StatefulSet" "Deployment") (index . 1)) }}
  pillarbox/earlier-configs: {{ . | quote }}
  {{- end }}
{{- end }}
{{- end }}

{{/* (list . COMPONENT ANNOTATIONS): a pod's metadata. */}}
{{- define "pillarbox.podMetadata" -}}
labels:
  {{- include "pillarbox.podLabels" . | nindent 2 }}
  {{- if (index . 0).Values.kustomize }}
  pillarbox/storage: {{ include "pillarbox.name" (index . 0) }}-storage
  {{- end }}
{{- with index . 2 }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* What the specs of all pods begin with. It ends inside securityContext. */}}
{{- define "pillarbox.pod" -}}
automountServiceAccountToken: false
# The environment is configuration (PILLARBOX_*); addresses of Services do not belong there.
enableServiceLinks: false
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- end }}

{{/* (VALUES of a component): where its pods may run. Use it as `with include`, since it may be empty. */}}
{{- define "pillarbox.nodes" -}}
{{- $set := dict }}
{{- range $key, $value := pick . "nodeSelector" "tolerations" }}{{ if $value }}{{ $_ := set $set $key $value }}{{ end }}{{ end }}
{{- with $set }}{{ toYaml . }}{{ end }}
{{- end }}

{{/* (list . COMPONENT required|preferred) */}}
{{- define "pillarbox.spreadByHost" -}}
affinity:
  podAntiAffinity:
    {{- if eq (index . 2) "required" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            {{- include "pillarbox.podLabels" . | nindent 12 }}
    {{- end }}
    {{- /* With kustomize the preference is always there, so that an overlay only has to remove the requirement. */}}
    {{- if or (ne (index . 2) "required") (first .).Values.kustomize }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "pillarbox.podLabels" . | nindent 14 }}
    {{- end }}
{{- end }}

{{/* (list . COMPONENT required|preferred). Where zones are required, a node without one takes no pod. */}}
{{- define "pillarbox.spreadByZone" -}}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    {{- if eq (index . 2) "required" }}
    whenUnsatisfiable: DoNotSchedule
    # A zone whose nodes are all out of service does not count.
    nodeTaintsPolicy: Honor
    {{- else }}
    whenUnsatisfiable: ScheduleAnyway
    {{- end }}
    labelSelector:
      matchLabels:
        {{- include "pillarbox.podLabels" . | nindent 8 }}
{{- end }}

{{/* toJson prints a tag such as 20261226 without an exponent. */}}
{{- define "pillarbox.image" -}}
image: {{ if .Values.kustomize }}pillarbox{{ else }}{{ printf "%s:%s" .Values.image.repository (toJson .Values.image.tag | trimAll "\"") | quote }}{{ end }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}

{{/* (list . resolver|ldap|tools|tests): those resources. An earlier chart's defaults lack them, so these repeat values.yaml. */}}
{{- define "pillarbox.resources" -}}
{{- $ := index . 0 -}}
{{- $which := index . 1 -}}
{{- $given := (eq $which "resolver" | ternary $.Values.relay.resolver (get $.Values $which) | default dict).resources | default dict -}}
{{- $resources := dict -}}
{{- if not (hasKey $.Values "valuesVersion") -}}
  {{- $resources = get (fromYaml `
resolver: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
ldap: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 256Mi}}
tools: {requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 4Gi}}
tests: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 256Mi}}`) $which -}}
{{- end -}}
{{- include "pillarbox.merge" (list $resources $given) -}}
{{- toYaml $resources -}}
{{- end }}

{{- define "pillarbox.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* (list . COMPONENT) */}}
{{- define "pillarbox.budget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "pillarbox.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" . | nindent 6 }}
{{- end }}

{{/* The memory that sizing.md advises for a storage pod whose volume is three quarters full. It is empty if the limit allows that much. */}}
{{- define "pillarbox.storageMemoryAdvice" -}}
{{- $needed := addf 1.5e9 (mulf 0.00075 (include "pillarbox.quantity" .Values.storage.size)) -}}
{{- with ((.Values.storage.resources).limits).memory -}}
  {{- if lt (include "pillarbox.quantity" . | float64) $needed }}{{ divf $needed 0x40000000 | ceil | int }}Gi{{ end -}}
{{- end -}}
{{- end }}
