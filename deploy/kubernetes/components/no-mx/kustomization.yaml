# Removes the MX frontends. Port 25 is served by the frontends, which can read all mail.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../mx-pods
patches:
  - target: {kind: Deployment, name: pillarbox-mx}
    patch: |
      {$patch: delete, apiVersion: apps/v1, kind: Deployment, metadata: {name: pillarbox-mx}}
  - target: {kind: PodDisruptionBudget, name: pillarbox-mx}
    patch: |
      {$patch: delete, apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: pillarbox-mx}}
  - target: {kind: HorizontalPodAutoscaler, name: pillarbox-mx-autoscaler}
    patch: |
      {$patch: delete, apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: pillarbox-mx-autoscaler}}
  - target: {kind: NetworkPolicy, name: pillarbox-mx}
    patch: |
      {$patch: delete, apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: pillarbox-mx}}
  - target: {kind: Deployment, name: pillarbox-frontend}
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: pillarbox-frontend}
      spec: {template: {spec: {containers: [{name: frontend, env: [
        {name: MX_HOSTNAME, $patch: delete}, {name: PILLARBOX_PUBLIC_MX, $patch: delete}, {name: PILLARBOX_CLUSTER_MX_HOSTS, $patch: delete}]}]}}}
  # The resolver is named too, because kustomize moves the containers of a patch to the front.
  - target: {kind: Deployment, name: pillarbox-relay}
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: pillarbox-relay}
      spec: {template: {spec: {containers: [{name: resolver}, {name: relay, env: [
        {name: MX_HOSTNAME, $patch: delete}, {name: PILLARBOX_PUBLIC_MX, $patch: delete}, {name: PILLARBOX_CLUSTER_MX_HOSTS, $patch: delete}]}]}}}
  - target: {kind: Deployment, name: pillarbox-api}
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: pillarbox-api}
      spec: {template: {spec: {containers: [{name: api, env: [
        {name: MX_HOSTNAME, $patch: delete}, {name: PILLARBOX_PUBLIC_MX, $patch: delete}, {name: PILLARBOX_CLUSTER_MX_HOSTS, $patch: delete}]}]}}}
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: pillarbox-storage}
      spec: {template: {spec: {containers: [{name: storage, env: [
        {name: PILLARBOX_CLUSTER_MX_CA, $patch: delete}]}]}}}
  # The source stays in its list, because other components find theirs by index.
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      - {op: test, path: /spec/template/spec/volumes/1/projected/sources/2/secret/name, value: pillarbox-mx}
      - {op: add, path: /spec/template/spec/volumes/1/projected/sources/2/secret/optional, value: true}
  # The component api must not be listed later.
  - target: {kind: StatefulSet, name: pillarbox-storage}
    patch: |
      {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: pillarbox-storage, annotations: {pillarbox/after-api: "true"}}}
