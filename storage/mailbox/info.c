#include "storage/mailbox/info.h"

#include "proto/base/folder_list.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/subscription.h"
#include "storage/mailbox/subscription_index.h"

void info_from_row(uint32_t mailbox, const struct mailbox_row *row, Pb__MailboxInfo *out)
{
    out->mailbox = mailbox;
    out->special_use = row->special_use;
    out->objectid = pb_bytes(slice_make(row->objectid, sizeof(row->objectid)));
    out->uidvalidity = row->uidvalidity;
    out->uidnext = row->uidnext;
    out->highestmodseq = row->modseq;
    out->messages = row->messages;
    out->unseen = row->unseen;
    out->deleted = row->deleted;
    out->recent_uid = row->recent_uid;
    out->recent = row->recent;
    out->size_bytes = row->size_bytes;
}

enum err info_fill(const struct store *s, struct account_id a, uint32_t mailbox, const struct mailbox_row *row,
                   struct arena *arena, Pb__MailboxInfo *out)
{
    bool children = false;
    bool subscribed = false;
    info_from_row(mailbox, row, out);
    SCOPED_BUF(name, NAME_BYTES_MAX + 1);
    enum err e = tree_path(s, a, row->node, &name);
    if (e == ERR_LIMIT) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(e);
    out->name = arena_slice_str(arena, buf_slice(&name));
    TRY_ALLOC(out->name);
    TRY(tree_has_children(s, a, row->node, &children));
    TRY(subscription_has(s, a, buf_slice(&name), &subscribed));
    out->has_children = children;
    out->subscribed = subscribed;
    return OK;
}

/* --- the list --- */

/* A place is a letter, and then a folder's name or the rest of a subscription's key. The letter says which of the two
 * follows, and of which list the place is: the usual one has the letters of the tables, the others those of
 * proto/base/folder_list.h. A key that is longer than an id is one of the index of subscriptions. */
#define ENTRY_BYTES_MIN 7 /* in a reply: its tag and length, and a name of one letter */

struct order {
    uint8_t folder_letter;
    uint8_t subscription_letter;
    bool by_subscription; /* a subscribed folder stands among the subscriptions */
};

static struct order order_of(struct slice place)
{
    if (place.n > 0 && (place.p[0] == FOLDER_LIST_UNSUBSCRIBED_FIRST || place.p[0] == FOLDER_LIST_SUBSCRIBED)) {
        return (struct order){FOLDER_LIST_UNSUBSCRIBED_FIRST, FOLDER_LIST_SUBSCRIBED, true};
    }
    return (struct order){ACCOUNT_TREE, ACCOUNT_SUBSCRIBED, false};
}

struct lister {
    const struct store *store;
    struct account_id account;
    struct arena *arena;
    struct info_page *page;
    struct order order;
    size_t cap;
    size_t bytes;
    uint32_t subscribed; /* folders in the page that are */
    bool full;
    struct key subscription; /* the place of the last entry, if that stands among the subscriptions */
};

struct listed {
    Pb__MailboxInfo info;
    struct mailbox_row row;
};

/* Whether the next entry is one of those to leave out. */
static bool list_skips(struct lister *l)
{
    if (l->page->skip == 0) {
        return false;
    }
    l->page->skip--;
    return true;
}

static enum err list_entry_new(struct lister *l, struct slice name, struct listed **out)
{
    struct listed *x = arena_alloc(l->arena, sizeof(*x));
    TRY_ALLOC(x);
    pb__mailbox_info__init(&x->info);
    x->info.name = arena_slice_str(l->arena, name);
    TRY_ALLOC(x->info.name);
    *out = x;
    return OK;
}

/* Adds the entry, unless the page is full. */
static enum err list_push(struct lister *l, struct listed *x)
{
    l->bytes += protobuf_c_message_get_packed_size(&x->info.base) + 4;
    l->full = l->page->n > 0 && l->bytes > l->page->bytes_max;
    if (l->full) {
        return OK;
    }
    if (l->page->n == l->cap) {
        return ERR_HERE(ERR_CORRUPT); /* more than the account has counted */
    }
    l->page->list[l->page->n++] = &x->info;
    return OK;
}

static enum err list_entry_fill(const struct lister *l, struct tree_entry entry, struct listed *x)
{
    if (entry.mailbox == 0) {
        x->info.noselect = true;
        return OK;
    }
    TRY(store_required(mailbox_get_live(l->store, l->account, entry.mailbox, &x->row)));
    info_from_row(entry.mailbox, &x->row, &x->info);
    return OK;
}

static enum err list_folder(struct lister *l, const struct tree_item *item)
{
    struct listed *x;
    bool subscribed = false;
    TRY(subscription_has(l->store, l->account, item->path, &subscribed));
    if (subscribed && l->order.by_subscription) {
        return OK;
    }
    TRY(list_entry_new(l, item->path, &x));
    TRY(list_entry_fill(l, item->entry, x));
    x->info.has_children = item->has_children;
    x->info.subscribed = subscribed;
    l->subscribed += subscribed;
    return list_push(l, x);
}

static enum err list_folders(struct lister *l, struct slice after)
{
    SCOPED(tree_scan_close) struct tree_scan w = {.store = NULL};
    tree_scan_open(&w, l->store, l->account, 0);
    if (after.n > 0) {
        struct name_path path;
        if (name_split(after, &path) != OK) {
            return ERR_INVAL;
        }
        TRY(tree_scan_skip(&w, &path));
    }
    while (!l->full) {
        struct tree_item item;
        enum err e = folder_ranges_next(l->page->ranges, &w, &item);
        if (e != OK) {
            return store_optional(e);
        }
        const size_t depth = folder_ranges_depth(l->page->ranges, item.path);
        tree_scan_leave(&w, depth);
        if (item.depth <= depth && !list_skips(l)) {
            TRY(list_folder(l, &item));
        }
    }
    return OK;
}

