# Rendered from the chart by deploy/kubernetes/render.py.
# They reach storage, name servers and filters: neither the API, nor LMTP, nor other mail servers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pillarbox-mx
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: mx
      app.kubernetes.io/name: pillarbox
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: smtp
    - from:
        - namespaceSelector: {}
      ports:
        - port: admin
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: storage
              app.kubernetes.io/name: pillarbox
      ports:
        - port: 2100
        - port: 2101
    - ports:
        - port: 53
        - port: 53
          protocol: UDP
        - port: 5353
        - port: 5353
          protocol: UDP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pillarbox-mx
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: mx
      app.kubernetes.io/name: pillarbox
---
# MX frontends take mail from other servers. They have no key that gives stored mail.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pillarbox-mx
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
      app.kubernetes.io/component: mx
      app.kubernetes.io/name: pillarbox
  template:
    metadata:
      labels:
        app.kubernetes.io/component: mx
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
                    app.kubernetes.io/component: mx
                    app.kubernetes.io/name: pillarbox
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: mx
              app.kubernetes.io/name: pillarbox
      containers:
        - name: mx
          image: pillarbox
          args: [mx, --config, /etc/pillarbox/pillarbox.yaml]
          env:
            - name: MAIL_HOSTNAME
              valueFrom:
                configMapKeyRef:
                  name: pillarbox-settings
                  key: MAIL_HOSTNAME
            - name: MX_HOSTNAME
              valueFrom:
                configMapKeyRef:
                  name: pillarbox-settings
                  key: MX_HOSTNAME
            # The program puts this into the addresses that name it, so that they follow a namePrefix.
            - name: STORAGE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['pillarbox/storage']
            - name: PILLARBOX_ACME_CA_FILE
              value: ""
            - name: PILLARBOX_ACME_HOSTS
              value: ""
            - name: PILLARBOX_HOSTNAME
              value: "$(MX_HOSTNAME)"
            - name: PILLARBOX_SMTP_AUTHSERV_ID
              value: "$(MAIL_HOSTNAME)"
            - name: PILLARBOX_SMTP_LISTEN
              value: "*:2525"
            - name: PILLARBOX_TLS_CERTIFICATE
              value: "/etc/pillarbox/tls/tls.crt"
            - name: PILLARBOX_TLS_DIRECTORY
              value: ""
            - name: PILLARBOX_TLS_KEY
              value: "/etc/pillarbox/tls/tls.key"
            - name: PILLARBOX_TLS_MORE
              value: ""
            - name: PILLARBOX_PUBLIC_MX
              value: $(MX_HOSTNAME)
            - name: PILLARBOX_CLUSTER_MX_HOSTS
              value: $(MX_HOSTNAME)
          ports:
            - name: admin
              containerPort: 2080
            - name: smtp
              containerPort: 2525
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
            - name: spool
              mountPath: /var/tmp
            - name: tls
              mountPath: /etc/pillarbox/tls
              readOnly: true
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
            secretName: pillarbox-mx
            defaultMode: 288 # 0440: the group is fsGroup
        - name: tls
          secret:
            secretName: "pillarbox-mx-tls"
            defaultMode: 288 # 0440: the group is fsGroup
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: pillarbox-mx-autoscaler
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: pillarbox-mx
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
