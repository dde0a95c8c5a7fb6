{{- if (.Values.rbac).readNodes -}}
{{- $name := include "pillarbox.name" . -}}
{{- $global := printf "%s%s-zones" (ternary "" (print .Release.Namespace ".") .Values.kustomize) $name -}}
# A node reads the zone of its machine.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $global | quote }}
  labels:
    {{- (include "pillarbox.metadata" (list . "zones") | fromYaml).labels | toYaml | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $global | quote }}
  labels:
    {{- (include "pillarbox.metadata" (list . "zones") | fromYaml).labels | toYaml | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $global | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}-storage-scale
    {{- if not .Values.kustomize }}
    namespace: {{ .Release.Namespace | quote }}
    {{- end }}
{{- end }}
