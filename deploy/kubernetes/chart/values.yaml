# The values of the chart. deploy/docs/KUBERNETES.md and KUBERNETES-PLATFORM.md say how to use them.

# The name in SMTP greetings and in the certificate for users. MX and SRV records point to it, unless `service` has other names.
hostname: mail.example.test
# The SPF terms of the addresses from which the relays' mail leaves, such as "ip4:192.0.2.0/28". It sets the key public.spf.
spf: ""

image:
  repository: pillarbox
  # Quote a version: YAML reads 1.0 as 1.
  tag: dev
  # Empty: Kubernetes chooses by the tag.
  pullPolicy: ""
  # Names of Secrets for the registry.
  pullSecrets: []

# All names begin with this. Empty: the release's name, with "-pillarbox" added unless it has that word. It cannot be changed later.
fullnameOverride: ""

# The Services for other servers (NAME-mx) and for users (NAME-mail).
service:
  type: ClusterIP
  # NAME-mail has all ports, and only it gets the settings below. So there is one address.
  single: false
  annotations: {}
  labels: {}
  loadBalancerIP: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalIPs: []
  # Empty: Local, which keeps the clients' addresses.
  externalTrafficPolicy: ""
  ipFamilyPolicy: ""
  ipFamilies: []
  # By the port's name, such as {smtp: 30025, imaps: 30993}.
  nodePorts: {}
  # Each Service's name in DNS, in place of `hostname`. These two also take the settings above, from `annotations` on.
  mx:
    hostname: ""
  mail:
    hostname: ""

# Labels for all objects and pods. No selector has them.
commonLabels: {}
# Further objects, each a map or a text. They are templates.
extraObjects: []

# Settings for all pods. storage, frontend, mx, relay, api, rspamd, backup, restore, tools and tests take the same keys for their own.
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
# It changes a context that meets the level `restricted`. null leaves the ids to the platform, as OpenShift wants.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
# The same for the chart's containers.
securityContext: {}
extraContainers: []
extraInitContainers: []
extraVolumes: []
# These three are for the pod's main container.
extraVolumeMounts: []
extraEnv: []
extraEnvFrom: []

networkPolicy:
  enabled: true
  # Further TCP ports that relays may reach, such as 24 for an old server's LMTP.
  egressPorts: []
  # Ports besides 53 on which the cluster's DNS pods listen. OpenShift uses 5353.
  dnsPorts: [5353]
  # Further rules, for the relays' egress and for the ingress of all pods.
  extraEgress: []
  extraIngress: []

storage:
  # An upgrade keeps what `kubectl scale` has set, unless it changes this value. An install over more claims starts a pod for each.
  replicas: 3
  # The size and class of each pod's volume. An upgrade that changes them is refused, and prints the steps.
  size: 100Gi
  storageClass: ""
  # required: no two storage pods share a host. preferred: they do when there is no other.
  spreadByHost: required
  # required, preferred, or auto: required if a machine has a zone at the first install, for as long as the pods' volumes allow it.
  # auto needs the right to list machines.
  spreadByZone: auto
  # How long a pod that is scaled away may take to drain.
  terminationGracePeriodSeconds: 21600
  # A pod needs 1.5 GB of memory, and 0.75 GB more for each TB of `size`. The limit below is enough for 3.7 TB.
  resources:
    requests:
      cpu: 500m
      memory: 1Gi
    limits:
      memory: 4Gi
  # Keys of the configuration, with their dots, such as "cluster.level_max: 8".
  config: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

frontend:
  # With autoscaling this is the least number.
  replicas: 2
  # A HorizontalPodAutoscaler keeps the number between `replicas` and maxReplicas. It needs a metrics server.
  autoscaling:
    enabled: true
    maxReplicas: 16
    # Of the CPU request. A frontend can use two CPUs.
    cpuPercent: 200
  resources:
    requests:
      cpu: 500m
      memory: 512Mi
    limits:
      memory: 2Gi
  # Keys of the configuration of frontends and relays, with their dots.
  config: {}
  # Secrets for keys that name files. Frontends and relays find each in /etc/pillarbox/secrets/NAME.
  secrets: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# MX frontends take the mail of other servers in place of the frontends, and cannot read stored mail.
# They have an address of their own, so name it in service.mx.hostname.
mx:
  enabled: false
  # For a running release: the frontends keep port 25 at the present address, until the MX pods and the MX records are ready.
  migrating: false
  replicas: 2
  # These work like frontend.autoscaling.
  autoscaling:
    enabled: false
    maxReplicas: 16
    cpuPercent: 200
  # A Secret of type kubernetes.io/tls for the MX name. Empty: it comes from the same issuer as the certificate for users.
  tlsSecretName: ""
  # These two are merged over those of `frontend`.
  resources: {}
  config: {}
  # Rules for their NetworkPolicy, besides storage, DNS, and the ports in rspamd.url and milter.servers.
  extraEgress: []

