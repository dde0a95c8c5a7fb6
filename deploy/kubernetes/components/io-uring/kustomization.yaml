# Rendered from the chart by deploy/kubernetes/render.py.
# Uses the seccomp profile that allows io_uring.
# See deploy/docs/KUBERNETES-KUSTOMIZE.md for its Secrets, settings and position in the list.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: pillarbox-api}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: api}
      - {op: add, path: /spec/template/spec/containers/0/securityContext/seccompProfile, value: {type: Localhost, localhostProfile: profiles/pillarbox.json}}
  - target: {kind: Deployment, name: pillarbox-frontend}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: frontend}
      - {op: add, path: /spec/template/spec/containers/0/securityContext/seccompProfile, value: {type: Localhost, localhostProfile: profiles/pillarbox.json}}
  - target: {kind: Deployment, name: pillarbox-mx}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: mx}
      - {op: add, path: /spec/template/spec/containers/0/securityContext/seccompProfile, value: {type: Localhost, localhostProfile: profiles/pillarbox.json}}
  - target: {kind: Deployment, name: pillarbox-relay}
    patch: |
      - {op: test, path: /spec/template/spec/containers/1/name, value: relay}
      - {op: add, path: /spec/template/spec/containers/1/securityContext/seccompProfile, value: {type: Localhost, localhostProfile: profiles/pillarbox.json}}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: pillarbox-storage, annotations: {pillarbox/after-api: 'true'}}}
