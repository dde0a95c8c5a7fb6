/* OpUndelete: makes kept messages of one mailbox messages again. They get new UIDs, and the keywords, internal date,
 * email and flags (except \Deleted) that they had. They go to `into`; without it to their mailbox, if that is live,
 * else to the name that it had when the last of them was expunged. Missing mailboxes are made without rights, and the
 * destination is then subscribed. Rows that are not kept any more are left out, and so are those whose mark as removed
 * differs from `removed`. ERR_INVAL, ERR_LIMIT, ERR_QUOTA, ERR_NOTFOUND (account). */
#include "proto/base/scope.h"
#include "storage/apply/context/quota.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/lazy_expunge.h"
#include "storage/apply/account/remote_op.h"
#include "storage/mailbox/kept_limit.h"
#include "storage/mailbox/pb_check.h"

#define ROW_BYTES 12 /* le64 ms, le32 UID */
#define UNDELETE_FIELD_REMOVED 5

/* A kept message that becomes a message again. */
struct returning {
    struct kept_key at;
    struct kept_row row;
    struct flagset keywords; /* by number in the plan's names */
};

struct undelete_plan {
    struct op_account *account;
    bool removed; /* The request is for mail that an administrator has removed. */
    struct returning *list;
    size_t n;
    struct kept_totals totals;
    struct slice names[KEYWORDS_MAX]; /* keywords of all of them */
    size_t n_names;
    struct slice old_name; /* of the mailbox, when the last one went */
    uint64_t old_ms;
    struct op_mailbox *to; /* NULL: to be made at the place */
    struct slice to_name;  /* of that place */
    struct folder_place place;
    struct op_keywords numbers;
};

/* --- the kept rows --- */

/* Finds a name in the plan, or adds it. All rows have their keywords in the same order, so the search begins where the
 * last one ended. ERR_LIMIT: more keywords than a mailbox can have. */
static enum err keyword_number(struct op_context *ox, struct undelete_plan *p, struct slice name, size_t *io_hint)
{
    for (size_t i = 0; i < p->n_names; i++) {
        size_t at = (*io_hint + i) % p->n_names;
        if (slice_ieq(p->names[at], name)) {
            *io_hint = at;
            return OK;
        }
    }
    if (p->n_names == op_keywords_max(ox)) {
        return ERR_LIMIT;
    }
    const void *copy = arena_dup(ox->arena, name.p, name.n);
    TRY_ALLOC(copy);
    *io_hint = p->n_names;
    p->names[p->n_names++] = slice_make(copy, name.n);
    return OK;
}

static enum err take_keywords(struct op_context *ox, struct undelete_plan *p, struct slice packed, struct flagset *out)
{
    struct slice name;
    size_t hint = 0;
    flagset_init(out, 0);
    while (kept_keyword_next(&packed, &name)) {
        TRY(keyword_number(ox, p, name, &hint));
        flagset_add_keyword(out, (uint16_t)hint);
    }
    return OK;
}

static enum err take_name(struct op_context *ox, struct undelete_plan *p, const struct kept *kept, uint64_t ms)
{
    if (p->old_name.n > 0 && ms < p->old_ms) {
        return OK;
    }
    p->old_ms = ms;
    if (slice_eq(p->old_name, kept->name)) {
        return OK;
    }
    p->old_name = slice_make(arena_dup(ox->arena, kept->name.p, kept->name.n), kept->name.n);
    TRY_ALLOC(p->old_name.p);
    return OK;
}

/* Adds a row to the plan, unless it is not kept any more or is of the other kind. */
static enum err undelete_take_row(struct op_context *ox, struct undelete_plan *p, const struct kept_key *at,
                                  struct buf *buf)
{
    struct kept kept;
    struct returning *c = &p->list[p->n];
    buf_reset(buf);
    enum err e = kept_get(&ox->store, p->account->id, at, buf, &kept);
    if (e != OK || kept_is_removed(&kept.row) != p->removed) {
        return store_optional(e);
    }
    c->at = *at;
    c->row = kept.row;
    TRY(take_keywords(ox, p, kept.keywords, &c->keywords));
    TRY(take_name(ox, p, &kept, at->ms));
    p->totals.messages++;
    p->totals.bytes += kept.row.size;
    p->n++;
    return OK;
}

static enum err take_rows(struct op_context *ox, const Pb__OpUndelete *req, struct undelete_plan *p)
{
    uint32_t last = 0;
    size_t n = req->rows.len / ROW_BYTES;
    if (req->rows.len % ROW_BYTES != 0 || req->mailbox == 0 || req->mailbox > UINT32_MAX) {
        return ERR_INVAL;
    }
    if (n > OP_UIDS_MAX) {
        return ERR_LIMIT;
    }
    p->list = arena_calloc(ox->arena, n + 1, sizeof(*p->list));
    TRY_ALLOC(p->list);
    SCOPED_BUF(buf, SIZE_MAX / 2);
    for (size_t i = 0; i < n; i++) {
        const uint8_t *r = req->rows.data + i * ROW_BYTES;
        struct kept_key at = {.ms = get_le64(r), .mailbox = (uint32_t)req->mailbox, .uid = get_le32(r + 8)};
        if (at.uid <= last) {
            return ERR_INVAL;
        }
        TRY(undelete_take_row(ox, p, &at, &buf));
        last = at.uid;
    }
    return OK;
}

