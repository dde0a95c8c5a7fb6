/* OpArriveKeep: drops emails that the source has dropped since they were copied. These are the emails of a range that
 * the request does not name. ERR_STALE, ERR_INVAL, ERR_LIMIT (too many). */
#include "proto/base/scope.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/moving.h"

struct arrive_keep_plan {
    struct op_account *account;
    struct arrival_row arrival;
    uint64_t *drop;
    size_t n_drop;
    bool more;
};

static bool is_named(ProtobufCBinaryData emails, size_t *io_at, uint64_t email)
{
    while (*io_at + 8 <= emails.len && get_le64(emails.data + *io_at) < email) {
        *io_at += 8;
    }
    return *io_at + 8 <= emails.len && get_le64(emails.data + *io_at) == email;
}

static enum err arrive_keep_collect(struct op_context *ox, const Pb__OpArriveKeep *req, struct arrive_keep_plan *p)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    size_t keep = 0;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, &ox->store, p->account->id, ACCOUNT_EMAILS);
    struct key at = prefix;
    key_u64(&at, req->from);
    TRY(scan_open(&sc, &ox->store, &prefix));
    for (e = scan_seek(&sc, &at, &rest, &value); e == OK; e = scan_next(&sc, &rest, &value)) {
        if (rest.n < 8 || get_be64(rest.p) >= req->to) {
            return OK;
        }
        if (rest.n != 8 || is_named(req->emails, &keep, get_be64(rest.p))) {
            continue;
        }
        if (p->n_drop == OP_UIDS_MAX) {
            p->more = true;
            return OK;
        }
        p->drop[p->n_drop++] = get_be64(rest.p);
    }
    return store_optional(e);
}

static enum err arrive_keep_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpArriveKeep *req = request;
    struct arrive_keep_plan *p = plan;
    TRY(op_arrival(ox, req->account, req->id, &p->account, &p->arrival));
    if (p->arrival.ready) {
        return ERR_STALE;
    }
    if (req->to < req->from || req->emails.len % 8 != 0) {
        return ERR_INVAL;
    }
    if (req->emails.len > OP_UIDS_MAX * 8) {
        return ERR_LIMIT;
    }
    p->drop = arena_calloc(ox->arena, OP_UIDS_MAX, sizeof(*p->drop));
    TRY_ALLOC(p->drop);
    return arrive_keep_collect(ox, req, p);
}

static enum err arrive_keep_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct arrive_keep_plan *p = plan;
    Pb__OpArriveKeepResult answer = PB__OP_ARRIVE_KEEP_RESULT__INIT;
    (void)request;
    answer.more = p->more;
    if (p->n_drop == 0) {
        return pb_pack(&answer.base, result);
    }
    for (size_t i = 0; i < p->n_drop; i++) {
        TRY(email_drop_row(&ox->store, p->account->id, p->drop[i], ox->head.entry_ms));
    }
    if (p->arrival.emails < p->n_drop) {
        return ERR_HERE(ERR_CORRUPT);
    }
    ox->changed = true;
    p->arrival.emails -= p->n_drop;
    TRY(arrival_put(&ox->store, p->account->id, &p->arrival));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(arrive_keep) = {
    .method = METHOD_ARRIVE_KEEP,
    .gate = OP_GATE_OPEN,
    .level = LEVEL_MOVES,
    .plan_bytes = sizeof(struct arrive_keep_plan),
    .prepare = arrive_keep_prepare,
    .commit = arrive_keep_commit,
};
