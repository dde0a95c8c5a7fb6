# Rendered from the chart by deploy/kubernetes/render.py.
# Relays send queued mail. They have the frontends' configuration, and no port for clients.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pillarbox-relay
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  replicas: 2
  # A storage pod learns a new CA when it restarts. The old relays keep sending while the storage pods are replaced.
  minReadySeconds: 45
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: relay
      app.kubernetes.io/name: pillarbox
  template:
    metadata:
      labels:
        app.kubernetes.io/component: relay
        app.kubernetes.io/name: pillarbox
        pillarbox/storage: pillarbox-storage
      annotations:
        kubectl.kubernetes.io/default-container: relay
    spec:
      # frontend.drain_timeout (25 s), and some.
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
                    app.kubernetes.io/component: relay
                    app.kubernetes.io/name: pillarbox
      containers:
        # DANE needs answers that were validated on loopback; the cluster's DNS does not validate.
        - name: resolver
          image: pillarbox
          command: [/usr/sbin/unbound, -d]
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
        - name: relay
          image: pillarbox
          args: [relay, --config, /etc/pillarbox/pillarbox.yaml]
          env:
            - name: PILLARBOX_DNS_SERVERS
              value: 127.0.0.1:5353
            # A smarthost may be a Service, whose name only the cluster's DNS knows.
            - name: PILLARBOX_DNS_SMARTHOSTS_BY_SYSTEM
              value: "true"
            # The program puts this into the addresses that name it, so that they follow a namePrefix.
            - name: STORAGE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['pillarbox/storage']
            # Storage nodes ask about this pod when its relay falls silent, if rbac.readPods lets them.
            - name: PILLARBOX_RELAY_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: PILLARBOX_RELAY_POD_UID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.uid
            - name: PILLARBOX_RELAY_POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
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
            - name: admin
              containerPort: 2080
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 256Mi
          startupProbe:
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 1
            failureThreshold: 60
          # A storage node answers and knows the leaders. Fails while the process drains.
          readinessProbe:
            httpGet:
              path: /readyz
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
            - name: spool
              mountPath: /var/tmp
      volumes:
        - name: config
          configMap:
            name: pillarbox-frontend
        - name: cluster
          secret:
            secretName: pillarbox-relay
            defaultMode: 288 # 0440: the group is fsGroup
        # A restarted container finds the lock files of its predecessor here, and sends that one's mail at once.
        - name: spool
          emptyDir:
            sizeLimit: 5Gi
