#include "deploy/admin/verbs/health/checks.h"

#include <stddef.h>

#define BACKUP_ACTION                                                                                                  \
    "Run `pillarbox ctl backup rotate FOLDER` every hour. If that is scheduled, look at its output; in Kubernetes, "   \
    "at "                                                                                                              \
    "the CronJob's last pod. If you take backups in another way, set storage.backup_age_max to 0."

/* An operator may follow advice word for word. Advice that sends or deletes mail must name the step that comes first.
 */
const struct health_check health_checks[CHECKS] = {
    [CHECK_NO_STORAGE] =
        {"no_storage", "PillarboxNoStoragePod", HEALTH_CRITICAL, "nodes",
         "Unknown. If no storage node is running, nobody can receive, read or send mail.",
         "Query another node, if there is one. If the server is running, check its log: its disk may be hanging, or it "
         "may be rejecting your certificate. Otherwise start it, or scale the storage pods up again.",
         NULL},
    [CHECK_RESTORING] = {"restoring", NULL, HEALTH_CRITICAL, "shards", "Nobody can receive, read or send mail.",
                         "Wait for the restore, or run it again if it was interrupted.",
                         "pillarbox ctl cluster status"},
    [CHECK_SITE_REPLACED] =
        {"site_replaced", "PillarboxSiteReplaced", HEALTH_CRITICAL, "shards",
         "Clients that still connect to this replaced cluster, and users whose most recent mail is stored only on it.",
         "Send all traffic to the promoted standby site. Then stop this cluster's nodes, and see `pillarbox ctl help "
         "cluster late-mail`.",
         NULL},
    [CHECK_SHARDS_WITHOUT_LEADER] = {"shards_without_leader", "PillarboxShardsWithoutLeader", HEALTH_CRITICAL, "shards",
                                     NULL,
                                     "Bring a majority of the storage nodes back. If they are permanently lost, see "
                                     "`pillarbox ctl help cluster recover`.",
                                     "pillarbox ctl cluster status --shards"},
    [CHECK_NO_FRONTEND] =
        {"no_frontend", "PillarboxNoFrontend", HEALTH_CRITICAL, "frontends",
         "Nobody can receive, read or send mail. Other mail servers try again later.",
         "Start a frontend. If one is already running, it cannot reach the storage nodes; check its log.", NULL},
    [CHECK_SERVICE_DOWN] = {"service_down", "PillarboxServiceDown", HEALTH_CRITICAL, "frontends", NULL, NULL,
                            "pillarbox ctl service list"},
    [CHECK_NODE_DOWN] = {"node_down", "PillarboxPeerDown", HEALTH_CRITICAL, "nodes", NULL,
                         "Start the node or repair its network, and do not stop any other node in the meantime. If the "
                         "node is permanently lost, see `pillarbox ctl help node remove`.",
                         "pillarbox ctl node list"},
    [CHECK_NODE_SCALED_AWAY] = {"node_scaled_away", "PillarboxNodeScaledAway", HEALTH_CRITICAL, "nodes", NULL,
                                "Nothing was deleted. Scale the StatefulSet up again, or bring back the pods that are "
                                "down. The `prestop` lines in the pods' logs show the cause.",
                                "pillarbox ctl node list"},
    [CHECK_PROCESS_DOWN] = {"process_down", "PillarboxTargetDown", HEALTH_CRITICAL, "frontends", NULL,
                            "Start the process, or repair its connection to the storage nodes. If it was removed on "
                            "purpose, this finding clears at most an hour after its last report.",
                            NULL},
    [CHECK_STORAGE_UNREACHABLE] = {"storage_unreachable", "PillarboxStorageUnreachable", HEALTH_CRITICAL, "frontends",
                                   "The clients of this process were told to try again later.",
                                   "Check the log of this process, and its connection to the storage nodes.", NULL},
    [CHECK_LEADER_UNREACHED] =
        {"leader_unreached", "PillarboxLeaderUnreached", HEALTH_CRITICAL, "frontends",
         "The users of these shards cannot receive, read or send mail through this process.",
         "Repair the network between the process and the node, or stop the process so that others take over its work.",
         NULL},
    [CHECK_CONNECTIONS_REFUSED] = {"connections_refused", "PillarboxConnectionsRefused", HEALTH_CRITICAL, "frontends",
                                   "All clients and other mail servers that connect to this process are refused.", NULL,
                                   NULL},
    [CHECK_LMTP_DEFERRED] =
        {"lmtp_deferred", "PillarboxLmtpDeferred", HEALTH_CRITICAL, "frontends",
         "All users whose mail arrives by LMTP from another host. That host keeps the mail, and tries again later.",
         "List the delivering servers in lmtp.networks, and restart the process. The log event "
         "lmtp.refused shows their addresses. Add 127.0.0.1 and ::1 if local programs deliver too, or if none of those "
         "hosts is yours.",
         NULL},
    [CHECK_FILTER_DOWN] = {"filter_down", "PillarboxFilterDown", HEALTH_CRITICAL, "frontends",
                           "All users whose mail passes through this filter. The senders are told to try again later.",
                           "Start the filter. The log event filter.failed shows which filter failed, and why. This "
                           "finding clears when the filter next returns a verdict.",
                           NULL},
    [CHECK_RESOLVER_DOWN] =
        {"resolver_down", "PillarboxResolverDown", HEALTH_CRITICAL, "frontends",
         "All users who expect mail from other domains, or send mail to them.",
         "Repair the resolver, or configure another one in dns.servers. See dns.validation in the log.", NULL},
    [CHECK_SMARTHOST_DOWN] = {"smarthost_down", "PillarboxSmarthostDown", HEALTH_CRITICAL, "queue",
                              "All mail that is sent through this smarthost is delayed, or is returned to its senders.",
                              "The suggested command shows the host and its reply; for mail that has bounced, see the "
                              "log event relay.failed. Fix the host, the login or the permission to relay. Then run "
                              "`pillarbox ctl queue retry --all`. This finding clears at the next successful delivery.",
                              "pillarbox ctl queue list"},
    [CHECK_NO_SERVER_REACHED] = {"no_server_reached", "PillarboxNoServerReached", HEALTH_CRITICAL, "queue",
                                 "Mail for other domains stays queued, and is eventually returned to its senders.",
                                 "Ask your hosting provider to open outgoing port 25, or set relay.smarthost. This "
                                 "finding clears when the next attempt reaches a server.",
                                 "pillarbox ctl queue list"},
    [CHECK_SOURCE_DOWN] =
        {"source_down", "PillarboxSourceDown", HEALTH_CRITICAL, "logins",
         "Users whose mail is still on the old server (remote accounts) cannot log in, or their new mail is delayed.",
         "Repair the source (the old server), or the master user's login there. See remote.login_failed and "
         "source.password in the log, and `pillarbox ctl queue list`.",
         NULL},
    [CHECK_SPOOL_FAILING] = {"spool_failing", "PillarboxSpoolFailing", HEALTH_CRITICAL, "disks",
                             "The senders of large messages are told to try again later.",
                             "Free some space on the file system of smtp.spool_dir, and make sure that the directory "
                             "exists and is writable.",
                             NULL},
    [CHECK_DISK_FULL] = {"disk_full", "PillarboxDiskFull", HEALTH_CRITICAL, "disks", NULL,
                         "Enlarge the file system, or raise storage.map_size if that is the lower limit. "
                         "Alternatively, delete mail or add nodes.",
                         "pillarbox ctl status"},
    [CHECK_DAMAGE_UNREPAIRED] =
        {"damage_unrepaired", "PillarboxDamageUnrepaired", HEALTH_CRITICAL, "damage",
         "The users whose messages or folders are damaged cannot read them. The suggested command lists these users.",
         "Start the nodes that are down, or restore the mail from a backup with `pillarbox ctl restore --from FOLDER "
         "--damaged`.",
         "pillarbox ctl scrub status"},
    [CHECK_REPLICAS_DISPUTED] =
        {"replicas_disputed", "PillarboxReplicasDisputed", HEALTH_CRITICAL, "damage",
         "New mail for the users of these shards is deferred.",
         "Start the nodes that are down. If no majority agrees even then, run `pillarbox ctl scrub start --wait`, and "
         "choose a node without damage for `pillarbox ctl shard repair SHARD --from NODE`. That deletes all mail that "
         "only the other replicas have, so first copy their data directories.",
         "pillarbox ctl scrub status"},
    [CHECK_ARCHIVE_PACKS_LOST] =
        {"archive_packs_lost", "PillarboxArchivePacksLost", HEALTH_CRITICAL, "archive",
         "Users whose old attachments are in these archive packs cannot open those attachments.",
         "Restore the archive packs from their earlier versions in the bucket, and verify them again. Otherwise run "
         "`pillarbox ctl restore --damaged --from FOLDER` with a backup that began before the mail was archived.",
         "pillarbox ctl archive verify"},
    [CHECK_ARCHIVE_NOT_CONFIGURED] = {"archive_not_configured", "PillarboxArchiveNotConfigured", HEALTH_CRITICAL,
                                      "archive",
                                      "The users of the shards that this node leads cannot open old attachments.",
                                      "Set archive.url and archive.credentials_file on that node, and restart it.",
                                      NULL},
    [CHECK_CLUSTER_CERTIFICATE_EXPIRES] =
        {"cluster_certificate_expires", "PillarboxClusterCertificateExpires", HEALTH_CRITICAL, "certificates",
         "Once the certificate has expired, processes cannot connect to each other, and mail stops for everybody.",
         "Replace the certificate file. If you already have, the log event tls.change_refused shows why the new file "
         "is not in use.",
         NULL},
    [CHECK_CERTIFICATE_EXPIRES] = {"certificate_expires", "PillarboxCertificateExpires", HEALTH_CRITICAL,
                                   "certificates",
                                   "Once the certificate has expired, mail programs refuse to connect to this name.",
                                   "Renew the certificate, or the intermediate certificate in its chain if that "
                                   "expires first. Frontends load the new files automatically.",
                                   NULL},
    [CHECK_CERTIFICATE_NOT_YET_VALID] =
        {"certificate_not_yet_valid", "PillarboxCertificateNotYetValid", HEALTH_CRITICAL, "certificates",
         "Mail programs refuse to connect to this name.",
         "Check the machine's clock. If the clock is correct, use a certificate and a chain that are valid today.",
         NULL},
    [CHECK_CERTIFICATE_MISSING] =
        {"certificate_missing", "PillarboxCertificateMissing", HEALTH_CRITICAL, "certificates",
         "The users of this process cannot connect with TLS, which is required for logins.",
         "The suggested command and the frontends' log show why ACME has not obtained a certificate.",
         "pillarbox ctl certificate list"},
    [CHECK_MAIL_GIVEN_UP] =
        {"mail_given_up", "PillarboxMailGivenUp", HEALTH_CRITICAL, "queue",
         "The recipients of that mail. The log event handoff.refused shows the recipients and the reason.",
         "Check who was notified of the failure, and ask the senders to send the mail again to those recipients only.",
         "pillarbox ctl trace --since 1h"},
    [CHECK_HANDOFFS_STUCK] = {"handoffs_stuck", "PillarboxHandoffsStuck", HEALTH_CRITICAL, "queue",
                              "The recipients in that shard get this mail late. Nothing is lost.",
                              "The suggested command shows which shard the mail is waiting for, and `pillarbox ctl "
                              "cluster status` shows what is wrong with that shard.",
                              "pillarbox ctl queue list --state handoff"},
    [CHECK_QUEUE_STOPPED] =
        {"queue_stopped", "PillarboxQueueStopped", HEALTH_CRITICAL, "queue", NULL,
         "The suggested command shows why the queue is stopped. After a restore or a recovery, the "
         "older mail may have been sent already. Review it with `pillarbox ctl queue list`, and drop what must not be "
         "sent twice: see `pillarbox ctl help queue drop`. Then run `pillarbox ctl queue start`.",
         "pillarbox ctl queue status"},
    [CHECK_QUEUE_WITHOUT_RELAY] = {"queue_without_relay", "PillarboxQueueWithoutRelay", HEALTH_CRITICAL, "queue", NULL,
                                   "Start a relay, or check relay.enabled.", "pillarbox ctl queue list"},
    [CHECK_UNKNOWN] = {"unknown", NULL, HEALTH_WARNING, "nodes", "Unknown.", NULL, "pillarbox ctl cluster status"},
    [CHECK_PROCESS_NOT_READY] =
        {"process_not_ready", NULL, HEALTH_WARNING, "frontends",
         "The clients of this process are told to try again later, and a load balancer sends it no new clients.",
         "Check the log of this process. To be ready, it needs its certificates and a storage node that knows a "
         "leader.",
         NULL},
    [CHECK_NODE_AILING] = {"node_ailing", "PillarboxNodeAiling", HEALTH_WARNING, "nodes",
                           "Nobody, as long as other nodes can lead this node's shards.",
                           "Free some space on the node's disk, or correct its clock.", "pillarbox ctl cluster status"},
    [CHECK_CONFIG_REFUSED] = {"config_refused", "PillarboxConfigRefused", HEALTH_WARNING, "nodes",
                              "Nobody. The configuration change is not in effect, and a rollout halts at this node.",
                              "The log event config.fallback shows which key is wrong. Correct that key, and roll out "
                              "the configuration again.",
                              NULL},
    [CHECK_LEADER_CHANGES] =
        {"leader_changes", "PillarboxLeaderChanges", HEALTH_WARNING, "shards",
         "The users of this node's shards had to wait a few seconds each time.",
         "Look for a node that restarts, a slow disk, an overloaded machine or lost packets between the nodes.", NULL},
    [CHECK_SHARDS_AT_RISK] = {"shards_at_risk", "PillarboxShardsAtRisk", HEALTH_WARNING, "zones", NULL,
                              "Start the nodes that are down, or add a node in a third zone or on a third host. "
                              "`pillarbox ctl balance status` shows pending moves.",
                              "pillarbox ctl cluster status"},
    [CHECK_REPLICAS_ON_ONE_HOST] = {"replicas_on_one_host", "PillarboxReplicasOnOneHost", HEALTH_WARNING, "zones",
                                    "Nobody yet. If that host fails, both replicas are lost at once.",
                                    "Move a node to another host.", "pillarbox ctl node list"},
    [CHECK_CLUSTER_UNEVEN] = {"cluster_uneven", "PillarboxClusterUneven", HEALTH_WARNING, "disks",
                              "Nobody yet. Some nodes fill up sooner than others, or do more work.",
                              "The suggested command shows the cause. Add a node or more shards, or unpin shards that "
                              "are pinned to specific nodes.",
                              "pillarbox ctl balance status"},
    [CHECK_CLUSTER_FILLING] =
        {"cluster_filling", "PillarboxClusterFilling", HEALTH_WARNING, "disks",
         "Nobody yet. If a node fails, the other nodes may not have enough space to take over its replicas.",
         "Add nodes, or enlarge their disks.", "pillarbox ctl balance status"},
    [CHECK_DISK_LOW] = {"disk_low", "PillarboxDiskLow", HEALTH_WARNING, "disks",
                        "Nobody, until the disk is full. Then the node refuses mail.",
                        "Enlarge the file system, or raise storage.map_size if that is the lower limit.",
                        "pillarbox ctl status"},
    [CHECK_DAMAGE_FOUND] =
        {"damage_found", "PillarboxDamageFound", HEALTH_WARNING, "damage",
         "Nobody, if another replica has a good copy, because the damage is then repaired from that copy.",
         "Check the disk.", "pillarbox ctl scrub status"},
    [CHECK_SCRUB_OVERDUE] = {"scrub_overdue", "PillarboxScrubOverdue", HEALTH_WARNING, "damage",
                             "Nobody yet. Damage on the node's disk may go unnoticed.",
                             "Look for scrub.stalled in the node's log, raise storage.scrub_rate, or start a scrub.",
                             "pillarbox ctl scrub start"},
    [CHECK_KUBERNETES_SILENT] = {"kubernetes_silent", "PillarboxKubernetesApiSilent", HEALTH_WARNING, "nodes",
                                 "Nobody yet. If the StatefulSet were scaled down, this node would not be drained.",
                                 "Look for kubernetes.silent in the node's log.", NULL},
    [CHECK_OPERATOR_REFUSED] =
        {"operator_refused", "PillarboxOperatorRefused", HEALTH_WARNING, "certificates",
         "Backups, `ctl --node` and API servers fail if they use a frontend's certificate. Mail is not affected.",
         "Set cluster.operator_ca on the storage nodes, and give ctl and backups a certificate of that CA. Give an API "
         "server a certificate of cluster.api_ca. The log event rpc.forbidden shows the caller's address. If the "
         "caller is not yours, look for an intruder on that frontend.",
         NULL},
    [CHECK_TOKEN_SUSPENDED] =
        {"token_suspended", "PillarboxTokenSuspended", HEALTH_WARNING, "logins",
         "The program that uses this token cannot use the API. Mail is not affected.",
         "Find the token in the list of tokens, or by its id in the log event api.token_suspended. If the program "
         "should keep working, run `pillarbox ctl token detach ID`. Otherwise, remove the token.",
         "pillarbox ctl token list"},
    [CHECK_NOT_CONFINED] =
        {"not_confined", "PillarboxNotConfined", HEALTH_WARNING, "nodes",
         "Nobody yet. An intruder in this process could use more files or system calls than its role needs.",
         "The log event confine.missing shows whether Landlock or seccomp is missing. Allow it in the kernel, the "
         "systemd unit or the container's profile, and restart the process. To run without any sandbox, set "
         "confine.enabled to false.",
         NULL},
    [CHECK_BACKUP_OLD] = {"backup_old", "PillarboxBackupOld", HEALTH_WARNING, "backup",
                          "All users: a restore would lose the mail that has arrived since the last backup.",
                          BACKUP_ACTION, NULL},
    [CHECK_BACKUP_MISSING] = {"backup_missing", "PillarboxBackupMissing", HEALTH_WARNING, "backup",
                              "All users: there is nothing to restore their mail from.", BACKUP_ACTION, NULL},
    [CHECK_BACKUP_STORAGE_CLASS] =
        {"backup_storage_class", "PillarboxBackupStorageClass", HEALTH_WARNING, "backup",
         "All users: a restore from that backup chain fails until the storage provider has made its objects readable "
         "again.",
         "Remove the backup bucket's lifecycle rule. Then move the objects back to a readable storage class, or "
         "replace the backup chain with `pillarbox ctl backup rotate FOLDER --full-every 0`.",
         "pillarbox ctl backup locations"},
    [CHECK_ARCHIVE_STORAGE_CLASS] = {"archive_storage_class", NULL, HEALTH_WARNING, "archive",
                                     "Users whose old attachments are in these archive packs cannot open them, unless "
                                     "the other archive bucket has a readable copy.",
                                     "Remove the archive bucket's lifecycle rule, move the objects back to a readable "
                                     "storage class, and verify the archive again.",
                                     "pillarbox ctl archive verify"},
    [CHECK_STANDBY_SITE_LAGS] =
        {"standby_site_lags", "PillarboxStandbySiteLags", HEALTH_WARNING, "backup",
         "All users: promoting this standby site would take longer, or would lose the most recent mail.",
         "Check the output of `restore --follow` at this standby site, and of `backup rotate` at the primary site (the "
         "primary cluster).",
         NULL},
    [CHECK_ARCHIVE_READS_FAILING] = {"archive_reads_failing", "PillarboxArchiveReadsFailing", HEALTH_WARNING, "archive",
                                     "Users who open old attachments are told to try again later.",
                                     "Look for archive.read and archive.damaged in the node's log.", NULL},
    [CHECK_ARCHIVE_UNREACHABLE] =
        {"archive_unreachable", "PillarboxArchiveUnreachable", HEALTH_WARNING, "archive",
         "Users who open old attachments, unless another bucket answers. Nothing is archived in the meantime.",
         "Look for archive.problem in the node's log, and check the bucket and its credentials.", NULL},
    [CHECK_ARCHIVE_OWNER_IN_DOUBT] = {"archive_owner_in_doubt", "PillarboxArchiveOwnerInDoubt", HEALTH_WARNING,
                                      "archive",
                                      "Nobody yet. No archive pack is deleted, and archiving may have stopped.",
                                      "Run `pillarbox ctl archive claim --force` on the cluster that serves your "
                                      "users, and set cluster.copy on test copies.",
                                      NULL},
    [CHECK_ARCHIVE_WRONG_BUCKETS] =
        {"archive_wrong_buckets", "PillarboxArchiveWrongBuckets", HEALTH_WARNING, "archive",
         "Users whose archived attachments this node has to read, now or after this standby site is promoted.",
         "Set the same archive.url and archive.second_url on all nodes, including those of standby sites. After a "
         "change, run `pillarbox ctl archive claim`.",
         NULL},
    [CHECK_BACKUP_OWNER_IN_DOUBT] = {"backup_owner_in_doubt", "PillarboxBackupOwnerInDoubt", HEALTH_WARNING, "backup",
                                     "All users, after a disaster: a restore would ask which backup chain to use, or "
                                     "would use the chain of another cluster that has claimed the location.",
                                     "Run `pillarbox ctl backup claim FOLDER` on the cluster that serves your users, "
                                     "and set cluster.copy on test copies.",
                                     NULL},
    [CHECK_ARCHIVE_UNCLAIMED] =
        {"archive_unclaimed", "PillarboxArchiveUnclaimed", HEALTH_WARNING, "archive",
         "Nobody yet. Nothing is archived, repaired or deleted.",
         "Run `pillarbox ctl archive claim`, unless this is a copy of a cluster that still runs.",
         "pillarbox ctl archive status"},
    [CHECK_ARCHIVE_FAILING] = {"archive_failing", "PillarboxArchiveFailing", HEALTH_WARNING, "archive",
                               "Nobody yet. Mail that cannot be archived stays on the nodes' disks.",
                               "Look for archive.problem in the node's log.", NULL},
    [CHECK_ARCHIVE_ONE_COPY] =
        {"archive_one_copy", "PillarboxArchiveOneCopy", HEALTH_WARNING, "archive",
         "All users, if the archive bucket is lost, because backups do not contain archived attachments.",
         "Set archive.second_url on all storage nodes, run `pillarbox ctl archive claim`, and copy the archive packs "
         "to the second bucket with the suggested command.",
         "pillarbox ctl archive verify"},
    [CHECK_CLUSTER_CERTIFICATE_EXPIRES_SOON] =
        {"cluster_certificate_expires_soon", "PillarboxClusterCertificateExpiresSoon", HEALTH_WARNING, "certificates",
         "Nobody yet. Once the certificate has expired, mail stops for everybody.",
         "Replace the certificate file. If you already have, the log event tls.change_refused shows why the new file "
         "is not in use.",
         NULL},
    [CHECK_CERTIFICATE_EXPIRES_SOON] =
        {"certificate_expires_soon", "PillarboxCertificateExpiresSoon", HEALTH_WARNING, "certificates",
         "Nobody yet. Once the certificate has expired, mail programs refuse to connect to this name.",
         "Renew the certificate, or the intermediate certificate in its chain if that expires first. Frontends load "
         "the new files automatically.",
         NULL},
    [CHECK_MAIL_UNCHECKED] = {"mail_unchecked", "PillarboxMailUnchecked", HEALTH_WARNING, "frontends",
                              "All users may get spam and forged mail.", NULL, NULL},
    [CHECK_OVERLOADED] = {"overloaded", "PillarboxOverloaded", HEALTH_WARNING, "frontends",
                          "Some clients of this process are told to try again later.",
                          "Check the log of this process for a flood of requests, or add a frontend.", NULL},
    [CHECK_QUEUE_LONG] = {"queue_long", "PillarboxQueueLong", HEALTH_WARNING, "queue",
                          "The recipients of the queued messages receive them late.",
                          "The suggested command shows which recipients the messages are waiting for, and why.",
                          "pillarbox ctl queue list"},
    [CHECK_MAIL_HELD] = {"mail_held", "PillarboxMailHeld", HEALTH_WARNING, "queue",
                         "The recipients do not receive the held mail until it is released.",
                         "The suggested command shows why the mail is held. If relay.hold is set, clear it and restart "
                         "the process. First drop spam, and mail that was sent before a failover: see `pillarbox ctl "
                         "help queue drop`. Then release the rest: see `pillarbox ctl help queue release`.",
                         "pillarbox ctl queue list --state held"},
    [CHECK_MAIL_UNDELIVERABLE] =
        {"mail_undeliverable", "PillarboxMailUndeliverable", HEALTH_WARNING, "queue",
         "The senders and recipients of this mail have not been notified. The mail is dropped after 30 days.",
         "Inspect the mail, and release or drop it.", "pillarbox ctl queue list --site \"undeliverable mail\""},
    [CHECK_ACCOUNT_HELD] =
        {"account_held", "PillarboxAccountHeld", HEALTH_WARNING, "accounts", NULL,
         "The account's password may have been stolen. The suggested command shows why the account is held, and "
         "`pillarbox ctl queue list --from ADDRESS` shows its mail. If that is spam, run `pillarbox ctl user secure "
         "ADDRESS` and `pillarbox ctl queue drop --from ADDRESS`, which deletes all of the account's queued mail. Then "
         "run `pillarbox ctl queue release --from ADDRESS`, which sends all mail that you have not dropped.",
         "pillarbox ctl queue status"},
    [CHECK_JOURNAL_LATE] = {"journal_late", NULL, HEALTH_WARNING, "queue",
                            "The customer's archive lacks recent mail. The mail itself is delivered as usual.",
                            "The suggested command shows why the copies are waiting.",
                            "pillarbox ctl queue list --journal"},
    [CHECK_JOURNAL_INCOMPLETE] = {"journal_incomplete", NULL, HEALTH_WARNING, "frontends",
                                  "The mail that passes through this process is missing from the journals.",
                                  "Upgrade or stop the process.", "pillarbox ctl journal list"},
    [CHECK_ACCESS_IGNORED] =
        {"access_ignored", NULL, HEALTH_WARNING, "frontends",
         "Restricted users can log in through this process with any protocol and from any network.",
         "Upgrade or stop the process.", "pillarbox ctl access list"},
    [CHECK_WEBHOOK_FAILING] =
        {"webhook_failing", "PillarboxWebhookFailing", HEALTH_WARNING, "queue",
         "The receivers of these webhooks, such as a billing system, miss changes. Mail is not affected.",
         "Make sure that an API server is running. `pillarbox ctl webhook events NAME` shows the receiver's responses, "
         "and `pillarbox ctl webhook resend NAME` resends the failed events.",
         "pillarbox ctl webhook list"},
    [CHECK_EXTERNAL_LOGINS_FAILING] =
        {"external_logins_failing", "PillarboxExternalLoginsFailing", HEALTH_WARNING, "logins",
         "The users whose logins are checked by that service are told to try again later.",
         "The log event auth.external_failed shows the user and the reason.", NULL},
    [CHECK_LDAP_SERVER_DOWN] = {"ldap_server_down", "PillarboxLdapServerDown", HEALTH_WARNING, "logins",
                                "Nobody, as long as another LDAP server answers.",
                                "The log event ldap.server_down of pillarbox-ldap shows which server is down.", NULL},
    [CHECK_NO_REDUNDANCY] = {"no_redundancy", NULL, HEALTH_NOTE, "shards",
                             "Nobody yet. While a shard's only voter is down, mail stops for the users of that shard.",
                             "Run three or more nodes, run `pillarbox ctl cluster replicas 3`, and do not pin any "
                             "shard to fewer than three nodes.",
                             "pillarbox ctl shard status"},
    [CHECK_STANDBY_SITE] = {"standby_site", NULL, HEALTH_NOTE, "backup", "Nobody. The primary site serves the users.",
                            "If the primary site is lost, see `pillarbox ctl help cluster promote`.", NULL},
    [CHECK_DRILL] = {"drill", NULL, HEALTH_NOTE, "backup",
                     "All users: during the drill, this standby site is not available for a failover.",
                     "When the drill is over, empty the data directories of this standby site, and follow the backup "
                     "bucket again with "
                     "`restore --follow`.",
                     NULL},
    [CHECK_TEST_COPY] = {"test_copy", NULL, HEALTH_NOTE, "backup",
                         "The users of this cluster: it sends no mail, and takes no scheduled backups.",
                         "If this cluster has replaced the original, first drop the queued mail that the original has "
                         "sent: see `pillarbox ctl help queue drop`. Then remove cluster.copy and restart the nodes.",
                         NULL},
    [CHECK_NO_BACKUP] = {"no_backup", NULL, HEALTH_NOTE, "backup",
                         "All users, if the storage nodes' data is lost and you have no other backup.",
                         "Run `pillarbox ctl backup rotate FOLDER` every hour.", NULL},
};
