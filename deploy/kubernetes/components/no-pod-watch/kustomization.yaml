# Storage nodes may not read pods. The mail that a dead relay was sending is then retried after five minutes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Role, name: pillarbox-storage-scale}
    patch: |
      - {op: test, path: /rules/1/resources/0, value: pods}
      - {op: remove, path: /rules/1}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: pillarbox-storage}
      spec: {template: {spec: {containers: [{name: storage, env: [
        {name: PILLARBOX_CLUSTER_WATCH_PODS, $patch: delete}]}]}}}
