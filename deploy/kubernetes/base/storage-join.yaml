# This Job is never applied: nodes join by themselves, and kustomize leaves out what is marked as local.
# It is here because kustomize fails on an older overlay's patch if the patch's target is gone.
apiVersion: batch/v1
kind: Job
metadata:
  name: pillarbox-storage-join
  annotations:
    config.kubernetes.io/local-config: "true"
spec:
  backoffLimit: 500
  ttlSecondsAfterFinished: 300
  template:
    metadata:
      labels:
        app.kubernetes.io/component: join
        app.kubernetes.io/name: pillarbox
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: node-1
          image: pillarbox
          args:
            - ctl
            - --node
            - tcp://pillarbox-storage-0.pillarbox-storage:2100
            - node
            - add
            - --once
            - tcp://pillarbox-storage-1.pillarbox-storage:2102
          env:
            - name: PILLARBOX_CLUSTER_CERTIFICATE
              value: /etc/pillarbox/cluster/tls.crt
            - name: PILLARBOX_CLUSTER_KEY
              value: /etc/pillarbox/cluster/tls.key
            - name: PILLARBOX_CLUSTER_NODE_CA
              value: /etc/pillarbox/cluster/node-ca.crt
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: cluster
              mountPath: /etc/pillarbox/cluster
              readOnly: true
        - name: node-2
          image: pillarbox
          args:
            - ctl
            - --node
            - tcp://pillarbox-storage-0.pillarbox-storage:2100
            - node
            - add
            - --once
            - tcp://pillarbox-storage-2.pillarbox-storage:2102
          env:
            - name: PILLARBOX_CLUSTER_CERTIFICATE
              value: /etc/pillarbox/cluster/tls.crt
            - name: PILLARBOX_CLUSTER_KEY
              value: /etc/pillarbox/cluster/tls.key
            - name: PILLARBOX_CLUSTER_NODE_CA
              value: /etc/pillarbox/cluster/node-ca.crt
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: cluster
              mountPath: /etc/pillarbox/cluster
              readOnly: true
      volumes:
        - name: cluster
          projected:
            defaultMode: 288 # 0440: the group is fsGroup
            sources:
              - secret:
                  name: pillarbox-frontend
              - secret:
                  name: pillarbox-operator
                  optional: true
