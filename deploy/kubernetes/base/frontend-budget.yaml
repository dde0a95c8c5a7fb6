# Rendered from the chart by deploy/kubernetes/render.py.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pillarbox-frontend
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: frontend
      app.kubernetes.io/name: pillarbox
