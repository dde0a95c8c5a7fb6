/* OpTraceAdd: the directory's history takes what frontends have refused or discarded. It has no other events, so a
 * flood of spam cannot push out those of accepted mail. ERR_INVAL, ERR_LIMIT. */
#include "proto/base/minmax.h"
#include "storage/apply/context/op.h"
#include "storage/queue/trace.h"

#define ADD_EVENTS_MAX 500
#define LATE_MS 10000 /* an event that has waited longer in its frontend keeps that frontend's time */

static enum err trace_add_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpTraceAdd *req = request;
    (void)plan;
    if (req->n_events > ADD_EVENTS_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_events; i++) {
        const Pb__TraceEvent *e = req->events[i];
        if (e->n_recipients != 1 ||
            (e->kind != PB__TRACE_EVENT__KIND__REFUSED && e->kind != PB__TRACE_EVENT__KIND__DISCARDED)) {
            return ERR_INVAL;
        }
    }
    if (ox->head.shard.v != 0) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err trace_add_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpTraceAdd *req = request;
    (void)plan;
    (void)result;
    for (size_t i = 0; i < req->n_events; i++) {
        const Pb__TraceEvent *e = req->events[i];
        const char *recipient = e->recipients[0];
        Pb__QueueMessage message = trace_message(e->id, e->sender, e->originator, e->message_id);
        Pb__TraceAuthor author = PB__TRACE_AUTHOR__INIT;
        const bool for_users = ox->head.level >= LEVEL_TRACE_USERS;
        const bool late = for_users && u64_minus(ox->head.entry_ms, e->ms) > LATE_MS;
        author.header_from = e->header_from;
        author.account = e->author_account;
        message.author = &author;
        const struct trace event = {.kind = e->kind,
                                    .ms = ox->head.entry_ms,
                                    .message = &message,
                                    .recipients = &recipient,
                                    .n_recipients = 1,
                                    .reply = e->reply,
                                    .reason = e->reason,
                                    .scoped = true,
                                    .local = true,
                                    .accepted_ms = late ? e->ms : 0,
                                    .for_users = for_users,
                                    .accounts = e->accounts,
                                    .n_accounts = e->n_accounts};
        TRY(trace_append(&ox->store, &ox->trace_end, &event));
    }
    return OK;
}

STORAGE_OP(trace_add) = {
    .method = METHOD_TRACE_ADD,
    .level = LEVEL_TRACE,
    .grows = true,
    .prepare = trace_add_prepare,
    .commit = trace_add_commit,
};
