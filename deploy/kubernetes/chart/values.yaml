# Values for the Pillarbox chart. See deploy/docs/KUBERNETES.md and KUBERNETES-PLATFORM.md for how to use them.

# Host name for SMTP greetings and for the certificate that users see.
# MX and SRV records point to this name, unless service.mx.hostname or service.mail.hostname is set.
hostname: mail.example.test
# SPF terms for the addresses from which the relays send mail, such as "ip4:192.0.2.0/28". Sets the configuration key public.spf.
spf: ""

image:
  repository: pillarbox
  # Put a version number in quotes, because YAML reads 1.0 as 1.
  tag: dev
  # If empty, Kubernetes chooses the pull policy based on the tag.
  pullPolicy: ""
  # Names of the Secrets that hold credentials for the image registry.
  pullSecrets: []

# Prefix of all object names, written as NAME below. It cannot be changed after installation.
# If empty, the release name is used, with "-pillarbox" appended unless the name already contains that word.
fullnameOverride: ""

# The Services that other mail servers (NAME-mx) and users (NAME-mail) connect to.
service:
  type: ClusterIP
  # If true, NAME-mail exposes all ports on a single address, and the settings below apply only to that Service.
  # The frontends then serve port 25, because MX frontends need an address of their own.
  single: false
  annotations: {}
  labels: {}
  loadBalancerIP: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalIPs: []
  # If empty, Local is used, which preserves the clients' addresses.
  externalTrafficPolicy: ""
  ipFamilyPolicy: ""
  ipFamilies: []
  # Node ports by port name, such as {smtp: 30025, imaps: 30993}.
  nodePorts: {}
  # Settings for each of the two Services. `hostname` is the Service's DNS name, and overrides the top-level `hostname`.
  # Both also accept the settings above, from `annotations` to `nodePorts`.
  mx:
    hostname: ""
  mail:
    hostname: ""

# Labels for all objects and pods. They are not used in selectors.
commonLabels: {}
# Additional objects to create, each given as a map or a string. They are rendered as templates.
extraObjects: []

# Settings for all pods. To configure the pods of one component, set the same keys under
# storage, frontend, mx, relay, api, rspamd, backup, restore, tools or tests.
podLabels: {}
podAnnotations: {}
priorityClassName: ""
runtimeClassName: ""
schedulerName: ""
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
dnsConfig: {}
hostAliases: []
# Overrides for the pods' default security context, which meets the Pod Security level `restricted`.
# Set this to null to let the platform assign the user and group IDs, as OpenShift requires.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
# Overrides for the default security context of the chart's containers.
securityContext: {}
extraContainers: []
extraInitContainers: []
extraVolumes: []
# The next three settings apply to each pod's main container.
extraVolumeMounts: []
extraEnv: []
extraEnvFrom: []

networkPolicy:
  enabled: true
  # Additional TCP ports that relays may connect to, such as 24 for an old server's LMTP.
  egressPorts: []
  # Ports besides 53 on which the cluster's DNS pods listen. OpenShift uses 5353.
  dnsPorts: [5353]
  # Additional NetworkPolicy rules: egress rules for the relays, and ingress rules for all pods.
  extraEgress: []
  extraIngress: []

storage:
  # Number of storage pods. An upgrade keeps the number set with `kubectl scale`, unless the upgrade changes this value.
  # If an installation finds more existing volume claims than this, it starts a pod for each claim.
  replicas: 3
  # Size and storage class of each pod's volume. An upgrade that changes either one fails, and prints the steps to take instead.
  size: 100Gi
  storageClass: ""
  # With `required`, no two storage pods share a host. With `preferred`, they share a host only if no other host is available.
  spreadByHost: required
  # How storage pods are spread over zones: `required`, `preferred` or `auto`. `auto` chooses `required` if any Kubernetes node has a zone
  # at the first installation, and keeps that choice for as long as the placement of the pods' volumes allows it.
  # `auto` needs permission to list Kubernetes nodes.
  spreadByZone: auto
  # How long a pod may take to drain when the StatefulSet is scaled down.
  terminationGracePeriodSeconds: 21600
  # A pod needs 1.5 GB of memory, and 0.75 GB more for each TB of `size`. The limit below is enough for 3.7 TB.
  resources:
    requests:
      cpu: 500m
      memory: 1Gi
    limits:
      memory: 4Gi
  # Configuration keys for the storage nodes, in dotted form, such as "cluster.level_max: 8".
  config: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

