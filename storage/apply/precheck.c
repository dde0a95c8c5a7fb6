#include "storage/apply/precheck.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/mail/actor.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/context/op_internal.h"
#include "storage/apply/fsm.h"
#include "storage/apply/restoring.h"

#define ISSUE_MS_OFF_MAX 300000u

bool storage_issue_ok(uint64_t issue_ms, uint64_t now_ms)
{
    return u64_max(issue_ms, now_ms) - u64_min(issue_ms, now_ms) <= ISSUE_MS_OFF_MAX;
}

static enum err answer_retry(struct op_context *ox, const struct storage_op *op, const ProtobufCMessage *req,
                             bool *out_done, struct buf *result)
{
    struct op_account *owner;
    size_t len = result->len;
    TRY(op_dedupe_owner(ox, &owner));
    TRY(op_dedupe_find(ox, owner, DEDUPE_MS_DEFAULT, result, out_done));
    if (!*out_done || op->finish == NULL) {
        return OK;
    }
    if (result->len - len < APPLY_RESULT_HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (get_le32(buf_slice(result).p + len) != OK) {
        return OK;
    }
    return op_finish_again(ox, op, req, result);
}

static enum err precheck_run(struct op_context *ox, const struct storage_op *op, struct slice op_bytes, bool *out_done,
                             struct buf *result)
{
    ProtobufCMessage *req;
    void *plan;
    TRY(restoring_gate(&ox->store, op->method));
    TRY(pb_unpack(method_info(op->method)->request, op_bytes, ox->arena, &req));
    TRY(answer_retry(ox, op, req, out_done, result));
    if (*out_done) {
        return OK;
    }
    if (ox->body_bytes > 0 && !op->takes_body) {
        return ERR_INVAL;
    }
    return op_prepare(ox, op, req, &plan);
}

enum err storage_precheck(struct kv_txn *t, const uint8_t prefix[5], const struct entry_head *h, struct slice op,
                          uint32_t attach_bytes, bool *out_done, struct buf *result)
{
    struct op_context ox;
    const struct storage_op *found = storage_op_find(h->method);
    if (found == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (!storage_issue_ok(h->issue_ms, h->entry_ms)) {
        return ERR_EXPIRED;
    }
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    op_context_init(&ox, t, prefix, h, &arena);
    ox.precheck = true;
    ox.body_bytes = attach_bytes;
    *out_done = false;
    enum err e = precheck_run(&ox, found, op, out_done, result);
    op_context_fini(&ox);
    return e;
}

/* --- what a descriptor says --- */

bool storage_op_grows(unsigned method)
{
    const struct storage_op *op = storage_op_find(method);
    return op == NULL || op->grows;
}

uint32_t op_highest_field(struct slice message)
{
    struct reader r = reader_make(message);
    uint64_t highest = 0;
    while (reader_left(&r) > 0) {
        uint64_t tag = reader_varint(&r);
        highest = tag >> 3 > highest ? tag >> 3 : highest;
        switch (tag & 7) {
        case 0:
            (void)reader_varint(&r);
            break;
        case 1:
            (void)reader_bytes(&r, 8);
            break;
        case 2:
            (void)reader_bytes(&r, reader_varint(&r));
            break;
        case 5:
            (void)reader_bytes(&r, 4);
            break;
        default:
            return UINT32_MAX;
        }
    }
    return r.failed || highest > UINT32_MAX ? UINT32_MAX : (uint32_t)highest;
}

static uint8_t descriptor_level(unsigned method, struct slice request)
{
    const struct storage_op *op = storage_op_find(method);
    if (op != NULL && op->level_of != NULL) {
        return op->level_of(request);
    }
    if (op == NULL || op->level == 0) {
        return LEVEL_FIRST;
    }
    if (op->level_field != 0 && op_highest_field(request) < op->level_field) {
        return LEVEL_FIRST;
    }
    return op->level;
}

uint8_t storage_op_level(unsigned method, struct slice request)
{
    const uint8_t level = descriptor_level(method, request);
    if (level < LEVEL_SHARES && actor_is_in_front(request)) {
        return LEVEL_SHARES;
    }
    return level;
}
