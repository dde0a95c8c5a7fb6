#include "frontend/imap/mailboxes/imap_list_shared.h"

#include <stdio.h>
#include <stdlib.h>

#include "frontend/backend/dot_levels.h"
#include "frontend/backend/share_name.h"
#include "frontend/backend/share_spelling.h"
#include "frontend/net/fiber.h"
#include "proto/base/scope.h"

#define ROOT_BYTES_MAX 512 /* a prefix and an address */

struct held {
    Pb__MailboxInfo *info;
    bool replaced; /* an owner's page has had the name */
};

void imap_list_shared_init(struct imap_list_shared *ls, struct imap_list_answer *answer, const char *prefix)
{
    *ls = (struct imap_list_shared){.answer = answer, .prefix = prefix};
    arena_init(&ls->arena, IMAP_LIST_BYTES_MAX);
    buf_init(&ls->held, IMAP_LIST_BYTES_MAX);
}

void imap_list_shared_fini(struct imap_list_shared *ls)
{
    arena_fini(&ls->arena);
    buf_fini(&ls->held);
}

/* --- the entries that are held --- */

static struct held *held_array(const struct imap_list_shared *ls)
{
    return (struct held *)(uintptr_t)buf_slice(&ls->held).p;
}

static enum err held_add(struct imap_list_shared *ls, const Pb__MailboxInfo *m)
{
    struct held h = {.info = arena_dup(&ls->arena, m, sizeof(*m))};
    if (h.info == NULL) {
        return ERR_LIMIT;
    }
    h.info->name = arena_strdup(&ls->arena, m->name);
    if (m->objectid.len > 0) {
        h.info->objectid.data = arena_dup(&ls->arena, m->objectid.data, m->objectid.len);
    }
    if (h.info->name == NULL || (m->objectid.len > 0 && h.info->objectid.data == NULL)) {
        return ERR_LIMIT;
    }
    return buf_append(&ls->held, &h, sizeof(h));
}

enum err imap_list_shared_hold(struct imap_list_shared *ls, Pb__MailboxInfo **mailboxes, size_t *io_n)
{
    size_t n = 0;
    for (size_t i = 0; i < *io_n; i++) {
        if (share_prefix_covers(ls->prefix, mailboxes[i]->name)) {
            TRY(held_add(ls, mailboxes[i]));
            ls->n_own++;
        } else {
            mailboxes[n++] = mailboxes[i];
        }
    }
    *io_n = n;
    return OK;
}

/* "/" comes before all other octets, so that the descendants of a name follow it at once. */
static int tree_order(const char *a, const char *b)
{
    while (*a != '\0' && *a == *b) {
        a++;
        b++;
    }
    return (*a == '/' ? 1 : (uint8_t)*a) - (*b == '/' ? 1 : (uint8_t)*b);
}

static int held_order(const void *a, const void *b)
{
    fiber_yield();
    return tree_order(((const struct held *)a)->info->name, ((const struct held *)b)->info->name);
}

/* The user's entry of this name, or else the first one below it; NULL. */
static struct held *held_find(struct imap_list_shared *ls, const char *name)
{
    struct held *own = held_array(ls);
    size_t lo = 0;
    size_t hi = ls->n_own;
    if (!ls->sorted && ls->n_own > 0) {
        qsort(own, ls->n_own, sizeof(*own), held_order);
        ls->sorted = true;
    }
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        if (tree_order(own[mid].info->name, name) < 0) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    if (lo < ls->n_own && share_prefix_covers(name, own[lo].info->name)) {
        return &own[lo];
    }
    return NULL;
}

/* --- the owners' entries --- */

bool imap_list_shared_hides(const struct imap_out *o, const char *name)
{
    return !o->dots && dot_level_is_in(name);
}

/* Subscriptions and special uses are the user's own. */
static bool selects_only_own(const struct imap_list *l)
{
    return l->lsub || l->select_subscribed || l->select_special_use;
}

/* Whether the answer can have a line for the prefix, which says if there is any share. */
static bool may_answer_prefix(struct imap_list_shared *ls)
{
    const struct imap_list *l = ls->answer->list;
    const struct held *first = held_find(ls, ls->prefix);
    const bool by_own = first != NULL && (l->recursive_match || strcmp(first->info->name, ls->prefix) == 0);
    return (by_own || !selects_only_own(l)) && imap_list_may_match(l, ls->prefix, IMAP_LIST_NAME);
}

static bool may_match_below(const struct imap_list_answer *answer, const char *root)
{
    SCOPED_BUF(escaped, IMAP_LIST_BYTES_MAX);
    const char *shown;
    return share_spelling_escape(answer->out->shared_prefix, root, &escaped, &shown) != OK ||
           imap_list_may_match(answer->list, shown, IMAP_LIST_SUBTREE);
}

