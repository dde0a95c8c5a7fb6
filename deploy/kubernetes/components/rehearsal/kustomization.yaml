# Rendered from the chart by deploy/kubernetes/render.py.
# Declares a test copy, which takes no backups and sends no mail.
# See deploy/docs/KUBERNETES-KUSTOMIZE.md for its Secrets, settings and position in the list.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../no-zones
patches:
  - target: {kind: CronJob, name: pillarbox-backup}
    patch: |
      {$patch: delete, apiVersion: batch/v1, kind: CronJob, metadata: {name: pillarbox-backup}}
  - target: {kind: CronJob, name: pillarbox-verify}
    patch: |
      {$patch: delete, apiVersion: batch/v1, kind: CronJob, metadata: {name: pillarbox-verify}}
  - target: {kind: Deployment, name: pillarbox-backup-tools}
    patch: |
      {$patch: delete, apiVersion: apps/v1, kind: Deployment, metadata: {name: pillarbox-backup-tools}}
  - target: {kind: Job, name: pillarbox-restore.*}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: restore}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_CLUSTER_COPY, value: 'true'}}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: storage}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_CLUSTER_COPY, value: 'true'}}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: pillarbox-storage, annotations: {pillarbox/after-backup: 'true', pillarbox/after-backup-tools: 'true', pillarbox/after-backup-verify: 'true', pillarbox/after-restore: 'true'}}}
