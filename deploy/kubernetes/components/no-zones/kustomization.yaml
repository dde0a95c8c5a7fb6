# Removes the ClusterRole. Storage nodes then learn their zone only on Kubernetes 1.35 or later.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ClusterRole, name: pillarbox-zones}
    patch: |
      {$patch: delete, apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: pillarbox-zones}}
  - target: {kind: ClusterRoleBinding, name: pillarbox-zones}
    patch: |
      {$patch: delete, apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: pillarbox-zones}}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: pillarbox-storage}
      spec: {template: {spec: {containers: [{name: storage, env: [
        {name: PILLARBOX_CLUSTER_ZONE_FROM_NODE, $patch: delete}]}]}}}
