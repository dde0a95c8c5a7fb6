#include "storage/apply/account/folder_use.h"

#include "proto/base/scope.h"
#include "storage/mailbox/rights.h"

/* Bounds the rows that one step writes. A folder that keeps its use beyond this is still not chosen. */
#define REMOVALS_MAX 64

static enum err use_of(const struct op_context *ox, const struct op_account *a, uint32_t mailbox, uint32_t *out)
{
    struct mailbox_row row = {.special_use = SPECIAL_USE_NONE};
    for (const struct op_mailbox *m = ox->mailboxes; m != NULL; m = m->next) {
        if (m->account == a && m->id == mailbox) {
            *out = m->row.special_use;
            return OK;
        }
    }
    if (mailbox != 0) {
        TRY(store_required(mailbox_get(&ox->store, a->id, mailbox, &row)));
    }
    *out = row.special_use;
    return OK;
}

/* A guest who may make folders below INBOX must not get the owner's sent mail or drafts by choosing a name. */
static enum err name_counts(struct rights_place folder, struct slice path, bool *out)
{
    struct rights_list guests = {.n = 0};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (slice_istarts_with(path, "INBOX/") && special_use_of_name(path) != SPECIAL_USE_NONE) {
        TRY(rights_list_get(folder, &arena, &guests));
    }
    *out = guests.n == 0;
    return OK;
}

enum err folder_use_choose(const struct op_context *ox, const struct op_account *a, struct special_choice *io,
                           uint32_t *out_mailbox)
{
    struct tree_item item;
    enum err e;
    SCOPED(tree_scan_close) struct tree_scan scan = {.store = NULL};
    tree_scan_open(&scan, &ox->store, a->id, 0);
    *out_mailbox = 0;
    while ((e = tree_scan_next(&scan, &item)) == OK) {
        struct special_candidate folder = {.path = item.path};
        bool counts;
        TRY(use_of(ox, a, item.entry.mailbox, &folder.use));
        TRY(name_counts((struct rights_place){&ox->store, a->id, item.entry.node}, item.path, &counts));
        folder.noselect = item.entry.mailbox == 0 || (folder.use == SPECIAL_USE_NONE && !counts);
        if (special_choice_offer(io, folder)) {
            *out_mailbox = item.entry.mailbox;
        }
    }
    return store_optional(e);
}

enum err folder_use_in_trash(const struct op_context *ox, const struct op_account *a, uint32_t node, bool *out)
{
    struct tree_entry at = {.node = 0};
    SCOPED_BUF(name, NAME_BYTES_MAX + 1);
    *out = false;
    if (node == 0) {
        return OK;
    }
    TRY(tree_path(&ox->store, a->id, node, &name));
    const struct slice path = buf_slice(&name);
    for (size_t from = 0; from < path.n && !*out;) {
        const size_t end = from + slice_find(slice_sub(path, from, path.n), '/');
        uint32_t use;
        TRY(store_required(tree_child(&ox->store, a->id, at.node, slice_sub(path, from, end), &at)));
        TRY(use_of(ox, a, at.mailbox, &use));
        *out = special_use_is_trash(slice_sub(path, 0, end), use);
        from = end + 1;
    }
    return OK;
}

/* --- changes --- */

static void use_set(struct op_context *ox, struct op_mailbox *m, uint32_t use)
{
    if (m->row.special_use != use) {
        m->row.special_use = use;
        m->row.modseq = op_modseq(ox, m->account);
        m->dirty = true;
    }
}

static enum err use_remove(struct op_context *ox, struct op_account *a, uint32_t mailbox)
{
    struct op_mailbox *m;
    TRY(store_required(op_mailbox(ox, a, mailbox, &m)));
    use_set(ox, m, SPECIAL_USE_NONE);
    return OK;
}

/* From the folders below the node. only: SPECIAL_USE_NONE stands for all uses. */
static enum err uses_remove_below(struct op_context *ox, struct op_account *a, uint32_t node, uint32_t only)
{
    struct tree_item item;
    enum err e = OK;
    SCOPED(tree_scan_close) struct tree_scan scan = {.store = NULL};
    tree_scan_open(&scan, &ox->store, a->id, node);
    for (size_t n = 0; n < REMOVALS_MAX && (e = tree_scan_next(&scan, &item)) == OK;) {
        uint32_t use;
        TRY(use_of(ox, a, item.entry.mailbox, &use));
        if (use != SPECIAL_USE_NONE && (only == SPECIAL_USE_NONE || use == only)) {
            TRY(use_remove(ox, a, item.entry.mailbox));
            n++;
        }
    }
    return store_optional(e);
}

enum err folder_use_give(struct op_context *ox, struct op_mailbox *m, uint32_t use)
{
    TRY(uses_remove_below(ox, m->account, 0, use));
    use_set(ox, m, use);
    return OK;
}

static bool name_takes_use(unsigned rank, const struct special_choice *best)
{
    if (best->has_use) {
        return rank == SPECIAL_RANK_USUAL && best->rank == SPECIAL_RANK_UNKNOWN;
    }
    return !best->found || rank <= best->rank;
}

enum err folder_use_by_name(struct op_context *ox, struct op_mailbox *m)
{
    SCOPED_BUF(name, NAME_BYTES_MAX + 1);
    uint32_t best_mailbox;
    bool counts;
    if (ox->head.level < LEVEL_SPECIAL_FOLDERS) {
        return OK;
    }
    TRY(tree_path(&ox->store, m->account->id, m->row.node, &name));
    struct special_choice best = {.use = special_use_of_name(buf_slice(&name))};
    TRY(name_counts((struct rights_place){&ox->store, m->account->id, m->row.node}, buf_slice(&name), &counts));
    if (!counts || best.use == SPECIAL_USE_NONE || best.use == m->row.special_use) {
        return OK;
    }
    TRY(folder_use_choose(ox, m->account, &best, &best_mailbox));
    if (!name_takes_use(special_use_rank(best.use, buf_slice(&name)), &best)) {
        return OK;
    }
    return folder_use_give(ox, m, best.use);
}

enum err folder_use_renamed(struct op_context *ox, struct op_account *a, uint32_t parent, struct tree_entry renamed)
{
    struct op_mailbox *m;
    bool in_trash;
    if (ox->head.level < LEVEL_SPECIAL_FOLDERS) {
        return OK;
    }
    TRY(folder_use_in_trash(ox, a, parent, &in_trash));
    if (in_trash) {
        TRY(uses_remove_below(ox, a, renamed.node, SPECIAL_USE_NONE));
    }
    if (renamed.mailbox == 0) {
        return OK;
    }
    if (in_trash) {
        return use_remove(ox, a, renamed.mailbox);
    }
    TRY(store_required(op_mailbox(ox, a, renamed.mailbox, &m)));
    return folder_use_by_name(ox, m);
}
