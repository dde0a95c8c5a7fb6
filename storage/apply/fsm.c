#include "storage/apply/fsm.h"

#include "proto/base/mem.h"
#include "proto/cluster/level.h"
#include "proto/rpc/method.h"
#include "replication/volume.h"
#include "storage/apply/audit_prefix.h"
#include "storage/apply/backup_entries.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/context/event_log.h"
#include "storage/apply/context/op_internal.h"
#include "storage/apply/context/staging.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/queue/warning.h"
#include "storage/apply/restoring.h"
#include "storage/directory/revocations.h"
#include "storage/mailbox/email_watch.h"

/* Old dedupe records that each entry drops from its account. */
#define EXPIRE_PER_ENTRY 4

struct storage_fsm {
    struct storage_fsm_config cfg;
    struct event_log events;
    struct arena arena;
    struct buf value; /* status and result message: the reply and the dedupe record */
    bool is_open;     /* no restore has closed the shard; false: its row has to be read */
    /* For trace_append, from one delivery to the next of a transaction. Other entries may drop or restore rows. */
    uint64_t trace_end;
};

enum err storage_fsm_new(const struct storage_fsm_config *cfg, struct storage_fsm **out)
{
    struct storage_fsm *f = mem_zalloc(sizeof(*f));
    TRY_ALLOC(f);
    f->cfg = *cfg;
    /* OpPurge and the precheck use the default. A shorter time is fine, but a longer one would not be kept. */
    if (f->cfg.dedupe_ms == 0 || f->cfg.dedupe_ms > DEDUPE_MS_DEFAULT) {
        f->cfg.dedupe_ms = DEDUPE_MS_DEFAULT;
    }
    event_log_init(&f->events);
    arena_init(&f->arena, OP_ARENA_BYTES);
    buf_init(&f->value, SIZE_MAX / 2);
    *out = f;
    return OK;
}

void storage_fsm_free(struct storage_fsm *f)
{
    if (f == NULL) {
        return;
    }
    event_log_fini(&f->events);
    arena_fini(&f->arena);
    buf_fini(&f->value);
    mem_free(f);
}

void storage_fsm_set_prefix(struct storage_fsm *f, const uint8_t prefix[5])
{
    memcpy(f->cfg.prefix, prefix, STORE_PREFIX_BYTES);
    f->is_open = false;
    f->trace_end = 0;
}

const struct storage_event *storage_fsm_events(struct storage_fsm *f, size_t *out_n)
{
    return event_log_take(&f->events, out_n);
}

const struct queue_event *storage_fsm_queue_events(struct storage_fsm *f, size_t *out_n)
{
    *out_n = f->events.queue.n;
    f->events.queue.n = 0;
    return f->events.queue.at;
}

static enum err put_status(struct buf *value, enum err status)
{
    uint8_t head[APPLY_RESULT_HEAD_BYTES];
    put_le32(head, (uint32_t)status);
    buf_reset(value);
    return buf_append(value, head, sizeof(head));
}

/* Kills the body that came with the entry, if nothing refers to it. */
static enum err kill_unused_body(struct op_context *ox)
{
    if (ox->body_bytes == 0 || ox->body_used) {
        return OK;
    }
    return repl_body_kill(ox->store.t, ox->store.prefix, ox->pos.index, 0, ox->head.entry_ms);
}

/* Records the answer. The account's row is put only if the range of its records has moved, or something else changed
 * it. */
static enum err fsm_record(struct storage_fsm *f, struct op_context *ox, struct op_account *owner)
{
    uint32_t from = owner->row.dedupe_from;
    uint32_t to = owner->row.dedupe_to;
    if (dedupe_expiry_due(&owner->row, ox->head.entry_ms, f->cfg.dedupe_ms)) {
        TRY(dedupe_expire(&ox->store, owner->id, &owner->row, ox->head.entry_ms, f->cfg.dedupe_ms, EXPIRE_PER_ENTRY));
    }
    TRY(dedupe_put(&ox->store, owner->id, &owner->row, ox->head.entry_ms, &ox->head.request_id, buf_slice(&f->value)));
    owner->dirty = owner->dirty || owner->row.dedupe_from != from || owner->row.dedupe_to != to;
    return OK;
}

