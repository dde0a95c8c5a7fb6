#include "storage/node/jobs/housekeeper/skip_pass.h"

#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/schema/ownership.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/jobs/propose_wait.h"

#define SKIP_MESSAGE_BYTES 32
#define SKIP_ARENA_BYTES (64 * 1024)

struct skip_call {
    struct skip_cursor *cursor;
    uint8_t op[SKIP_MESSAGE_BYTES];
    struct propose_step step;
    struct buf result;
};

static void skip_call_send(const struct worker *by, struct skip_call *call, struct propose_wait *wait)
{
    Pb__OpUidsSkip op = PB__OP_UIDS_SKIP__INIT;
    op.from_account = call->cursor->next_account;
    op.uids = by->node->origin->uids_to_skip;
    struct proposal_spec spec = {.shard = call->cursor->shard,
                                 .method = METHOD_UIDS_SKIP,
                                 .op = slice_make(call->op, pb__op_uids_skip__pack(&op, call->op))};
    buf_init(&call->result, SKIP_MESSAGE_BYTES);
    propose_wait_add(by, &spec, wait, &call->step, &call->result);
}

static enum err skip_result_read(const struct skip_call *call)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, SKIP_ARENA_BYTES);
    TRY(ERR_RECEIVED(call->step.status));
    TRY(pb_unpack(&pb__op_uids_skip_result__descriptor, buf_slice(&call->result), &arena, &m));
    call->cursor->next_account = ((const Pb__OpUidsSkipResult *)(void *)m)->next_account;
    return OK;
}

/* Returns whether the cursor has moved. */
static bool skip_call_finish(struct skip_call *call, bool is_overdue)
{
    const enum err e = skip_result_read(call);
    buf_fini(&call->result);
    if (e != ERR_CORRUPT && (e == OK || !is_overdue)) {
        return e == OK;
    }
    log_error(
        "cluster.uids_not_skipped",
        "this shard could not advance its IMAP UID counters. If the cluster was started from an old copy of its data "
        "directories, new messages in this shard may get UIDs that mail clients have already seen for other messages",
        LOG_U64("shard", call->cursor->shard.v), LOG_U64("from_account", call->cursor->next_account), LOG_ERR(e));
    call->cursor->next_account = 0;
    return true;
}

enum err skip_pass_step(const struct worker *by, struct skip_pass *pass, bool is_overdue)
{
    struct skip_call calls[SKIP_PASS_SHARDS];
    struct propose_wait wait;
    size_t n = 0;
    propose_wait_init(&wait);
    for (struct skip_cursor *c = pass->cursors; c < pass->cursors + SKIP_PASS_SHARDS; c++) {
        if (c->next_account == 0 && pass->last_shard + 1 < node_n_shards(by->node)) {
            *c = (struct skip_cursor){.shard = {++pass->last_shard}, .next_account = 1};
        }
        if (c->next_account != 0) {
            calls[n].cursor = c;
            skip_call_send(by, &calls[n++], &wait);
        }
    }
    propose_wait_all(&wait);
    propose_wait_fini(&wait);
    enum err result = n == 0 ? ERR_NOTFOUND : ERR_UNAVAILABLE;
    for (size_t i = 0; i < n; i++) {
        if (skip_call_finish(&calls[i], is_overdue)) {
            result = OK;
        }
    }
    return result;
}