# Each process restricts itself to the files and system calls that its role needs.
confine:
  enabled: false

relay:
  replicas: 2
  # The relays get a certificate of their own kind, which cannot read stored mail, in place of the frontends'.
  ownCertificate: false
  resolver:
    # Addresses of the name servers that the resolver asks. Empty: the root servers.
    forwarders: []
    # Turn it off if the forwarders do not pass DNSSEC's records on. There is no DANE then.
    validate: true
    # The containers of configCheck's Job have these too.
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
  # With the operator's certificate the API can also change nodes and shards. Leave it off if customers reach it.
  operatorRights: false
  # The console's public address, such as https://console.example.org. Mailed links need it. Empty: the address of the Ingress.
  url: ""
  ingress:
    enabled: false
    # Such as console.example.org.
    host: ""
    # Empty: the cluster's default IngressClass.
    className: ""
    # The Secret with its certificate. Empty: the Ingress controller's own.
    tlsSecretName: ""
    annotations: {}
  # The networks from which the Ingress controller connects. Without them all clients count as one in the limits of logins.
  trustedProxies: []
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 2Gi
  # Keys of the configuration, with their dots. The API also has those of frontend.config.
  config: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# What the storage pods' account may read besides the number of its pods. Whoever installs the chart needs these rights too.
rbac:
  # Machines, by a ClusterRole. Nodes learn their zone from it; without it only from Kubernetes 1.35 on.
  readNodes: false
  # Pods of the namespace. Mail that a dead relay pod had taken leaves within a minute; without it after five.
  readPods: false

# Before an upgrade changes anything, a Job checks the new configuration with the new image.
configCheck:
  enabled: true

# The frontends serve the settings for mail programs, and the MTA-STS policy, on port 443 of the Service for users.
autoconfig:
  enabled: false

lmtp:
  # The networks that may deliver by LMTP, which asks for no password.
  networks: [127.0.0.1/32]

# The certificate for users. Without any of tls.secretName, certManager.issuerRef and acme the chart makes a self-signed one.
tls:
  # A Secret of type kubernetes.io/tls.
  secretName: ""

# The certificates between processes, unless certManager is enabled.
certificates:
  # false: you make the Secrets NAME-node, NAME-frontend, NAME-operator, NAME-login-key, and for the kinds in use NAME-api, NAME-mx and NAME-relay.
  generate: true
  # An upgrade that changes this number renews them. So does any upgrade in their last year.
  serial: 1

certManager:
  # cert-manager issues and renews the certificates between processes.
  enabled: false
  # With an issuer, such as {kind: ClusterIssuer, name: letsencrypt}, also the certificate for users.
  issuerRef: {}
  # Its names besides hostname.
  dnsNames: []

# The frontends order certificates for users. By enabling it you agree to the authority's terms of service.
acme:
  enabled: false
  directory: https://acme-v02.api.letsencrypt.org/directory
  contact: ""

# A Service for a load balancer that sends PROXY headers.
proxy:
  enabled: false
  # The networks from which it connects. They must hold no pods and no nodes.
  networks: []
  # It also takes the other settings of `service`, from `labels` to `nodePorts`.
  annotations: {}
  # With mx.enabled, port 25 has the Service NAME-mx-balancer. It has the same settings but for addresses and node ports, and these.
  mx: {}

# pillarbox-ldap runs beside each frontend and each API process, at http://127.0.0.1:8389.
ldap:
  enabled: false
  # A Secret with the key ldap.yaml. Its other keys, such as ca.crt, are files in /etc/pillarbox/ldap.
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
  # An Rspamd of your own, such as http://rspamd.filters:11333. Empty: the chart runs one.
  url: ""
  # This and the keys below are for the one that the chart runs.
  image: rspamd/rspamd:3.12
  replicas: 2
  # Files for /etc/rspamd/local.d, by name.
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
  # The labels by which your Prometheus selects them.
  labels: {}
  # How often Prometheus scrapes each pod.
  interval: 15s

# The dashboard, in a ConfigMap for Grafana's sidecar.
grafanaDashboard:
  enabled: false
  # Empty: {grafana_dashboard: "1"}.
  labels: {}
  annotations: {}
  # Empty: the release's.
  namespace: ""

# Frontends, MX frontends, relays and the API run under a seccomp profile that allows io_uring.
ioUring:
  enabled: false
  # Where deploy/kubernetes/seccomp.json lies on every node, below the kubelet's seccomp folder.
  seccompProfile: profiles/pillarbox.json

