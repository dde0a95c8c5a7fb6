{{- $name := include "pillarbox.name" . -}}
# A node asks how many pods its StatefulSet has: before it founds a cluster, and when it is stopped.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "pillarbox.metadata" (list . "storage-scale") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "pillarbox.metadata" (list . "storage-scale") | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    {{- if .Values.kustomize }}
    # Without resourceNames, in which kustomize would take the name for that of the ConfigMap.
    {{- else }}
    resourceNames: [{{ $name }}-storage]
    {{- end }}
    verbs: [get]
  {{- if include "pillarbox.readsPods" . }}
  # Whether a silent relay's pod is dead.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "pillarbox.metadata" (list . "storage-scale") | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-storage-scale
subjects:
  - kind: ServiceAccount
    name: {{ $name }}-storage-scale
