/* OpRecentClaim: makes the messages that no session has seen as \Recent recent in this one (RFC 3501, 2.3.2). Moves the
 * watermark to UIDNEXT and answers both. */
#include "storage/apply/context/op.h"

struct recent_claim_plan {
    struct op_mailbox *mailbox;
};

static enum err recent_claim_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpRecentClaim *req = request;
    struct op_account *a;
    struct recent_claim_plan *p = plan;
    TRY(op_own_account(ox, req->account, &a));
    return op_mailbox(ox, a, req->mailbox, &p->mailbox);
}

static enum err recent_claim_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct op_mailbox *m = ((const struct recent_claim_plan *)plan)->mailbox;
    Pb__OpRecentClaimResult answer = PB__OP_RECENT_CLAIM_RESULT__INIT;
    (void)request;
    answer.recent_uid = m->row.recent_uid;
    answer.uidnext = ox->head.level >= LEVEL_RECENT_RANGE ? m->row.uidnext : 0;
    if (m->row.recent_uid != m->row.uidnext) {
        m->row.recent_uid = m->row.uidnext;
        m->row.recent = 0;
        m->dirty = true;
        ox->changed = true;
    }
    return pb_pack(&answer.base, result);
}

STORAGE_OP(recent_claim) = {
    .method = METHOD_RECENT_CLAIM,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ, .any = RIGHTS_READ_WRITE}}},
    .plan_bytes = sizeof(struct recent_claim_plan),
    .prepare = recent_claim_prepare,
    .commit = recent_claim_commit,
};