# Old attachments move to a bucket, once you have run `ctl archive claim`. The other archive.* keys go into storage.config.
# With the default storage.resources, the request for memory becomes 1600Mi.
archive:
  bucket:
    # https://ENDPOINT/BUCKET/PREFIX
    url: ""
    # A Secret of yours with the entry `credentials`, in AWS's format. It is mounted at /etc/pillarbox/archive.
    secretName: ""
  # For a second copy, since backups do not hold archived attachments. Its Secret is mounted at /etc/pillarbox/archive-second.
  secondBucket:
    url: ""
    secretName: ""

# A CronJob backs up into a volume of its own, or into a bucket. deploy/docs/operating/backup.md has both this and the restore.
backup:
  enabled: false
  # In cron's form.
  schedule: "17 * * * *"
  # A run takes a full backup when the last one is this old, and otherwise an increment.
  fullEvery: 7d
  # How many full backups stay, each with its increments. The volume needs room for one more.
  keep: 2
  # A run verifies only what it has written, and not the earlier files of its chain.
  quick: false
  # At most so many bytes a second, such as 20MiB.
  rate: ""
  # An alert fires when the last success is this old.
  alertAfter: 6h
  # A run that takes longer is stopped, and has failed.
  activeDeadlineSeconds: 86400
  # The size and class of the claim NAME-backup.
  size: 100Gi
  storageClass: ""
  # A claim of your own, in place of NAME-backup.
  existingClaim: ""
  # A Secret of yours whose entry `key` encrypts the backups. A bucket needs it. Keep a copy outside the cluster.
  keySecretName: ""
  # An S3 bucket in place of the claim. A claim that exists stays.
  bucket:
    # https://ENDPOINT/BUCKET/PREFIX
    url: ""
    # A Secret of yours with the entry `credentials`, in AWS's format. It is mounted at /etc/pillarbox/bucket, so it can hold a CA too.
    secretName: ""
  # Configuration keys, such as "backup.timeout: 10min", for all pods that read or write backups.
  config: {}
  # The CronJob NAME-verify reads all chains, and checks the archive packs that they need. It has restore.resources.
  verify:
    enabled: false
    schedule: "47 2 * * 0"
    activeDeadlineSeconds: 518400
  # The pod NAME-backup-tools waits for commands on backups. It has their key, the buckets' credentials, and restore.resources.
  tools:
    enabled: false
  # With keySecretName, the default limit of 1Gi becomes 3Gi. Any other limit stays, even 1024Mi.
  resources:
    requests:
      cpu: 250m
      memory: 128Mi
    limits:
      memory: 1Gi
  nodeSelector: {}
  tolerations: []

# A Job restores a backup into the cluster, which must be empty unless `account` is set. It runs where `backup` says.
restore:
  enabled: false
  # Such as 20261130T091502Z. Empty: the newest chain. A chain is required if two running clusters have written to the same place.
  chain: ""
  # Such as 2026-11-30T09:15:00Z. Empty: as far as the chain reaches.
  until: ""
  # Restores only this user's mail, below the folder Restored, while the cluster serves.
  account: ""
  # Further options of `ctl restore`, such as [--mailbox, Sent].
  extraArgs: []
  # The claim or the bucket to read. Empty values mean those of `backup`, whose key is used in any case.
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

# This release is a test copy, for rehearsing a restore with production's values. It cannot be changed after the install.
# The copy takes no backups, sends no mail, only reads the archive, and has no outside address.
rehearsal:
  enabled: false

# This cluster, which must be empty, follows another site's backups in backup.bucket, and serves nobody until it is promoted.
# There is no backup CronJob meanwhile. The two pods take the resources and the pod settings of `restore`.
standbySite:
  enabled: false
  # An alert fires when this site is further behind.
  lagMax: 5min
  # A Secret with read-only credentials for the follower. Empty: backup.bucket.secretName, which a promotion uses in any case.
  readSecretName: ""

# After a promotion, these values connect the two sites for `ctl cluster late-mail`.
lateMail:
  # For the new site.
  receive:
    # The networks from which the old site connects. If set, each storage pod gets a Service NAME-late-mail-N.
    networks: []
    # LoadBalancer, or ClusterIP if the old site can reach this cluster's Services.
    serviceType: LoadBalancer
    annotations: {}
  # For the old site, whose storage pods must be stopped. It also accepts extraEnv, extraInitContainers, extraVolumes and extraVolumeMounts.
  send:
    # The IP addresses of those Services, in the order of N. If set, each storage volume gets a pod NAME-late-mail-N.
    addresses: []
    # A Secret with tls.crt, tls.key and node-ca.crt of the new site's operator.
    secretName: ""
    # The new site's NAME. Empty: the same as this release's.
    fullname: ""

# A pod that only waits for `kubectl exec`, to run `ctl` with volumes of your own.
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

# Leave it. It tells these values from those of an earlier chart, which `--reuse-values` brings in their place.
valuesVersion: 2

# For the `condition` of a chart that depends on this one.
enabled: true

# Only for deploy/kubernetes/render.py: leaves to kustomize what it does by itself.
kustomize: false
