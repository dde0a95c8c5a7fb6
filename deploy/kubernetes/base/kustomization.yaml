# A cluster of three storage nodes, two frontends, two MX frontends and two relays in one namespace. The Secrets and the overlay
# that it needs are described in deploy/docs/KUBERNETES-KUSTOMIZE.md. The files in config/ are rendered from the chart, like most here.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - storage.yaml
  - storage-account.yaml
  - storage-service.yaml
  - storage-budget.yaml
  - storage-join.yaml
  - frontend.yaml
  - frontend-autoscaler.yaml
  - frontend-services.yaml
  - frontend-budget.yaml
  - mx.yaml
  - relay.yaml
  - relay-budget.yaml
  - network-policy.yaml
  - zones.yaml
configurations:
  - names.yaml
# Names end in a hash of the content: a changed configuration restarts what uses it, one pod after the other.
configMapGenerator:
  - name: pillarbox-storage
    files:
      - pillarbox.yaml=config/storage.yaml
  - name: pillarbox-frontend
    files:
      - pillarbox.yaml=config/frontend.yaml
labels:
  - pairs:
      app.kubernetes.io/name: pillarbox
images:
  - name: pillarbox
    newTag: dev