bool imap_list_shared_wants(struct imap_list_shared *ls, const char *owner)
{
    const struct imap_list *l = ls->answer->list;
    char root[ROOT_BYTES_MAX];
    if (ls->owner == NULL && may_answer_prefix(ls)) {
        return true;
    }
    (void)snprintf(root, sizeof(root), "%s/%.*s", ls->prefix, (int)strcspn(owner, "/"), owner);
    return (!selects_only_own(l) || held_find(ls, root) != NULL) && may_match_below(ls->answer, root);
}

/* A subscription passes to the owner's folder, and a folder of the user's own takes its place. */
static void entry_merge(struct held *own, Pb__MailboxInfo *io)
{
    bool has_children = io->has_children;
    if (!own->info->nonexistent) {
        *io = *own->info;
    }
    io->subscribed = own->info->subscribed;
    io->has_children = io->has_children || has_children;
    own->replaced = true;
}

/* `page` is an array of the entries that can be answered now. */
static enum err entry_take(struct imap_list_shared *ls, Pb__MailboxInfo *m, struct buf *page)
{
    struct held *own = held_find(ls, m->name);
    if (own != NULL && strcmp(own->info->name, m->name) == 0) {
        entry_merge(own, m);
    }
    if (own != NULL && imap_list_needs_whole(ls->answer->list)) {
        return held_add(ls, m);
    }
    return buf_append(page, &m, sizeof(m));
}

static enum err level_take(struct imap_list_shared *ls, struct slice name, struct arena *arena, struct buf *page)
{
    Pb__MailboxInfo *m = arena_alloc(arena, sizeof(*m));
    if (m == NULL) {
        return ERR_LIMIT;
    }
    pb__mailbox_info__init(m);
    m->name = arena_slice_str(arena, name);
    m->noselect = true;
    m->has_children = true;
    if (m->name == NULL) {
        return ERR_LIMIT;
    }
    return entry_take(ls, m, page);
}

/* The prefix and the address, which a "/" in its local part makes several levels. The owners come in the order of their
 * addresses, so only the one before can have had a level already. */
static enum err owner_begin(struct imap_list_shared *ls, const char *owner, struct arena *arena, struct buf *page)
{
    const char *root = arena_printf(arena, "%s/%s/", ls->prefix, owner);
    size_t prefix_bytes = strlen(ls->prefix);
    if (root == NULL) {
        return ERR_LIMIT;
    }
    for (size_t at = prefix_bytes; root[at] != '\0'; at++) {
        if (root[at] == '/' && (ls->owner == NULL || strncmp(ls->owner, owner, at - prefix_bytes) != 0)) {
            TRY(level_take(ls, slice_make(root, at), arena, page));
        }
    }
    ls->owner = owner;
    return OK;
}

static enum err array_format(struct imap_list_shared *ls, const struct buf *array, struct arena *arena)
{
    Pb__MailboxInfo **mailboxes = (Pb__MailboxInfo **)(uintptr_t)buf_slice(array).p;
    return imap_list_format(ls->answer, mailboxes, array->len / sizeof(*mailboxes), arena);
}

enum err imap_list_shared_page(struct imap_list_shared *ls, const char *owner, Pb__MailboxInfo **mailboxes, size_t n,
                               struct arena *arena)
{
    SCOPED_BUF(page, IMAP_LIST_BYTES_MAX);
    for (size_t i = 0; i < n; i++) {
        mailboxes[i]->name = arena_printf(arena, "%s/%s/%s", ls->prefix, owner, mailboxes[i]->name);
        if (mailboxes[i]->name == NULL) {
            return ERR_LIMIT;
        }
        fiber_yield();
        if (imap_list_shared_hides(ls->answer->out, mailboxes[i]->name)) {
            continue;
        }
        if (owner != ls->owner) {
            TRY(owner_begin(ls, owner, arena, &page));
        }
        TRY(entry_take(ls, mailboxes[i], &page));
    }
    return array_format(ls, &page, arena);
}

enum err imap_list_shared_end(struct imap_list_shared *ls)
{
    SCOPED_BUF(rest, IMAP_LIST_BYTES_MAX);
    const struct held *held = held_array(ls);
    for (size_t i = 0; i < ls->held.len / sizeof(*held); i++) {
        if (!held[i].replaced) {
            TRY(buf_append(&rest, &held[i].info, sizeof(held[i].info)));
        }
    }
    return array_format(ls, &rest, &ls->arena);
}
