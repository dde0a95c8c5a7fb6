# The values with which render.py makes the base of the chart.
kustomize: true
storage:
  # A requirement would leave the pods Pending in a cluster without zones.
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
service:
  mx: {hostname: mx.example.test}
mx:
  enabled: true
  tlsSecretName: pillarbox-mx-tls
  autoscaling: {enabled: true, cpuPercent: 100, maxReplicas: 64}
relay:
  ownCertificate: true
tls:
  secretName: pillarbox-tls
certificates:
  generate: false
