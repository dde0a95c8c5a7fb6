# Rendered from the chart by deploy/kubernetes/render.py.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: pillarbox-frontend-autoscaler
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: pillarbox-frontend
  minReplicas: 2
  maxReplicas: 64
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: 100
  behavior:
    scaleDown:
      # An overlay's `replicas` may be above minReplicas, and has to hold.
      selectPolicy: Disabled
