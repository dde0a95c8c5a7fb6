# Names for the pods. Nodes must reach each other before they are ready, and while they drain.
apiVersion: v1
kind: Service
metadata:
  {{- include "pillarbox.metadata" (list . "storage") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "pillarbox.podLabels" (list . "storage") | nindent 4 }}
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
