# Port 80 for ACME's challenges. Set acme.directory and acme.contact in your copy of the frontends' configuration.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: pillarbox-frontend}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_ACME_LISTEN, value: "*:2880"}}
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: acme, containerPort: 2880}}
  - target: {kind: NetworkPolicy, name: pillarbox-frontend}
    patch: |
      - {op: add, path: /spec/ingress/-, value: {ports: [{port: acme}]}}
  - target: {kind: Service, name: pillarbox-(mx|mail)}
    patch: |
      - {op: add, path: /spec/ports/-, value: {name: acme, port: 80, targetPort: acme}}