/* An older handoff gets a dedupe record too: a leader that has not heard of the level yet tries it without a name. */
static enum err fsm_answer_keep(struct storage_fsm *f, struct op_context *ox, const ProtobufCMessage *req,
                                struct op_account *owner)
{
    const Pb__HandoffAttempt *attempt = handoff_attempt_of(&ox->head, req);
    if (attempt != NULL) {
        TRY(handoff_receipt_put(&ox->store, attempt, buf_slice(&f->value)));
        TRY(handoff_last_passed_on_put(ox));
    }
    if (attempt != NULL && !attempt->older) {
        return OK;
    }
    return fsm_record(f, ox, owner);
}

/* Leaves it in f->value. */
static enum err fsm_answer_find(struct storage_fsm *f, struct op_context *ox, const ProtobufCMessage *req,
                                const struct op_account *owner, bool *out_found)
{
    const Pb__HandoffAttempt *attempt = handoff_attempt_of(&ox->head, req);
    buf_reset(&f->value);
    if (attempt != NULL) {
        return handoff_receipt_find(&ox->store, attempt, &f->value, out_found);
    }
    return op_dedupe_find(ox, owner, f->cfg.dedupe_ms, &f->value, out_found);
}

/* ERR_MOVED comes with the shard where the account lives now: the frontend asks there. */
static enum err put_moved(struct buf *value, enum err status, const struct op_account *owner)
{
    uint8_t shard[4];
    TRY(put_status(value, status));
    if (status != ERR_MOVED) {
        return OK;
    }
    put_le32(shard, owner->row.inbox);
    return buf_append(value, shard, sizeof(shard));
}

/* Whether a move of the account forbids the operation for now. Such refusals are not recorded. */
static enum err fsm_gate(const struct op_context *ox, const struct storage_op *op, const struct op_account *owner)
{
    uint32_t state = owner->row.state;
    if (ox->head.account.v == 0 || owner->id.v != ox->head.account.v || op->gate == OP_GATE_OPEN) {
        return OK;
    }
    if (state == ACCOUNT_FENCED || op->gate == OP_GATE_LIVE) {
        return store_optional(account_writable(state));
    }
    return OK;
}

static enum err fsm_prepare_and_commit(struct storage_fsm *f, struct op_context *ox, const struct storage_op *op,
                                       const ProtobufCMessage *req)
{
    void *plan;
    TRY(put_status(&f->value, OK));
    TRY(op_prepare(ox, op, req, &plan));
    return op->commit(ox, req, plan, &f->value);
}

/* A new request: refuse, or change. Leaves status and result in f->value and records them, also for a request that was
 * refused or found nothing to do, since a duplicate that comes late may meet another state. */
static enum err fsm_execute(struct storage_fsm *f, struct op_context *ox, const struct storage_op *op,
                            const ProtobufCMessage *req, struct op_account *owner)
{
    enum err e = fsm_prepare_and_commit(f, ox, op, req);
    if (op_error_is_fatal(e)) {
        return e;
    }
    if (e != OK && ox->changed) {
        return ERR_HERE(ERR_CORRUPT); /* commit met rows that contradict each other */
    }
    if (e != OK) { /* of prepare, or of a commit that changed nothing (OpDeliver) */
        TRY(put_status(&f->value, e));
    }
    TRY(warnings_update(ox));
    if (!ox->unrecorded) {
        TRY(fsm_answer_keep(f, ox, req, owner));
    }
    return op_context_flush(ox);
}

/* What may stand in front of an operation. */
struct fsm_front {
    Pb__AuditPrefix *prefix;
    Pb__ScopeCheck *check;
};

static enum err fsm_answer_new(struct storage_fsm *f, struct op_context *ox, const struct storage_op *op,
                               const ProtobufCMessage *req, struct op_account *owner, const Pb__ScopeCheck *check)
{
    const Pb__HandoffAttempt *attempt = handoff_attempt_of(&ox->head, req);
    enum err refused = OK;
    if (check != NULL) { /* first, since the account's next shard may have no revocation */
        refused = revocations_verify(&ox->store, check, ox->head.entry_ms);
    }
    if (refused == OK && attempt != NULL) {
        refused = handoff_receipt_admit(&ox->store, attempt);
    }
    if (refused == OK) {
        refused = fsm_gate(ox, op, owner);
    }
    if (op_error_is_fatal(refused)) {
        return refused;
    }
    if (refused != OK) {
        return put_moved(&f->value, refused, owner);
    }
    return fsm_execute(f, ox, op, req, owner);
}

