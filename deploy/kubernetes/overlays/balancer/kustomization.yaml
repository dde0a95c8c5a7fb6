# The base behind a load balancer that sends PROXY headers. Here the frontends still serve port 25 of that balancer, so a new
# cluster builds on ../balancer-mx. What your own overlay has to add: deploy/docs/KUBERNETES-KUSTOMIZE.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - service.yaml
patches:
  - path: frontend.yaml
    target: {kind: Deployment, name: pillarbox-frontend}
  - path: network-policy.yaml
    target: {kind: NetworkPolicy, name: pillarbox-frontend}
labels:
  - pairs:
      app.kubernetes.io/name: pillarbox
