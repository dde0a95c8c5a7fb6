# The nodes found no cluster, and a Job restores one from the backup's volume. Take it out again afterwards.
# With a namePrefix, patch the Job's claimName: kustomize does not know the claims that a StatefulSet makes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - restore.yaml
patches:
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/env/6/name, value: PILLARBOX_CLUSTER_START}
      - {op: replace, path: /spec/template/spec/containers/0/env/6/value, value: restore}
