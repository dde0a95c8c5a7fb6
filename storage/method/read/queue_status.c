/* ReadQueueStatus: whether the shard's queue is stopped, and its held accounts, a page at a time. ERR_INVAL (`after`).
 */
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/mailbox/secret.h"
#include "storage/method/read.h"
#include "storage/queue/hold.h"

#define LOOK_MAX 200 /* holds read in one call; each takes under 1 KiB */

/* Adds the account, if it lives in this shard. */
static enum err add_held(struct read_context *rc, struct account_id a, Pb__ReadQueueStatusResult *result)
{
    struct store s = method_store(rc);
    struct account_row row;
    struct secret secret;
    TRY(account_get(&s, a, &row));
    if (account_readable(row.state) != OK) {
        return OK;
    }
    TRY(secret_get(&s, a, &secret));
    Pb__QueueHeldAccount *held = arena_alloc(rc->arena, sizeof(*held));
    struct hold *hold = arena_alloc(rc->arena, sizeof(*hold));
    char *name = arena_slice_str(rc->arena, secret.name);
    if (held == NULL || hold == NULL || name == NULL) {
        return ERR_NOMEM;
    }
    TRY(hold_get(&s, a, hold));
    pb__queue_held_account__init(held);
    held->account = a.v;
    held->name = name;
    held->reason = hold->reason;
    held->since_ms = hold->since_ms;
    result->held[result->n_held++] = held;
    return OK;
}

/* ERR_NOTFOUND at the end of the holds; else out_next names the last one that was read. */
static enum err add_holds(struct read_context *rc, struct account_id last, Pb__ReadQueueStatusResult *result,
                          struct key *out_next)
{
    struct store s = method_store(rc);
    for (unsigned i = 0; i < LOOK_MAX; i++) {
        if (last.v == UINT64_MAX) {
            return ERR_NOTFOUND;
        }
        TRY(hold_next(&s, last.v + 1, &last));
        TRY(store_required(add_held(rc, last, result)));
    }
    key_u64(out_next, last.v);
    return OK;
}

static enum err queue_status_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadQueueStatus *req = (const Pb__ReadQueueStatus *)request;
    Pb__ReadQueueStatusResult result = PB__READ_QUEUE_STATUS_RESULT__INIT;
    Pb__QueueHeldAccount *held[LOOK_MAX];
    struct store s = method_store(rc);
    struct account_id last = {0};
    struct key next = {.n = 0};
    struct hold stop;
    (void)attach;
    if (req->after.len == sizeof(last.v)) {
        last.v = get_be64(req->after.data);
    } else if (req->after.len != 0) {
        return ERR_INVAL;
    }
    result.held = held;
    TRY(hold_get_switch(&s, &stop));
    TRY(store_optional(add_holds(rc, last, &result, &next)));
    result.stopped = stop.reason;
    result.next = pb_bytes(key_slice(&next));
    return pb_pack(&result.base, meta);
}

STORAGE_METHOD(queue_status) = {
    .method = METHOD_QUEUE_STATUS,
    .run = queue_status_run,
};
