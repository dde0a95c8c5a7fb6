apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pillarbox-relay
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: relay
      app.kubernetes.io/name: pillarbox
