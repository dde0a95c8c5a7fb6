/* OpSummarize, proposed by the leader: one bounded step that gives summaries to the mailboxes that lack them, from the
 * one that it names on, and on into the next accounts. Clients see no change. Nothing happens when nothing is due. */
#include "storage/apply/account/summarizing.h"
#include "storage/apply/context/op.h"

static enum err summarize_prepare(struct op_context *ox, const void *request, void *plan)
{
    (void)request;
    (void)plan;
    ox->unrecorded = true; /* no record is needed: a repeated step summarizes more */
    if (ox->head.level < LEVEL_SUMMARIES) {
        return ERR_UNSUPPORTED;
    }
    return OK;
}

static enum err summarize_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpSummarize *req = request;
    struct summarizing_place at = {.account = {req->from_account}, .mailbox = req->from_mailbox};
    uint32_t budget = SUMMARIZE_ROWS_MAX;
    (void)plan;
    (void)result;
    for (;;) {
        enum err e = summarizing_find(&ox->store, &at, &budget);
        if (e == ERR_NOTFOUND || e == ERR_LIMIT) {
            return OK;
        }
        TRY(e);
        ox->changed = true;
        TRY(summarizing_extend(&ox->store, at, &budget));
    }
}

STORAGE_OP(summarize) = {
    .method = METHOD_SUMMARIZE,
    .gate = OP_GATE_OPEN,
    .grows = true,
    .level = LEVEL_SUMMARIES,
    .prepare = summarize_prepare,
    .commit = summarize_commit,
};
