#include "storage/apply/backup_entries.h"

#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/rpc/method.h"
#include "proto/schema/cross_copy.pb-c.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/queue.pb-c.h"
#include "proto/schema/restore.pb-c.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/mailbox/moving.h"
#include "storage/mailbox/pb.h"

#define ARENA_BYTES (256 * REPL_ENTRY_BYTES_MAX)

enum err backup_entries_each(struct slice block, enum err (*take)(void *ctx, const struct repl_entry *e), void *ctx)
{
    while (block.n > 0) {
        struct repl_entry entry;
        if (saved_entry_get(&block, &entry) != OK) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        TRY(take(ctx, &entry));
    }
    return OK;
}

bool backup_entry_command(const struct repl_entry *entry, struct entry_head *out, struct slice *out_op)
{
    return entry->head.type == REPL_ENTRY_COMMAND && entry_decode(entry->head.data, out, out_op) == OK;
}

struct u128 backup_join_id(uint64_t before, uint64_t index)
{
    struct u128 id;
    put_le64(id.b, before);
    put_le64(id.b + sizeof(before), index);
    return id;
}

bool backup_head_is_join(const struct entry_head *head, uint64_t index)
{
    return head->method == METHOD_RESTORE && head->level >= LEVEL_ROLLING_BACKUPS &&
           get_le64(head->request_id.b + sizeof(index)) == index && get_le64(head->request_id.b) < index;
}

bool backup_entry_joins(const struct repl_entry *entry, uint64_t before)
{
    struct entry_head head;
    struct slice op;
    return backup_entry_command(entry, &head, &op) && backup_head_is_join(&head, entry->head.index) &&
           get_le64(head.request_id.b) == before;
}

/* *out is NULL if apply has refused the request as malformed. */
static enum err request_unpack(const struct entry_head *head, struct slice op, struct arena *arena, const void **out)
{
    ProtobufCMessage *m = NULL;
    const enum err e = pb_unpack(method_info(head->method)->request, op, arena, &m);
    *out = m;
    if (e == ERR_INVAL) {
        return OK;
    }
    return e;
}

enum err backup_entry_opens(const struct repl_entry *entry, bool *out)
{
    struct entry_head head;
    struct slice op;
    const void *m = NULL;
    SCOPED_ARENA(arena, ARENA_BYTES);
    if (backup_entry_command(entry, &head, &op) && head.method == METHOD_RESTORE) {
        TRY(request_unpack(&head, op, &arena, &m));
    }
    *out = m != NULL && ((const Pb__OpRestore *)m)->step == PB__OP_RESTORE__STEP__OPEN;
    return OK;
}

static struct backup_move_step account_step(enum backup_move_kind kind, bool is, uint64_t account,
                                            ProtobufCBinaryData id)
{
    if (!is || account == 0 || id.len != MOVE_ID_BYTES) {
        return (struct backup_move_step){.kind = BACKUP_MOVE_NONE};
    }
    return (struct backup_move_step){.kind = kind, .account = account, .move = get_le64(id.data)};
}

uint64_t backup_handoff_move(struct shard_id from, uint64_t index, uint32_t slot)
{
    const struct u128 id = handoff_request_id(from, index, slot);
    return get_le64(id.b);
}

static struct backup_move_step handoff_end(struct shard_id from, const Pb__OpHandoffDone *done)
{
    bool refused = done->n_statuses > 0;
    for (size_t i = 0; i < done->n_statuses; i++) {
        refused = refused && done->statuses[i] != OK;
    }
    return (struct backup_move_step){.kind = BACKUP_MOVE_LEAVES,
                                     .to = done->shard & HANDOFF_SHARD_MAX,
                                     .made = done->index,
                                     .taken = done->taken_at,
                                     .refused = refused,
                                     .move = backup_handoff_move(from, done->index, done->shard)};
}

static struct backup_move_step move_end(const Pb__OpMoveStep *op)
{
    struct backup_move_step step = account_step(BACKUP_MOVE_LEAVES, op->state == MOVE_OVER, op->account, op->id);
    if (step.kind != BACKUP_MOVE_NONE && op->arrival != NULL && op->arrival->shard <= SHARDS_MAX) {
        step.to = op->arrival->shard;
        step.taken = op->arrival->index;
    }
    return step;
}

static struct backup_move_step handoff_attempt(const struct entry_head *head, const Pb__HandoffAttempt *attempt)
{
    struct backup_move_step step = {.kind = BACKUP_MOVE_ARRIVES, .move = get_le64(head->request_id.b)};
    if (attempt != NULL && attempt->from <= SHARDS_MAX) {
        step.from = attempt->from;
        step.made = attempt->index;
    }
    return step;
}

