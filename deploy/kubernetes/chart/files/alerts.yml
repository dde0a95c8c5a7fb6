# Copied from deploy/integrations/prometheus/alerts.yml by deploy/kubernetes/render.py.
# Alerts for Pillarbox. A job is one cluster. Rules about the whole cluster drop the label `instance`, and so fire once.
# critical: mail is refused, stands still or was lost, or that is about to happen. warning: the service as a whole works, though some users may be affected.
groups:
  - name: pillarbox-cluster
    rules:
      - alert: PillarboxTargetDown
        expr: up{job=~"pillarbox.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
          description: Check `systemctl status pillarbox` on that machine.

      - alert: PillarboxPeerDown
        expr: max without (instance) (pillarbox_nodes_down) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A storage node cannot reach {{ $value }} of its peers"
          description: "`pillarbox ctl node list` shows which nodes are down. Start them or repair their network, and do not stop any other node in the meantime."

      - alert: PillarboxShardsWithoutLeader
        expr: max without (instance) (pillarbox_shards) - sum without (instance) (pillarbox_shards_led) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shards have no leader among the nodes that Prometheus reaches"
          description: The users of these shards cannot receive or read mail. Bring a majority of the storage nodes back.

      # Storage nodes supply the metrics of these two rules, because a pod that is gone is no target.
      - alert: PillarboxNoFrontend
        expr: |
          max without (instance) (pillarbox_frontends) == 0
            unless on (job) (pillarbox_standby_site_lag_max_seconds > 0 or pillarbox_cluster_replaced == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No frontend reports to the storage nodes
          description: Nobody can read or send mail. Start a frontend. If one is already running, it cannot reach the storage nodes; check its log.

      # Only the directory's leader exports what is expected. The range bridges a change of leader.
      - alert: PillarboxServiceDown
        expr: |
          max without (instance) (pillarbox_service_reach) < max without (instance) (max_over_time(pillarbox_service_expected_reach[90s]))
            unless on (job) pillarbox_cluster_drill == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No frontend, no MX frontend and no relay serves {{ $labels.protocol }}, which this cluster served before"
          description: "Start the missing frontend, MX frontend or relay. If the change is intended, run `pillarbox ctl service retire {{ $labels.protocol }}`."

      # An outage counts once, however many elections it takes. Planned handovers do not count.
      - alert: PillarboxLeaderChanges
        expr: changes(pillarbox_leader_losses_total[30m]) >= 5 and changes(pillarbox_leader_losses_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has had to hold elections for missing leaders {{ $value }} times in half an hour"
          description: Look for a node that restarts, a slow disk, an overloaded machine or lost packets between the nodes.

      - alert: PillarboxNodeAiling
        expr: pillarbox_node_ailing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} hands the leadership of its shards to other nodes"
          description: The node's disk is full, or its clock is wrong. Look for node.ailing in the node's log.

      - alert: PillarboxConfigRefused
        expr: pillarbox_config_fallback == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running with its previous configuration"
          description: The new configuration does not work, and a rollout halts at this node. The log event config.fallback shows which key is wrong.

      # A process has no such series if confine.enabled is false.
      - alert: PillarboxNotConfined
        expr: pillarbox_confined == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not fully confined, although confine.enabled is true"
          description: The log event confine.missing shows whether Landlock or seccomp is missing. Allow it in the kernel, the systemd unit or the container's profile, and restart the process.

      - alert: PillarboxReplicasOnOneHost
        expr: sum without (instance) (pillarbox_shards_sharing_host) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards have two replicas on one host"
          description: If that host fails, both replicas are lost at once. `pillarbox ctl node list` shows the hosts. Move a node to another host.

      # A cluster with one zone, one host or one voter for each shard was not set up to survive that loss.
      - alert: PillarboxShardsAtRisk
        expr: |
          max without (instance) (
            (pillarbox_zone_shards_at_risk{zone!=""} > 0 and ignoring (zone, over) pillarbox_cluster_redundant{over="zones"} == 1)
            or (pillarbox_host_shards_at_risk{host!=""} > 0 and ignoring (host, over) pillarbox_cluster_redundant{over="hosts"} == 1))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The loss of {{ with $labels.zone }}zone {{ . }}{{ else }}host {{ $labels.host }}{{ end }} would stop {{ $value }} shards"
          description: "`pillarbox ctl cluster status` lists zones and hosts. Start the nodes that are down, or add a node in a third zone or on a third host. `pillarbox ctl balance status` shows pending moves."

      - alert: PillarboxClusterUneven
        expr: max without (instance) (pillarbox_balance_blocked) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The cluster cannot be balanced
          description: "`pillarbox ctl balance status` shows the cause. Add a node or more shards, or unpin shards."

      - alert: PillarboxClusterFilling
        expr: max without (instance) (pillarbox_cluster_used_bytes) / max without (instance) (pillarbox_cluster_capacity_bytes) > 0.8
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The stores of all nodes together are {{ $value | humanizePercentage }} full"
          description: If a node fails, the other nodes may not have enough space to take over its replicas. Add nodes, or enlarge their disks.

      - alert: PillarboxStorageUnreachable
        expr: rate(pillarbox_backend_unavailable_total[2m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} gets no answers from storage"
          description: The clients of this process are told to try again later. Check the log of this process, and its connection to the storage nodes.

  # pillarbox_outage_seconds runs from the first failure to the latest, so these rules need no `for`.
  - name: pillarbox-refusals
    rules:
      - alert: PillarboxLeaderUnreached
        expr: pillarbox_backend_unreached_shards > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.node }}, which leads {{ $value }} shards"
          description: The users of these shards cannot receive, read or send mail through this process. Repair the network between the process and the node, or stop the process.

      - alert: PillarboxConnectionsRefused
        expr: pillarbox_outage_seconds{cause=~"connections|files"} > 180
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses new clients, because it has reached its limit of {{ $labels.cause }}"
          description: Raise frontend.connections_max or the limit of open files, or add a frontend.

      - alert: PillarboxLmtpDeferred
        expr: pillarbox_outage_seconds{cause="lmtp_networks"} > 180
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} defers LMTP mail from other hosts, because lmtp.networks is empty"
          description: List the delivering servers in lmtp.networks, and restart the process. The log event lmtp.refused shows their addresses.

      - alert: PillarboxFilterDown
        expr: pillarbox_outage_seconds{cause="filter"} > 180
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} defers mail, because Rspamd or a milter returns no verdict"
          description: Start the filter. The log event filter.failed shows which filter failed, and why.

      - alert: PillarboxResolverDown
        expr: pillarbox_outage_seconds{cause="resolver"} > 180
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} defers mail, because its DNS resolver does not answer"
          description: Repair the resolver, or configure another one in dns.servers. Look for dns.validation in the log.

      - alert: PillarboxSmarthostDown
        expr: pillarbox_outage_seconds{cause="smarthost"} > 180
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a smarthost, or is refused by it"
          description: "`pillarbox ctl queue list` shows the host and its reply. For mail that has bounced, see the log event relay.failed."

      - alert: PillarboxSourceDown
        expr: pillarbox_outage_seconds{cause="source"} > 180
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the source server of remote accounts, or is refused by it"
          description: Users of remote accounts cannot log in, or their new mail is delayed. Look for remote.login_failed in the log of this process.

      - alert: PillarboxNoServerReached
        expr: pillarbox_outage_seconds{cause="delivery"} > 180
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the mail server of any other domain"
          description: Have outgoing port 25 opened, or set relay.smarthost.

      - alert: PillarboxSpoolFailing
        expr: pillarbox_outage_seconds{cause="spool"} > 180
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to smtp.spool_dir, and defers large messages"
          description: Free some space on that file system, and make sure that the directory exists and is writable.

      - alert: PillarboxMailUnchecked
        expr: pillarbox_outage_seconds{cause=~"filter_skipped|dns"} > 180
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot check mail, because a filter or the DNS resolver does not answer"
          description: Users may get spam and forged mail. Look for filter.failed and dns.validation in the log of this process.

      - alert: PillarboxOverloaded
        expr: pillarbox_outage_seconds{cause=~"spool_size|memory|threads|buffers|imap_memory|sieve"} > 180
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} defers some clients, because it has reached its limit of {{ $labels.cause }}"
          description: Check the log of this process for a flood of requests. Add a frontend, or raise the limit that `pillarbox ctl health` shows.

  - name: pillarbox-kubernetes
    rules:
      # The pods that stay report this. A pod that drains is scaled away too, but its node is not down.
      # A pod that serves on for a majority reports that itself.
      - alert: PillarboxNodeScaledAway
        expr: max without (instance) (pillarbox_nodes_scaled_away > 0 and pillarbox_nodes_down > 0) or sum without (instance) (pillarbox_node_stop_delayed > 0)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} storage pods were removed by a scale-down without being drained, or cannot stop"
          description: The nodes of these pods are still cluster members, and nothing was deleted. Pods that are needed for a majority keep serving until their grace period ends. Scale the StatefulSet up again, or bring back the pods that are down. The prestop lines in the pods' logs show the cause.

      - alert: PillarboxNoStoragePod
        expr: |
          count without (instance) (max_over_time(pillarbox_kubernetes_api_up[1d]))
            unless count without (instance) (pillarbox_kubernetes_api_up)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No storage pod is left
          description: If the StatefulSet was scaled to 0, nothing was drained or deleted. Scale it up again.

      - alert: PillarboxKubernetesApiSilent
        expr: pillarbox_kubernetes_api_up == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read its StatefulSet's scale from the Kubernetes API"
          description: If the StatefulSet were scaled down, this node would not be drained. Look for kubernetes.silent in the node's log.

  # A standby site, a site in a drill, a replaced site and a test copy take no backups.
  - name: pillarbox-backup
    rules:
      - alert: PillarboxBackupOld
        expr: |
          time() - (max without (instance) (pillarbox_backup_last_success_timestamp_seconds) > 0)
            > min without (instance) (pillarbox_backup_age_max_seconds > 0)
            unless on (job) (pillarbox_standby_site_lag_max_seconds > 0 or pillarbox_cluster_drill == 1 or pillarbox_cluster_replaced == 1 or pillarbox_cluster_copy == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup is {{ $value | humanizeDuration }} old"
          description: Run `pillarbox ctl backup rotate` every hour. If that is scheduled, look at its output; in Kubernetes, at the CronJob's last pod. If you take backups in another way, set storage.backup_age_max to 0.

      - alert: PillarboxBackupStorageClass
        expr: max without (instance) (pillarbox_backup_cold_locations) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A backup is in a storage class that a restore cannot read
          description: "`pillarbox ctl health` shows which backup is affected. Remove the bucket's lifecycle rule. Then move the objects back to a readable class, or take a new full backup."

      # A limit above a day, such as the default, leaves a new cluster a day for its first backup.
      - alert: PillarboxBackupMissing
        expr: |
          max without (instance) (pillarbox_backup_last_success_timestamp_seconds) == 0
            and max without (instance) (pillarbox_backup_age_max_seconds) > 0
            and max without (instance) (pillarbox_backup_age_max_seconds <= 86400 or max_over_time(pillarbox_backup_age_max_seconds[1d] offset 1d))
            unless on (job) (pillarbox_standby_site_lag_max_seconds > 0 or pillarbox_cluster_drill == 1 or pillarbox_cluster_replaced == 1 or pillarbox_cluster_copy == 1)
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: Backups are expected, and none has ever succeeded
          description: Run `pillarbox ctl backup rotate` every hour. If that is scheduled, look at its output; in Kubernetes, at the CronJob's last pod. If you take backups in another way, set storage.backup_age_max to 0.

  - name: pillarbox-standby-site
    rules:
      # The node with the least lag counts, since another may be behind its own cluster. -1: the first load is not complete.
      - alert: PillarboxStandbySiteLags
        expr: |
          min without (instance) (pillarbox_standby_site_lag_seconds >= 0 and pillarbox_standby_site_lag_max_seconds > 0)
            > max without (instance) (pillarbox_standby_site_lag_max_seconds)
            or max without (instance) (pillarbox_standby_site_lag_seconds and pillarbox_standby_site_lag_max_seconds > 0) == -1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The standby site {{ if lt $value 0.0 }}has not completed its first load{{ else }}is {{ $value | humanizeDuration }} behind{{ end }}"
          description: Check the output of `pillarbox ctl restore --follow` at this site, and of `pillarbox ctl backup rotate` at the primary site.

      - alert: PillarboxSiteReplaced
        expr: max without (instance) (pillarbox_cluster_replaced) == 1
        labels: {severity: critical}
        annotations:
          summary: A standby site was promoted in place of this site, which no longer serves users
          description: Point DNS at the new site. Then stop these nodes, and use `pillarbox ctl cluster late-mail` to transfer the mail that is stored only here.

  - name: pillarbox-disk
    rules:
      # Less than a tenth of the store's possible size is left above the reserve, or less than 1 GiB.
      - alert: PillarboxDiskLow
        expr: |
          pillarbox_store_free_bytes - pillarbox_store_reserve_bytes
            < clamp_min((pillarbox_store_free_bytes + pillarbox_store_used_bytes) / 10, 2^30)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B of free space left for mail"
          description: Enlarge the file system, or raise storage.map_size if that is the lower limit.

      - alert: PillarboxDiskFull
        expr: pillarbox_store_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has less free space than storage.reserve, and refuses mail"
          description: Enlarge the file system, or raise storage.map_size if that is the lower limit.

      - alert: PillarboxDamageFound
        expr: increase(pillarbox_damage_found[1h]) > 0 or (pillarbox_damage_found > 0 unless pillarbox_damage_found offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damage in its store"
          description: The damage is repaired from another replica, if one has a good copy. See `pillarbox ctl scrub status`, and check the disk.

      - alert: PillarboxDamageUnrepaired
        expr: pillarbox_damage_unrepaired > 0 or ignoring (health) pillarbox_replicas_unsound{health="damaged"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged data, and no good copy is available to repair it"
          description: "`pillarbox ctl scrub status` shows what is damaged. Start the nodes that are down, or restore only the damaged mail with `pillarbox ctl restore --from FOLDER --damaged`."

      - alert: PillarboxReplicasDisputed
        expr: pillarbox_replicas_unsound{health="disputed"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The replicas of a shard that {{ $labels.instance }} leads differ, and no majority agrees"
          description: Start the nodes that are down. If no majority agrees even then, choose a replica without damage for `pillarbox ctl shard repair`. That deletes all mail that only the other replicas have, so first copy their data directories.

      - alert: PillarboxScrubOverdue
        expr: pillarbox_scrub_age_seconds > 2 * (pillarbox_scrub_interval_seconds > 0)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not checked its whole store for {{ $value | humanizeDuration }}"
          description: Look for scrub.stalled in the node's log, raise storage.scrub_rate, or run `pillarbox ctl scrub start`.

  - name: pillarbox-archive
    rules:
      - alert: PillarboxArchivePacksLost
        expr: sum without (instance) (pillarbox_archive_lost_packs) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The archive has no intact copy of {{ $value }} packs"
          description: "`pillarbox ctl archive verify` lists the lost packs. Restore the objects from their earlier versions in the bucket."

      - alert: PillarboxArchiveNotConfigured
        expr: pillarbox_archive_buckets == 0 and ignoring (instance) sum without (instance) (pillarbox_archive_messages) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no archive.url, but mail is archived"
          description: This node cannot read old attachments. Set archive.url and archive.credentials_file on the node, and restart it.

      - alert: PillarboxArchiveReadsFailing
        expr: increase(pillarbox_archive_read_failures_total[5m]) > 0
        for: 6m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read archived attachments"
          description: Look for archive.read and archive.damaged in the node's log.

      - alert: PillarboxArchiveUnreachable
        expr: pillarbox_archive_unreachable > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a bucket of the archive, or is refused"
          description: Look for archive.problem in the node's log, and check the bucket and its credentials.

      - alert: PillarboxArchiveOwnerInDoubt
        expr: max without (instance) (pillarbox_archive_owner_in_doubt) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: It is unclear which cluster owns the archive
          description: "Run `pillarbox ctl archive claim --force` on the cluster that serves your users, and set cluster.copy on test copies."

      - alert: PillarboxArchiveWrongBuckets
        expr: pillarbox_archive_wrong_buckets > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The archive buckets of {{ $labels.instance }} differ from those of the cluster, or are missing a pack"
          description: "Give all nodes of all sites the same archive.url and archive.second_url. After a change, run `pillarbox ctl archive claim`."

      - alert: PillarboxBackupOwnerInDoubt
        expr: max without (instance) (pillarbox_backup_owner_in_doubt) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Several clusters or copies of a cluster have backed up to the same location
          description: "Run `pillarbox ctl backup claim FOLDER` on the cluster that serves your users, and set cluster.copy on test copies."

      - alert: PillarboxArchiveUnclaimed
        expr: max without (instance) (pillarbox_archive_unclaimed) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "This cluster has not claimed the archive's buckets"
          description: "Run `pillarbox ctl archive claim`, unless this is a copy of a cluster that still runs."

      - alert: PillarboxArchiveFailing
        expr: changes(pillarbox_archive_failures_total[1h]) >= 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has repeatedly failed to archive mail"
          description: Look for archive.problem in the node's log.

      - alert: PillarboxArchiveOneCopy
        expr: sum without (instance) (pillarbox_archive_single_packs) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The archive has only one copy of {{ $value }} packs"
          description: Backups do not contain archived attachments. Set archive.second_url on all storage nodes, run `pillarbox ctl archive claim`, and copy the packs with `pillarbox ctl archive verify`.

  - name: pillarbox-logins
    rules:
      # `for` is longer than the range, so that a server's restart does not fire it.
      - alert: PillarboxLdapServerDown
        expr: increase(pillarbox_auth_external_degraded_total[10m]) > 0
        for: 12m
        labels: {severity: warning}
        annotations:
          summary: "An LDAP server does not answer the pillarbox-ldap process of {{ $labels.instance }}"
          description: Logins continue as long as another LDAP server answers. The log event ldap.server_down of pillarbox-ldap shows which server is down.

      - alert: PillarboxExternalLoginsFailing
        expr: increase(pillarbox_auth_external_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot check logins with a login URL or an OAuth issuer"
          description: Clients are told to try again later. The log event auth.external_failed shows the user and the reason.

  # A short-lived certificate causes a warning only in the last quarter of its lifetime, and is critical in the last tenth.
  - name: pillarbox-certificates
    rules:
      - alert: PillarboxCertificateExpiresSoon
        expr: |
          min without (instance) (pillarbox_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
            unless pillarbox_tls_certificate_expiry_timestamp_seconds - time() >= pillarbox_tls_certificate_lifetime_seconds / 4)
          unless min without (instance) (pillarbox_tls_certificate_expiry_timestamp_seconds - time() < 2 * 86400
            unless pillarbox_tls_certificate_expiry_timestamp_seconds - time() >= pillarbox_tls_certificate_lifetime_seconds / 10)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate for {{ $labels.name }} expires in {{ $value | humanizeDuration }}"
          description: Renew the certificate, or the intermediate certificate in its chain if that expires first. Frontends load the new files automatically. If the Helm chart created the certificate, run `helm upgrade`.

      - alert: PillarboxCertificateExpires
        expr: |
          min without (instance) (pillarbox_tls_certificate_expiry_timestamp_seconds - time() < 2 * 86400
            unless pillarbox_tls_certificate_expiry_timestamp_seconds - time() >= pillarbox_tls_certificate_lifetime_seconds / 10)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The certificate for {{ $labels.name }} expires within two days, or has expired"
          description: Renew the certificate, or the intermediate certificate in its chain if that expires first. Frontends load the new files automatically. If the Helm chart created the certificate, run `helm upgrade`.

      - alert: PillarboxOperatorRefused
        expr: increase(pillarbox_rpc_operator_refused_total[1h]) > 0 or (pillarbox_rpc_operator_refused_total > 0 unless pillarbox_rpc_operator_refused_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused a backup, ctl or an API server that uses a frontend's certificate"
          description: Set cluster.operator_ca on the storage nodes, and give ctl and backups a certificate of that CA. Give an API server a certificate of cluster.api_ca. The log event rpc.forbidden shows the caller's address.

      - alert: PillarboxTokenSuspended
        expr: increase(pillarbox_api_token_suspended_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused a token that is suspended, or whose creator may not sign in from the client's network"
          description: Find the token in the list of tokens, or by its id in the log event api.token_suspended. If the program should keep working, run `pillarbox ctl token detach ID`. Otherwise, remove the token.

      - alert: PillarboxCertificateNotYetValid
        expr: pillarbox_tls_certificate_start_timestamp_seconds > time() or pillarbox_cluster_certificate_start_timestamp_seconds > time()
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The certificate {{ $labels.name }}{{ $labels.key }} of {{ $labels.instance }} is not valid yet"
          description: Check the machine's clock. If the clock is correct, use a certificate and a chain that are valid today.

      # A standby site cannot read the certificates of ACME until it is promoted.
      - alert: PillarboxCertificateMissing
        expr: |
          max without (reason) (pillarbox_tls_certificate_missing
            unless (pillarbox_tls_certificate_missing{reason!="unconfigured"} and on (job) pillarbox_standby_site_lag_max_seconds > 0)) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lacks the certificate that its clients need"
          description: Set tls.certificate and tls.key. If you use ACME, `pillarbox ctl certificate list` shows why no certificate has been obtained.

      - alert: PillarboxClusterCertificateExpiresSoon
        expr: |
          (pillarbox_cluster_certificate_expiry_timestamp_seconds - time() < 14 * 86400
            unless pillarbox_cluster_certificate_expiry_timestamp_seconds - time() >= pillarbox_cluster_certificate_lifetime_seconds / 4)
          unless (pillarbox_cluster_certificate_expiry_timestamp_seconds - time() < 2 * 86400
            unless pillarbox_cluster_certificate_expiry_timestamp_seconds - time() >= pillarbox_cluster_certificate_lifetime_seconds / 10)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.key }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: Replace the certificate file, or run `helm upgrade` if the Helm chart issued the certificate. If you already have, the log event tls.change_refused shows why the new file is not in use.

      - alert: PillarboxClusterCertificateExpires
        expr: |
          (pillarbox_cluster_certificate_expiry_timestamp_seconds - time() < 2 * 86400
            unless pillarbox_cluster_certificate_expiry_timestamp_seconds - time() >= pillarbox_cluster_certificate_lifetime_seconds / 10)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.key }} of {{ $labels.instance }} expires within two days, or has expired"
          description: Replace the certificate file, or run `helm upgrade` if the Helm chart issued the certificate. Once the certificate has expired, processes cannot connect to each other, and mail stops.

  - name: pillarbox-mail
    rules:
      - alert: PillarboxQueueLong
        expr: sum without (instance) (pillarbox_queue_messages) > 1000 unless on (job) pillarbox_cluster_drill == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} messages are waiting in the queue"
          description: "`pillarbox ctl queue list` shows which recipients the messages are waiting for, and why."

      - alert: PillarboxQueueWithoutRelay
        expr: pillarbox_queue_relays == 0 and pillarbox_queue_messages > 0 unless pillarbox_queue_unserved_parcels == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "No relay is sending the queued mail of {{ $labels.instance }}"
          description: Start a relay, or check relay.enabled.

      - alert: PillarboxQueueStopped
        expr: sum without (instance) (pillarbox_queue_stopped_shards) > 0 unless on (job) pillarbox_cluster_drill == 1
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "The queue of {{ $value }} shards is stopped"
          description: "`pillarbox ctl queue status` shows why. After a restore or a recovery, the older mail may have been sent already. Review it with `pillarbox ctl queue list`, and drop what must not be sent twice. Then run `pillarbox ctl queue start`."

      - alert: PillarboxAccountHeld
        expr: increase(pillarbox_limit_holds_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: An account has exceeded a sending limit, and its mail is held
          description: "The account's password may have been stolen. The log of {{ $labels.instance }} shows which account is held. If its mail is spam, run `pillarbox ctl user secure ADDRESS` and `pillarbox ctl queue drop --from ADDRESS` before you release the account."

      - alert: PillarboxMailHeld
        expr: sum without (instance) (pillarbox_queue_held_parcels) > 0 unless on (job) pillarbox_cluster_drill == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} parcels of outgoing mail are held in the queue"
          description: "`pillarbox ctl queue list --state held` shows why the mail is held. If relay.hold is set, clear it and restart the process. First drop spam, and mail that was sent before a failover. Then release the rest."

      - alert: PillarboxMailUndeliverable
        expr: sum without (instance) (pillarbox_queue_undeliverable) > 0
        labels: {severity: warning}
        annotations:
          summary: Mail could not be delivered and nobody could be notified, so it is held for 30 days
          description: '`pillarbox ctl queue list --site "undeliverable mail"` lists this mail. Inspect the mail, and release or drop it.'

      - alert: PillarboxWebhookFailing
        expr: max without (instance) (pillarbox_webhooks_failing) > 0
        labels: {severity: warning}
        annotations:
          summary: A webhook has events that have been waiting for an hour, or that failed permanently in the last day
          description: "`pillarbox ctl webhook list` shows which webhook is failing. Fix its receiver, and resend the events."

      - alert: PillarboxHandoffsStuck
        expr: max without (instance, state) (pillarbox_handoffs_oldest_seconds{state="handoff"}) > 300
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Accepted mail has waited for its recipient's shard for {{ $value | humanizeDuration }}"
          description: "`pillarbox ctl queue list --state handoff` shows which shard the mail is waiting for, and `pillarbox ctl cluster status` shows what is wrong with that shard."

      # The series begins with the first such mail, which increase() does not see.
      - alert: PillarboxMailGivenUp
        expr: |
          increase(pillarbox_handoffs_total{result="refused"}[1h]) > 0
            or (pillarbox_handoffs_total{result="refused"} unless last_over_time(pillarbox_handoffs_total[1d] offset 1h))
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has permanently failed to deliver mail that it had accepted"
          description: The log event handoff.refused shows the recipient and the reason. `pillarbox ctl trace` shows who was notified of the failure.
