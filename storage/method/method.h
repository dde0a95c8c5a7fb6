/* Answers read requests by the methods of storage/method/read/, on the threads of storage/node's readers. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/kv.h"
#include "proto/rpc/method.h"
#include "proto/rpc/transport/frame.h"
#include "storage/mailbox/grant.h"

struct abuse_sums;
struct activity;
struct archive_orders;
struct node_origin;
struct archive_reader;
struct guest;
struct node_info;
struct process_table;
struct proxy_table;
struct search_cache;
struct search_pauses;
struct verified_table;
struct session_table;
struct text_use;

/* All that an answer depends on, but for the request. Pointers may be NULL where the caller has no such thing. */
struct read_context {
    struct kv_txn *txn; /* a read snapshot */
    uint8_t prefix[5];  /* of the shard's state in it */
    struct shard_id shard;
    uint64_t term;    /* of this leadership */
    uint64_t applied; /* this replica's index */
    uint64_t now_ms;  /* monotonic */
    uint64_t deadline_ms;
    uint64_t wall_ms;
    bool unconfirmed; /* the snapshot may lack the latest writes: an answer that cannot bear this is ERR_STALE */
    struct verified_table *logins;   /* logins that frontends have verified; storage/method/read/login.c */
    struct session_table *sessions;  /* sessions that frontends have reported; storage/method/session_table.h */
    struct proxy_table *proxies;     /* the leases of proxied sessions; storage/method/proxy_table.h */
    struct abuse_sums *sums;         /* what frontends have counted of clients; storage/method/abuse_sums.h */
    struct activity *activity;       /* storage/method/activity.h */
    struct process_table *processes; /* storage/method/process_table.h */
    const struct node_info *node;    /* storage/method/node_info.h */
    struct arena *arena;             /* the call's */
    const struct guest *guest;       /* storage_method_run sets it; NULL: the owner asks; storage/mailbox/access.h */
    struct text_use *text;           /* the call's; storage/text/text_query.h */
    struct search_cache *searched;   /* storage/search/search_cache.h */
    struct archive_reader *archive;  /* the call's; storage/archive/archive_read.h */
    struct search_pauses *search_pauses;   /* storage/search/search_pauses.h */
    struct archive_orders *archive_orders; /* storage/archive/archive_orders.h */
    const struct node_origin *origin;      /* proto/cluster/node_origin.h; may be NULL */
    bool is_background;                    /* A long read should often offer its CPU to other threads. */
    bool carries_large;                    /* the caller's connection could carry a large reply */
    bool is_large;                         /* the method's: it can, and the request asks for one */
    enum restricted caller;
};

/* Whether the method is about the node, so that any node answers it and not only the shard's leader. */
bool storage_method_local(unsigned method);
/* Whether a replica of the directory that does not lead it may answer the method (read_context.unconfirmed). */
bool storage_method_by_replica(unsigned method);
/* Whether the volume's thread answers the method, from its own state. */
bool storage_method_volume(unsigned method);
/* Checks whether a restricted caller may send this packed request. ERR_PERM, ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err storage_method_grant(unsigned method, struct slice request, struct grant_context *io);
/* Decodes the request, runs its method and encodes the reply. ERR_UNSUPPORTED: a number that no method has, or one that
 * the volume's thread answers. */
MUST_CHECK enum err storage_method_run(struct read_context *rc, unsigned method, struct slice req_meta,
                                       struct buf *meta, struct buf *attach);
