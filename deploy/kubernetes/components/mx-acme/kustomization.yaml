# Rendered from the chart by deploy/kubernetes/render.py.
# MX frontends answer ACME challenges, and use the certificate that the frontends order for them.
# See deploy/docs/KUBERNETES-KUSTOMIZE.md for its Secrets, settings and position in the list.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: pillarbox-mx}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: mx}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_ACME_LISTEN, value: '*:2880'}}
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: acme, containerPort: 2880}}
      - {op: test, path: /spec/template/spec/volumes/3/name, value: tls}
      - {op: add, path: /spec/template/spec/volumes/3/secret/optional, value: true}
  - target: {kind: NetworkPolicy, name: pillarbox-mx}
    patch: |
      - {op: add, path: /spec/ingress/0/ports/-, value: {port: acme}}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: storage}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: MX_HOSTNAME, valueFrom: {configMapKeyRef: {name: pillarbox-settings, key: MX_HOSTNAME}}}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_CLUSTER_MX_HOSTS, value: $(MX_HOSTNAME)}}
