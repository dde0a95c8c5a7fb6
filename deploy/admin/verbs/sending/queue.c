#include "deploy/admin/verbs/sending/queue.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define CURSOR_BYTES_MAX 512

/* --- pages --- */

struct pager {
    struct shard_id shard;
    ProtobufCBinaryData *after; /* of the request */
    /* Reads the next page, passes it to `visit`, and returns the cursor of the page after it. */
    enum err (*step)(struct verb *v, const struct pager *p, struct slice *out_next);
    union {
        const Pb__ReadQueueList *list;
        const Pb__ReadTrace *trace;
        const Pb__ReadQueueStatus *status;
    };
    verb_page_visit visit;
    void *user;
};

static enum err queue_list_step(struct verb *v, const struct pager *p, struct slice *out_next)
{
    Pb__ReadQueueListResult *page;
    TRY(verb_call(v, p->shard, (struct account_id){p->list->filter->account},
                  rpc_queue_list(p->list, RPC_MUTABLE(&page))));
    TRY(verb_queue_tenant_narrow(v, p->list->filter, page));
    *out_next = pb_slice(page->next);
    return p->visit(v, p->shard, page, p->user);
}

static enum err trace_step(struct verb *v, const struct pager *p, struct slice *out_next)
{
    const Pb__ReadTraceResult *page;
    TRY(verb_call(v, p->shard, (struct account_id){0}, rpc_trace(p->trace, &page)));
    *out_next = pb_slice(page->next);
    return p->visit(v, p->shard, page, p->user);
}

static enum err queue_status_step(struct verb *v, const struct pager *p, struct slice *out_next)
{
    const Pb__ReadQueueStatusResult *page;
    TRY(verb_call(v, p->shard, (struct account_id){0}, rpc_queue_status(p->status, &page)));
    *out_next = pb_slice(page->next);
    return p->visit(v, p->shard, page, p->user);
}

static enum err pager_visit_all(struct verb *v, const struct pager *p)
{
    SCOPED_BUF(cursor, CURSOR_BYTES_MAX);
    do {
        struct slice next;
        *p->after = pb_bytes(buf_slice(&cursor));
        TRY(p->step(v, p, &next));
        buf_reset(&cursor);
        TRY(buf_append_slice(&cursor, next));
        arena_reset(&v->arena);
    } while (cursor.len > 0);
    return OK;
}

/* The pages get an arena of their own, so what the caller has allocated stays, and a visitor may begin another walk. */
static enum err pager_run(struct verb *v, const struct pager *p)
{
    VERB_OWN_ARENA(v);
    return pager_visit_all(v, p);
}

enum err verb_queue_pages(struct verb *v, struct shard_id shard, Pb__ReadQueueList *req, verb_page_visit visit,
                          void *user)
{
    return pager_run(v, &(struct pager){shard, &req->after, queue_list_step, {.list = req}, visit, user});
}

enum err verb_queue_handoffs(struct verb *v, struct shard_id shard, Pb__ReadQueueList *req, verb_page_visit visit,
                             void *user)
{
    TRY(verb_require(v, FEATURE_HANDOFF_LIST)); /* an older node would give its parcels */
    req->handoffs = true;
    return verb_queue_pages(v, shard, req, visit, user);
}

enum err verb_queue_parcels(struct verb *v, struct shard_id shard, Pb__QueueFilter *filter, verb_page_visit visit,
                            void *user)
{
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    req.filter = filter;
    return verb_queue_pages(v, shard, &req, visit, user);
}

enum err verb_queue_events(struct verb *v, struct shard_id shard, Pb__ReadTrace *req, verb_page_visit visit, void *user)
{
    return pager_run(v, &(struct pager){shard, &req->after, trace_step, {.trace = req}, visit, user});
}

enum err verb_queue_holds(struct verb *v, struct shard_id shard, verb_page_visit visit, void *user)
{
    Pb__ReadQueueStatus req = PB__READ_QUEUE_STATUS__INIT;
    return pager_run(v, &(struct pager){shard, &req.after, queue_status_step, {.status = &req}, visit, user});
}

/* --- counts and switches --- */

void verb_queue_counts_add(struct verb_queue_counts *counts, const Pb__ReadQueueListResult *r)
{
    for (size_t state = 1; state < r->n_recipients && state < VERB_QUEUE_STATES; state++) {
        counts->recipients[state] += r->recipients[state];
        if (state < PB__QUEUE_ITEM__STATE__NOTICE) {
            counts->recipients[PB__QUEUE_ITEM__STATE__ANY] += r->recipients[state];
        }
    }
    if (r->oldest_ms != UINT64_MAX && (counts->oldest_ms == 0 || r->oldest_ms < counts->oldest_ms)) {
        counts->oldest_ms = r->oldest_ms;
    }
    if (r->oldest_due_ms != 0 && (counts->oldest_due_ms == 0 || r->oldest_due_ms < counts->oldest_due_ms)) {
        counts->oldest_due_ms = r->oldest_due_ms;
    }
}

static enum err count_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    (void)v;
    (void)shard;
    verb_queue_counts_add(user, page);
    return OK;
}

enum err verb_queue_count_matching(struct verb *v, struct shard_id shard, Pb__QueueFilter *filter,
                                   struct verb_queue_counts *io)
{
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    req.filter = filter;
    req.count_only = true;
    return verb_queue_pages(v, shard, &req, count_page, io);
}

enum err verb_queue_count(struct verb *v, struct shard_id shard, struct account_id account,
                          struct verb_queue_counts *io)
{
    Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
    filter.account = account.v;
    return verb_queue_count_matching(v, shard, &filter, io);
}

static enum err switch_write(struct verb *v, struct shard_id shard, struct account_id account, const char *reason)
{
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    op.account = account.v;
    op.stop = reason != NULL;
    op.reason = (char *)(uintptr_t)reason;
    return verb_call(v, shard, account, rpc_queue_switch(&op));
}

/* "held=no", "held=yes reason=..." */
static const char *switch_state(struct verb *v, const char *name, const char *reason)
{
    if (reason == NULL || reason[0] == '\0') {
        return arena_printf(&v->arena, "%s=no", name);
    }
    return arena_printf(&v->arena, "%s=yes reason=%s", name, reason);
}

enum err verb_queue_hold_account(struct verb *v, struct shard_id shard, struct account_id account, const char *user,
                                 const char *reason)
{
    Pb__ReadSendCounts req = PB__READ_SEND_COUNTS__INIT;
    const Pb__ReadSendCountsResult *reply = NULL;
    req.account = account.v;
    TRY(verb_call(v, shard, account, rpc_send_counts(&req, &reply)));
    const char *before = reply->held;
    verb_audit(v, user, switch_state(v, "held", before), switch_state(v, "held", reason));
    return switch_write(v, shard, account, reason);
}

enum err verb_queue_stop_shard(struct verb *v, struct shard_id shard, const char *reason)
{
    Pb__ReadQueueStatus req = PB__READ_QUEUE_STATUS__INIT;
    const Pb__ReadQueueStatusResult *reply = NULL;
    char subject[24];
    TRY(verb_call(v, shard, (struct account_id){0}, rpc_queue_status(&req, &reply)));
    const char *before = reply->stopped;
    snprintf(subject, sizeof(subject), "shard %u", shard.v);
    verb_audit(v, subject, switch_state(v, "stopped", before), switch_state(v, "stopped", reason));
    arena_reset(&v->arena);
    return switch_write(v, shard, (struct account_id){0}, reason);
}
