{{- define "pillarbox.storage" -}}
{{- $name := include "pillarbox.name" . -}}
{{- $service := include "pillarbox.storageName" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "pillarbox.workloadMetadata" (list . "storage" .Values.storage.replicas) | nindent 2 }}
spec:
  replicas: {{ if ((.Values.lateMail).send).addresses }}0{{ else }}{{ include "pillarbox.storageReplicas" . }}{{ end }}
  serviceName: {{ $name }}-storage
  # No node is ready before a majority runs. So Kubernetes must not wait for one before it starts the next.
  podManagementPolicy: Parallel
  # Before the next one is stopped, the last has taken its shards back (ten seconds).
  minReadySeconds: 15
  # Without `rollingUpdate`, the pods that a halted rollout has not reached are made anew as they were, but for the last of them.
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      {{- include "pillarbox.podLabels" (list . "storage") | nindent 6 }}
  template:
    metadata:
      {{- include "pillarbox.podMetadata" (list . "storage" .Values.storage.podAnnotations) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}-storage-scale
      # A pod that is scaled away drains first, and one that a majority needs serves on. Any other stops within seconds.
      terminationGracePeriodSeconds: {{ .Values.storage.terminationGracePeriodSeconds | int }}
      {{- include "pillarbox.pod" . | nindent 6 }}
      {{- with include "pillarbox.nodes" .Values.storage }}{{ nindent 6 . }}{{ end }}
      {{- include "pillarbox.spreadByHost" (list . "storage" (include "pillarbox.storageByHost" .)) | nindent 6 }}
      {{- include "pillarbox.spreadByZone" (list . "storage" (include "pillarbox.storageByZone" .)) | nindent 6 }}
      containers:
        - name: storage
          {{- include "pillarbox.image" . | nindent 10 }}
          args: [storage, --config, /etc/pillarbox/pillarbox.yaml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The peer address is the node's name in the node table: it stays the same wherever the pod runs.
            - name: PILLARBOX_CLUSTER_PEER_ADDRESS
              value: tcp://$(POD_NAME).{{ $service }}:2102
            - name: PILLARBOX_CLUSTER_RPC_ADDRESS
              value: tcp://$(POD_NAME).{{ $service }}:2100
            - name: PILLARBOX_CLUSTER_EVENTS_ADDRESS
              value: tcp://$(POD_NAME).{{ $service }}:2101
            {{- if .Values.kustomize }}
            # The CAs are variables, so that they do not depend on an overlay's copy of the configuration.
            - name: PILLARBOX_CLUSTER_OPERATOR_CA
              value: /etc/pillarbox/cluster/operator-ca.crt
            {{- include "pillarbox.storageNameEnv" . | nindent 12 }}
            # An overlay may have a copy of the configuration that says `wait`, and nothing here would add its nodes.
            - name: PILLARBOX_CLUSTER_START
              value: auto
            {{- end }}
            - name: PILLARBOX_CLUSTER_STATEFULSET
              value: {{ $service }}
            - name: PILLARBOX_CLUSTER_HOST
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: PILLARBOX_CLUSTER_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            {{- if (.Values.rehearsal).enabled }}
            - name: PILLARBOX_CLUSTER_COPY
              value: "true"
            {{- if not .Values.kustomize }}
            # A test copy takes no backups.
            - name: PILLARBOX_STORAGE_BACKUP_AGE_MAX
              value: "0"
            {{- end }}
            {{- else if .Values.backup.enabled }}
            - name: PILLARBOX_STORAGE_BACKUP_AGE_MAX
              value: {{ .Values.backup.alertAfter | quote }}
            {{- end }}
            # A pod that is made anew during a rollout gets the new revision, so the node keeps the file that it last served with.
            - name: PILLARBOX_FALLBACK_DIR
              value: /var/lib/pillarbox
            {{- if (.Values.rbac).readNodes }}
            - name: PILLARBOX_CLUSTER_ZONE_FROM_NODE
              value: "true"
            {{- end }}
            {{- if include "pillarbox.readsPods" . }}
            - name: PILLARBOX_CLUSTER_WATCH_PODS
              value: "true"
            {{- end }}
            {{- if .Values.kustomize }}
            {{- range list "mx" "relay" }}
            - name: PILLARBOX_CLUSTER_{{ upper . }}_CA
              value: /etc/pillarbox/cluster/{{ . }}-ca.crt
            {{- end }}
            {{- end }}
          ports:
            - name: rpc
              containerPort: 2100
            - name: events
              containerPort: 2101
            - name: peer
              containerPort: 2102
            - name: admin
              containerPort: 2081
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/pillarbox, prestop, --config, /etc/pillarbox/pillarbox.yaml]
          # /healthz answers before the store is opened, so replaying a long log does not count as a slow start.
          startupProbe:
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 2
            failureThreshold: 300
            terminationGracePeriodSeconds: 60
          # Ready means that the next node may stop. A node that is not ready needs no restart.
          readinessProbe:
            httpGet:
              path: /readyz
              port: admin
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # The process answers. This needs no majority, since a partition must not restart the nodes that it cut off.
          livenessProbe:
            httpGet:
              path: /healthz
              port: admin
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          resources:
            {{- include "pillarbox.storageResources" . | nindent 12 }}
          {{- include "pillarbox.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/pillarbox
            - name: config
              mountPath: /etc/pillarbox/pillarbox.yaml
              subPath: pillarbox.yaml
              readOnly: true
            - name: cluster
              mountPath: /etc/pillarbox/cluster
              readOnly: true
            - name: service-account
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
            {{- with include "pillarbox.archiveMounts" . }}{{ trim . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "pillarbox.revisionName" (list . "storage") }}
        {{- include "pillarbox.clusterVolume" (list . "node") | nindent 8 }}
        # Only the node gets the token, and no container that is added to the pod.
        - name: service-account
          projected:
            defaultMode: 288 # 0440: the group is fsGroup
            sources:
              - serviceAccountToken:
                  path: token
              - configMap:
                  name: kube-root-ca.crt
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef:
                        fieldPath: metadata.namespace
        {{- with include "pillarbox.archiveVolumes" . }}{{ trim . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
{{- end }}
{{- include "pillarbox.withSettings" (list . "storage" (include "pillarbox.storage" .)) }}
