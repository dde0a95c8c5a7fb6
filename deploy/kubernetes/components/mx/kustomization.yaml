# Closes port 25 on the frontends, even if the overlay's copy of their configuration opens it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: pillarbox-frontend}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: frontend}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_SMTP_LISTEN, value: ""}}
