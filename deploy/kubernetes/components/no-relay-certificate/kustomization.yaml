# The relays use the frontends' certificate, which can read all mail.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: pillarbox-relay}
    patch: |
      - {op: test, path: /spec/template/spec/volumes/1/name, value: cluster}
      - {op: replace, path: /spec/template/spec/volumes/1/secret/secretName, value: pillarbox-frontend}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: pillarbox-storage}
      spec: {template: {spec: {containers: [{name: storage, env: [
        {name: PILLARBOX_CLUSTER_RELAY_CA, $patch: delete}]}]}}}
  # The source stays in its list, because other components find theirs by index.
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      - {op: test, path: /spec/template/spec/volumes/1/projected/sources/3/secret/name, value: pillarbox-relay}
      - {op: add, path: /spec/template/spec/volumes/1/projected/sources/3/secret/optional, value: true}
