#include "storage/mailbox/guest_info.h"

#include "proto/base/scope.h"

void guest_info_mask(uint32_t rights, Pb__MailboxInfo *io)
{
    Pb__MailboxInfo shown = PB__MAILBOX_INFO__INIT;
    if ((rights & RIGHT_READ) != 0) {
        shown = *io;
    }
    shown.name = io->name;
    shown.mailbox = io->mailbox;
    shown.rights = rights;
    shown.special_use = 0;
    shown.subscribed = false;
    shown.has_children = false;
    *io = shown;
}

/* --- the list --- */

/* A folder on the way down to the one that the walk stands at. */
struct ancestor {
    size_t name_bytes;
    Pb__MailboxInfo *listed; /* NULL: it is not in the page */
    bool before;             /* it belongs to an earlier page */
};

struct guest_lister {
    const struct store *store;
    const struct guest *guest;
    struct arena *arena;
    struct info_page *page;
    size_t cap;
    size_t bytes;
    bool full;
    struct ancestor way[NAME_DEPTH_MAX];
};

struct guest_entry {
    Pb__MailboxInfo info;
    struct mailbox_row row;
};

static enum err entry_new(struct guest_lister *l, struct slice name, struct guest_entry **out)
{
    struct guest_entry *x = arena_alloc(l->arena, sizeof(*x));
    char *text = arena_slice_str(l->arena, name);
    if (x == NULL || text == NULL) {
        return ERR_NOMEM;
    }
    pb__mailbox_info__init(&x->info);
    x->info.name = text;
    *out = x;
    return OK;
}

static enum err entry_push(struct guest_lister *l, struct ancestor *at, Pb__MailboxInfo *info)
{
    if (l->page->n == l->cap) {
        return ERR_HERE(ERR_CORRUPT); /* more than the account has counted */
    }
    l->bytes += protobuf_c_message_get_packed_size(&info->base) + 8;
    l->page->list[l->page->n++] = info;
    at->listed = info;
    return OK;
}

/* The hidden folders above a visible one are listed as \NoSelect. */
static enum err list_ancestors(struct guest_lister *l, const struct tree_item *item)
{
    for (struct ancestor *at = l->way; at < l->way + item->depth - 1; at++) {
        struct guest_entry *x;
        if (at->listed == NULL && !at->before) {
            TRY(entry_new(l, slice_sub(item->path, 0, at->name_bytes), &x));
            x->info.noselect = true;
            TRY(entry_push(l, at, &x->info));
        }
    }
    return OK;
}

static void ancestors_mark(struct guest_lister *l, const struct tree_item *item)
{
    for (struct ancestor *at = l->way; at < l->way + item->depth - 1; at++) {
        if (at->listed != NULL) {
            at->listed->has_children = true;
        }
    }
}

/* Below the ranges one visible folder is enough: it shows that those above it have children. */
static enum err list_item(struct guest_lister *l, struct tree_scan *w, const struct tree_item *item)
{
    struct guest_entry *x;
    uint32_t rights;
    if (item->depth == 0 || item->depth > NAME_DEPTH_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    l->way[item->depth - 1] = (struct ancestor){.name_bytes = item->path.n};
    TRY(guest_rights(l->store, l->guest, item->entry.node, &rights));
    if ((rights & RIGHT_LOOKUP) == 0) {
        return OK;
    }
    const size_t depth = folder_ranges_depth(l->page->ranges, item->path);
    if (item->depth > depth) {
        tree_scan_leave(w, depth);
    }
    l->full = l->page->n > 0 && l->bytes + (item->depth * (item->path.n + 16)) + sizeof(x->row) > l->page->bytes_max;
    if (l->full) {
        ancestors_mark(l, item);
        return OK;
    }
    TRY(list_ancestors(l, item));
    ancestors_mark(l, item);
    TRY(entry_new(l, item->path, &x));
    TRY(store_required(mailbox_get_live(l->store, l->guest->owner, item->entry.mailbox, &x->row)));
    info_from_row(item->entry.mailbox, &x->row, &x->info);
    guest_info_mask(rights, &x->info);
    return entry_push(l, &l->way[item->depth - 1], &x->info);
}

/* A page ends with a visible folder, so all folders on the way to it have been listed. */
static enum err list_resume(struct guest_lister *l, struct tree_scan *w)
{
    struct name_path path;
    const struct slice after = l->page->after;
    if (after.n <= 1) {
        return OK;
    }
    if (name_split(slice_sub(after, 1, after.n), &path) != OK) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < path.n; i++) {
        l->way[i].before = true;
    }
    return tree_scan_skip(w, &path);
}

static enum err list_note_last(struct guest_lister *l)
{
    const char *place = arena_printf(l->arena, "%c%s", ACCOUNT_TREE, l->page->list[l->page->n - 1]->name);
    TRY_ALLOC(place);
    l->page->last = slice_str(place);
    return OK;
}

enum err guest_info_list(const struct store *s, const struct guest *g, const struct account_row *acct,
                         struct arena *arena, struct info_page *page)
{
    struct guest_lister l = {.store = s, .guest = g, .arena = arena, .page = page, .cap = acct->nodes};
    SCOPED(tree_scan_close) struct tree_scan w = {.store = NULL};
    if (page->skip != 0) {
        return ERR_INVAL;
    }
    page->list = arena_alloc(arena, (l.cap + 1) * sizeof(Pb__MailboxInfo *));
    TRY_ALLOC(page->list);
    tree_scan_open(&w, s, g->owner, 0);
    TRY(list_resume(&l, &w));
    while (!l.full) {
        struct tree_item item;
        enum err e = folder_ranges_next(page->ranges, &w, &item);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(list_item(&l, &w, &item));
    }
    return list_note_last(&l);
}
