#include "deploy/config/config_keys.h"

#include <fnmatch.h>

#define KIB 1024ULL
#define MIB (1024 * KIB)
#define GIB (1024 * MIB)
#define TIB (1024 * GIB)
#define SECOND 1000ULL
#define MINUTE (60 * SECOND)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)

#define AT(field) offsetof(struct config, field)
#define STR(key, field, def, doc)                                                                                      \
    {                                                                                                                  \
        key, AT(field), CONFIG_STR, def, 0, 0, NULL, doc                                                               \
    }
#define NUM(key, field, def, min, max, doc)                                                                            \
    {                                                                                                                  \
        key, AT(field), CONFIG_U64, def, min, max, NULL, doc                                                           \
    }
#define BYTES(key, field, def, min, max, doc)                                                                          \
    {                                                                                                                  \
        key, AT(field), CONFIG_BYTES, def, min, max, NULL, doc                                                         \
    }
#define MS(key, field, def, min, max, doc)                                                                             \
    {                                                                                                                  \
        key, AT(field), CONFIG_MS, def, min, max, NULL, doc                                                            \
    }
#define BOOL(key, field, def, doc)                                                                                     \
    {                                                                                                                  \
        key, AT(field), CONFIG_BOOL, def, 0, 1, NULL, doc                                                              \
    }
#define ENUM(key, field, def, choices, doc)                                                                            \
    {                                                                                                                  \
        key, AT(field), CONFIG_ENUM, def, 0, 0, choices, doc                                                           \
    }

