{{- define "pillarbox.networkPolicies" -}}
{{- $ports := include "pillarbox.publicPorts" . | fromYamlArray -}}
# Storage is for storage nodes, frontends, relays and the Jobs; admin (probes, metrics) for anybody in the cluster.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pillarbox.metadata" (list . "storage") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "storage") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "pillarbox.labels" . | nindent 14 }}
      ports:
        - port: rpc
        - port: events
    - from:
        - podSelector:
            matchLabels:
              {{- include "pillarbox.podLabels" (list . "storage") | nindent 14 }}
      ports:
        - port: peer
    - from:
        - namespaceSelector: {}
      ports:
        - port: admin
---
# Mail from everywhere, LMTP only from pods of this namespace that are labelled for it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pillarbox.metadata" (list . "frontend") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "frontend") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range $ports }}
        - port: {{ .name }}
        {{- end }}
    - from:
        - podSelector:
            matchLabels:
              pillarbox/lmtp: allowed
      ports:
        - port: lmtp
    - from:
        - namespaceSelector: {}
      ports:
        - port: admin
    {{- if .Values.proxy.enabled }}
    # Only the balancer reaches the ports that believe a header.
    - from:
        {{- range .Values.proxy.networks }}
        - ipBlock:
            cidr: {{ contains "/" . | ternary . (print . (contains ":" . | ternary "/128" "/32")) | quote }}
        {{- end }}
      ports:
        {{- range $ports }}
        - port: proxy-{{ .port }}
        {{- end }}
    {{- end }}
---
# Relays reach storage, and in the world mail servers, smarthosts, name servers and MTA-STS policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pillarbox.metadata" (list . "relay") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "relay") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - namespaceSelector: {}
      ports:
        - port: admin
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "pillarbox.podLabels" (list . "storage") | nindent 14 }}
      ports:
        - port: 2100
        - port: 2101
    - ports:
        - port: 25
        - port: 465
        - port: 587
        - port: 53
        - port: 53
          protocol: UDP
        - port: 443
{{- end }}
{{- include "pillarbox.withSettings" (list . "networkPolicy" (include "pillarbox.networkPolicies" .)) }}
