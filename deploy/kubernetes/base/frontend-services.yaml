# Rendered from the chart by deploy/kubernetes/render.py.
# Mail from other servers.
apiVersion: v1
kind: Service
metadata:
  name: pillarbox-mx
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  selector:
    app.kubernetes.io/component: mx
    app.kubernetes.io/name: pillarbox
  ports:
    - name: smtp
      port: 25
      targetPort: smtp
---
# Users' programs.
apiVersion: v1
kind: Service
metadata:
  name: pillarbox-mail
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  selector:
    app.kubernetes.io/component: frontend
    app.kubernetes.io/name: pillarbox
  ports:
    - name: submission
      port: 587
      targetPort: submission
    - name: submissions
      port: 465
      targetPort: submissions
    - name: imap
      port: 143
      targetPort: imap
    - name: imaps
      port: 993
      targetPort: imaps
    - name: pop3
      port: 110
      targetPort: pop3
    - name: pop3s
      port: 995
      targetPort: pop3s
    - name: managesieve
      port: 4190
      targetPort: managesieve
---
# For a trusted mail server within the cluster. Never reachable from outside.
apiVersion: v1
kind: Service
metadata:
  name: pillarbox-lmtp
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  selector:
    app.kubernetes.io/component: frontend
    app.kubernetes.io/name: pillarbox
  ports:
    - name: lmtp
      port: 24
      targetPort: lmtp