/* --- the mailbox --- */

static enum err undelete_find_named(struct op_context *ox, struct undelete_plan *p, struct slice name)
{
    const char *text = arena_slice_str(ox->arena, name);
    TRY_ALLOC(text);
    TRY(op_name(ox, p->account, text, &p->place.path));
    if (name_is_inbox(&p->place.path)) {
        return store_required(op_mailbox(ox, p->account, p->account->row.inbox, &p->to));
    }
    TRY(folder_place_find(ox, p->account, &p->place));
    if (folder_place_has_mailbox(&p->place)) {
        return store_required(op_mailbox(ox, p->account, p->place.at.mailbox, &p->to));
    }
    p->place.is_private = true;
    p->to_name = name;
    return folder_room(ox, p->account, p->place.path.n - p->place.depth);
}

static enum err find_target(struct op_context *ox, const Pb__OpUndelete *req, struct undelete_plan *p)
{
    if (req->into[0] != '\0') {
        return undelete_find_named(ox, p, slice_str(req->into));
    }
    enum err e = op_mailbox(ox, p->account, req->mailbox, &p->to);
    if (e == ERR_NOTFOUND) {
        return undelete_find_named(ox, p, p->old_name);
    }
    return e;
}

static enum err undelete_plan_keywords(struct op_context *ox, struct undelete_plan *p)
{
    struct op_mailbox none = {.account = p->account}; /* a mailbox to be made has no keywords yet */
    return op_keywords_plan(ox, p->to == NULL ? &none : p->to, p->names, p->n_names, true, &p->numbers);
}

static enum err undelete_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpUndelete *req = request;
    struct undelete_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(remote_op_guard_mail(ox, p->account));
    p->removed = req->removed && ox->head.level >= LEVEL_REMOVED_MAIL;
    TRY(take_rows(ox, req, p));
    if (p->n == 0) {
        return OK;
    }
    TRY(quota_check(p->account, p->totals.messages, p->totals.bytes));
    TRY(find_target(ox, req, p));
    if (p->to != NULL) {
        TRY(op_uid_room(p->to, (uint32_t)p->n));
    }
    return undelete_plan_keywords(ox, p);
}

/* --- the change --- */

static void flags_of(const struct undelete_plan *p, const struct returning *c, struct flagset *out)
{
    flagset_init(out, c->row.flags & FLAG_SYSTEM_MASK & ~FLAG_DELETED);
    for (size_t i = 0; i < p->n_names; i++) {
        if (flagset_has_keyword(&c->keywords, (uint16_t)i)) {
            flagset_add_keyword(out, p->numbers.numbers[i]);
        }
    }
}

static enum err bring_back(struct op_context *ox, struct undelete_plan *p, struct uidset *uids)
{
    struct mailbox_work w = op_work(ox, p->to);
    TRY(op_keywords_commit(ox, p->to, &p->numbers));
    for (size_t i = 0; i < p->n; i++) {
        const struct returning *c = &p->list[i];
        struct message_row row = {
            .email = c->row.email, .internal_s = c->row.internal_s, .save_s = op_wall_s(ox), .size = c->row.size};
        struct flagset flags;
        uint32_t uid;
        flags_of(p, c, &flags);
        TRY(message_add(&w, &row, &flags, &uid));
        TRY(uidset_add(uids, uid));
        TRY(kept_del(&ox->store, w.account, &c->at));
        TRY(kept_time_settle(&ox->store, w.account, c->at.ms));
    }
    TRY(kept_totals_sub(&ox->store, w.account, &p->totals));
    return kept_limit_settle(&ox->store, w.account);
}

static enum err undelete_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct undelete_plan *p = plan;
    Pb__OpUndeleteResult answer = PB__OP_UNDELETE_RESULT__INIT;
    struct uidset *uids = op_set(ox);
    (void)request;
    if (p->n == 0) {
        return OK;
    }
    if (p->to == NULL && ox->head.level >= LEVEL_KEPT_COPIES) {
        TRY(folder_make_private(ox, p->account, p->to_name, &p->to));
    } else if (p->to == NULL) {
        TRY(folder_make_at(ox, p->account, &p->place, SPECIAL_USE_NONE, &p->to));
    }
    TRY(bring_back(ox, p, uids));
    TRY(op_pack_uids(ox, uids, &answer.uids));
    answer.mailbox = p->to->id;
    answer.uidvalidity = p->to->row.uidvalidity;
    answer.modseq = p->account->modseq;
    answer.messages = (uint32_t)p->n;
    return pb_pack(&answer.base, result);
}

static uint8_t undelete_level(struct slice request)
{
    if (pb_has_field(request, UNDELETE_FIELD_REMOVED)) {
        return LEVEL_REMOVED_MAIL;
    }
    return LEVEL_KEPT;
}

STORAGE_OP(undelete) = {
    .method = METHOD_UNDELETE, /* does not grow: it frees a kept row for each message row that it adds */
    .level_of = undelete_level,
    .plan_bytes = sizeof(struct undelete_plan),
    .prepare = undelete_prepare,
    .commit = undelete_commit,
};