const struct config_key config_keys[] = {
    STR("data_dir", data_dir, "./pillarbox-data",
        "Where a storage node keeps everything. Made when missing, mode 0700."),
    STR("hostname", hostname, "localhost", "This host's name in greetings, EHLO replies and Received: headers."),
    ENUM("log_level", log_level, "info", "debug|info|warn|error",
         "Lowest level that is logged to stderr (JSON lines)."),

    NUM("storage.shards", storage_shards, "64", 1, 4096,
        "Account shards of a new data directory, which takes at most 1000. Later it is not looked at: `ctl shard add` "
        "adds shards."),
    NUM("storage.readers", storage_readers, "0", 0, 256,
        "Threads that answer reads, and so the most reads that wait for the disk at once. 0: four for each CPU, from "
        "16 to 64."),
    BYTES("storage.map_size", storage_map_bytes, "0", 0, 64 * TIB,
          "Upper bound of the store, at least 64 MiB. 0: the size of its file system, also when that is enlarged. "
          "Writes that need room are refused when less than storage.reserve is left below it."),
    BYTES("storage.reserve", storage_reserve_bytes, "256 MiB", 0, 64 * TIB,
          "When less room than this is left on the disk or in the map, mail is refused with a temporary error. "
          "Reading, deleting and moving go on. 0: no reserve."),
    BYTES("storage.copy_rate", storage_copy_bytes_per_s, "64 MiB", 256 * KIB, 64 * GIB,
          "Most bytes a second that this node sends of copies of its replicas: to new nodes, to nodes that were away "
          "for too long, and to backups, all together."),
    MS("storage.scrub_interval", storage_scrub_interval_ms, "7 d", 0, 365 * DAY,
       "How often this node reads and checks all that it stores, to find damage before the data is needed. 0: only "
       "after `pillarbox ctl scrub start`."),
    BYTES("storage.scrub_rate", storage_scrub_bytes_per_s, "8 MiB", 64 * KIB, 64 * GIB,
          "Most bytes a second that the scrub reads. 8 MiB are 4.6 TiB a week."),
    MS("storage.log_retention", storage_log_ms, "24 h", SECOND, 365 * DAY,
       "How long each shard's log is kept while the disk has room. A node that was away for less catches up without a "
       "copy, and an incremental backup needs the log since the last backup. Deleted mail stays on the disk until its "
       "log entry is gone."),
    BYTES("storage.log_size", storage_log_bytes, "0", 0, 64 * TIB,
          "Most bytes of each shard's log, the bodies of its entries included. 0: no bound."),
    NUM("storage.log_entries", storage_log_entries, "500000000", 16, 500000000, "Most entries of each shard's log."),
    BYTES("storage.sole_log", storage_sole_log_bytes, "0", 0, 64 * GIB,
          "How much of each shard's log a node without other nodes keeps, whatever its age: this many bytes (at least "
          "1 MiB), bodies included, and one entry for every 16 KiB of them. 0: 4 MiB until the shard's first backup, "
          "and from then on as much as a cluster keeps."),
    MS("storage.undelete_retention", storage_undelete_ms, "0 s", 0, 3650 * DAY,
       "How long expunged messages are kept for `pillarbox ctl account undelete`, and removed accounts for `pillarbox "
       "ctl user restore`; quotas do not count them. 0: nothing "
       "is kept. Set the same on all nodes. A lower value deletes what is older. On a nearly full disk nothing more is "
       "kept, and the oldest kept messages are deleted first."),
    BOOL("storage.text_index", storage_text_index, "true",
         "Whether this node keeps a full-text index, which makes SEARCH faster. Searches find the same without it. "
         "false deletes the index at the next start."),
    MS("storage.dedupe_window", storage_dedupe_ms, "15 min", 6 * MINUTE, DAY,
       "How long the result of a write is remembered, so that a retry gets the same answer and is not carried out "
       "again. More than 15 min counts as 15 min. Set the same on all nodes."),
    MS("storage.backup_age_max", storage_backup_age_max_ms, "0", 0, 365 * DAY,
       "An alert fires when `ctl backup rotate` has not succeeded for this long, or never has. 0: no backups are "
       "expected."),
    NUM("storage.flush_delay_ms", storage_flush_delay_ms, "0", 0, 1000,
        "For benchmarks: each flush of the store sleeps this long, so that a fast disk stands for an ordinary one."),
    STR("storage.listen", storage_listen, "",
        "RPC address of a storage node for frontends on other machines, e.g. tcp://127.0.0.1:2100. Several: separated "
        "by commas."),
    STR("storage.publish", storage_publish, "", "Address for change hints, e.g. tcp://127.0.0.1:2101."),
    STR("storage.admin", storage_admin, "",
        "HTTP address of a separate storage node (role storage) for /metrics, /healthz and /readyz, e.g. "
        "127.0.0.1:2081. Empty: off."),

    MS("audit.retention", audit_retention_ms, "90 d", SECOND, 3650 * DAY,
       "How long `pillarbox ctl audit list` has a change (role storage)."),
    BYTES("audit.size", audit_bytes, "8 MiB", 16 * KIB, TIB,
          "The most that is kept of those lines for each tenant, for each domain without one, and for the cluster. A "
          "line takes about 400 bytes (role storage)."),

    ENUM("cluster.start", cluster_start, "found", "found|wait|auto|restore",
         "What an empty data directory becomes. found: a cluster of its own, which others may join. wait: nothing, "
         "until `pillarbox ctl cluster init` makes it the first node of a cluster, or `pillarbox ctl node add` lets it "
         "join the one that cluster.seeds names. auto: it joins that cluster by itself, also in place of its lost "
         "self; the first node founds one if all seeds and pods answer that they have none. restore: as auto, but "
         "it never founds."),
    ENUM("cluster.first_replicas", cluster_first_replicas, "5", "1|3|5",
         "Replicas of each shard in a cluster that this node founds. It changes no cluster that exists: `ctl cluster "
         "replicas` does."),
    STR("cluster.seeds", cluster_seeds, "",
        "RPC addresses of cluster nodes, separated by commas. A waiting node asks them to let it in. With "
        "cluster.start = auto all nodes have the same list, and spell each address as its node does."),
    STR("cluster.statefulset", cluster_statefulset, "",
        "In Kubernetes, the name of the storage nodes' StatefulSet. The node asks the API server how many pods that "
        "has. Its own addresses must have its pod's name in them. Empty: it never asks (role storage)."),
    STR("cluster.service_account", cluster_service_account, "/var/run/secrets/kubernetes.io/serviceaccount",
        "The folder with the files token, ca.crt and namespace, by which the node asks about cluster.statefulset."),
    BOOL("cluster.watch_pods", cluster_watch_pods, "false",
         "In Kubernetes, the node asks the API server whether the pod of a silent relay is dead. If it is, the mail "
         "that the relay has taken leaves within a minute. The service account needs `get` on pods."),
    STR("cluster.peer_listen", cluster_peer_listen, "",
        "Where this node listens for replication by other storage nodes, e.g. tcp://127.0.0.1:2102. Empty: it stays "
        "alone."),
    STR("cluster.peer_address", cluster_peer_address, "",
        "The address that other nodes dial for replication, if it differs from cluster.peer_listen. `ctl node add` "
        "names the node by it."),
    STR("cluster.rpc_address", cluster_rpc_address, "",
        "The RPC address that frontends and nodes dial, if it differs from the first of storage.listen."),
    STR("cluster.events_address", cluster_events_address, "",
        "The address that frontends dial for change hints, if it differs from storage.publish."),
    STR("cluster.zone", cluster_zone, "",
        "The zone (rack, building) that this node runs in. A shard's replicas are spread over the zones. A zone from "
        "`ctl node zone` goes before it (role storage)."),
    BOOL("cluster.zone_from_node", cluster_zone_from_node, "false",
         "In Kubernetes, while cluster.zone is empty: the zone is the label topology.kubernetes.io/zone of the Node "
         "that cluster.host names. The service account must be allowed to get nodes (role storage)."),
    MS("cluster.zone_interval", cluster_zone_interval_ms, "1 min", 100, DAY, "How often that label is read."),
    STR("cluster.host", cluster_host, "",
        "The machine that this node runs on, where several nodes may share one. A shard's replicas are spread over the "
        "hosts. Empty: the machine's host name, unless cluster.peer_listen is on loopback (role storage)."),
    STR("cluster.certificate", cluster_certificate, "",
        "PEM chain of this process for mutual TLS between storage nodes, frontends and `ctl`. Empty: plain tcp, for "
        "loopback only. This file, its key and the CAs are read again when they change."),
    STR("cluster.key", cluster_key, "", "Private key of cluster.certificate."),
    STR("cluster.node_ca", cluster_node_ca, "",
        "CA of storage nodes. Only nodes with its certificates may replicate, and only they are taken for storage "
        "nodes."),
    STR("cluster.frontend_ca", cluster_frontend_ca, "", "CA of frontends, which may call this node (role storage)."),
    STR("cluster.operator_ca", cluster_operator_ca, "",
        "CA of operators (`ctl --node`). With it frontends may only call what mail needs. Empty: a frontend's "
        "certificate may do all that an operator's may (role storage)."),
    STR("cluster.api_ca", cluster_api_ca, "",
        "CA of `pillarbox api`, which may then change domains, users, settings and the queue, but not nodes or shards, "
        "and gets no messages (role storage)."),
    MS("cluster.ca_grace", cluster_ca_grace_ms, "10 min", 0, 30 * DAY,
       "When a CA is taken out of its file, open connections that it has vouched for go on for this long. New ones are "
       "refused at once."),
    BOOL("cluster.plain", cluster_plain, "false",
         "Allow storage ports beyond loopback without cluster.certificate. Anybody who reaches them can then read and "
         "change everything."),
    MS("cluster.replace_after", cluster_replace_after_ms, "30 min", 0, 30 * DAY,
       "A storage node that cannot be reached for this long is marked as away, and other nodes take over its votes and "
       "replicas where they have none of the same shard. 0: never (role storage)."),
    NUM("cluster.level_max", cluster_level_max, "0", 0, 255,
        "For an upgrade that can be undone: new features stay unused while this node runs, so that the older program "
        "can come back. upgrading.md tells the number to set. 0: no limit (role storage)."),
    NUM("cluster.read_lease_drift_percent", read_lease_drift_percent, "0", 0, 50,
        "How far the clocks of two storage nodes may differ in rate, in percent, e.g. 10. Leaders then answer reads "
        "under a lease, without asking other nodes. If a clock is worse, its node may answer with old state. 0: no "
        "leases. Set the same on all nodes (role storage)."),

    STR("frontend.storage", frontend_storage, FRONTEND_STORAGE_DEFAULT,
        "RPC addresses of one or more storage nodes, separated by commas. They tell the frontend about all others "
        "(role frontend). The role api asks one after the other; with this default it uses the socket in data_dir."),
    STR("frontend.events", frontend_events, "tcp://127.0.0.1:2101",
        "Address for change hints of a storage node that does not tell its own (role frontend)."),
    NUM("frontend.threads", frontend_threads, "0", 0, 256,
        "Event loops, each with its own thread. 0: one for each CPU."),
    ENUM("frontend.io_backend", io_backend, "auto", "auto|io_uring|epoll",
         "auto: io_uring where the kernel and the container's seccomp profile allow it, else epoll. io_uring: the "
         "program does not start without it."),
    NUM("frontend.connections_max", connections_max, "100000", 1, 10000000,
        "Client connections in all. There are fewer when the hard limit of open files is lower."),
    NUM("frontend.connections_per_ip_max", connections_per_ip_max, "1000", 1, 10000000,
        "Client connections from one IPv4 address or IPv6 /64."),
    NUM("frontend.fibers_max", fibers_max, "4096", 16, 1000000,
        "Commands that run at the same time on one event loop."),
    MS("frontend.handshake_timeout", handshake_ms, "20 s", 100, 10 * MINUTE, "Time limit of a TLS handshake."),
    MS("frontend.write_stall_timeout", write_stall_ms, "60 s", 100, HOUR,
       "A client that accepts no data for this long is disconnected."),
    BYTES("frontend.output_high_water", out_bytes_high, "256 KiB", 4 * KIB, 64 * MIB,
          "A command waits while its connection has more unsent output than this."),
    BYTES("frontend.buffer_budget", buffer_budget_bytes, "0", 0, 1 * TIB,
          "Memory for FETCH, APPEND and RETR, and for output that clients are slow to read. Beyond it such commands "
          "wait, and silent clients are disconnected. A user gets a quarter of it, and a tenant half. 0: a quarter of "
          "the container's memory limit, or of the machine's memory."),
    MS("frontend.rpc_timeout", rpc_timeout_ms, "30 s", 100, 10 * MINUTE,
       "Time limit of a storage call, retries included. SMTP and LMTP wait four times as long, up to 4 minutes, for a "
       "delivery that storage may have committed."),
    NUM("frontend.rpc_inflight_max", rpc_inflight_max, "4096", 16, 1000000,
        "Storage calls that may be unanswered at the same time."),
    MS("frontend.drain_timeout", drain_ms, "25 s", 0, HOUR,
       "After SIGTERM: how long running commands have until connections are cut."),

    STR("tls.certificate", tls_certificate, "", "PEM chain, leaf first. Empty: no TLS."),
    STR("tls.key", tls_key, "", "PEM private key."),
    STR("tls.more", tls_more, "", "More certificates, chosen by SNI: chain:key pairs separated by commas."),
    STR("tls.directory", tls_directory, "",
        "More certificates, chosen by SNI: a folder of folders with fullchain.pem and privkey.pem, as certbot's live."),

    STR("acme.directory", acme_directory, "",
        "URL of an ACME authority's directory. By setting it you agree to its terms of service. Empty: no ACME."),
    STR("acme.contact", acme_contact, "", "Mail address at which the authority reaches you. Empty: no ACME."),
    STR("acme.listen", acme_listen, "",
        "HTTP, for the authority's challenges; port 80 of each name must lead here. Closed while ACME is off."),
    STR("acme.names", acme_names, "mail, imap, smtp",
        "The names in each hosted domain that get a certificate; at most 6. @ is the domain itself."),
    STR("acme.hosts", acme_hosts, "",
        "Host names besides hostname that get a certificate, such as those of public.mx, with commas between them."),
    STR("acme.ca_file", acme_ca_file, "", "PEM certificates to trust for acme.directory. Empty: those of the system."),
    BOOL("acme.private_addresses", acme_private_addresses, "false",
         "Names may lead here by private or loopback addresses, as with a private authority."),
    NUM("acme.port", acme_port, "80", 1, 65535, "Port at which a name is checked to lead here; for tests."),
    MS("acme.retry", acme_retry_ms, "5 min", SECOND, DAY,
       "Pause after a name's first failure. It doubles with each further one, up to a day."),
    MS("acme.lease", acme_lease_ms, "60 s", SECOND, 15 * MINUTE,
       "After this long another frontend takes over from a dead one that ordered certificates."),

    BOOL("auth.insecure", insecure_auth, "false",
         "Allow password commands without TLS. Only for test rigs on loopback."),
    NUM("auth.threads", auth_threads, "0", 0, 256,
        "Threads that hash passwords. Each hash takes 19 MiB and tens of milliseconds. 0: one for each CPU, at most "
        "16."),
    NUM("auth.queue_max", auth_queue_max, "100000", 1, 1000000,
        "Logins that may wait for a hash, and no more than half of frontend.fibers_max on each event loop. Further "
        "logins get a temporary refusal."),
    NUM("auth.cache_entries", auth_cache_entries, "100000", 0, 10000000,
        "How many verified logins are remembered, as keyed hashes."),
    MS("auth.cache_lifetime", auth_cache_ms, "1 d", 0, 7 * DAY,
       "How long a verified login is remembered by this frontend, and by all frontends with auth.key_file. A new "
       "password counts at once in any case."),
    STR("auth.key_file", auth_key_file, "",
        "File with a secret of at least 32 characters that all frontends have and storage nodes do not. Frontends then "
        "know each other's verified logins, also after a restart. Empty, or no such file: each frontend remembers only "
        "its own."),
    NUM("auth.failures_per_minute_ip", auth_failures_ip, "60", 1, 1000000,
        "Failed logins a minute from one address, over all frontends, before its logins are refused. Users who have "
        "logged in from there lately are neither counted nor refused."),
    NUM("auth.failures_per_minute_user", auth_failures_user, "20", 1, 1000000,
        "Failed logins a minute of one user, over all frontends, before the user's logins are refused. Each address "
        "that the user has logged in from lately has a limit of its own."),
    STR("auth.trusted_networks", auth_trusted_networks, "",
        "Networks of webmails and offices, e.g. 10.1.0.0/16, 2001:db8::/48. auth.failures_per_minute_ip does not hold "
        "there. A webmail may tell its user's own address by IMAP ID (x-originating-ip), for which it does hold."),
    STR("auth.default_domain", auth_default_domain, "",
        "Domain of users who log in without one: with example.test, `alice` is alice@example.test. Empty: users have "
        "to give it."),

    STR("smtp.listen", smtp_listen, "127.0.0.1:2525",
        "Mail from other servers (SMTP). Empty: off. Several: separated by commas."),
    STR("submission.listen", submission_listen, "127.0.0.1:2587", "Mail from users (submission, STARTTLS)."),
    STR("submissions.listen", submissions_listen, "127.0.0.1:2465", "Mail from users (submission, implicit TLS)."),
    STR("lmtp.listen", lmtp_listen, "127.0.0.1:2424", "Mail from a trusted MTA (LMTP)."),
    STR("lmtp.networks", lmtp_networks, "",
        "Networks that may use LMTP, which checks neither logins nor senders, e.g. 127.0.0.1, ::1, 10.0.7.0/24. Empty: "
        "everybody who reaches the port."),
    STR("pop3.listen", pop3_listen, "127.0.0.1:2110", "POP3."),
    STR("pop3s.listen", pop3s_listen, "127.0.0.1:2995", "POP3 over TLS."),
    STR("imap.listen", imap_listen, "127.0.0.1:2143", "IMAP."),
    STR("imaps.listen", imaps_listen, "127.0.0.1:2993", "IMAP over TLS."),
    STR("managesieve.listen", managesieve_listen, "127.0.0.1:2419",
        "ManageSieve, by which users edit their Sieve scripts. If the default is taken, the server starts without it."),
    STR("https.listen", https_listen, "",
        "HTTPS, for the settings of mail programs and the MTA-STS policy; port 443 must lead here. It adds autoconfig, "
        "autodiscover and mta-sts to acme.names."),
    STR("http.listen", http_listen, "", "The same without TLS, for a proxy or an Ingress that holds the certificates."),
    STR("admin.listen", admin_listen, "127.0.0.1:2080", "HTTP: /metrics, /healthz, /readyz."),

    STR("public.hostname", public_hostname, "",
        "The name that MX and SRV records point to. A frontend that has any key public.* writes all of them to the "
        "directory, for `pillarbox ctl domain dns`. Empty: hostname."),
    STR("public.ports", public_ports, "",
        "The services that the world reaches, e.g. smtp, imaps, submission=2587. One without a number has its standard "
        "port, and `standard` stands for all eight. Empty: those of the listeners."),
    STR("public.spf", public_spf, "",
        "SPF terms for the addresses from which mail leaves, e.g. ip4:192.0.2.0/28 include:example.net. `unknown`: no "
        "SPF record is printed. Empty: mail leaves from the addresses of the host name."),
    STR("public.mx", public_mx, "",
        "The hosts that take the domains' mail, for MX records and the MTA-STS policy. Empty: the public host name."),
    STR("public.https", public_https, "",
        "on or off: whether port 443 of the public host name leads to https.listen or http.listen. Empty: on if a "
        "frontend has one of them."),
    STR("public.mta_sts", public_mta_sts, "",
        "The mode of the MTA-STS policy: testing, enforce or none. Empty: testing."),

    STR("proxy.networks", proxy_networks, "",
        "Networks of the balancers, e.g. 10.0.5.0/24, 2001:db8:5::/64. Only they may connect to the proxy_listen "
        "ports, and they are believed whatever client they name."),
    MS("proxy.timeout", proxy_timeout_ms, "5 s", 100, MINUTE, "Time for a balancer to send its PROXY header."),
    STR("smtp.proxy_listen", smtp_proxy_listen, "", "As smtp.listen, for balancers that send a PROXY header."),
    STR("submission.proxy_listen", submission_proxy_listen, "", "As submission.listen, with a PROXY header."),
    STR("submissions.proxy_listen", submissions_proxy_listen, "", "As submissions.listen, with a PROXY header."),
    STR("lmtp.proxy_listen", lmtp_proxy_listen, "", "As lmtp.listen, with a PROXY header."),
    STR("pop3.proxy_listen", pop3_proxy_listen, "", "As pop3.listen, with a PROXY header."),
    STR("pop3s.proxy_listen", pop3s_proxy_listen, "", "As pop3s.listen, with a PROXY header."),
    STR("imap.proxy_listen", imap_proxy_listen, "", "As imap.listen, with a PROXY header."),
    STR("imaps.proxy_listen", imaps_proxy_listen, "", "As imaps.listen, with a PROXY header."),
    STR("managesieve.proxy_listen", managesieve_proxy_listen, "", "As managesieve.listen, with a PROXY header."),
    STR("https.proxy_listen", https_proxy_listen, "", "As https.listen, with a PROXY header."),
    STR("http.proxy_listen", http_proxy_listen, "", "As http.listen, with a PROXY header."),
    STR("acme.proxy_listen", acme_proxy_listen, "", "As acme.listen, with a PROXY header."),
    STR("admin.proxy_listen", admin_proxy_listen, "", "As admin.listen, with a PROXY header: for health checks."),
    STR("smtp.xclient_networks", smtp_xclient_networks, "",
        "Networks of servers that may tell their own client's address and name by XCLIENT, on SMTP and LMTP."),

    STR("api.listen", api_listen, "", "The HTTP API and the console, e.g. 127.0.0.1:2088 or *:8443 (role api)."),
    STR("api.proxy_listen", api_proxy_listen, "", "As api.listen, with a PROXY header."),
    ENUM("api.plain", api_plain, "auto", "auto|true|false",
         "Whether the API speaks HTTP without TLS. auto: only on loopback addresses. true: on all, behind a proxy that "
         "does TLS. TLS takes its certificate from the keys tls.* or acme.*."),
    STR("api.url", api_url, "",
        "The console's address as browsers know it, e.g. https://mail.example.org:8443, for links that sign in. Empty: "
        "it is made from api.listen and hostname."),
    STR("api.trusted_proxies", api_trusted_proxies, "",
        "Networks of the HTTP proxies in front of the API, e.g. 10.0.5.0/24. They are believed whatever client they "
        "name in X-Forwarded-For."),
    STR("api.admin_listen", api_admin_listen, "", "As admin.listen, for the role api. Empty: off."),
    NUM("api.threads", api_threads, "16", 2, 256,
        "Requests that the API works on at the same time. A tenant gets half of them at most."),
    NUM("api.tenant_rate", api_tenant_rate, "200", 0, 1000000,
        "Requests a second that one API process takes from a tenant, with all its tokens and users. 0: no limit."),
    NUM("api.stranger_rate", api_stranger_rate, "5", 0, 1000000,
        "Requests a second without a valid token that one API process takes from a client's address. 0: no limit."),
    NUM("api.connections_max", api_connections_max, "2000", 1, 1000000, "Connections that one API process takes."),

    BOOL("smtp.verify", smtp_verify, "true",
         "Whether SPF, DKIM, DMARC and ARC of mail from other servers are checked. `pillarbox ctl domain dmarc` says "
         "what becomes of mail that fails."),
    MS("smtp.verify_timeout", smtp_verify_ms, "20 s", 100, 2 * MINUTE,
       "After this long no more DNS queries are begun for a check: for SPF, for signatures, for DMARC."),
    STR("smtp.authserv_id", smtp_authserv_id, "",
        "Our name in Authentication-Results fields. Set the same on all frontends. Empty: hostname."),
    STR("smtp.trusted_sealers", smtp_trusted_sealers, "",
        "Domains of lists and forwarders, with commas between them, whose ARC seal is believed when it says that a "
        "message had passed DMARC."),
    STR("smtp.filter_networks", smtp_filter_networks, "",
        "Networks of filters in front of smtp.listen. Their mail is neither verified nor filtered, and no limit "
        "against abuse holds for them."),
    STR("smtp.spool_dir", smtp_spool_dir, "/var/tmp",
        "Where mail above 128 KiB waits, in files without names, until it is verified and filtered. If nothing can be "
        "written there it waits in memory, within half of smtp.body_budget."),
    BYTES("smtp.spool_size", smtp_spool_bytes, "4 GiB", 1 * MIB, 64 * TIB,
          "The most that waits in smtp.spool_dir. Further messages are answered 452 4.3.1."),

    STR("rspamd.url", rspamd_url, "", "Rspamd's scanner, e.g. http://127.0.0.1:11333. Empty: no spam filter."),
    MS("rspamd.timeout", rspamd_timeout_ms, "15 s", 100, 5 * MINUTE,
       "Time limit for Rspamd to judge or to learn a message."),
    ENUM("rspamd.on_failure", rspamd_on_failure, "defer", "defer|accept",
         "What becomes of mail while Rspamd does not answer. defer: its sender has to try again."),
    BOOL("rspamd.junk", rspamd_junk, "true",
         "Whether mail that Rspamd marks as spam goes to Junk. false: it only gets the header fields."),
    STR("rspamd.controller_url", rspamd_controller_url, "",
        "Rspamd's controller, e.g. http://127.0.0.1:11334. It learns from mail that users move into or out of Junk. "
        "Empty: nothing is taught."),
    STR("rspamd.password_file", rspamd_password_file, "", "File with the controller's password."),

    STR("milter.servers", milter_servers, "",
        "Milters that judge mail from other servers, in this order, before Rspamd: host:port or unix:PATH, with commas "
        "between them."),
    MS("milter.timeout", milter_timeout_ms, "60 s", 100, 5 * MINUTE, "Time limit for a milter to judge a message."),
    ENUM("milter.on_failure", milter_on_failure, "defer", "defer|accept",
         "What becomes of mail while a milter does not answer. defer: its sender has to try again."),

    STR("reports.sender", reports_sender, "",
        "The address from which DMARC and TLS reports are sent. Its domain must be ours, with a DKIM key. Empty: none "
        "are sent."),
    STR("reports.organization", reports_organization, "", "Our name in reports. Empty: the domain of reports.sender."),
    BOOL("reports.dmarc", reports_dmarc, "true", "Whether domains that ask for DMARC aggregate reports get them."),
    BOOL("reports.tls", reports_tls, "true", "Whether domains that ask for TLS reports get them."),
    MS("reports.lease", reports_lease_ms, "5 min", SECOND, HOUR,
       "After this long another frontend takes over from a dead one that sent reports. DMARC counts are stored five "
       "times as often."),

    STR("abuse.good_networks", abuse_good_networks, "",
        "Networks whose clients never wait, and have no limits by address but those of failed logins."),
    NUM("abuse.connections_max", abuse_connections_max, "0", 0, 10000000,
        "Open connections of one IPv4 address or IPv6 /64, over all frontends and protocols but LMTP. 0: no limit."),
    NUM("abuse.connections_per_minute", abuse_connections_minute, "0", 0, 10000000,
        "New connections a minute of one address, counted likewise. 0: no limit."),
    NUM("abuse.messages_per_minute", abuse_messages_minute, "0", 0, 10000000,
        "Messages a minute that one address may begin on smtp.listen, over all frontends. 0: no limit."),
    NUM("abuse.bad_recipients_per_minute", abuse_bad_recipients_minute, "0", 0, 10000000,
        "Recipients a minute that do not exist, of one address or user, over all frontends. 0: no limit."),
    NUM("abuse.network_factor", abuse_network_factor, "0", 0, 65536,
        "An IPv4 /24 or IPv6 /48 may do so many times as much as one address. This holds for "
        "auth.failures_per_minute_ip, too. 0: networks have no limits."),
    NUM("abuse.user_sessions_max", abuse_user_sessions_max, "0", 0, 10000000,
        "IMAP and submission sessions of one user, over all frontends. 0: no limit."),
    MS("abuse.tarpit", abuse_tarpit_ms, "0 s", 0, MINUTE,
       "How long the command after MAIL or a refused RCPT waits, for a client that DNS lists refuse or that has had "
       "half of abuse.bad_recipients_per_minute."),
    STR("abuse.dns_lists", abuse_dns_lists, "",
        "DNS lists of addresses, with commas between them: zone[=answer[-answer]][*weight]. A weight is 1 unless it is "
        "given, and below 0 for lists of good senders."),
    NUM("abuse.refuse_weight", abuse_refuse_weight, "3", 1, 100000,
        "Mail is refused when the lists that have its client weigh this much. A lower weight makes it a suspect."),
    BOOL("abuse.greylist", abuse_greylist, "false",
         "Whether suspects have to try again: clients on DNS lists, without a confirmed reverse name or a full name in "
         "HELO, or whose sender fails SPF."),
    MS("abuse.greylist_delay", abuse_greylist_delay_ms, "4 min", SECOND, 4 * HOUR,
       "How long after its first attempt a greylisted message is taken. This holds for Rspamd's greylisting, too."),

    BYTES("message_size_max", message_bytes_max, "50 MiB", 64 * KIB, 512 * MIB,
          "Largest message (SMTP SIZE, IMAP APPEND)."),
    NUM("smtp.recipients_max", smtp_recipients_max, "1000", 1, 10000, "Recipients of one SMTP transaction."),
    MS("smtp.timeout", smtp_timeout_ms, "5 min", 1 * SECOND, HOUR,
       "An SMTP or LMTP client that is silent for this long is disconnected."),
    MS("smtp.data_timeout", smtp_data_ms, "30 min", 10 * SECOND, DAY, "Time limit for the whole of DATA."),
    NUM("smtp.data_rate_min", smtp_data_rate_min, "500", 0, 1000000,
        "Fewest bytes a second over the whole of DATA, after the first minute."),
    NUM("smtp.errors_max", smtp_errors_max, "20", 1, 10000,
        "Errors after which an SMTP client is disconnected. After half as many its answers come late."),
    NUM("smtp.received_max", smtp_received_max, "50", 1, 1000,
        "A message with more Received: fields than this is in a loop and refused."),
    ENUM("smtp.bare_line_ends", smtp_bare_line_ends, "reject", "reject|normalize",
         "What happens to a lone CR or LF in mail from other servers. Mail from users is always normalized."),
    STR("smtp.postmaster", smtp_postmaster, "",
        "Who gets mail for <postmaster> without a domain. Empty: the postmaster of this host's domain, else of any "
        "domain without a tenant."),
    STR("smtp.recipient_delimiter", smtp_recipient_delimiter, "",
        "The characters that begin the detail of an address, as in user+detail@domain: \"+-\" for two, or none. A "
        "frontend sets them for the whole cluster when it starts. Empty: they stay as they are, which at first is +."),
    BOOL("smtp.detail_folders", smtp_detail_folders, "true",
         "Mail for user+detail@domain goes to the user's folder `detail` if there is one, else to INBOX."),
    BOOL("smtp.quota_permanent", smtp_quota_permanent, "false",
         "Mail for a user over quota gets a permanent refusal (552 5.2.2) instead of a temporary one (452 4.2.2)."),
    BYTES("smtp.body_budget", smtp_body_budget_bytes, "256 MiB", 1 * MIB, 1 * TIB,
          "Memory for all messages that are being received. Servers (smtp.listen) and users (submission) may take half "
          "of it each; further messages are answered 451 4.3.2."),
    MS("smtp.greet_delay", smtp_greet_delay_ms, "0 s", 0, 1 * MINUTE,
       "How long smtp.listen waits with its greeting for clients that are not known good. One that talks earlier is "
       "refused. 0: it is refused only if it has talked already."),
    STR("imap.hide_capabilities", imap_hidden, "",
        "IMAP capabilities that are not announced and cannot be enabled, e.g. QRESYNC, THREAD. Those that need one of "
        "them are hidden too."),
    BYTES("imap.line_max", imap_line_bytes_max, "64 KiB", 1 * KIB, 1 * MIB,
          "Longest IMAP command line, without its literals."),
    STR("imap.shared_prefix", imap_shared_prefix, "Other Users",
        "The folder under which users find what others share with them, as PREFIX/ADDRESS/FOLDER. Set the same on all "
        "frontends."),
    MS("imap.login_timeout", imap_login_ms, "1 min", 1 * SECOND, HOUR, "Time for an IMAP client to log in."),
    BYTES("imap.memory_budget", imap_budget_bytes, "512 MiB", 1 * MIB, 1 * TIB,
          "Memory for SORT, THREAD and COMPRESS. A quarter of it keeps sort keys, and one user may take a third. A "
          "command that finds no room waits up to 10 s."),
    MS("imap.idle_timeout", imap_idle_ms, "30 min", 1 * MINUTE, DAY,
       "A logged-in IMAP client that is silent for this long is disconnected."),
    NUM("imap.errors_max", imap_errors_max, "20", 1, 10000,
        "Bad commands in a row after which an IMAP client is disconnected."),
    MS("pop3.login_timeout", pop3_login_ms, "1 min", 1 * SECOND, HOUR, "Time for a POP3 client to log in."),
    MS("pop3.idle_timeout", pop3_idle_ms, "10 min", 10 * SECOND, DAY,
       "A POP3 client that is silent for this long is disconnected."),
    BOOL("pop3.mark_seen", pop3_mark_seen, "false",
         "Whether messages that a POP3 client has retrieved get the flag \\Seen when it quits."),
    MS("managesieve.login_timeout", managesieve_login_ms, "1 min", 1 * SECOND, HOUR,
       "Time for a ManageSieve client to log in."),
    MS("managesieve.idle_timeout", managesieve_idle_ms, "30 min", 1 * SECOND, DAY,
       "A logged-in ManageSieve client that is silent for this long is disconnected. RFC 5804 asks for 30 minutes."),

    NUM("sieve.redirects_max", sieve_redirects_max, "10", 0, 32,
        "How many redirects the Sieve scripts of a user may make of one message. 0 forbids redirects."),
    NUM("sieve.redirects_hour", sieve_redirects_hour, "500", 0, 1000000,
        "To how many recipients a user's scripts may redirect in an hour. Further mail is kept. 0: no limit."),
    NUM("sieve.replies_hour", sieve_replies_hour, "200", 0, 1000000,
        "How many vacation replies, notifications and refusals a user's scripts may send in an hour. 0: no limit."),
    ENUM("sieve.reply_sender", sieve_reply_sender, "empty", "empty|user",
         "The envelope sender of vacation replies, refusals and notifications about bounces. `user` takes the address "
         "in their From, for sending services that refuse MAIL FROM:<>."),

    BOOL(
        "submission.sent_copy", submission_sent_copy, "false",
        "A submitted message is also stored in its sender's Sent folder. Most mail programs put one there themselves."),
    STR("submission.priority_users", submission_priority_users, "",
        "Users and @domains, with commas between them, whose mail may have an MT-PRIORITY above 0."),
    BOOL("relay.accept", relay_accept, "true",
         "Whether users and aliases may send to other domains. If not, such recipients are refused with 550."),
    STR("relay.hold", relay_hold, "",
        "If not empty, mail for other domains is held in the queue with this reason, until `ctl queue release`."),
    BOOL("relay.enabled", relay_enabled, "true",
         "Whether this process sends queued mail to other servers (roles frontend and all). Mail is queued in any "
         "case, and mail between local users is delivered."),
    NUM("relay.threads", relay_threads, "1", 1, 16, "Threads that send. Each site is served by one of them."),
    STR("relay.smarthost", relay_smarthost, "",
        "The server that gets mail for other domains: host, host:port or [IPv6]:port. Port 465, or smtps:// in front, "
        "means implicit TLS. Several are separated by commas, and tried in order. Empty: mail goes to the MX hosts."),
    NUM("relay.port", relay_port, "25", 1, 65535, "Port of MX hosts, and of smarthosts that name none."),
    STR("relay.user", relay_user, "", "Login at relay.smarthost; never sent without TLS. Empty: no login."),
    STR("relay.password_file", relay_password_file, "", "File with the password of relay.user."),
    ENUM("relay.tls", relay_tls, "verify", "verify|require|may|off",
         "TLS toward relay.smarthost. verify: with a trusted certificate for its name. require: with any certificate. "
         "may: if it is offered."),
    ENUM("relay.dkim", relay_dkim, "both", "both|rsa|none",
         "Which of our own DKIM signatures leave with mail for which no route says so. Some smarthosts take one at "
         "most, or sign by themselves."),
    STR("relay.authorities", relay_authorities, "",
        "PEM file of the certificate authorities that are trusted for smarthosts and for MTA-STS. Empty: the "
        "system's, /etc/ssl/certs/ca-certificates.crt."),
    NUM("relay.sts_port", relay_sts_port, "443", 1, 65535, "Port from which MTA-STS policies are fetched; for tests."),
    BOOL("relay.private_mx", relay_private_mx, "false", "Whether MX hosts may have loopback or private addresses."),
    NUM("relay.connections_max", relay_connections_max, "1000", 1, 10000,
        "Connections of this process to other mail servers. One sender gets about half of them at most."),
    NUM("relay.site_connections_max", relay_site_connections_max, "20", 1, 1000,
        "Connections of the whole cluster to one site: a smarthost, or the domains that have the same MX hosts."),
    MS("relay.retry_first", relay_retry_first_ms, "450 s", 100, DAY,
       "Shortest wait after a temporary failure. The wait doubles from attempt to attempt."),
    MS("relay.retry_max", relay_retry_max_ms, "4 h", 100, 7 * DAY, "Longest wait after a temporary failure."),
    MS("relay.lifetime", relay_lifetime_ms, "5 d", SECOND, 30 * DAY,
       "Mail that could not be delivered for this long returns to its sender."),
    MS("relay.warn_after", relay_warn_after_ms, "4 h", 0, 30 * DAY,
       "The sender is told when mail has waited for this long. 0: never."),
    MS("relay.history", relay_history_ms, "7 d", 0, 365 * DAY,
       "How long `pillarbox ctl trace` knows what became of a message (role storage)."),
    BYTES("relay.history_size", relay_history_bytes, "16 MiB", 64 * KIB, TIB,
          "The most that storage nodes keep of that history for each shard. A message takes 150 to 500 bytes."),
    MS("relay.lease", relay_lease_ms, "5 min", SECOND, 15 * MINUTE,
       "How long mail that a relay has taken is given to no other. Mail of a relay whose machine or pod is lost is "
       "this late, and up to a quarter more, unless cluster.watch_pods or `ctl queue reclaim` ends the wait."),
    STR("relay.pod_name", relay_pod_name, "",
        "In Kubernetes, the name of this process's pod (metadata.name). `ctl queue reclaim` knows the relay by it. "
        "Empty: by its machine's name."),
    STR("relay.pod_uid", relay_pod_uid, "",
        "The uid of that pod (metadata.uid), for storage nodes with cluster.watch_pods. Set it only if they run in the "
        "same Kubernetes cluster. Empty: they never ask about the pod."),
    STR("relay.pod_namespace", relay_pod_namespace, "",
        "The namespace of that pod (metadata.namespace). Empty: that of the storage nodes."),
    MS("relay.connect_timeout", relay_connect_timeout_ms, "30 s", 100, 10 * MINUTE,
       "Time limit for connecting to another mail server."),
    MS("relay.timeout", relay_timeout_ms, "5 min", 100, 20 * MINUTE,
       "Time limit for each reply of another mail server. The reply to the end of a message may take twice as long."),

    NUM("limits.user_messages_hour", limits_messages_hour, "0", 0, UINT32_MAX,
        "Messages that a user may send to other servers within an hour. Beyond a limit the account's mail is held "
        "until `pillarbox ctl queue release`. 0: no limit. `pillarbox ctl limit set` goes before these keys."),
    NUM("limits.user_messages_day", limits_messages_day, "0", 0, UINT32_MAX, "The same within a day."),
    NUM("limits.user_recipients_hour", limits_recipients_hour, "500", 0, UINT32_MAX,
        "Recipients at other servers that a user may write to within an hour. 0: no limit."),
    NUM("limits.user_recipients_day", limits_recipients_day, "2000", 0, UINT32_MAX, "The same within a day."),
    NUM("limits.user_failed_percent", limits_failed_percent, "30", 0, 100,
        "The share of a user's recipients of a day that may fail, once they are 50 or more. 0: no limit."),
    BYTES("limits.user_queued_size", limits_queued_bytes, "8 GiB", 0, 64 * TIB,
          "While this much of a user's mail is in the queue, held or not, more is refused with a temporary error. 0: "
          "no limit."),
    BOOL("limits.tell_user", limits_tell_user, "true",
         "A user whose outgoing mail is held by a limit gets a letter about it. Set the same on all storage nodes."),

    NUM("quota.warn_percent", quota_warn_percent, "90", 0, 100,
        "A user is warned when a delivery finds this much of the quota used. 0: no such warning. Set the same on all "
        "storage nodes."),
    NUM("quota.full_percent", quota_full_percent, "100", 0, 100, "The same for the warning that the mailbox is full."),
    STR("quota.warn_file", quota_warn_file, "",
        "File with the text of the first warning, in UTF-8. Its first line is the subject. %{user}, %{percent} and "
        "%{usage} are replaced. Frontends and relays read it at their start. Empty: a text in English."),
    STR("quota.full_file", quota_full_file, "", "The same for the warning that the mailbox is full."),

    STR("dns.servers", dns_servers, "",
        "Resolvers, as address or address:port, separated by commas. Empty: those of /etc/resolv.conf."),
    MS("dns.timeout", dns_timeout_ms, "5 s", 100, MINUTE, "Time limit of a DNS query."),
    ENUM("dns.trust_ad", dns_trust_ad, "auto", "auto|yes|no",
         "Whether the resolvers are believed when they call an answer secure (DNSSEC), which DANE needs. auto: if all "
         "of them are on loopback."),
    BOOL("dns.smarthosts_by_system", dns_smarthosts_by_system, "false",
         "Whether names of smarthosts are asked of the resolvers of /etc/resolv.conf even if dns.servers is set. In "
         "Kubernetes only those know the names of services."),
    MS("dns.proof_interval", dns_proof_interval_ms, "5 s", 100, DAY,
       "How often a storage node looks for the proof of a new pending domain. The pause grows with the domain's age, "
       "up to 128 times this."),
};

const size_t config_keys_n = sizeof(config_keys) / sizeof(config_keys[0]);

/* The keys that a reload applies. */
static const struct {
    const char *pattern;
    enum config_reload reload;
} live_keys[] = {
    {"log_level", CONFIG_RELOAD_LOG},
    {"tls.*", CONFIG_RELOAD_CERTIFICATES},
};

enum config_reload config_key_reload(const struct config_key *k)
{
    for (size_t i = 0; i < sizeof(live_keys) / sizeof(live_keys[0]); i++) {
        if (fnmatch(live_keys[i].pattern, k->key, 0) == 0) {
            return live_keys[i].reload;
        }
    }
    return CONFIG_RELOAD_NEVER;
}
