/* OpStore: flags and keywords of up to 1,000 messages, with CONDSTORE's UNCHANGEDSINCE (RFC 7162, 3.1.3). Rows that
 * would not change keep their MODSEQ. ERR_NOTFOUND, ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/account/remote_op.h"
#include "storage/apply/account/rows.h"
#include "storage/apply/account/script_event.h"

struct store_plan {
    struct op_mailbox *mailbox;
    struct op_rows rows; /* that exist and passed UNCHANGEDSINCE */
    struct uidset *modified;
    struct op_keywords keywords;
    Pb__ScriptEvent *event; /* NULL: no script is due */
};

static enum err split_modified(const Pb__OpStore *req, struct store_plan *p)
{
    size_t kept = 0;
    for (size_t i = 0; i < p->rows.n; i++) {
        struct op_row *r = &p->rows.list[i];
        if (req->has_unchanged_since && r->row.modseq > req->unchanged_since) {
            TRY(uidset_add(p->modified, r->uid));
        } else {
            p->rows.list[kept++] = *r;
        }
    }
    p->rows.n = kept;
    return OK;
}

static enum err store_check(struct op_context *ox, const Pb__OpStore *req, struct store_plan *p)
{
    struct op_account *a;
    struct uidset *uids;
    struct slice *names;
    bool make = req->mode != PB__OP_STORE__MODE__REMOVE && (op_rights(ox, 0) & RIGHT_WRITE) != 0;
    if (req->mode > PB__OP_STORE__MODE__REMOVE) {
        return ERR_INVAL;
    }
    TRY(op_own_account(ox, req->account, &a));
    TRY(remote_op_guard_mail(ox, a));
    TRY(op_mailbox(ox, a, req->mailbox, &p->mailbox));
    TRY(op_uids(ox, req->uids, &uids));
    TRY(op_rows_collect(ox, p->mailbox, uids, &p->rows));
    p->modified = op_set(ox);
    TRY(split_modified(req, p));
    TRY(op_strings(ox, req->keywords, req->n_keywords, &names));
    return op_keywords_plan(ox, p->mailbox, names, req->n_keywords, make, &p->keywords);
}

static enum err store_prepare(struct op_context *ox, const void *request, void *plan)
{
    struct store_plan *p = plan;
    return store_check(ox, request, p);
}

/* given: without the flags that the rights may not change. A message keeps those. */
static void new_flags(const Pb__OpStore *req, uint32_t rights, const struct flagset *given, struct flagset *io)
{
    switch (req->mode) {
    case PB__OP_STORE__MODE__ADD:
        flagset_union(io, given);
        return;
    case PB__OP_STORE__MODE__REMOVE:
        flagset_subtract(io, given);
        return;
    case PB__OP_STORE__MODE__REPLACE:
    case _PB__OP_STORE__MODE_IS_INT_SIZE:
        op_mask_flags(~rights, io);
        flagset_union(io, given);
        return;
    }
}

/* Makes the event, with room for what will have changed. */
static enum err event_begin(struct op_context *ox, struct store_plan *p)
{
    const size_t more_bytes = FLAG_OVERFLOW_BYTES + FLAG_OVERFLOW_MORE_BYTES;
    TRY(op_script_event(ox, p->mailbox, &p->event));
    if (p->event == NULL) {
        return OK;
    }
    uint8_t *scratch = arena_zalloc(ox->arena, more_bytes + p->rows.n * 8);
    TRY_ALLOC(scratch);
    p->event->toggled_more = pb_bytes(slice_make(scratch, more_bytes));
    p->event->toggled = pb_bytes(slice_make(scratch + more_bytes, p->rows.n * 8));
    return OK;
}

static void event_add(Pb__ScriptEvent *event, size_t row, const struct flagset *before, const struct flagset *after)
{
    uint64_t toggled = (before->bits ^ after->bits) & ~FLAG_OVERFLOW;
    for (uint16_t k = FLAG_KEYWORDS_MAX; k < KEYWORDS_MAX && ((before->bits | after->bits) & FLAG_OVERFLOW) != 0; k++) {
        if (flagset_has_keyword(before, k) != flagset_has_keyword(after, k)) {
            unsigned bit = k - FLAG_KEYWORDS_MAX;
            event->toggled_more.data[bit / 8] |= (uint8_t)(1u << bit % 8);
            toggled |= FLAG_OVERFLOW;
        }
    }
    put_le64(event->toggled.data + row * 8, toggled);
}

static enum err change_rows(struct op_context *ox, const Pb__OpStore *req, struct store_plan *p)
{
    struct flagset given;
    struct mailbox_work w;
    bool working = false;
    flagset_init(&given, req->flags);
    for (size_t i = 0; i < p->keywords.n; i++) {
        flagset_add_keyword(&given, p->keywords.numbers[i]);
    }
    op_mask_flags(op_rights(ox, 0), &given);
    for (size_t i = 0; i < p->rows.n; i++) {
        struct op_row *r = &p->rows.list[i];
        struct flagset want = r->flags;
        new_flags(req, op_rights(ox, 0), &given, &want);
        if (flagset_eq(&want, &r->flags)) {
            continue;
        }
        if (!working) {
            w = op_work(ox, p->mailbox);
            working = true;
            TRY(event_begin(ox, p));
        }
        if (p->event != NULL) {
            event_add(p->event, i, &r->flags, &want);
        }
        TRY(message_set_flags(&w, r->uid, &r->row, &want));
        r->flags = want;
    }
    return OK;
}

