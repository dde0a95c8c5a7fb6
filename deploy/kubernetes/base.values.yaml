# The values with which render.py makes the base of the chart.
kustomize: true
storage:
  spreadByHost: preferred
  spreadByZone: preferred
  resources: {requests: {cpu: "1"}}
frontend:
  resources: {requests: {cpu: "1"}}
  autoscaling:
    cpuPercent: 100
    # The autoscaler would cut an overlay's `replicas` down to this.
    maxReplicas: 64
api:
  enabled: false
lmtp:
  # The pods' network is most likely one of these. The NetworkPolicy admits only labelled pods.
  networks: [10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, 240.0.0.0/4, fc00::/7]
tls:
  secretName: pillarbox-tls
certificates:
  generate: false
