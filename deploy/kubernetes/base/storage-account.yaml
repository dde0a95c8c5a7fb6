# Rendered from the chart by deploy/kubernetes/render.py.
# A node asks how many pods its StatefulSet has: before it founds a cluster, and when it is stopped.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pillarbox-storage-scale
  labels:
    app.kubernetes.io/name: pillarbox
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pillarbox-storage-scale
  labels:
    app.kubernetes.io/name: pillarbox
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    # Without resourceNames, in which kustomize would take the name for that of the ConfigMap.
    verbs: [get]
  # Whether a silent relay's pod is dead.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pillarbox-storage-scale
  labels:
    app.kubernetes.io/name: pillarbox
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: pillarbox-storage-scale
subjects:
  - kind: ServiceAccount
    name: pillarbox-storage-scale
