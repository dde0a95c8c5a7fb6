# Rendered from the chart by deploy/kubernetes/render.py.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: pillarbox-backup
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/name: pillarbox
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 100Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: pillarbox-backup
  labels:
    app.kubernetes.io/name: pillarbox
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A run that hangs would keep all later ones from starting.
      activeDeadlineSeconds: 86400
      template:
        metadata:
          labels:
            app.kubernetes.io/component: backup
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
            - name: backup
              image: pillarbox
              args:
                - ctl
                - --node
                - tcp://$(STORAGE_NAME)-0.$(STORAGE_NAME):2100,tcp://$(STORAGE_NAME)-1.$(STORAGE_NAME):2100,tcp://$(STORAGE_NAME)-2.$(STORAGE_NAME):2100
                - backup
                - rotate
                - /backup
                - --full-every
                - "7d"
                - --keep
                - "2"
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
                  memory: 1Gi
                requests:
                  cpu: 250m
                  memory: 128Mi
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - name: backup
                  mountPath: /backup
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
