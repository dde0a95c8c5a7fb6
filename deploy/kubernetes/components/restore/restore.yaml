# Rendered from the chart by deploy/kubernetes/render.py.
apiVersion: batch/v1
kind: Job
metadata:
  name: pillarbox-restore-5b21bc
  labels:
    app.kubernetes.io/name: pillarbox
    app.kubernetes.io/component: restore
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        app.kubernetes.io/component: restore
        app.kubernetes.io/name: pillarbox
        pillarbox/storage: pillarbox-storage
    spec:
      restartPolicy: Never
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
      containers:
        - name: restore
          image: pillarbox
          args:
            - ctl
            - --node
            - tcp://$(STORAGE_NAME)-0.$(STORAGE_NAME):2100,tcp://$(STORAGE_NAME)-1.$(STORAGE_NAME):2100,tcp://$(STORAGE_NAME)-2.$(STORAGE_NAME):2100
            - restore
            # A Job with another chain or time takes the place of one that has not ended.
            - --afresh
            - --nodes
            - "3"
            - --from
            - /backup
          env:
            # The program puts this into the addresses that name it, so that they follow a namePrefix.
            - name: STORAGE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['pillarbox/storage']
            - name: PILLARBOX_CLUSTER_CERTIFICATE
              value: /etc/pillarbox/cluster/tls.crt
            - name: PILLARBOX_CLUSTER_KEY
              value: /etc/pillarbox/cluster/tls.key
            - name: PILLARBOX_CLUSTER_NODE_CA
              value: /etc/pillarbox/cluster/node-ca.crt
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: 250m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: backup
              mountPath: /backup
              readOnly: true
            - name: cluster
              mountPath: /etc/pillarbox/cluster
              readOnly: true
      volumes:
        - name: backup
          persistentVolumeClaim:
            claimName: pillarbox-backup
        - name: cluster
          secret:
            secretName: pillarbox-operator
            defaultMode: 288 # 0440: the group is fsGroup
