/* OpExpunge: removes messages, for good unless the leader keeps what is expunged. pop3_term: an entry from release
 * 0.5.0 counts only in the term and the shard that gave its POP3 session a lock (else ERR_STALE). before_modseq:
 * autoexpunge has chosen the messages by the name of their mailbox, which must not have changed since (else ERR_STALE).
 * removal: the kept rows are marked, so that only administrators can undelete them, and the trace gets events. */
#include "storage/apply/account/lazy_expunge.h"
#include "storage/apply/account/remote_op.h"
#include "storage/apply/account/rows.h"
#include "storage/mailbox/pb_check.h"
#include "storage/queue/trace.h"

#define EXPUNGE_FIELD_BEFORE_MODSEQ 7
#define EXPUNGE_FIELD_REMOVAL 8
#define EXPUNGE_KEPT_ROW_BYTES 16 /* le64 ms, le32 mailbox, le32 UID */

struct expunge_plan {
    struct op_mailbox *mailbox;
    struct op_rows rows;
    bool removal;
    bool marks_kept; /* The request names kept rows instead of messages. */
};

static enum err expunge_kept_check(const struct op_context *ox, ProtobufCBinaryData kept)
{
    if (ox->guest != NULL) {
        return ERR_PERM;
    }
    if (kept.len % EXPUNGE_KEPT_ROW_BYTES != 0) {
        return ERR_INVAL;
    }
    if (kept.len / EXPUNGE_KEPT_ROW_BYTES > OP_UIDS_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err expunge_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpExpunge *req = request;
    struct op_account *a;
    struct uidset *uids;
    struct expunge_plan *p = plan;
    if (req->pop3_term != 0 && !ox->precheck &&
        (req->pop3_term != ox->pos.term || (req->pop3_shard != 0 && req->pop3_shard != ox->head.shard.v))) {
        return ERR_STALE;
    }
    if (!req->only_deleted && (op_rights(ox, 0) & RIGHT_MARK_DELETED) == 0) {
        return ERR_PERM;
    }
    TRY(op_own_account(ox, req->account, &a));
    if (ox->head.level >= LEVEL_AUTOEXPUNGE && req->before_modseq != 0 && a->row.modseq >= req->before_modseq) {
        return ERR_STALE;
    }
    TRY(remote_op_guard_mail(ox, a));
    p->removal = req->removal && ox->head.level >= LEVEL_REMOVED_MAIL;
    if (p->removal && req->n_traces > 0 && ox->guest != NULL) {
        return ERR_PERM;
    }
    if (p->removal && req->n_traces > OP_UIDS_MAX) {
        return ERR_LIMIT;
    }
    p->marks_kept = p->removal && req->kept.len > 0;
    if (p->marks_kept) {
        return expunge_kept_check(ox, req->kept);
    }
    TRY(op_mailbox(ox, a, req->mailbox, &p->mailbox));
    TRY(op_uids(ox, req->uids, &uids));
    TRY(op_rows_collect(ox, p->mailbox, uids, &p->rows));
    if (req->only_deleted) {
        op_rows_keep(&p->rows, FLAG_DELETED);
    }
    return OK;
}

static enum err expunge_trace_copy(struct op_context *ox, const Pb__OpExpunge *req, const Pb__RemovedCopy *copy)
{
    const char *recipient = req->user;
    Pb__TraceAuthor author = PB__TRACE_AUTHOR__INIT;
    Pb__QueueMessage message =
        trace_message(copy->id, copy->sender, (char *)(uintptr_t)protobuf_c_empty_string, copy->message_id);
    author.header_from = copy->header_from;
    message.author = &author;
    struct trace event = {.kind = PB__TRACE_EVENT__KIND__REMOVED,
                          .ms = ox->head.entry_ms,
                          .message = &message,
                          .recipients = &recipient,
                          .n_recipients = 1,
                          .scoped = true,
                          .local = true,
                          .for_users = true,
                          .accounts = &req->account,
                          .n_accounts = 1};
    if (copy->recipient[0] != '\0' && !slice_ieq_str(slice_str(req->user), copy->recipient)) {
        recipient = copy->recipient;
        event.account = req->user;
    }
    return trace_append(&ox->store, &ox->trace_end, &event);
}

/* Reports the removal of the copies that have these UIDs, or of all if `uids` is NULL. */
static enum err expunge_trace(struct op_context *ox, const Pb__OpExpunge *req, const struct uidset *uids)
{
    for (size_t i = 0; i < req->n_traces; i++) {
        if (uids == NULL || uidset_has(uids, req->traces[i]->uid)) {
            TRY(expunge_trace_copy(ox, req, req->traces[i]));
        }
    }
    return OK;
}

static enum err expunge_kept_mark(struct op_context *ox, const Pb__OpExpunge *req, struct buf *result)
{
    Pb__OpExpungeResult answer = PB__OP_EXPUNGE_RESULT__INIT;
    for (size_t i = 0; i < req->kept.len; i += EXPUNGE_KEPT_ROW_BYTES) {
        const uint8_t *row = req->kept.data + i;
        const struct kept_key at = {get_le64(row), get_le32(row + 8), get_le32(row + 12)};
        TRY(lazy_expunge_mark_removed(ox, (struct account_id){req->account}, &at, &answer.marked));
    }
    if (answer.marked > 0) {
        TRY(expunge_trace(ox, req, NULL));
    }
    return pb_pack(&answer.base, result);
}

static enum err expunge_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct expunge_plan *p = plan;
    Pb__OpExpungeResult answer = PB__OP_EXPUNGE_RESULT__INIT;
    struct uidset *uids;
    enum op_disposal disposal = OP_DISPOSAL_DROP;
    if (p->marks_kept) {
        return expunge_kept_mark(ox, request, result);
    }
    if (ox->head.keep) {
        disposal = p->removal ? OP_DISPOSAL_KEEP_REMOVED : OP_DISPOSAL_KEEP;
    }
    if (p->rows.n > 0) {
        TRY(op_rows_expunge(ox, p->mailbox, &p->rows, disposal));
    }
    TRY(op_rows_uids(ox, &p->rows, &uids));
    if (p->removal) {
        TRY(expunge_trace(ox, request, uids));
    }
    TRY(op_pack_uids(ox, uids, &answer.uids));
    answer.modseq = p->mailbox->account->modseq;
    return pb_pack(&answer.base, result);
}

static uint8_t expunge_level(struct slice request)
{
    if (pb_has_field(request, EXPUNGE_FIELD_REMOVAL)) {
        return LEVEL_REMOVED_MAIL;
    }
    if (pb_has_field(request, EXPUNGE_FIELD_BEFORE_MODSEQ)) {
        return LEVEL_AUTOEXPUNGE;
    }
    return LEVEL_FIRST;
}

STORAGE_OP(expunge) = {
    .method = METHOD_EXPUNGE,
    .level_of = expunge_level,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ | RIGHT_EXPUNGE}}},
    .plan_bytes = sizeof(struct expunge_plan),
    .prepare = expunge_prepare,
    .commit = expunge_commit,
};
