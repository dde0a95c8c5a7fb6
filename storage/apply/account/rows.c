#include "storage/apply/account/rows.h"

#include "proto/base/scope.h"
#include "storage/apply/account/lazy_expunge.h"

static enum err rows_collect(struct op_context *ox, const struct op_mailbox *m, struct message_walk *w,
                             struct op_rows *out)
{
    for (;;) {
        uint32_t uid;
        struct message_row row;
        enum err e = message_walk_next(w, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if (out->n == OP_UIDS_MAX) {
            return ERR_LIMIT;
        }
        struct op_row *r = &out->list[out->n++];
        r->uid = uid;
        r->row = row;
        TRY(flagset_get(&ox->store, m->account->id, m->id, uid, row.flags, &r->flags));
    }
}

enum err op_rows_collect(struct op_context *ox, const struct op_mailbox *m, const struct uidset *uids,
                         struct op_rows *out)
{
    size_t most = uidset_count(uids) < OP_UIDS_MAX ? uidset_count(uids) : OP_UIDS_MAX;
    out->n = 0;
    out->list = arena_alloc(ox->arena, (most + 1) * sizeof(*out->list));
    TRY_ALLOC(out->list);
    SCOPED(message_walk_close) struct message_walk w = {.next = 0};
    TRY(message_walk_open(&w, &ox->store, m->account->id, m->id, uids, 1));
    return rows_collect(ox, m, &w, out);
}

void op_rows_keep(struct op_rows *rows, uint64_t flags)
{
    size_t kept = 0;
    for (size_t i = 0; i < rows->n; i++) {
        if ((rows->list[i].row.flags & flags) == flags) {
            rows->list[kept++] = rows->list[i];
        }
    }
    rows->n = kept;
}

uint64_t op_rows_bytes(const struct op_rows *rows)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < rows->n; i++) {
        bytes += rows->list[i].row.size;
    }
    return bytes;
}

enum err op_rows_uids(struct op_context *ox, const struct op_rows *rows, struct uidset **out)
{
    struct uidset *s = op_set(ox);
    for (size_t i = 0; i < rows->n; i++) {
        TRY(uidset_add(s, rows->list[i].uid));
    }
    *out = s;
    return OK;
}

/* Makes kept rows, before the messages leave the mailbox. */
static enum err keep_rows(struct op_context *ox, struct op_mailbox *m, const struct op_rows *rows,
                          enum op_disposal disposal)
{
    struct lazy_expunge k;
    struct slice name;
    TRY(lazy_expunge_record_size(ox, m->account));
    TRY(lazy_expunge_name(ox, m->account->id, m->row.node, &name));
    TRY(lazy_expunge_begin(&k, ox, m->account->id, m->id, m->row.keywords, name, ox->head.entry_ms));
    if (disposal == OP_DISPOSAL_KEEP_REMOVED) {
        k.mark = KEPT_FLAG_REMOVED;
    }
    for (size_t i = 0; i < rows->n; i++) {
        const struct op_row *r = &rows->list[i];
        TRY(lazy_expunge_add(&k, r->uid, &r->row, &r->flags));
    }
    return lazy_expunge_end(&k);
}

enum err op_rows_expunge(struct op_context *ox, struct op_mailbox *m, const struct op_rows *rows,
                         enum op_disposal disposal)
{
    struct uidset *gone;
    struct mailbox_work w = op_work(ox, m);
    if (disposal == OP_DISPOSAL_KEEP || disposal == OP_DISPOSAL_KEEP_REMOVED) {
        TRY(keep_rows(ox, m, rows, disposal));
    }
    for (size_t i = 0; i < rows->n; i++) {
        TRY(message_remove(&w, rows->list[i].uid, &rows->list[i].row, disposal != OP_DISPOSAL_DROP));
    }
    TRY(op_rows_uids(ox, rows, &gone));
    return history_add(&w, gone);
}