frontend:
  # Number of frontend pods. With autoscaling, this is the minimum.
  replicas: 2
  # A HorizontalPodAutoscaler keeps the number of pods between `replicas` and maxReplicas. It needs a metrics server.
  autoscaling:
    enabled: true
    maxReplicas: 16
    # Target CPU usage, as a percentage of the CPU request. A frontend can use two CPUs.
    cpuPercent: 200
  resources:
    requests:
      cpu: 500m
      memory: 512Mi
    limits:
      memory: 2Gi
  # Configuration keys for frontends and relays, in dotted form.
  config: {}
  # Secrets that hold files which configuration keys refer to. Frontends and relays mount each Secret at /etc/pillarbox/secrets/NAME.
  secrets: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# MX frontends receive mail from other servers instead of the frontends, and cannot read stored mail.
# They have their own address, so set service.mx.hostname to a name for that address.
mx:
  # With `auto`, a new release has MX frontends, unless service.single is set, and a running release keeps port 25 where it is.
  # With false, the frontends serve port 25.
  enabled: auto
  # Set this to true to add MX frontends to a running release. The frontends then keep serving port 25 at the current address.
  # Set it to false when the MX pods and the MX records are ready.
  migrating: auto
  replicas: 2
  # These settings work like frontend.autoscaling.
  autoscaling:
    enabled: false
    maxReplicas: 16
    cpuPercent: 200
  # A Secret of type kubernetes.io/tls for the MX host name. If empty, the certificate comes from the same issuer as the certificate for users.
  tlsSecretName: ""
  # `resources` and `config` are merged over frontend.resources and frontend.config.
  resources: {}
  config: {}
  # Additional egress rules for the MX frontends. Storage, DNS, and the ports in rspamd.url and milter.servers are already allowed.
  extraEgress: []

# If enabled, each process restricts itself to the files and system calls that its role needs.
confine:
  enabled: true

relay:
  replicas: 2
  # If true, the relays use a relay certificate, which cannot read stored mail. If false, they use the frontends' certificate.
  # `auto` means true, unless you provide the Secrets of a running release yourself and NAME-relay does not exist yet.
  ownCertificate: auto
  resolver:
    # Addresses of the name servers that the resolver forwards queries to. If empty, the resolver starts at the root servers.
    forwarders: []
    # Whether the resolver validates DNSSEC. Turn this off if the forwarders do not return DNSSEC records. DANE is then unavailable.
    validate: true
    # These resources also apply to the containers of the configCheck Job.
    resources:
      requests:
        cpu: 50m
        memory: 64Mi
      limits:
        memory: 256Mi
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
    limits:
      memory: 1Gi
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# The HTTP API and the console.
api:
  enabled: true
  replicas: 2
  # If true, the API uses the operator's certificate, and can also change nodes and shards. Leave this off if customers can reach the API.
  operatorRights: false
  # The console's public URL, such as https://console.example.org. Links sent by mail need it. If empty, the address of the Ingress or the HTTPRoute is used.
  url: ""
  ingress:
    enabled: false
    # Host name of the Ingress, such as console.example.org.
    host: ""
    # If empty, the cluster's default IngressClass is used.
    className: ""
    # The Secret that holds the certificate for the Ingress. If empty, the Ingress controller uses its own certificate.
    tlsSecretName: ""
    annotations: {}
  # Publishes the API through a Gateway, whose listener must terminate TLS.
  httpRoute:
    enabled: false
    # Host name of the HTTPRoute, such as console.example.org.
    host: ""
    # The Gateway and its HTTPS listener, such as [{name: public, namespace: gateways, sectionName: https}].
    parentRefs: []
    annotations: {}
  # The networks from which the Ingress controller or the Gateway connects. If they are not listed, the login limits treat all clients as one client.
  trustedProxies: []
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 2Gi
  # Configuration keys for the API, in dotted form. The keys in frontend.config also apply to the API.
  config: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# Additional read permissions for the storage pods' service account, which can always read the number of storage pods.
# The user who installs the chart needs these permissions too.
rbac:
  # Allows reading Kubernetes nodes, through a ClusterRole, so that storage nodes can learn their zone.
  # Turn this off if you may not create ClusterRoles. They then learn their zone only on Kubernetes 1.35 or later.
  readNodes: true
  # Allows reading the pods in the namespace. Mail that a failed relay pod was sending is then retried within a minute, instead of after five.
  readPods: true

# Before an upgrade changes anything, a Job checks the new configuration with the new image.
configCheck:
  enabled: true

# If enabled, the frontends serve the settings for mail programs, and the MTA-STS policy, on port 443 of the Service for users.
autoconfig:
  enabled: false

lmtp:
  # The networks that may deliver mail over LMTP, which requires no password. If empty, only loopback is accepted.
  networks: []

# The certificate for users. If none of tls.secretName, certManager.issuerRef and acme is set, the chart creates a self-signed certificate.
tls:
  # A Secret of type kubernetes.io/tls.
  secretName: ""

