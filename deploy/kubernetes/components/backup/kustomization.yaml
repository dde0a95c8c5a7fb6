# The CronJob that backs up, with its volume.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - backup.yaml
patches:
  # An alert fires when the last backup is this old.
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_STORAGE_BACKUP_AGE_MAX, value: 6h}}
  # The build fails if a component that patches this one was listed before it.
  - target: {kind: StatefulSet, annotationSelector: pillarbox/after-backup}
    patch: |
      - {op: test, path: '/Wrong order: move the component backup up, as in KUBERNETES-KUSTOMIZE.md', value: true}
