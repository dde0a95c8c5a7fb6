# Rendered from the chart by deploy/kubernetes/render.py.
# Names for the pods. Nodes must reach each other before they are ready, and while they drain.
apiVersion: v1
kind: Service
metadata:
  name: pillarbox-storage
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: storage
    app.kubernetes.io/name: pillarbox
  ports:
    - name: rpc
      port: 2100
      targetPort: rpc
    - name: events
      port: 2101
      targetPort: events
    - name: peer
      port: 2102
      targetPort: peer