# The certificates that Pillarbox processes use between each other. These settings apply unless certManager is enabled.
certificates:
  # If false, you must create the Secrets NAME-node, NAME-frontend, NAME-operator, NAME-mx, NAME-relay, NAME-api
  # and NAME-login-key yourself.
  generate: true
  # Change this number in an upgrade to renew the certificates. Any upgrade in their last year of validity also renews them.
  serial: 1

certManager:
  # If enabled, cert-manager issues and renews the certificates that Pillarbox processes use between each other.
  enabled: false
  # If an issuer is set, such as {kind: ClusterIssuer, name: letsencrypt}, cert-manager also issues the certificate for users.
  issuerRef: {}
  # DNS names for the certificate for users, in addition to `hostname`.
  dnsNames: []

# The frontends obtain certificates for users through ACME. By enabling this, you agree to the certificate authority's terms of service.
acme:
  enabled: false
  directory: https://acme-v02.api.letsencrypt.org/directory
  contact: ""

# A Service for a load balancer that sends PROXY headers.
proxy:
  enabled: false
  # The networks from which the load balancer connects. They must not contain any pods or Kubernetes nodes.
  networks: []
  # `proxy` also accepts the other settings of `service`, from `labels` to `nodePorts`.
  annotations: {}
  # With MX frontends, the Service NAME-mx-balancer exposes port 25. It inherits the settings of `proxy`, except for addresses and node ports.
  # The settings given here override the inherited ones.
  mx: {}

# If enabled, pillarbox-ldap runs as a sidecar of each frontend and each API process, at http://127.0.0.1:8389.
ldap:
  enabled: false
  # A Secret with the key ldap.yaml. Any other keys of the Secret, such as ca.crt, appear as files in /etc/pillarbox/ldap.
  secretName: pillarbox-ldap
  resources:
    requests:
      cpu: 10m
      memory: 32Mi
    limits:
      memory: 256Mi

# Rspamd scans mail from other servers.
rspamd:
  enabled: false
  # URL of your own Rspamd, such as http://rspamd.filters:11333. If empty, the chart runs Rspamd.
  url: ""
  # Rspamd also scans the mail that your users submit.
  submissions: false
  # `image` and the keys below apply only when the chart runs Rspamd.
  image: rspamd/rspamd:3.12
  replicas: 2
  # Files to place in /etc/rspamd/local.d, as a map from file name to content.
  files: {}
  resources:
    requests:
      cpu: 250m
      memory: 512Mi
    limits:
      memory: 2Gi

# A ServiceMonitor and the alert rules, for the Prometheus Operator.
serviceMonitor:
  enabled: false
  # The labels that your Prometheus uses to select the ServiceMonitor and the alert rules.
  labels: {}
  # How often Prometheus scrapes each pod.
  interval: 15s

# The dashboard, in a ConfigMap for Grafana's sidecar.
grafanaDashboard:
  enabled: false
  # Labels of the ConfigMap. If empty, {grafana_dashboard: "1"} is used.
  labels: {}
  annotations: {}
  # Namespace of the ConfigMap. If empty, the release's namespace is used.
  namespace: ""

# Frontends, MX frontends, relays and the API run under a seccomp profile that allows io_uring.
ioUring:
  enabled: false
  # Path at which you have installed deploy/kubernetes/seccomp.json on every Kubernetes node, relative to the kubelet's seccomp directory.
  seccompProfile: profiles/pillarbox.json

# Old attachments are moved to a bucket, once you have run `ctl archive claim`. Set the other archive.* keys in storage.config.
# If storage.resources is left at its default, the archive raises the memory request to 1600Mi.
archive:
  bucket:
    # https://ENDPOINT/BUCKET/PREFIX
    url: ""
    # A Secret of yours with the entry `credentials`, in AWS's format. It is mounted at /etc/pillarbox/archive.
    secretName: ""
  # A bucket for a second copy, because backups do not contain archived attachments. Its Secret is mounted at /etc/pillarbox/archive-second.
  secondBucket:
    url: ""
    secretName: ""

