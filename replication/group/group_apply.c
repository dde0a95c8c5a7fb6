/* One entry: its rows appended to the log, and its turn at the state machine. */
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/fault.h"
#include "replication/group/group_run.h"
#include "replication/log/key.h"

enum err group_body_write(const struct group *g, struct kv_txn *t, const struct repl_entry *entry)
{
    if (entry->body.n == 0) {
        return OK;
    }
    bool may_cut = entry->head.type == REPL_ENTRY_COMMAND && g->fsm.reads_short_chunks != NULL &&
                   g->fsm.reads_short_chunks(entry->head.data);
    return body_write_entry(t, g->replica, entry, may_cut);
}

enum err group_append(struct group *g, struct kv_txn *t, const struct repl_entry *entry)
{
    struct repl_meta *m = &g->next;
    const struct log_entry *head = &entry->head;
    const struct log_range range = {.first = head->index, .term = head->term};
    ASSERT(head->index == m->log_last + 1 && head->term >= m->last_term);
    TRY(fault_hit(FAULT_LOG_BEFORE));
    if (head->term != m->last_term || m->log_first > m->log_last) {
        TRY(log_range_put(t, g->replica, range));
    }
    TRY(log_entry_put(t, g->replica, head));
    TRY(group_body_write(g, t, entry));
    if (head->type == REPL_ENTRY_CHANGE) {
        TRY(log_configuration_put(t, g->replica, head->index, head->data));
    }
    TRY(fault_hit(head->type == REPL_ENTRY_CHUNK ? FAULT_STAGE_AFTER : FAULT_LOG_AFTER));
    m->log_last++;
    m->last_term = head->term;
    m->log_bytes += head->data.n + entry->body.n;
    return OK;
}

/* Whether a piece is to be kept, and what its proposer hears. The state machine counts only what adds to the body. */
static enum err check_chunk(const struct repl_fsm *fsm, uint32_t replica, struct kv_txn *t,
                            const struct body_piece *piece, uint32_t bytes, bool *out_keep, enum err *out_status)
{
    bool adds;
    enum err said = OK;
    TRY(body_piece_place(t, replica, piece, bytes, &adds, out_status));
    if (fsm->staged != NULL) {
        said = fsm->staged(fsm->ctx, t, piece->staged, adds ? repl_piece_span(bytes, piece->raw_bytes) : 0);
    }
    if (said == ERR_FULL || said == ERR_NOMEM || said == ERR_CORRUPT || said == ERR_IO) {
        return said;
    }
    if (said != OK) {
        *out_status = said;
        return OK;
    }
    *out_keep = adds;
    return OK;
}

/* A piece of a staged body. Its reservation is an entry before it. */
static enum err apply_chunk(const struct repl_fsm *fsm, uint32_t replica, struct kv_txn *t,
                            const struct log_entry *entry, enum err *out_status)
{
    struct body_piece piece;
    uint8_t prefix[5];
    bool keep = false;
    *out_status = ERR_INVAL;
    TRY(body_piece_get(entry->data, &piece));
    if (entry->body_bytes == 0) {
        return OK;
    }
    if (piece.staged != 0 && piece.staged < entry->index) {
        TRY(check_chunk(fsm, replica, t, &piece, entry->body_bytes, &keep, out_status));
    }
    if (keep) {
        return body_piece_store(t, replica, entry->index, &piece, entry->body_bytes);
    }
    key_state_prefix(replica, prefix);
    return repl_body_kill(t, prefix, entry->index, REPL_ORDINAL_PIECE, 0);
}

enum err group_entry_run(const struct repl_fsm *fsm, uint32_t replica, struct kv_txn *t, const struct log_entry *entry,
                         struct group_slot *slot)
{
    const struct repl_position pos = {.index = entry->index, .term = entry->term};
    slot->status = OK;
    buf_reset(&slot->result);
    if (entry->type == REPL_ENTRY_COMMAND) {
        return fsm->apply(fsm->ctx, t, pos, entry->data, entry->body_bytes, &slot->result);
    }
    if (entry->type == REPL_ENTRY_CHUNK) {
        return apply_chunk(fsm, replica, t, entry, &slot->status);
    }
    return OK;
}

enum err group_apply(struct group *g, struct kv_txn *t, const struct log_entry *entry, struct group_slot *slot)
{
    uint64_t kills_before = body_kills();
    ASSERT(entry->index == g->next.applied + 1);
    g->applied_any = g->applied_any || entry->type == REPL_ENTRY_COMMAND;
    TRY(group_entry_run(&g->fsm, g->replica, t, entry, slot));
    TRY(fault_hit(FAULT_APPLY_AFTER));
    g->kills = g->kills || body_kills() != kills_before;
    g->next.applied++;
    group_digest_applied(g);
    return OK;
}

void group_notify_committed(struct group *g)
{
    if (g->applied_any && g->fsm.committed != NULL) {
        g->fsm.committed(g->fsm.ctx);
    }
    g->applied_any = false;
}
