/* How a storage node is to run. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/apply/context/entry.h"

struct node_archive; /* storage/node/archive/node_archive.h */
struct rpc_tls;      /* proto/rpc/tls/tls.h */

/* Asks Kubernetes about the pod of a relay. */
struct node_pods {
    const void *ctx;
    /* Whether the pod is known to be dead. It may block for some seconds, or until *stopped (atomic) is set. One thread
     * calls it. NULL: the node does not ask. */
    bool (*is_dead)(const void *ctx, const char *pod_namespace, const char *name, const char *uid, const bool *stopped);
};

/* What MX frontends may have. The limits are those of the keys limits.mx_*. */
struct mx_config {
    const char *hosts; /* cluster.mx_hosts; may be NULL. It outlives the node */
    uint32_t user_recipients_hour, recipients_hour, forwards_hour;
};

struct node_config {
    const char *data_dir;        /* made when missing, mode 0700; holds node.id, volume.mdb, text.mdb, ctl.sock */
    uint32_t shards;             /* at first start; later starts use what the directory shard says */
    const char *const *rpc_urls; /* besides ipc://<data_dir>/ctl.sock, which is always there */
    size_t n_rpc_urls;
    const char *const *pub_urls;
    size_t n_pub_urls;
    uint32_t readers; /* reader threads; default 2 */
    uint64_t map_bytes;
    uint64_t reserve_bytes; /* disk watermark */
    struct entry_warnings warnings;
    uint64_t undelete_retention_ms; /* of expunged messages; 0 = they are not kept */
    uint64_t history_ms;            /* how long traces of mail that leaves are kept, */
    uint64_t history_bytes;         /* and how much of them in each shard */
    uint64_t usage_interval_ms;     /* of the tenants' usage records; 0: this node does not update them */
    uint64_t audit_ms;              /* how long audit lines are kept; 0: for ever */
    uint64_t audit_bytes;           /* and how much of them for each tenant; 0: all */
    uint64_t copy_bytes_per_s;      /* sent of copies of replicas, all together; 0 = no bound */
    uint64_t scrub_bytes_per_s;     /* 0 = derived from the interval and the size of the store */
    uint64_t scrub_interval_ms;     /* 0 = passes are begun by hand */
    uint64_t log_ms;                /* how long a shard's log is kept, */
    uint64_t log_bytes;             /* how much of it, */
    uint64_t log_entries;           /* and how many entries; 0 = no bound */
    uint64_t sole_log_bytes;        /* of a shard whose only server this is; 0 = 4 MiB until its first backup */
    bool text_index;                /* the node keeps a full-text index, in <data_dir>/text.mdb */
    uint64_t checkpoint_ms;         /* 0 selects the default. */
    uint32_t flush_delay_ms;
    uint64_t dedupe_ms;           /* 15 minutes */
    uint32_t lease_drift_percent; /* of reads, 0 = no leases (replication/raft/lease.h) */
    /* As other nodes and frontends should dial this one, for its row of the node table; NULL or empty: nothing to say.
     * Copied; at most 255 bytes. */
    const char *peer_address;
    const char *rpc_address;
    const char *events_address;
    const char *zone; /* where it runs; likewise */
    const char *host;
    bool zone_follows;         /* node_set_zone gives the zone later; until then the row keeps the one that it has */
    uint64_t replace_after_ms; /* a node that is not reached for so long is replaced where there is room; 0: never */
    uint32_t first_replicas;   /* of a cluster that this node founds; 0: the default */
    uint8_t
        level_max; /* of the cluster, as long as this node has a say (proto/cluster/level.h); 0: as the program knows */
    bool is_copy;  /* cluster.copy */
    const char *peer_listen; /* where other nodes dial; NULL or empty: this one stays alone */
    bool operators;          /* rpc_tls knows a CA of operators: frontends may ask for what they need only */
    bool frontend_here;      /* so may this process */
    bool self_started;       /* no operator made the cluster: while it has no domain, it may stand in for a lost one */
    struct node_pods pods;
    const char *mx_sockets, *relay_sockets; /* as the keys storage.*; may be NULL */
    struct mx_config mx;
    const struct node_archive *archive; /* NULL: it is off */
    /* Of tcp connections, outlive the node; NULL: plain. */
    const struct rpc_tls *rpc_tls;  /* RPC and hints */
    const struct rpc_tls *peer_tls; /* between nodes */
};
