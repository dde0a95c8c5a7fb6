# A Job restores the backup's volume into the cluster, which must be empty. Take it out again afterwards.
# It needs the Secret pillarbox-operator. With more than three storage pods, patch the number behind its --nodes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - restore.yaml
