{{- define "pillarbox.api" -}}
{{- if .Values.api.enabled -}}
{{- $name := include "pillarbox.name" . -}}
{{- $config := include "pillarbox.apiConfig" . -}}
{{- /* With kustomize it reads the frontends' file, which an overlay has copied, and the component adds its own keys. */ -}}
{{- if not .Values.kustomize -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pillarbox.revisionMetadata" (list . "api") | nindent 2 }}
data:
  pillarbox.yaml: |
    {{- $config | nindent 4 }}
---
{{ end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pillarbox.workloadMetadata" (list . "api" .Values.api.replicas) | nindent 2 }}
spec:
  replicas: {{ include "pillarbox.replicas" (list . "Deployment" "api" .Values.api.replicas) }}
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "api") | nindent 6 }}
  template:
    metadata:
      {{- include "pillarbox.podMetadata" (list . "api" .Values.api.podAnnotations) | nindent 6 }}
    spec:
      # 5 s below, frontend.drain_timeout (25 s), and some.
      terminationGracePeriodSeconds: 45
      {{- include "pillarbox.pod" . | nindent 6 }}
      {{- with include "pillarbox.nodes" .Values.api }}{{ nindent 6 . }}{{ end }}
      {{- include "pillarbox.spreadByHost" (list . "api" "preferred") | nindent 6 }}
      {{- with include "pillarbox.ldapSidecar" . }}{{ nindent 6 . }}{{ end }}
      containers:
        - name: api
          {{- include "pillarbox.image" . | nindent 10 }}
          args: [api, --config, /etc/pillarbox/pillarbox.yaml]
          {{- if .Values.kustomize }}
          env:
            {{- include "pillarbox.storageNameEnv" . | nindent 12 }}
            {{- include "pillarbox.settingEnv" (list . "MX_HOSTNAME") | nindent 12 }}
            {{- include "pillarbox.mxNameEnv" . | nindent 12 }}
          {{- end }}
          ports:
            - name: api
              containerPort: 2088
            - name: admin
              containerPort: 2080
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          resources:
            {{- toYaml .Values.api.resources | nindent 12 }}
          {{- /* Without a majority the pods stay in their Service, so that an operator sees the Cluster page. */}}
          {{- include "pillarbox.frontendContainer" . | replace "path: /readyz" "path: /readyz?exclude=majority" | replace " and knows the leaders" "" | nindent 10 }}
      volumes:
        {{- with include "pillarbox.ldapVolume" . }}{{ nindent 8 . }}{{ end }}
        {{- include "pillarbox.frontendVolumes" (list . (ternary "frontend" "api" .Values.kustomize) (ternary "operator" "api" .Values.api.operatorRights)) | nindent 8 }}
---
{{ include "pillarbox.budget" (list . "api") }}
---
# Plain HTTP, for the Ingress and for a billing system within the cluster.
apiVersion: v1
kind: Service
metadata:
  {{- include "pillarbox.metadata" (list . "api") | nindent 2 }}
spec:
  selector:
    {{- include "pillarbox.podLabels" (list . "api") | nindent 4 }}
  ports:
    - name: api
      port: 80
      targetPort: api
---
# Every request needs a token, so any pod may ask. An Ingress controller on a host's network is no pod.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pillarbox.metadata" (list . "api") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "api") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: api
    - from:
        - namespaceSelector: {}
      ports:
        - port: admin
{{- with .Values.api.ingress }}
{{- if and .enabled (not ($.Values.rehearsal).enabled) }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "pillarbox.metadata" (list $ "api") | nindent 2 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  tls:
    - hosts: [{{ .host | quote }}]
      {{- with .tlsSecretName }}
      secretName: {{ . | quote }}
      {{- end }}
  rules:
    - host: {{ .host | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ $name }}-api
                port:
                  name: api
{{- end }}
{{- end }}
{{- with .Values.api.httpRoute }}
{{- if and .enabled (not ($.Values.rehearsal).enabled) }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  {{- include "pillarbox.metadata" (list $ "api") | nindent 2 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs:
    {{- toYaml .parentRefs | nindent 4 }}
  hostnames: [{{ .host | quote }}]
  rules:
    - backendRefs:
        - name: {{ $name }}-api
          port: 80
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- include "pillarbox.withSettings" (list . "api" (include "pillarbox.api" .)) }}
