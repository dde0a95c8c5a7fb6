# The base includes this protection. The component is empty, so that overlays which list it still build.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: []
