# Rendered from the chart by deploy/kubernetes/render.py.
# A node reads the zone of its machine.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "pillarbox-zones"
  labels:
    app.kubernetes.io/name: pillarbox
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "pillarbox-zones"
  labels:
    app.kubernetes.io/name: pillarbox
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "pillarbox-zones"
subjects:
  - kind: ServiceAccount
    name: pillarbox-storage-scale
