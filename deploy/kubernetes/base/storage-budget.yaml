# Rendered from the chart by deploy/kubernetes/render.py.
# One at a time, however many nodes there are, so that every shard keeps its majority. A node that is not ready counts as gone.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pillarbox-storage
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: storage
      app.kubernetes.io/name: pillarbox
