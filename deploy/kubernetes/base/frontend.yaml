# Rendered from the chart by deploy/kubernetes/render.py.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pillarbox-frontend
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  # It stays beside the autoscaler: an apply that drops this field sets it to 1.
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: frontend
      app.kubernetes.io/name: pillarbox
  template:
    metadata:
      labels:
        app.kubernetes.io/component: frontend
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
                    app.kubernetes.io/component: frontend
                    app.kubernetes.io/name: pillarbox
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: frontend
              app.kubernetes.io/name: pillarbox
      containers:
        - name: frontend
          image: pillarbox
          args: [frontend, --config, /etc/pillarbox/pillarbox.yaml]
          env:
            # Only the relays send.
            - name: PILLARBOX_RELAY_ENABLED
              value: "false"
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
            - name: smtp
              containerPort: 2525
            - name: submission
              containerPort: 2587
            - name: submissions
              containerPort: 2465
            - name: lmtp
              containerPort: 2424
            - name: pop3
              containerPort: 2110
            - name: pop3s
              containerPort: 2995
            - name: imap
              containerPort: 2143
            - name: imaps
              containerPort: 2993
            - name: managesieve
              containerPort: 2419
            - name: admin
              containerPort: 2080
          lifecycle:
            preStop:
              # The listeners close at SIGTERM. By then no Service may lead here any more.
              sleep:
                seconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 512Mi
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
            - name: tls
              mountPath: /etc/pillarbox/tls
              readOnly: true
            - name: login-key
              mountPath: /etc/pillarbox/login
              readOnly: true
            - name: spool
              mountPath: /var/tmp
      volumes:
        # Large mail waits here while it is checked: smtp.spool_dir, up to smtp.spool_size (4 GiB).
        - name: spool
          emptyDir:
            sizeLimit: 5Gi
        - name: config
          configMap:
            name: pillarbox-frontend
        - name: cluster
          secret:
            secretName: pillarbox-frontend
            defaultMode: 288 # 0440: the group is fsGroup
        - name: tls
          secret:
            secretName: pillarbox-tls
            # Frontends that order certificates by ACME start without it.
            optional: true
            defaultMode: 288 # 0440: the group is fsGroup
        - name: login-key
          secret:
            secretName: pillarbox-login-key
            optional: true
            defaultMode: 288 # 0440: the group is fsGroup
