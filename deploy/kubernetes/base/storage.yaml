# Rendered from the chart by deploy/kubernetes/render.py.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pillarbox-storage
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  replicas: 3
  serviceName: pillarbox-storage
  # No node is ready before a majority runs. So Kubernetes must not wait for one before it starts the next.
  podManagementPolicy: Parallel
  # Before the next one is stopped, the last has taken its shards back (ten seconds).
  minReadySeconds: 15
  # Without `rollingUpdate`, the pods that a halted rollout has not reached are made anew as they were, but for the last of them.
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/component: storage
      app.kubernetes.io/name: pillarbox
  template:
    metadata:
      labels:
        app.kubernetes.io/component: storage
        app.kubernetes.io/name: pillarbox
        pillarbox/storage: pillarbox-storage
    spec:
      serviceAccountName: pillarbox-storage-scale
      # A pod that is scaled away drains first, and one that a majority needs serves on. Any other stops within seconds.
      terminationGracePeriodSeconds: 21600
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
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: storage
                  app.kubernetes.io/name: pillarbox
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: storage
                    app.kubernetes.io/name: pillarbox
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: storage
              app.kubernetes.io/name: pillarbox
      containers:
        - name: storage
          image: pillarbox
          args: [storage, --config, /etc/pillarbox/pillarbox.yaml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The peer address is the node's name in the node table: it stays the same wherever the pod runs.
            - name: PILLARBOX_CLUSTER_PEER_ADDRESS
              value: tcp://$(POD_NAME).$(STORAGE_NAME):2102
            - name: PILLARBOX_CLUSTER_RPC_ADDRESS
              value: tcp://$(POD_NAME).$(STORAGE_NAME):2100
            - name: PILLARBOX_CLUSTER_EVENTS_ADDRESS
              value: tcp://$(POD_NAME).$(STORAGE_NAME):2101
            # The CAs are variables, so that they do not depend on an overlay's copy of the configuration.
            - name: PILLARBOX_CLUSTER_OPERATOR_CA
              value: /etc/pillarbox/cluster/operator-ca.crt
            # The program puts this into the addresses that name it, so that they follow a namePrefix.
            - name: STORAGE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['pillarbox/storage']
            # An overlay may have a copy of the configuration that says `wait`, and nothing here would add its nodes.
            - name: PILLARBOX_CLUSTER_START
              value: auto
            - name: PILLARBOX_CLUSTER_STATEFULSET
              value: $(STORAGE_NAME)
            - name: PILLARBOX_CLUSTER_HOST
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: PILLARBOX_CLUSTER_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            # A pod that is made anew during a rollout gets the new revision, so the node keeps the file that it last served with.
            - name: PILLARBOX_FALLBACK_DIR
              value: /var/lib/pillarbox
            - name: PILLARBOX_CLUSTER_ZONE_FROM_NODE
              value: "true"
            - name: PILLARBOX_CLUSTER_WATCH_PODS
              value: "true"
            - name: PILLARBOX_CLUSTER_MX_CA
              value: /etc/pillarbox/cluster/mx-ca.crt
            - name: PILLARBOX_CLUSTER_RELAY_CA
              value: /etc/pillarbox/cluster/relay-ca.crt
          ports:
            - name: rpc
              containerPort: 2100
            - name: events
              containerPort: 2101
            - name: peer
              containerPort: 2102
            - name: admin
              containerPort: 2081
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/pillarbox, prestop, --config, /etc/pillarbox/pillarbox.yaml]
          # /healthz answers before the store is opened, so replaying a long log does not count as a slow start.
          startupProbe:
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 2
            failureThreshold: 300
            terminationGracePeriodSeconds: 60
          # Ready means that the next node may stop. A node that is not ready needs no restart.
          readinessProbe:
            httpGet:
              path: /readyz
              port: admin
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # The process answers. This needs no majority, since a partition must not restart the nodes that it cut off.
          livenessProbe:
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: "1"
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/pillarbox
            - name: config
              mountPath: /etc/pillarbox/pillarbox.yaml
              subPath: pillarbox.yaml
              readOnly: true
            - name: cluster
              mountPath: /etc/pillarbox/cluster
              readOnly: true
            - name: service-account
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: pillarbox-storage
        - name: cluster
          projected:
            defaultMode: 288 # 0440: the group is fsGroup
            sources:
              - secret:
                  name: pillarbox-node
              - secret:
                  name: pillarbox-operator
                  items:
                    - key: operator-ca.crt
                      path: operator-ca.crt
              - secret:
                  name: pillarbox-mx
                  items:
                    - key: mx-ca.crt
                      path: mx-ca.crt
              - secret:
                  name: pillarbox-relay
                  items:
                    - key: relay-ca.crt
                      path: relay-ca.crt
        # Only the node gets the token, and no container that is added to the pod.
        - name: service-account
          projected:
            defaultMode: 288 # 0440: the group is fsGroup
            sources:
              - serviceAccountToken:
                  path: token
              - configMap:
                  name: kube-root-ca.crt
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef:
                        fieldPath: metadata.namespace
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 100Gi
