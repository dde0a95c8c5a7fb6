# Rendered from the chart by deploy/kubernetes/render.py.
# MX frontends accept PROXY headers from 192.0.2.0/24, which stands for the balancer's network.
# See deploy/docs/KUBERNETES-KUSTOMIZE.md for its Secrets, settings and position in the list.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - resources.yaml
patches:
  - target: {kind: StatefulSet, annotationSelector: pillarbox/after-mx-balancer}
    patch: |
      - {op: test, path: '/Wrong order: move the component mx-balancer up, as in KUBERNETES-KUSTOMIZE.md', value: true}
  - target: {kind: Deployment, name: pillarbox-mx}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/name, value: mx}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_SMTP_PROXY_LISTEN, value: '*:3025'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_SUBMISSION_PROXY_LISTEN, value: '*:3587'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_SUBMISSIONS_PROXY_LISTEN, value: '*:3465'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_IMAP_PROXY_LISTEN, value: '*:3143'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_IMAPS_PROXY_LISTEN, value: '*:3993'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_POP3_PROXY_LISTEN, value: '*:3110'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_POP3S_PROXY_LISTEN, value: '*:3995'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_MANAGESIEVE_PROXY_LISTEN, value: '*:7190'}}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: PILLARBOX_PROXY_NETWORKS, value: 192.0.2.0/24}}
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: proxy-25, containerPort: 3025}}
  - target: {kind: NetworkPolicy, name: pillarbox-mx}
    patch: |
      - {op: add, path: /spec/ingress/-, value: {from: [{ipBlock: {cidr: 192.0.2.0/24}}], ports: [{port: proxy-25}]}}
