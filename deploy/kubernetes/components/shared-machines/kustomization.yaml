# Storage pods share a machine if no other machine is available. The loss of that machine can then destroy mail.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      - {op: remove, path: /spec/template/spec/affinity/podAntiAffinity/requiredDuringSchedulingIgnoredDuringExecution}
