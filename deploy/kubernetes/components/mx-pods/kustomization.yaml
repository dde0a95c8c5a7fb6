# The frontends keep serving port 25, while the MX pods start. It is the first step of adding MX frontends to a running cluster.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: pillarbox-frontend}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: frontend}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_SMTP_LISTEN, value: "*:2525"}}
  - target: {kind: Service, name: pillarbox-mx}
    patch: |
      - {op: replace, path: /spec/selector/app.kubernetes.io~1component, value: frontend}