/* ERR_INVAL. */
static enum err fsm_unpack(struct op_context *ox, const struct storage_op *op, struct slice bytes,
                           struct fsm_front *out_front, ProtobufCMessage **out)
{
    ProtobufCMessage *check = NULL;
    struct slice packed;
    TRY(audit_prefix_take(ox, &bytes, &out_front->prefix));
    if (ox->head.level >= LEVEL_TENANTS && pb_front_split(&bytes, SCOPE_CHECK_FIELD, &packed)) {
        TRY(pb_unpack(&pb__scope_check__descriptor, packed, ox->arena, &check));
    }
    out_front->check = (Pb__ScopeCheck *)(void *)check;
    return pb_unpack(method_info(op->method)->request, bytes, ox->arena, out);
}

static enum err fsm_run(struct storage_fsm *f, struct op_context *ox, struct slice op_bytes)
{
    struct op_account *owner;
    ProtobufCMessage *req;
    struct fsm_front front;
    bool found;
    const struct storage_op *op = storage_op_find(ox->head.method);
    if (op == NULL) {
        return put_status(&f->value, ERR_UNSUPPORTED);
    }
    enum err e = fsm_unpack(ox, op, op_bytes, &front, &req);
    if (e == ERR_INVAL) {
        return put_status(&f->value, e);
    }
    TRY(e);
    TRY(op_dedupe_owner(ox, &owner));
    TRY(fsm_answer_find(f, ox, req, owner, &found));
    if (!found) {
        TRY(fsm_answer_new(f, ox, op, req, owner, front.check));
    } else if (f->value.len < APPLY_RESULT_HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (get_le32(buf_slice(&f->value).p) != OK) {
        return OK;
    }
    if (front.prefix != NULL && !found) {
        TRY(audit_prefix_store(ox, front.prefix));
    }
    if (op->finish == NULL) {
        return OK;
    }
    if (found) {
        return op_finish_again(ox, op, req, &f->value);
    }
    return op->finish(ox, req, &f->value);
}

/* The promoted site refused mail entries until its step OPEN, so a replay refuses them between JOIN and OPEN too.
 * Outside that range, a replay refuses every OpRestore except a JOIN. */
static enum err fsm_replay_gate(struct storage_fsm *f, const struct op_context *ox)
{
    struct restoring_row row;
    if (!f->is_open) {
        TRY(restoring_replayed_get(&ox->store, &row));
        f->is_open = !restoring_is_closed(&row);
    }
    if (ox->head.method != METHOD_RESTORE && (f->is_open || method_has(ox->head.method, METHOD_TRAIT_DURING_RESTORE))) {
        return OK;
    }
    if (ox->head.method != METHOD_RESTORE || (f->is_open && !backup_head_is_join(&ox->head, ox->pos.index))) {
        return ERR_UNAVAILABLE;
    }
    f->is_open = false;
    return OK;
}

static enum err fsm_restoring_gate(struct storage_fsm *f, const struct op_context *ox)
{
    struct restoring_row row;
    if (f->cfg.replays) {
        return fsm_replay_gate(f, ox);
    }
    if (ox->head.method == METHOD_RESTORE) { /* nothing else changes the row */
        f->is_open = false;
    } else if (!f->is_open) {
        TRY(restoring_get(&ox->store, &row));
        f->is_open = !restoring_is_closed(&row);
    }
    if (f->is_open) {
        return OK;
    }
    return restoring_gate(&ox->store, ox->head.method);
}

/* decoded: what entry_decode said of the entry whose head is in ox. */
static enum err fsm_answer(struct storage_fsm *f, struct op_context *ox, enum err decoded, struct slice op_bytes)
{
    if (decoded != OK) {
        return put_status(&f->value, ERR_INVAL);
    }
    if (ox->head.level > LEVEL_NOW) {
        return ERR_HERE(ERR_CORRUPT); /* written by a newer program: to guess what it means would fork the replicas */
    }
    if (ox->head.shard.v != f->cfg.shard.v) {
        return put_status(&f->value, ERR_INVAL);
    }
    enum err e = fsm_restoring_gate(f, ox);
    if (e == ERR_UNAVAILABLE) {
        return put_status(&f->value, e);
    }
    TRY(e);
    return fsm_run(f, ox, op_bytes);
}

static enum err fsm_apply_entry(struct storage_fsm *f, struct op_context *ox, enum err decoded, struct slice op_bytes,
                                struct buf *result)
{
    TRY(fsm_answer(f, ox, decoded, op_bytes));
    TRY(kill_unused_body(ox));
    if (result == NULL) {
        return OK;
    }
    return buf_append_slice(result, buf_slice(&f->value));
}

static void fsm_notify(const struct storage_fsm *f, struct account_id account, uint64_t deleted_email)
{
    if (f->cfg.touched != NULL) {
        f->cfg.touched(f->cfg.touched_ctx, f->cfg.shard, account, deleted_email);
    }
}

/* Account 0 holds the shard's own queued mail, and the listener would take it for all accounts. */
static void on_email_deleted(void *ctx, struct account_id account, uint64_t email)
{
    if (account.v != 0) {
        fsm_notify(ctx, account, email);
    }
}

static void fsm_notify_touched(struct storage_fsm *f, const struct op_context *ox)
{
    for (const struct op_account *a = ox->accounts; a != NULL; a = a->next) {
        fsm_notify(f, a->id, 0);
    }
    if (ox->head.method == METHOD_RESTORE) {
        fsm_notify(f, (struct account_id){0}, 1);
    }
}

static enum err fsm_apply(void *ctx, struct kv_txn *txn, struct repl_position pos, struct slice data,
                          uint32_t body_bytes, struct buf *result)
{
    struct storage_fsm *f = ctx;
    struct entry_head head;
    struct slice op_bytes;
    struct op_context ox;
    enum err decoded = entry_decode(data, &head, &op_bytes);
    if (decoded != OK) {
        memset(&head, 0, sizeof(head));
    }
    op_context_init(&ox, txn, f->cfg.prefix, &head, &f->arena);
    ox.pos = pos;
    ox.replays = f->cfg.replays;
    ox.body_bytes = body_bytes;
    ox.events = &f->events;
    ox.trace_end = f->trace_end;
    const struct email_watch watch = {.deleted = on_email_deleted, .ctx = f};
    email_watch_set(&watch);
    enum err e = fsm_apply_entry(f, &ox, decoded, op_bytes, result);
    email_watch_set(NULL);
    f->trace_end = head.method == METHOD_DELIVER ? ox.trace_end : 0;
    fsm_notify_touched(f, &ox);
    op_context_fini(&ox);
    arena_reset(&f->arena);
    return e;
}

static void fsm_committed(void *ctx)
{
    struct storage_fsm *f = ctx;
    event_log_commit(&f->events);
    f->trace_end = 0;
}

static void fsm_aborted(void *ctx)
{
    struct storage_fsm *f = ctx;
    event_log_abort(&f->events);
    f->trace_end = 0;
    f->is_open = false;
}

static enum err fsm_charge(struct op_context *ox, uint64_t index, uint32_t bytes)
{
    TRY(stage_charge(ox, index, bytes));
    return op_context_flush(ox);
}

/* A reservation that was used, aborted or purged takes no more chunks: nobody would ever delete them. */
static enum err fsm_staged(void *ctx, struct kv_txn *txn, uint64_t index, uint32_t bytes)
{
    struct storage_fsm *f = ctx;
    struct entry_head none;
    struct op_context ox;
    memset(&none, 0, sizeof(none));
    op_context_init(&ox, txn, f->cfg.prefix, &none, &f->arena);
    enum err e = fsm_charge(&ox, index, bytes);
    op_context_fini(&ox);
    arena_reset(&f->arena);
    return e;
}

static bool fsm_reads_short_chunks(struct slice data)
{
    struct entry_head head;
    struct slice op;
    return entry_decode(data, &head, &op) == OK && head.level >= LEVEL_PACKED;
}

void storage_fsm_bind(struct storage_fsm *f, struct repl_fsm *out)
{
    out->ctx = f;
    out->apply = fsm_apply;
    out->committed = fsm_committed;
    out->aborted = fsm_aborted;
    out->staged = fsm_staged;
    out->reads_short_chunks = fsm_reads_short_chunks;
}
