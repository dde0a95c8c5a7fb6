#include "deploy/program/ctl/ctl_queue.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_nodes.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define CURSOR_BYTES_MAX 512

/* A call also stays unanswered when only its shard has no leader. The node gives its map without one. */
static bool node_is_gone(struct ctl *c)
{
    const Pb__ReadMapResult *map;
    return c->unanswered && ctl_map(c, &map) != OK;
}

int ctl_queue_shards(struct ctl *c, const char *what, ctl_shard_visit visit, void *user)
{
    uint32_t shards;
    enum err e = ctl_shards(c, &shards);
    if (e != OK) {
        return ctl_fail(what, "", e);
    }
    int status = 0;
    for (struct shard_id shard = {1}; shard.v <= shards; shard.v++) {
        e = visit(c, shard, user);
        if (e == OK) {
            continue;
        }
        char where[32];
        snprintf(where, sizeof(where), "in shard %u", shard.v);
        status = ctl_level_fail(what, where, e);
        if (e == ERR_UNSUPPORTED || node_is_gone(c) || ferror(stdout)) { /* the other shards would fare no better */
            break;
        }
    }
    return status;
}

/* --- pages --- */

struct pager {
    struct ctl_exchange call;
    ProtobufCBinaryData *after; /* of the request */
    ctl_page_visit visit;
    void *user;
};

static struct slice page_next(enum method method, const void *page)
{
    if (method == METHOD_QUEUE_LIST) {
        return pb_slice(((const Pb__ReadQueueListResult *)page)->next);
    }
    return pb_slice(((const Pb__ReadQueueStatusResult *)page)->next);
}

static enum err pager_visit_all(struct ctl *c, const struct pager *p)
{
    SCOPED_BUF(cursor, CURSOR_BYTES_MAX);
    do {
        ProtobufCMessage *page = NULL;
        *p->after = pb_bytes(buf_slice(&cursor));
        TRY(ctl_call(c, p->call.shard, p->call.account, p->call.method, p->call.message, &page));
        TRY(p->visit(c, p->call.shard, page, p->user));
        buf_reset(&cursor);
        TRY(buf_append_slice(&cursor, page_next(p->call.method, page)));
        arena_reset(&c->arena);
    } while (cursor.len > 0);
    return OK;
}

/* The pages get an arena of their own, so what the caller has allocated stays, and a visitor may begin another walk. */
static enum err pager_run(struct ctl *c, const struct pager *p)
{
    struct arena callers = c->arena;
    arena_init(&c->arena, callers.limit_bytes);
    enum err e = pager_visit_all(c, p);
    arena_fini(&c->arena);
    c->arena = callers;
    return e;
}

static enum err list_pages(struct ctl *c, struct shard_id shard, Pb__ReadQueueList *req, ctl_page_visit visit,
                           void *user)
{
    struct ctl_exchange call = {
        .shard = shard, .account = {req->filter->account}, .method = METHOD_QUEUE_LIST, .message = &req->base};
    return pager_run(c, &(struct pager){call, &req->after, visit, user});
}

enum err ctl_queue_parcels(struct ctl *c, struct shard_id shard, Pb__QueueFilter *filter, ctl_page_visit visit,
                           void *user)
{
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    req.filter = filter;
    return list_pages(c, shard, &req, visit, user);
}

enum err ctl_queue_holds(struct ctl *c, struct shard_id shard, ctl_page_visit visit, void *user)
{
    Pb__ReadQueueStatus req = PB__READ_QUEUE_STATUS__INIT;
    struct ctl_exchange call = {.shard = shard, .method = METHOD_QUEUE_STATUS, .message = &req.base};
    return pager_run(c, &(struct pager){call, &req.after, visit, user});
}

/* --- counts and switches --- */

static enum err count_page(struct ctl *c, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct ctl_queue_counts *counts = user;
    (void)c;
    (void)shard;
    for (size_t state = 1; state < r->n_recipients && state < CTL_QUEUE_STATES; state++) {
        counts->recipients[state] += r->recipients[state];
        if (state != PB__QUEUE_ITEM__STATE__NOTICE) {
            counts->recipients[PB__QUEUE_ITEM__STATE__ANY] += r->recipients[state];
        }
    }
    if (r->oldest_ms != UINT64_MAX && (counts->oldest_ms == 0 || r->oldest_ms < counts->oldest_ms)) {
        counts->oldest_ms = r->oldest_ms;
    }
    return OK;
}

enum err ctl_queue_count(struct ctl *c, struct shard_id shard, struct account_id account, struct ctl_queue_counts *io)
{
    Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    filter.account = account.v;
    req.filter = &filter;
    req.count_only = true;
    return list_pages(c, shard, &req, count_page, io);
}

static enum err switch_write(struct ctl *c, struct shard_id shard, struct account_id account, const char *reason)
{
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    op.account = account.v;
    op.stop = reason != NULL;
    op.reason = (char *)(uintptr_t)reason;
    return ctl_call(c, shard, account, METHOD_QUEUE_SWITCH, &op.base, NULL);
}

/* "held=no", "held=yes reason=..." */
static const char *switch_state(struct ctl *c, const char *name, const char *reason)
{
    if (reason == NULL || reason[0] == '\0') {
        return arena_printf(&c->arena, "%s=no", name);
    }
    return arena_printf(&c->arena, "%s=yes reason=%s", name, reason);
}

enum err ctl_queue_hold_account(struct ctl *c, struct shard_id shard, struct account_id account, const char *user,
                                const char *reason)
{
    Pb__ReadSendCounts req = PB__READ_SEND_COUNTS__INIT;
    ProtobufCMessage *reply = NULL;
    req.account = account.v;
    TRY(ctl_call(c, shard, account, METHOD_SEND_COUNTS, &req.base, &reply));
    const char *before = ((const Pb__ReadSendCountsResult *)(const void *)reply)->held;
    ctl_audit(c, user, switch_state(c, "held", before), switch_state(c, "held", reason));
    return switch_write(c, shard, account, reason);
}

enum err ctl_queue_stop_shard(struct ctl *c, struct shard_id shard, const char *reason)
{
    Pb__ReadQueueStatus req = PB__READ_QUEUE_STATUS__INIT;
    ProtobufCMessage *reply = NULL;
    char subject[24];
    TRY(ctl_call(c, shard, (struct account_id){0}, METHOD_QUEUE_STATUS, &req.base, &reply));
    const char *before = ((const Pb__ReadQueueStatusResult *)(const void *)reply)->stopped;
    snprintf(subject, sizeof(subject), "shard %u", shard.v);
    ctl_audit(c, subject, switch_state(c, "stopped", before), switch_state(c, "stopped", reason));
    arena_reset(&c->arena);
    return switch_write(c, shard, (struct account_id){0}, reason);
}
