#include "storage/apply/copy/copying.h"

#include "storage/apply/account/script_event.h"
#include "storage/apply/context/quota.h"

/* Collects the keywords that the messages have, by their numbers in the source. */
static size_t keywords_used(const struct op_rows *rows, uint16_t used[KEYWORDS_MAX])
{
    struct flagset all;
    size_t n = 0;
    flagset_init(&all, 0);
    for (size_t i = 0; i < rows->n; i++) {
        flagset_union(&all, &rows->list[i].flags);
    }
    if (all.bits >> FLAG_KEYWORD_SHIFT == 0) {
        return 0;
    }
    for (uint16_t k = 0; k < KEYWORDS_MAX; k++) {
        if (flagset_has_keyword(&all, k)) {
            used[n++] = k;
        }
    }
    return n;
}

enum err op_copying_plan_keywords(struct op_context *ox, const struct keyword_table *given, struct op_copying *c)
{
    uint16_t used[KEYWORDS_MAX];
    struct keyword_table table;
    size_t n = keywords_used(&c->rows, used);
    c->keywords = (struct op_keywords){.n = 0};
    if (n == 0 || (c->rights & RIGHT_WRITE) == 0) {
        return OK;
    }
    struct slice *names = arena_calloc(ox->arena, n, sizeof(*names));
    TRY_ALLOC(names);
    if (given != NULL) {
        table = *given;
    } else {
        TRY(keyword_table_get(&ox->store, c->from->account->id, c->from->id, c->from->row.keywords, ox->arena, &table));
    }
    for (size_t i = 0; i < n; i++) {
        if (used[i] >= table.n) {
            return ERR_HERE(ERR_CORRUPT);
        }
        names[i] = slice_str(table.names[used[i]]);
    }
    TRY(op_keywords_plan(ox, c->to, names, n, true, &c->keywords));
    /* Every name is known or made, so the numbers are in the order of the names. The names lie in the arena and outlive
     * this call. */
    ASSERT(c->keywords.n == n);
    for (size_t i = 0; i < n; i++) {
        c->map[used[i]] = c->keywords.numbers[i];
    }
    return OK;
}

enum err op_copying_plan_rows(struct op_context *ox, const struct keyword_table *table, struct op_copying *c)
{
    TRY(op_uid_room(c->to, (uint32_t)c->rows.n));
    return op_copying_plan_keywords(ox, table, c);
}

enum err op_copying_plan(struct op_context *ox, struct op_account *a, uint64_t mailbox, ProtobufCBinaryData uids,
                         const char *to, struct op_copying *c)
{
    struct uidset *set;
    enum err e = op_mailbox(ox, a, mailbox, &c->from);
    if (e == ERR_NOTFOUND) {
        return ERR_STALE;
    }
    TRY(e);
    TRY(op_mailbox_named(ox, a, to, &c->to));
    TRY(guest_rights(&ox->store, ox->guest, c->to->row.node, &c->rights));
    TRY(op_uids(ox, uids, &set));
    TRY(op_rows_collect(ox, c->from, set, &c->rows));
    if (!c->moving && c->rows.n > 0) {
        TRY(quota_check_copy(ox, c->to, c->rows.n, op_rows_bytes(&c->rows)));
    }
    return op_copying_plan_rows(ox, NULL, c);
}

static void map_flags(const struct op_copying *c, const struct flagset *in, struct flagset *out)
{
    const uint64_t bits = in->bits & rights_flags(c->rights);
    flagset_init(out, bits);
    if ((bits & ~FLAG_SYSTEM_MASK) == 0) {
        return;
    }
    uint16_t end = (in->bits & FLAG_OVERFLOW) != 0 ? KEYWORDS_MAX : FLAG_KEYWORDS_MAX;
    for (uint16_t k = 0; k < end; k++) {
        if (flagset_has_keyword(in, k)) {
            flagset_add_keyword(out, c->map[k]);
        }
    }
}

enum err op_copying_store(struct op_context *ox, const struct op_copying *c, struct mailbox_work *w,
                          uint32_t reserved_uid)
{
    for (size_t i = 0; i < c->rows.n; i++) {
        const struct op_row *r = &c->rows.list[i];
        struct message_row row = r->row;
        struct flagset flags;
        uint32_t uid;
        map_flags(c, &r->flags, &flags);
        row.save_s = op_wall_s(ox);
        if (!c->moving) {
            TRY(email_ref_take(&ox->store, w->account, row.email));
        }
        if (reserved_uid != 0) {
            TRY(message_insert(w, reserved_uid + (uint32_t)i, &row, &flags));
        } else {
            TRY(message_add(w, &row, &flags, &uid));
        }
    }
    return OK;
}

enum err op_copying_commit(struct op_context *ox, struct op_copying *c, uint32_t *out_first)
{
    struct mailbox_work w = op_work(ox, c->to);
    *out_first = c->to->row.uidnext;
    TRY(op_keywords_commit(ox, c->to, &c->keywords));
    return op_copying_store(ox, c, &w, 0);
}

enum err op_copying_describe(struct op_context *ox, const struct op_mailbox *to, uint32_t rights, uint32_t first,
                             Pb__OpCopyResult *io)
{
    struct uidset *dest = op_set(ox);
    if (first != 0) {
        TRY(uidset_add_range(dest, first, to->row.uidnext - 1));
        TRY(op_script_event(ox, to, &io->event));
    }
    io->to_mailbox = to->id;
    io->uidvalidity = (rights & RIGHT_READ) != 0 ? to->row.uidvalidity : 0; /* RFC 4315, 3 */
    io->modseq = to->account->modseq;
    return op_pack_uids(ox, dest, &io->dest_uids);
}

enum err op_copying_answer(struct op_context *ox, const struct op_copying *c, uint32_t first, Pb__OpCopyResult *out)
{
    Pb__OpCopyResult answer = PB__OP_COPY_RESULT__INIT;
    struct uidset *source;
    TRY(op_rows_uids(ox, &c->rows, &source));
    TRY(op_pack_uids(ox, source, &answer.source_uids));
    TRY(op_copying_describe(ox, c->to, c->rights, first, &answer));
    *out = answer;
    return OK;
}

enum err op_copying_result(struct op_context *ox, const struct op_copying *c, uint32_t first, struct buf *result)
{
    Pb__OpCopyResult answer;
    TRY(op_copying_answer(ox, c, first, &answer));
    return pb_pack(&answer.base, result);
}
