#include "storage/backup/backup_entries.h"

#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "proto/schema/cross_copy.pb-c.h"
#include "proto/schema/op.pb-c.h"
#include "storage/mailbox/moving.h"
#include "storage/mailbox/pb.h"

#define ARENA_BYTES (16 * REPL_ENTRY_BYTES_MAX)

enum err backup_entries_each(struct slice block, enum err (*take)(void *ctx, const struct repl_entry *e), void *ctx)
{
    while (block.n > 0) {
        struct repl_entry entry;
        if (saved_entry_get(&block, &entry) != OK) {
            return ERR_PROTOCOL;
        }
        TRY(take(ctx, &entry));
    }
    return OK;
}

bool backup_entry_command(const struct repl_entry *entry, struct entry_head *out, struct slice *out_op)
{
    return entry->head.type == REPL_ENTRY_COMMAND && entry_decode(entry->head.data, out, out_op) == OK;
}

static struct backup_move_step step_of(enum backup_move_kind kind, bool is, uint64_t account, ProtobufCBinaryData id)
{
    if (!is || id.len != MOVE_ID_BYTES) {
        return (struct backup_move_step){.kind = BACKUP_MOVE_NONE};
    }
    return (struct backup_move_step){.kind = kind, .account = account, .move = get_le64(id.data)};
}

enum err backup_entry_move_step(const struct repl_entry *entry, struct backup_move_step *out)
{
    struct entry_head head;
    struct slice op;
    ProtobufCMessage *m;
    *out = (struct backup_move_step){.kind = BACKUP_MOVE_NONE};
    if (!backup_entry_command(entry, &head, &op) ||
        (head.method != METHOD_MOVE_STEP && head.method != METHOD_ARRIVE_END)) {
        return OK;
    }
    SCOPED_ARENA(arena, ARENA_BYTES);
    enum err e = pb_unpack(method_info(head.method)->request, op, &arena, &m);
    if (e == ERR_INVAL) {
        return OK; /* apply has refused it too */
    }
    TRY(e);
    if (head.method == METHOD_MOVE_STEP) {
        const Pb__OpMoveStep *step = (const Pb__OpMoveStep *)(const void *)m;
        *out = step_of(BACKUP_MOVE_LEAVES, step->state == MOVE_OVER, step->account, step->id);
    } else {
        const Pb__OpArriveEnd *end = (const Pb__OpArriveEnd *)(const void *)m;
        *out = step_of(BACKUP_MOVE_ARRIVES, end->how == PB__OP_ARRIVE_END__HOW__ACTIVATE, end->account, end->id);
    }
    return OK;
}

enum err backup_entry_cause(const struct repl_entry *entry, struct backup_cause *out)
{
    const Pb__EntryPosition *cause = NULL;
    struct entry_head head;
    struct slice op;
    ProtobufCMessage *m;
    *out = (struct backup_cause){.index = 0};
    if (!backup_entry_command(entry, &head, &op) ||
        (head.method != METHOD_CROSS_COPY_END && head.method != METHOD_CROSS_COPY_FINISH &&
         head.method != METHOD_ARRIVE_END)) {
        return OK;
    }
    SCOPED_ARENA(arena, ARENA_BYTES);
    enum err e = pb_unpack(method_info(head.method)->request, op, &arena, &m);
    if (e == ERR_INVAL) {
        return OK; /* apply has refused it too */
    }
    TRY(e);
    const Pb__OpCrossCopyFinish *finish = (const void *)m;
    if (head.method == METHOD_ARRIVE_END) {
        cause = ((const Pb__OpArriveEnd *)(const void *)m)->fence;
    } else if (head.method == METHOD_CROSS_COPY_END) {
        cause = ((const Pb__OpCrossCopyEnd *)(const void *)m)->after;
    } else if (finish->decision != NULL) {
        cause = finish->decision->at;
    }
    if (cause != NULL && cause->shard != head.shard.v && cause->shard <= SHARDS_MAX) {
        *out = (struct backup_cause){.shard = cause->shard, .index = cause->index};
    }
    return OK;
}
