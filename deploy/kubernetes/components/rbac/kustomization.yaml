# Storage nodes read the zone of their machine, and whether a silent relay's pod is dead. The ClusterRole and its binding are in
# no namespace, so a second installation needs a namePrefix.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - zones.yaml
patches:
  - target: {kind: Role, name: pillarbox-storage-scale}
    patch: |
      - {op: add, path: /rules/-, value: {apiGroups: [""], resources: [pods], verbs: [get]}}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_CLUSTER_ZONE_FROM_NODE, value: "true"}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_CLUSTER_WATCH_PODS, value: "true"}}