static struct backup_move_step step_of(const struct entry_head *head, const void *op)
{
    const Pb__OpArriveEnd *end = op;
    const Pb__OpDeliver *deliver = op;
    const Pb__OpSend *send = op;
    if (head->method == METHOD_MOVE_STEP) {
        return move_end(op);
    }
    if (head->method == METHOD_ARRIVE_END) {
        return account_step(BACKUP_MOVE_ARRIVES, end->how == PB__OP_ARRIVE_END__HOW__ACTIVATE, end->account, end->id);
    }
    if (head->method == METHOD_HANDOFF_DONE) {
        return handoff_end(head->shard, op);
    }
    if (head->method == METHOD_SEND && send->handoff) {
        return handoff_attempt(head, send->attempt);
    }
    if (head->method == METHOD_DELIVER && deliver->handoff) {
        return handoff_attempt(head, deliver->attempt);
    }
    return (struct backup_move_step){.kind = BACKUP_MOVE_NONE};
}

static bool may_be_step(const struct entry_head *head)
{
    if (head->method == METHOD_DELIVER || head->method == METHOD_SEND) {
        return head->account.v == 0;
    }
    return head->method == METHOD_MOVE_STEP || head->method == METHOD_ARRIVE_END || head->method == METHOD_HANDOFF_DONE;
}

enum err backup_entry_move_step(const struct repl_entry *entry, struct backup_move_step *out)
{
    struct entry_head head;
    struct slice op;
    const void *m;
    *out = (struct backup_move_step){.kind = BACKUP_MOVE_NONE};
    if (!backup_entry_command(entry, &head, &op) || !may_be_step(&head)) {
        return OK;
    }
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(request_unpack(&head, op, &arena, &m));
    if (m == NULL) {
        return OK;
    }
    *out = step_of(&head, m);
    out->entry_ms = head.entry_ms;
    return OK;
}

enum err backup_entry_cause(const struct repl_entry *entry, struct backup_cause *out)
{
    const Pb__EntryPosition *cause = NULL;
    Pb__EntryPosition last_end = PB__ENTRY_POSITION__INIT;
    struct entry_head head;
    struct slice op;
    const void *m;
    *out = (struct backup_cause){.index = 0};
    if (!backup_entry_command(entry, &head, &op) ||
        (head.method != METHOD_CROSS_COPY_END && head.method != METHOD_CROSS_COPY_FINISH &&
         head.method != METHOD_ARRIVE_END && head.method != METHOD_HANDOFF_RELEASE)) {
        return OK;
    }
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(request_unpack(&head, op, &arena, &m));
    if (m == NULL) {
        return OK;
    }
    const Pb__OpCrossCopyFinish *finish = m;
    if (head.method == METHOD_ARRIVE_END) {
        cause = ((const Pb__OpArriveEnd *)m)->fence;
    } else if (head.method == METHOD_CROSS_COPY_END) {
        cause = ((const Pb__OpCrossCopyEnd *)m)->after;
    } else if (head.method == METHOD_HANDOFF_RELEASE) {
        last_end.shard = ((const Pb__OpHandoffRelease *)m)->from;
        last_end.index = ((const Pb__OpHandoffRelease *)m)->last_end;
        cause = &last_end;
    } else if (finish->decision != NULL) {
        cause = finish->decision->at;
    }
    if (cause != NULL && cause->shard != head.shard.v && cause->shard <= SHARDS_MAX) {
        *out = (struct backup_cause){.shard = cause->shard, .index = cause->index};
    }
    return OK;
}

/* An account's arrival is no dependency here, because backup_entry_cause finds its fence. */
static void step_dependency_set(const struct backup_move_step *step, struct backup_dependency *io)
{
    if (step->kind == BACKUP_MOVE_LEAVES) {
        io->exists = step->taken != 0 || !step->refused;
        io->cause = (struct backup_cause){step->to, step->taken};
        io->deletes = step->account != 0;
    } else if (step->kind == BACKUP_MOVE_ARRIVES && step->account == 0) {
        io->exists = true;
        io->cause = (struct backup_cause){step->from, step->made};
    }
}

enum err backup_entry_dependency(const struct repl_entry *entry, struct backup_dependency *out)
{
    struct backup_dependency found = {.exists = false};
    struct backup_move_step step;
    struct entry_head head;
    struct slice op;
    if (backup_entry_command(entry, &head, &op)) {
        TRY(backup_entry_cause(entry, &found.cause));
        TRY(backup_entry_move_step(entry, &step));
        found.exists = found.cause.index != 0;
        found.deletes = head.method == METHOD_CROSS_COPY_FINISH;
        found.entry_ms = head.entry_ms;
        step_dependency_set(&step, &found);
        found.exists = found.exists && found.cause.shard != head.shard.v && found.cause.shard <= SHARDS_MAX;
    }
    *out = found;
    return OK;
}
