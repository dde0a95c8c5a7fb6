{{- define "pillarbox.relay" -}}
{{- $resolver := include "pillarbox.resolverConfig" . -}}
{{- $own := include "pillarbox.hasRelayCertificate" . -}}
{{- $storage := include "pillarbox.liveStorageSpec" . -}}
{{- $annotations := merge (dict "kubectl.kubernetes.io/default-container" "relay") .Values.relay.podAnnotations -}}
# Relays send queued mail. They have the frontends' configuration{{ if not $own }} and certificate{{ end }}, and no port for clients.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pillarbox.workloadMetadata" (list . "relay" .Values.relay.replicas) | nindent 2 }}
spec:
  replicas: {{ include "pillarbox.replicas" (list . "Deployment" "relay" .Values.relay.replicas) }}
  {{- if and $own (or .Values.kustomize (and $storage (not (contains "relay-ca.crt" $storage)))) }}
  # A storage pod learns a new CA when it restarts. The old relays keep sending while the storage pods are replaced.
  minReadySeconds: 45
  {{- end }}
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "relay") | nindent 6 }}
  template:
    metadata:
      {{- include "pillarbox.podMetadata" (list . "relay" $annotations) | nindent 6 }}
    spec:
      # frontend.drain_timeout (25 s), and some.
      terminationGracePeriodSeconds: 45
      {{- include "pillarbox.pod" . | nindent 6 }}
      {{- with include "pillarbox.nodes" .Values.relay }}{{ nindent 6 . }}{{ end }}
      {{- include "pillarbox.spreadByHost" (list . "relay" "preferred") | nindent 6 }}
      containers:
        # DANE needs answers that were validated on loopback; the cluster's DNS does not validate.
        - name: resolver
          {{- include "pillarbox.image" . | nindent 10 }}
          command: [/usr/sbin/unbound, -d{{ if $resolver }}, -c, /etc/pillarbox/resolver/unbound.conf{{ end }}]
          resources:
            {{- include "pillarbox.resources" (list . "resolver") | nindent 12 }}
          {{- include "pillarbox.containerSecurity" . | nindent 10 }}
          {{- if $resolver }}
          volumeMounts:
            - name: resolver
              mountPath: /etc/pillarbox/resolver
              readOnly: true
          {{- end }}
        - name: relay
          {{- include "pillarbox.image" . | nindent 10 }}
          args: [relay, --config, /etc/pillarbox/pillarbox.yaml]
          env:
            - name: PILLARBOX_DNS_SERVERS
              value: 127.0.0.1:5353
            # A smarthost may be a Service, whose name only the cluster's DNS knows.
            - name: PILLARBOX_DNS_SMARTHOSTS_BY_SYSTEM
              value: "true"
            {{- if .Values.kustomize }}
            {{- include "pillarbox.storageNameEnv" . | nindent 12 }}
            {{- end }}
            # Storage nodes ask about this pod when its relay falls silent, if rbac.readPods lets them.
            - name: PILLARBOX_RELAY_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: PILLARBOX_RELAY_POD_UID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.uid
            - name: PILLARBOX_RELAY_POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            {{- if .Values.kustomize }}
            {{- include "pillarbox.settingEnv" (list . "MX_HOSTNAME") | nindent 12 }}
            {{- include "pillarbox.mxNameEnv" . | nindent 12 }}
            {{- end }}
          ports:
            - name: admin
              containerPort: 2080
          resources:
            {{- toYaml .Values.relay.resources | nindent 12 }}
          {{- include "pillarbox.frontendContainer" . | nindent 10 }}
            - name: spool
              mountPath: /var/tmp
      volumes:
        {{- include "pillarbox.frontendVolumes" (list . "frontend" (empty $own | ternary "frontend" "relay")) | nindent 8 }}
        # A restarted container finds the lock files of its predecessor here, and sends that one's mail at once.
        - name: spool
          emptyDir:
            sizeLimit: 5Gi
        {{- if $resolver }}
        - name: resolver
          configMap:
            name: {{ include "pillarbox.revisionName" (list . "resolver") }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pillarbox.revisionMetadata" (list . "resolver") | nindent 2 }}
data:
  unbound.conf: |
    {{- $resolver | nindent 4 }}
        {{- end }}
{{- end }}
{{- include "pillarbox.withSettings" (list . "relay" (include "pillarbox.relay" .)) }}
