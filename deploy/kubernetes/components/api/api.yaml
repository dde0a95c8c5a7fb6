# Rendered from the chart by deploy/kubernetes/render.py.
# Every request needs a token, so any pod may ask. An Ingress controller on a host's network is no pod.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pillarbox-api
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: api
      app.kubernetes.io/name: pillarbox
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: api
    - from:
        - namespaceSelector: {}
      ports:
        - port: admin
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pillarbox-api
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: api
      app.kubernetes.io/name: pillarbox
---
# Plain HTTP, for the Ingress and for a billing system within the cluster.
apiVersion: v1
kind: Service
metadata:
  name: pillarbox-api
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  selector:
    app.kubernetes.io/component: api
    app.kubernetes.io/name: pillarbox
  ports:
    - name: api
      port: 80
      targetPort: api
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pillarbox-api
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: api
      app.kubernetes.io/name: pillarbox
  template:
    metadata:
      labels:
        app.kubernetes.io/component: api
        app.kubernetes.io/name: pillarbox
        pillarbox/storage: pillarbox-storage
    spec:
      # 5 s below, frontend.drain_timeout (25 s), and some.
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      # The environment is configuration (PILLARBOX_*); addresses of Services do not belong there.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: api
                    app.kubernetes.io/name: pillarbox
      containers:
        - name: api
          image: pillarbox
          args: [api, --config, /etc/pillarbox/pillarbox.yaml]
          env:
            # The program puts this into the addresses that name it, so that they follow a namePrefix.
            - name: STORAGE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['pillarbox/storage']
            - name: MX_HOSTNAME
              valueFrom:
                configMapKeyRef:
                  name: pillarbox-settings
                  key: MX_HOSTNAME
            - name: PILLARBOX_PUBLIC_MX
              value: $(MX_HOSTNAME)
            - name: PILLARBOX_CLUSTER_MX_HOSTS
              value: $(MX_HOSTNAME)
          ports:
            - name: api
              containerPort: 2088
            - name: admin
              containerPort: 2080
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 256Mi
          startupProbe:
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 1
            failureThreshold: 60
          # A storage node answers. Fails while the process drains.
          readinessProbe:
            httpGet:
              path: /readyz?exclude=majority
              port: admin
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # The process answers, whether storage does or not.
          livenessProbe:
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: config
              mountPath: /etc/pillarbox/pillarbox.yaml
              subPath: pillarbox.yaml
              readOnly: true
            - name: cluster
              mountPath: /etc/pillarbox/cluster
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: pillarbox-frontend
        - name: cluster
          secret:
            secretName: pillarbox-api
            defaultMode: 288 # 0440: the group is fsGroup