# A CronJob writes backups to a dedicated volume or to a bucket. See backup.md and restore.md in deploy/docs/operating.
backup:
  enabled: false
  # When backups run, in cron format.
  schedule: "17 * * * *"
  # A run takes a full backup when the last full backup is this old. Otherwise it takes an incremental backup.
  fullEvery: 7d
  # Number of full backups to keep, each with its increments. The volume needs enough space for one more.
  keep: 2
  # If true, a run verifies only the files that it has written, and not the earlier files of its backup chain.
  quick: false
  # Maximum number of bytes per second for a backup, such as 20MiB.
  rate: ""
  # An alert fires when the last successful backup is this old. Without `enabled`, the default of storage.backup_age_max applies.
  alertAfter: 6h
  # A run that takes longer than this is stopped, and counts as failed.
  activeDeadlineSeconds: 86400
  # Size and storage class of the volume claim NAME-backup.
  size: 100Gi
  storageClass: ""
  # An existing volume claim to use instead of NAME-backup.
  existingClaim: ""
  # A Secret of yours whose entry `key` encrypts the backups. Required with a bucket. Keep a copy of the key outside the cluster.
  keySecretName: ""
  # An S3 bucket to use instead of the volume claim. An existing claim is not deleted.
  bucket:
    # https://ENDPOINT/BUCKET/PREFIX
    url: ""
    # A Secret of yours with the entry `credentials`, in AWS's format. It is mounted at /etc/pillarbox/bucket, so it can hold a CA too.
    secretName: ""
  # Configuration keys, such as "backup.timeout: 10min", for all pods that read or write backups.
  config: {}
  # The CronJob NAME-verify reads all backup chains, and checks the archive packs that they need. It uses restore.resources.
  verify:
    enabled: false
    schedule: "47 2 * * 0"
    activeDeadlineSeconds: 518400
  # The pod NAME-backup-tools is an idle pod in which you can run backup commands.
  # It has the backup key and the buckets' credentials, and uses restore.resources.
  tools:
    enabled: false
  # If keySecretName is set, the default memory limit of 1Gi is raised to 3Gi. Any other limit is used unchanged, even 1024Mi.
  resources:
    requests:
      cpu: 250m
      memory: 128Mi
    limits:
      memory: 1Gi
  nodeSelector: {}
  tolerations: []

# A Job restores a backup into the cluster, which must be empty unless `account` is set.
# The Job inherits nodeSelector, tolerations, affinity and podSecurityContext from `backup`.
restore:
  enabled: false
  # The backup chain to restore, such as 20261130T091502Z. If empty, the newest chain is used.
  # You must name a chain if two running clusters have written to the same location.
  chain: ""
  # The point in time to restore to, such as 2026-11-30T09:15:00Z. If empty, the whole chain is restored.
  until: ""
  # If set, only this user's mail is restored, under the folder Restored, while the cluster keeps running.
  account: ""
  # Additional options for `ctl restore`, such as [--mailbox, Sent].
  extraArgs: []
  # The volume claim or the bucket to restore from. Empty values default to those under `backup`. The key is always backup.keySecretName.
  existingClaim: ""
  bucket:
    url: ""
    secretName: ""
  resources:
    requests:
      cpu: 250m
      memory: 512Mi
    limits:
      memory: 4Gi

# If enabled, this release is a test copy, for rehearsing a restore with your production values. This cannot be changed after installation.
# The copy takes no backups, sends no mail, only reads from the archive, and has no external address.
rehearsal:
  enabled: false

# If enabled, this cluster continuously loads another site's backups from backup.bucket, and serves no users until it is promoted.
# The cluster must start empty. It has no backup CronJob while this is enabled.
# The follower pod and the promotion pod use the resources and the pod settings of `restore`.
standbySite:
  enabled: false
  # An alert fires when this site lags behind the primary site by more than this.
  lagMax: 5min
  # A Secret with read-only bucket credentials for the follower. If empty, backup.bucket.secretName is used.
  # A promotion always uses backup.bucket.secretName.
  readSecretName: ""

# After a promotion, these values connect the two sites for `ctl cluster late-mail`.
lateMail:
  # Set these values at the new site.
  receive:
    # The networks from which the old site connects. If set, each storage pod gets a Service NAME-late-mail-N.
    networks: []
    # LoadBalancer, or ClusterIP if the old site can reach this cluster's Services.
    serviceType: LoadBalancer
    annotations: {}
  # Set these values at the old site, whose storage pods must be stopped.
  # `send` also accepts extraEnv, extraInitContainers, extraVolumes and extraVolumeMounts.
  send:
    # The IP addresses of the new site's Services NAME-late-mail-N, in the order of N. If set, each storage volume gets a pod NAME-late-mail-N.
    addresses: []
    # A Secret with tls.crt, tls.key and node-ca.crt of the new site's operator.
    secretName: ""
    # The new site's NAME. If empty, this release's NAME is used.
    fullname: ""

# An idle pod in which you can run `ctl` through `kubectl exec`, with your own volumes mounted.
tools:
  enabled: false
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 4Gi

# The pods of `helm test`.
tests:
  resources:
    requests:
      cpu: 10m
      memory: 32Mi
    limits:
      memory: 256Mi

# Do not change this. The chart uses it to detect that `--reuse-values` has replaced these defaults with those of an earlier chart version.
valuesVersion: 3

# A parent chart can use this value as the `condition` of its dependency on this chart.
enabled: true

# Used only by deploy/kubernetes/render.py. If true, the chart omits what kustomize generates itself.
kustomize: false