/* Overflow bits of the rows that have them. The second column is only there when a row needs it. */
static enum err fill_overflow(struct op_context *ox, const struct store_plan *p, Pb__OpStoreResult *answer)
{
    size_t n_over = 0;
    bool more = false;
    for (size_t i = 0; i < p->rows.n; i++) {
        n_over += (p->rows.list[i].flags.bits & FLAG_OVERFLOW) != 0;
        more = more || flagset_has_more(&p->rows.list[i].flags);
    }
    uint8_t *over = arena_alloc(ox->arena, n_over * FLAG_OVERFLOW_BYTES);
    uint8_t *rest = arena_alloc(ox->arena, more ? n_over * FLAG_OVERFLOW_MORE_BYTES : 0);
    if (over == NULL || rest == NULL) {
        return ERR_NOMEM;
    }
    answer->overflow = pb_bytes(slice_make(over, n_over * FLAG_OVERFLOW_BYTES));
    answer->overflow_more = pb_bytes(slice_make(rest, more ? n_over * FLAG_OVERFLOW_MORE_BYTES : 0));
    for (size_t i = 0; i < p->rows.n; i++) {
        const struct flagset *f = &p->rows.list[i].flags;
        if ((f->bits & FLAG_OVERFLOW) == 0) {
            continue;
        }
        memcpy(over, f->over, FLAG_OVERFLOW_BYTES);
        over += FLAG_OVERFLOW_BYTES;
        if (more) {
            memcpy(rest, f->over + FLAG_OVERFLOW_BYTES, FLAG_OVERFLOW_MORE_BYTES);
            rest += FLAG_OVERFLOW_MORE_BYTES;
        }
    }
    return OK;
}

/* Flags and MODSEQ of every row. */
static enum err fill_columns(struct op_context *ox, const struct store_plan *p, Pb__OpStoreResult *answer)
{
    size_t n = p->rows.n;
    uint8_t *flags = arena_alloc(ox->arena, n * 8);
    uint8_t *modseqs = arena_alloc(ox->arena, n * 8);
    if (flags == NULL || modseqs == NULL) {
        return ERR_NOMEM;
    }
    answer->flags = pb_bytes(slice_make(flags, n * 8));
    answer->modseqs = pb_bytes(slice_make(modseqs, n * 8));
    for (size_t i = 0; i < n; i++) {
        const struct op_row *r = &p->rows.list[i];
        put_le64(flags + i * 8, r->flags.bits);
        put_le64(modseqs + i * 8, r->row.modseq);
    }
    return fill_overflow(ox, p, answer);
}

/* The usual STORE fits into its hint: other sessions then need not read it. */
static void describe_change(struct store_plan *p)
{
    if (p->rows.n != 1 || p->keywords.n_fresh > 0 || p->rows.list[0].flags.bits > RPC_CHANGE_FLAGS_MAX) {
        return;
    }
    const struct op_row *r = &p->rows.list[0];
    p->mailbox->change = (struct rpc_change){.kind = RPC_CHANGE_FLAGS, .uid = r->uid, .flags = (uint32_t)r->flags.bits};
}

static enum err store_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct store_plan *p = plan;
    Pb__OpStoreResult answer = PB__OP_STORE_RESULT__INIT;
    struct uidset *uids;
    if (p->rows.n > 0) {
        TRY(op_keywords_commit(ox, p->mailbox, &p->keywords));
    }
    TRY(change_rows(ox, request, p));
    describe_change(p);
    TRY(op_rows_uids(ox, &p->rows, &uids));
    TRY(op_pack_uids(ox, uids, &answer.changed_uids));
    TRY(op_pack_uids(ox, p->modified, &answer.modified_uids));
    TRY(fill_columns(ox, p, &answer));
    answer.modseq = p->mailbox->account->modseq;
    answer.event = p->event;
    return pb_pack(&answer.base, result);
}

/* The keyword table is not recorded with the result, but read again for a retry. If a number has another name by then,
 * the message has lost the keyword meanwhile, and the session hears of that with its next sync. */
static enum err store_finish(struct op_context *ox, const void *request, struct buf *result)
{
    const Pb__OpStore *req = request;
    struct op_account *a;
    struct op_mailbox *m;
    struct keyword_table table;
    Pb__OpStoreResult answer = PB__OP_STORE_RESULT__INIT;
    enum err e = op_account_any(ox, req->account, &a);
    if (e == OK) {
        e = op_mailbox(ox, a, req->mailbox, &m); /* only a retry has to read them */
    }
    if (e != OK) {
        return store_optional(e);
    }
    TRY(keyword_table_get(&ox->store, a->id, m->id, m->row.keywords, ox->arena, &table));
    answer.keywords = table.names;
    answer.n_keywords = table.n;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(store) = {
    .method = METHOD_STORE,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ, .any = RIGHT_SEEN | RIGHT_WRITE | RIGHT_MARK_DELETED}}},
    .plan_bytes = sizeof(struct store_plan),
    .prepare = store_prepare,
    .commit = store_commit,
    .finish = store_finish,
};
