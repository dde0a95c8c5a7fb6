/* This header defines the settings with which node_start runs a storage node. Most members correspond to keys of the
 * configuration file.
 *
 * Guarantees: node_start copies the data directory's path and the node's own addresses, and keeps no pointer to
 * struct node_config itself. The TLS settings, the archive and mx.hosts are not copied, and must outlive the node.
 *
 * Threads: Only the thread that calls node_start reads the structure. The node calls node_pods.is_dead from a single
 * background thread.
 *
 * Failures: The header declares no functions. node_start returns ERR_LIMIT if the path or an address is too long. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/apply/context/entry.h"

struct node_archive; /* Defined in storage/node/archive/node_archive.h. */
struct rpc_request;  /* Defined in proto/rpc/server.h. */
struct rpc_tls;      /* Defined in proto/rpc/tls/tls.h. */

/* A callback that asks Kubernetes about the pod in which a relay runs. */
struct node_pods {
    const void *ctx;
    /* Returns whether the pod is known to be dead. It may block for several seconds, or until the atomic flag
     * *stopped is set. Only one thread calls it. If the pointer is NULL, the node does not ask about pods. */
    bool (*is_dead)(const void *ctx, const char *pod_namespace, const char *name, const char *uid, const bool *stopped);
};

/* A callback that runs the transfers of backups and restores, for which the node itself has no bucket client. */
struct node_transfers {
    void *ctx;
    /* Takes ownership of a ReadBackupTransfer request. It must not block. If it is NULL, the node refuses them. */
    void (*take)(void *ctx, struct rpc_request *r);
};

/* The host names and the rate limits of MX frontends, which only receive mail from other servers. The limits come
 * from the configuration keys limits.mx_*. */
struct mx_config {
    const char *hosts; /* The value of the key cluster.mx_hosts, or NULL. The string must outlive the node. */
    uint32_t user_recipients_hour, recipients_hour, forwards_hour;
};

/* The rates that all busy accounts of a node share while other accounts use the node. 0 means no limit. */
struct busy_limits {
    uint64_t search_us_per_s; /* Time that reader threads spend on searches and sorts. */
    uint64_t read_bytes_per_s;
    uint64_t write_bytes_per_s;
    uint32_t reduced_percent; /* How far the operator has set the rates below their defaults. */
};

struct autoexpunge_limits {
    uint64_t interval_ms; /* Each account is visited once in this time. 0 means that this node applies no rules. */
    uint64_t messages_per_s;
};

