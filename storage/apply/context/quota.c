#include "storage/apply/context/quota.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/special_use.h"

static uint32_t percent_of(uint64_t used, uint64_t limit)
{
    if (limit == 0) {
        return 0;
    }
    if (used >= limit) {
        return 100;
    }
    return (uint32_t)(u64_min(used, UINT64_MAX / 100) * 100 / limit);
}

uint32_t quota_percent(const struct account_row *row)
{
    return u32_max(percent_of(row->used_bytes, row->quota_bytes), percent_of(row->used_messages, row->quota_messages));
}

static bool fits(uint64_t used, uint64_t more, uint64_t limit)
{
    return limit == 0 || (used < limit && more <= limit - used);
}

enum err quota_check(const struct op_account *a, uint64_t messages, uint64_t bytes)
{
    const struct account_row *r = &a->row;
    if (!fits(r->used_messages, messages, r->quota_messages) || !fits(r->used_bytes, bytes, r->quota_bytes)) {
        return ERR_QUOTA;
    }
    return OK;
}

enum err quota_check_replace(const struct op_account *a, uint64_t old_bytes, uint64_t new_bytes)
{
    if (new_bytes > old_bytes && !fits(a->row.used_bytes, new_bytes - old_bytes, a->row.quota_bytes)) {
        return ERR_QUOTA;
    }
    return OK;
}

enum err quota_check_delivery(const struct op_context *ox, const struct op_account *a, uint64_t messages,
                              uint64_t bytes)
{
    if (a->quota_waived) {
        return OK;
    }
    if (ox->head.level < LEVEL_QUOTA) {
        return quota_check(a, messages, bytes);
    }
    return quota_check(a, 0, 0);
}

/* --- Trash --- */

/* Below LEVEL_SPECIAL_FOLDERS exactly the names count that the replicas of older programs know. */
static bool is_trash_name(const struct op_context *ox, struct slice path)
{
    static const char *const names[] = {"Trash",      "Deleted Items",      "Deleted Messages", "Deleted",  "Bin",
                                        "Papierkorb", "Gelöschte Elemente", "Corbeille",        "Papelera", "Cestino"};
    if (ox->head.level >= LEVEL_SPECIAL_FOLDERS) {
        return special_use_of_name(path) == SPECIAL_USE_TRASH;
    }
    if (slice_istarts_with(path, "INBOX/")) {
        path = slice_sub(path, strlen("INBOX/"), path.n);
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (slice_ieq_str(path, names[i])) {
            return true;
        }
    }
    return false;
}

/* ERR_NOTFOUND: no mailbox of the account has the attribute \Trash. */
static enum err find_marked_trash(const struct store *s, struct account_id a)
{
    struct mailbox_row row = {.special_use = SPECIAL_USE_NONE};
    SCOPED(tree_scan_close) struct tree_scan scan = {.store = NULL};
    tree_scan_open(&scan, s, a, 0);
    while (row.special_use != SPECIAL_USE_TRASH) {
        struct tree_item item;
        TRY(tree_scan_next(&scan, &item));
        if (item.entry.mailbox != 0) {
            TRY(store_required(mailbox_get(s, a, item.entry.mailbox, &row)));
        }
    }
    return OK;
}

/* ERR_QUOTA: it is another folder. */
static enum err check_is_trash(struct op_context *ox, const struct op_mailbox *m)
{
    SCOPED_BUF(path, NAME_BYTES_MAX + 1);
    if (m->row.special_use == SPECIAL_USE_TRASH) {
        return OK;
    }
    TRY(tree_path(&ox->store, m->account->id, m->row.node, &path));
    if (!is_trash_name(ox, buf_slice(&path))) {
        return ERR_QUOTA;
    }
    enum err e = find_marked_trash(&ox->store, m->account->id);
    if (e == OK) {
        return ERR_QUOTA;
    }
    return store_optional(e);
}

/* A delivery may have taken the account beyond its quota, and its user must still be able to delete. So an empty Trash
 * takes one message then too. That has a bound, since MOVE can empty Trash without making room. */
static bool fits_trash(uint64_t used, uint64_t more, uint64_t limit, const struct op_mailbox *trash, uint64_t messages)
{
    uint64_t excess = u64_minus(used + more, limit);
    if (limit == 0 || excess <= limit / 10) {
        return true;
    }
    bool first = trash->row.messages == 0 && u64_minus(u64_minus(used, more), limit) <= limit;
    return messages == 1 && (used <= limit || first);
}

enum err quota_check_copy(struct op_context *ox, const struct op_mailbox *to, uint64_t messages, uint64_t bytes)
{
    const struct account_row *r = &to->account->row;
    enum err e = quota_check(to->account, messages, bytes);
    if (e == OK || ox->head.level < LEVEL_QUOTA) {
        return e;
    }
    if (!fits_trash(r->used_messages, messages, r->quota_messages, to, messages) ||
        !fits_trash(r->used_bytes, bytes, r->quota_bytes, to, messages)) {
        return ERR_QUOTA;
    }
    return check_is_trash(ox, to);
}