static enum err list_subscription_fill(const struct lister *l, struct tree_entry folder, struct listed *x)
{
    bool children = false;
    TRY(list_entry_fill(l, folder, x));
    TRY(tree_has_children(l->store, l->account, folder.node, &children));
    x->info.has_children = children;
    return OK;
}

/* Adds a subscribed name, unless it stands among the folders. */
static enum err list_subscription(struct lister *l, struct slice rest, struct slice name)
{
    struct name_path path;
    struct tree_entry entry;
    uint32_t parent;
    struct listed *x;
    enum err e = name_split(name, &path);
    if (e == ERR_INVAL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    /* A share's name may be deeper than any folder's. */
    e = e == OK ? tree_find(l->store, l->account, &path, &entry, &parent) : ERR_NOTFOUND;
    TRY(store_optional(e));
    if ((e == OK && !l->order.by_subscription) || list_skips(l)) {
        return OK;
    }
    TRY(list_entry_new(l, name, &x));
    x->info.subscribed = true;
    x->info.nonexistent = e != OK;
    if (e == OK) {
        TRY(list_subscription_fill(l, entry, x));
    }
    TRY(list_push(l, x));
    if (!l->full) {
        l->subscription.n = 0;
        key_bytes(&l->subscription, rest.p, rest.n);
    }
    return OK;
}

static enum err list_by_hashes(struct lister *l, struct slice after)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&k, l->store, l->account, ACCOUNT_SUBSCRIBED);
    TRY(scan_open(&sc, l->store, &k));
    key_bytes(&k, after.p, after.n);
    key_u8(&k, 0); /* the smallest key behind it */
    enum err e = scan_seek(&sc, &k, &rest, &value);
    for (; e == OK && !l->full; e = scan_next(&sc, &rest, &value)) {
        if (rest.n != SUBSCRIPTION_ID_BYTES) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (folder_ranges_reach(l->page->ranges, value)) {
            TRY(list_subscription(l, rest, value));
        }
    }
    return store_optional(e);
}

static enum err indexed_take(void *ctx, struct slice place, struct slice name)
{
    struct lister *l = ctx;
    TRY(list_subscription(l, place, name));
    return l->full ? ERR_NOTFOUND : OK;
}

/* A list keeps the order in which it has begun. */
static enum err list_subscriptions(struct lister *l, struct slice after)
{
    bool by_names = after.n > SUBSCRIPTION_ID_BYTES;
    if (after.n == 0 && l->page->ranges.n > 0) {
        TRY(subscription_index_exists(l->store, l->account, &by_names));
    }
    if (!by_names) {
        return list_by_hashes(l, after);
    }
    return subscription_index_walk(&(struct subscription_walk){l->store, l->account, l->page->ranges, indexed_take, l},
                                   after);
}

static bool is_subscription_key(const struct lister *l, struct slice rest)
{
    return rest.n == SUBSCRIPTION_ID_BYTES || (l->page->ranges.n > 0 && rest.n >= SUBSCRIPTION_INDEX_KEY_BYTES_MIN &&
                                               rest.n <= SUBSCRIPTION_INDEX_KEY_BYTES_MAX);
}

static enum err list_fill(struct lister *l, const struct account_row *acct)
{
    struct slice after = l->page->after;
    struct slice rest = after.n == 0 ? after : slice_sub(after, 1, after.n);
    if (after.n > 0 && after.p[0] == l->order.subscription_letter && (rest.n == 0 || is_subscription_key(l, rest))) {
        return list_subscriptions(l, rest);
    }
    if (after.n > 0 && after.p[0] != l->order.folder_letter) {
        return ERR_INVAL;
    }
    TRY(list_folders(l, rest));
    if (l->full || l->subscribed == acct->subscriptions || (l->page->folders_only && !l->order.by_subscription)) {
        return OK;
    }
    return list_subscriptions(l, slice_str(""));
}

static enum err info_list_note_last(struct lister *l)
{
    const Pb__MailboxInfo *last = l->page->list[l->page->n - 1];
    bool is_subscription = l->subscription.n > 0;
    struct slice rest = is_subscription ? key_slice(&l->subscription) : slice_str(last->name);
    uint8_t *place = arena_alloc(l->arena, 1 + rest.n);
    TRY_ALLOC(place);
    place[0] = is_subscription ? l->order.subscription_letter : l->order.folder_letter;
    memcpy(place + 1, rest.p, rest.n);
    l->page->last = slice_make(place, 1 + rest.n);
    return OK;
}

enum err info_list(const struct store *s, struct account_id a, const struct account_row *acct, struct arena *arena,
                   struct info_page *page)
{
    struct lister l = {.store = s, .account = a, .arena = arena, .page = page, .order = order_of(page->after)};
    l.cap = size_min((size_t)acct->nodes + acct->subscriptions, page->bytes_max / ENTRY_BYTES_MIN) + 1;
    page->list = arena_alloc(arena, l.cap * sizeof(Pb__MailboxInfo *));
    TRY_ALLOC(page->list);
    TRY(list_fill(&l, acct));
    if (l.full) {
        return info_list_note_last(&l);
    }
    return OK;
}
