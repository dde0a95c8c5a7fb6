# Rendered from the chart by deploy/kubernetes/render.py.
apiVersion: batch/v1
kind: Job
metadata:
  name: pillarbox-restore-7872c0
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
        # With this label the pod meets its own affinity while there is no pod 0.
        apps.kubernetes.io/pod-index: "0"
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
      # Only one host can mount the volume of pod 0, so the Job runs where that pod waits.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: pillarbox
                  apps.kubernetes.io/pod-index: "0"
      containers:
        - name: restore
          image: pillarbox
          args:
            - ctl
            - --config
            - /etc/pillarbox/pillarbox.yaml
            - restore
            - --from
            - /backup
          env:
            # The program puts this into the addresses that name it, so that they follow a namePrefix.
            - name: STORAGE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['pillarbox/storage']
            # The command then refuses if a seed has a cluster.
            - name: PILLARBOX_CLUSTER_START
              value: restore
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
            - name: data
              mountPath: /var/lib/pillarbox
            - name: backup
              mountPath: /backup
              readOnly: true
            - name: config
              mountPath: /etc/pillarbox/pillarbox.yaml
              subPath: pillarbox.yaml
              readOnly: true
            - name: cluster
              mountPath: /etc/pillarbox/cluster
              readOnly: true
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: data-pillarbox-storage-0
        - name: backup
          persistentVolumeClaim:
            claimName: pillarbox-backup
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
                  optional: true
                  items:
                    - key: operator-ca.crt
                      path: operator-ca.crt