struct node_config {
    /* The data directory, which holds node.id, volume.mdb, text.mdb and ctl.sock. It is created with mode 0700 if it
     * is missing. */
    const char *data_dir;
    /* Number of account shards to create at the node's first start. Later starts use the number stored in the
     * directory shard. */
    uint32_t shards;
    /* URLs on which to listen for RPC, in addition to ipc://<data_dir>/ctl.sock, which is always served. */
    const char *const *rpc_urls;
    size_t n_rpc_urls;
    const char *const *pub_urls; /* URLs on which the node notifies frontends of changes to accounts. */
    size_t n_pub_urls;
    uint32_t readers;       /* Number of reader threads. 0 selects the default of 2. */
    uint64_t map_bytes;     /* Maximum size of the store. 0 means the size of the file system. */
    uint64_t reserve_bytes; /* New mail is refused when less than this many bytes are free. */
    struct entry_warnings warnings;
    struct busy_limits busy;
    /* How long expunged messages can be restored. 0 means that they are not kept. */
    uint64_t undelete_retention_ms;
    uint64_t history_ms;    /* How long mail traces are kept. */
    uint64_t history_bytes; /* Maximum size of the mail traces in each shard. */
    /* Interval between updates of the tenants' usage records. 0 means that this node does not update them. */
    uint64_t usage_interval_ms;
    struct autoexpunge_limits autoexpunge;
    uint64_t audit_ms;    /* How long audit lines are kept. 0 means forever. */
    uint64_t audit_bytes; /* Maximum size of the audit lines kept for each tenant. 0 means unlimited. */
    /* Limit on the total rate at which the node sends full copies of replicas. 0 means unlimited. */
    uint64_t copy_bytes_per_s;
    /* Read rate of the scrub, the background pass that verifies all stored data. If it is 0, the rate is derived
     * from scrub_interval_ms and the size of the store. */
    uint64_t scrub_bytes_per_s;
    /* Interval between scrub passes, which verify all stored data. 0 means that only an operator starts a pass. */
    uint64_t scrub_interval_ms;
    uint64_t log_ms;    /* How long the entries of a shard's Raft log are kept. */
    uint64_t log_bytes; /* Maximum size of a shard's Raft log. 0 means unlimited. */
    /* Maximum number of entries in a shard's Raft log. 0 selects the highest supported number. */
    uint64_t log_entries;
    /* Maximum size of the Raft log of a shard whose only replica is on this node. 0 selects a limit of 4 MiB that
     * applies only until the shard's first backup. */
    uint64_t sole_log_bytes;
    bool text_index;         /* True if the node keeps a full-text index, in <data_dir>/text.mdb. */
    uint64_t checkpoint_ms;  /* Longest interval between checkpoints of the store. 0 selects the default. */
    uint32_t flush_delay_ms; /* Artificial delay added to each flush, for benchmarks. */
    /* How long the result of a write is remembered, so that a retry is not applied twice. It is normally 15 minutes. */
    uint64_t dedupe_ms;
    /* Clock drift that read leases allow for (replication/raft/lease.h). 0 disables read leases. */
    uint32_t lease_drift_percent;
    /* The three addresses that other nodes and frontends use to connect to this node, which it publishes in its row
     * of the node table. NULL or an empty string means that there is no address to publish. Each is copied, and may
     * have at most 255 bytes. */
    const char *peer_address;
    const char *rpc_address;
    const char *events_address;
    /* The zone and the host on which the node runs. Each is copied, and may be NULL or empty. */
    const char *zone;
    const char *host;
    /* True if the zone is supplied later by a call to node_set_zone. Until that call, the node's row of the node
     * table keeps its current zone. */
    bool zone_follows;
    /* A node that is unreachable for this long has its replicas taken over by other nodes, where possible. 0 means
     * never. */
    uint64_t replace_after_ms;
    /* Number of replicas per shard in a new cluster that this node creates. 0 selects the default. */
    uint32_t first_replicas;
    /* The highest cluster feature level that this node agrees to (proto/cluster/level.h). 0 means the highest
     * level that the program supports. */
    uint8_t level_max;
    bool is_copy; /* True if the cluster is a test copy of another cluster (the key cluster.copy). */
    /* The URL on which the node accepts connections from other nodes. If it is NULL or empty, the node runs alone. */
    const char *peer_listen;
    /* True if this process also runs a frontend. Calls from within the process then have only a frontend's rights. */
    bool frontend_here;
    /* True if the cluster was created automatically rather than by an operator. As long as such a cluster has no
     * mail domain, it may be an empty cluster that was created because the real cluster's data was lost. */
    bool self_started;
    struct node_pods pods;
    struct node_transfers transfers;
    /* Folders in which to create the sockets for MX frontends and relays (the keys storage.mx_sockets and
     * storage.relay_sockets). Each may be NULL. */
    const char *mx_sockets, *relay_sockets;
    const char *api_socket; /* Path of a socket for the API, in addition to <data_dir>/api.sock. It may be NULL. */
    struct mx_config mx;
    /* The archive's buckets and settings, or NULL if the archive is disabled. */
    const struct node_archive *archive;
    /* The following TLS settings apply to TCP connections, and must outlive the node. NULL means that the
     * connections are not encrypted. */
    const struct rpc_tls *rpc_tls;  /* TLS settings for RPC and for change notifications to frontends. */
    const struct rpc_tls *peer_tls; /* TLS settings for replication between nodes. */
};
