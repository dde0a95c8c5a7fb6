/* One command for queued mail while it runs (queue_change.c), for those that choose the mail themselves. */
#pragma once

#include "deploy/admin/verbs/sending/queue.h"

struct queue_change {
    Pb__OpQueueChange__How how;
    const char *reason;
    const char *selection; /* the id or the filters, as they were typed */
    Pb__QueueFilter filter;
    const char *script_owner; /* as in OpQueueChange; may be NULL */
    bool by_customer;         /* it leaves held mail alone */
    bool whole_tenant;        /* It starts or ends the hold of a tenant. */
    uint64_t chosen;          /* recipients in the operation that is being made */
    /* What happened. */
    bool found;
    bool met_held_account;
    bool met_held_tenant;
    bool met_journal;     /* The selection has journal copies, which were left alone. */
    bool met_quarantined; /* The selection has mail that a milter has quarantined, which stays held. */
    uint64_t accounts;
    uint64_t recipients;
    uint64_t left;    /* recipients of scheduled mail that the selection has passed over */
    uint64_t pending; /* parcels */
    uint64_t busy;    /* parcels */
};

/* Completes the operation, writes its audit line, commits it, and empties its lists. One without mail is not sent. */
MUST_CHECK enum err verb_queue_change_commit(struct verb *v, struct shard_id shard, struct queue_change *ch,
                                             Pb__OpQueueChange *op);
/* Two of verb_page_visit, which take the struct. They change the items that the command applies to. */
MUST_CHECK enum err verb_queue_change_parcels(struct verb *v, struct shard_id shard, const void *page, void *change);
MUST_CHECK enum err verb_queue_change_handoffs(struct verb *v, struct shard_id shard, const void *page, void *change);

/* --- queue_tenant.c --- */

/* Whether the command holds or releases a whole tenant: the tenant is its only filter. */
bool verb_queue_changes_tenant(const struct queue_change *ch);
/* Stores or removes the hold in the directory. ERR_NOTFOUND: there is no such tenant. */
MUST_CHECK enum err verb_queue_tenant_store(struct verb *v, const char *tenant, const struct queue_change *ch);
/* Whether the command must skip the item. A command for a whole tenant skips mail that has another hold. A release that
 * names neither an id nor a tenant skips the mail of held tenants, unless it names a sender whose domain is removed.
 * Mail that two held tenants are responsible for stays until both are released. */
MUST_CHECK enum err verb_queue_tenant_blocks(struct verb *v, struct shard_id shard, struct queue_change *ch,
                                             const Pb__QueueItem *item, bool *out);
