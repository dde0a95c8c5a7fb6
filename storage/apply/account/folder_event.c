#include "storage/apply/account/folder_event.h"

#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/schema/folder_changes.pb-c.h"
#include "storage/mailbox/folder_log.h"
#include "storage/mailbox/rights.h"
#include "storage/mailbox/subscription.h"

/* An entry can have thousands of events, so each has memory of its own. */
#define EVENT_BYTES_MAX ((size_t)1024 * 1024)

struct draft {
    const struct store *store;
    struct account_id account;
    struct arena arena;
    Pb__FolderEvent event;
    Pb__MailboxInfo folder;
};

static void draft_fini(struct draft *d)
{
    arena_fini(&d->arena);
}

/* False: the entry has no events. */
static bool draft_init(struct draft *d, const struct op_context *ox, const struct op_account *a,
                       Pb__FolderEvent__Kind kind)
{
    d->store = &ox->store;
    d->account = a->id;
    arena_init(&d->arena, EVENT_BYTES_MAX);
    pb__folder_event__init(&d->event);
    pb__mailbox_info__init(&d->folder);
    d->event.kind = kind;
    d->event.folder = &d->folder;
    return ox->head.level >= LEVEL_NOTIFY;
}

static enum err draft_commit(const struct draft *d, struct op_context *ox, struct op_account *a)
{
    SCOPED_BUF(packed, EVENT_BYTES_MAX);
    TRY(pb_pack(&d->event.base, &packed));
    return folder_log_add(d->store, d->account, op_modseq(ox, a), buf_slice(&packed));
}

/* --- the folder --- */

static enum err name_take(struct draft *d, struct slice name, char **out, protobuf_c_boolean *out_subscribed)
{
    bool subscribed = false;
    TRY(subscription_has(d->store, d->account, name, &subscribed));
    *out_subscribed = subscribed;
    *out = arena_slice_str(&d->arena, name);
    TRY_ALLOC(*out);
    return OK;
}

static enum err describe_name(struct draft *d, struct slice name)
{
    struct name_path path;
    struct tree_entry entry;
    struct mailbox_row row;
    uint32_t parent;
    bool children = false;
    TRY(name_take(d, name, &d->folder.name, &d->folder.subscribed));
    enum err e = ERR_NOTFOUND;
    if (name_split(name, &path) == OK) {
        e = tree_find(d->store, d->account, &path, &entry, &parent);
    }
    if (e != OK) {
        d->folder.nonexistent = true;
        return store_optional(e);
    }
    TRY(tree_has_children(d->store, d->account, entry.node, &children));
    d->folder.has_children = children;
    d->folder.noselect = entry.mailbox == 0;
    /* The row of a mailbox that this entry has made is not stored yet (use_of_new). */
    e = mailbox_get_live(d->store, d->account, entry.mailbox, &row);
    d->folder.special_use = e == OK ? row.special_use : SPECIAL_USE_NONE;
    return store_optional(e);
}

static void use_of_new(struct draft *d, const struct op_context *ox, const struct op_account *a)
{
    for (const struct op_mailbox *m = ox->mailboxes; m != NULL; m = m->next) {
        if (m->account == a && m->row.node == d->event.node) {
            d->folder.special_use = m->row.special_use;
        }
    }
}

/* --- who may hear of it --- */

struct grants {
    Pb__FolderGrant **list; /* with room for RIGHTS_GRANTEES_MAX, once there is one */
    size_t n;
};

/* *out_at: the grantee's place in the list. */
static enum err grant_add(struct draft *d, struct grants *g, const struct rights_row *row, size_t *out_at)
{
    for (size_t i = g->n; i > 0; i--) {
        if (g->list[i - 1]->grantee == row->grantee) {
            g->list[i - 1]->rights |= row->rights;
            *out_at = i - 1;
            return OK;
        }
    }
    if (g->n == RIGHTS_GRANTEES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (g->list == NULL) {
        g->list = arena_calloc(&d->arena, RIGHTS_GRANTEES_MAX, sizeof(Pb__FolderGrant *));
    }
    Pb__FolderGrant *grant = arena_alloc(&d->arena, sizeof(*grant));
    if (g->list == NULL || grant == NULL) {
        return ERR_NOMEM;
    }
    pb__folder_grant__init(grant);
    grant->grantee = row->grantee;
    grant->rights = row->rights;
    *out_at = g->n;
    g->list[g->n++] = grant;
    return OK;
}

static enum err grants_of(struct draft *d, uint32_t node, Pb__FolderGrant ***out, size_t *out_n)
{
    struct grants g = {.n = 0};
    struct rights_row row;
    size_t at;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    enum err e = rights_scan_open(&sc, (struct rights_place){d->store, d->account, node}, &row);
    for (; e == OK && row.node == node; e = rights_scan_next(&sc, &row)) {
        TRY(grant_add(d, &g, &row, &at));
    }
    *out = g.list;
    *out_n = g.n;
    return store_optional(e);
}

/* The sum of the rights on the folders below a renamed one. */
struct below {
    struct grants grants;
    uint32_t node; /* of the last row */
    bool counts;   /* it is one of these folders */
    bool is_open;  /* anyone may list it */
    uint32_t n_open;
    uint32_t overruled[RIGHTS_GRANTEES_MAX]; /* on how many of the open ones each grantee has rights of its own */
};

static enum err below_add(struct draft *d, struct below *b, const struct rights_row *row)
{
    size_t at;
    if (row->node != b->node) {
        uint32_t anyone;
        b->node = row->node;
        TRY(tree_is_below(d->store, d->account, b->node, d->event.node, &b->counts));
        TRY(rights_get((struct rights_place){d->store, d->account, b->node}, GRANTEE_ANYONE, &anyone));
        b->counts = b->counts && b->node != d->event.node;
        b->is_open = b->counts && (anyone & RIGHT_LOOKUP) != 0;
        b->n_open += b->is_open;
    }
    if (b->counts) {
        TRY(grant_add(d, &b->grants, row, &at));
        b->overruled[at] += b->is_open;
    }
    return OK;
}

/* A user who lists a folder only as anyone is left without rights of its own, so that those of anyone count. */
static enum err describe_grants_below(struct draft *d)
{
    struct below b = {.node = 0};
    struct rights_row row;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    enum err e = rights_scan_open(&sc, (struct rights_place){d->store, d->account, 1}, &row);
    for (; e == OK; e = rights_scan_next(&sc, &row)) {
        TRY(below_add(d, &b, &row));
    }
    for (size_t i = 0; i < b.grants.n; i++) {
        if (b.overruled[i] < b.n_open) {
            b.grants.list[i]->rights &= RIGHT_LOOKUP;
        }
    }
    d->event.grants_below = b.grants.list;
    d->event.n_grants_below = b.grants.n;
    return store_optional(e);
}

static enum err describe_node(struct draft *d, uint32_t node)
{
    SCOPED_BUF(name, NAME_BYTES_MAX + 1);
    d->event.node = node;
    TRY(tree_path(d->store, d->account, node, &name));
    TRY(describe_name(d, buf_slice(&name)));
    return grants_of(d, node, &d->event.grants, &d->event.n_grants);
}

/* --- the kinds --- */

enum err folder_event_made(struct op_context *ox, struct op_account *a, uint32_t node)
{
    SCOPED(draft_fini) struct draft d = {.store = NULL};
    if (!draft_init(&d, ox, a, PB__FOLDER_EVENT__KIND__NAME)) {
        return OK;
    }
    TRY(describe_node(&d, node));
    use_of_new(&d, ox, a);
    return draft_commit(&d, ox, a);
}

enum err folder_event_child(struct op_context *ox, struct op_account *a, uint32_t node, uint32_t child)
{
    SCOPED(draft_fini) struct draft d = {.store = NULL};
    if (!draft_init(&d, ox, a, PB__FOLDER_EVENT__KIND__CHILD) || node == 0) {
        return OK;
    }
    TRY(describe_node(&d, node));
    TRY(grants_of(&d, child, &d.event.grants_below, &d.event.n_grants_below));
    use_of_new(&d, ox, a);
    return draft_commit(&d, ox, a);
}

enum err folder_event_deleting(struct op_context *ox, struct op_account *a, uint32_t node)
{
    SCOPED(draft_fini) struct draft d = {.store = NULL};
    if (!draft_init(&d, ox, a, PB__FOLDER_EVENT__KIND__NAME)) {
        return OK;
    }
    TRY(describe_node(&d, node));
    d.folder.nonexistent = true;
    d.folder.special_use = SPECIAL_USE_NONE;
    return draft_commit(&d, ox, a);
}

enum err folder_event_renamed(struct op_context *ox, struct op_account *a, uint32_t node,
                              const struct name_path *old_name)
{
    SCOPED(draft_fini) struct draft d = {.store = NULL};
    SCOPED_BUF(old, NAME_BYTES_MAX + 1);
    if (!draft_init(&d, ox, a, PB__FOLDER_EVENT__KIND__RENAME)) {
        return OK;
    }
    for (size_t i = 0; i < old_name->n; i++) {
        TRY(buf_append_str(&old, i == 0 ? "" : "/"));
        TRY(buf_append_slice(&old, old_name->part[i]));
    }
    TRY(name_take(&d, buf_slice(&old), &d.event.old_name, &d.event.old_subscribed));
    TRY(describe_node(&d, node));
    use_of_new(&d, ox, a); /* the name may have changed it */
    if (d.folder.has_children) {
        TRY(describe_grants_below(&d));
    }
    return draft_commit(&d, ox, a);
}

enum err folder_event_subscription(struct op_context *ox, struct op_account *a, struct slice name)
{
    SCOPED(draft_fini) struct draft d = {.store = NULL};
    if (!draft_init(&d, ox, a, PB__FOLDER_EVENT__KIND__SUBSCRIPTION)) {
        return OK;
    }
    TRY(describe_name(&d, name));
    return draft_commit(&d, ox, a);
}

enum err folder_event_metadata(struct op_context *ox, struct op_account *a, uint32_t node, char **entries, size_t n)
{
    SCOPED(draft_fini) struct draft d = {.store = NULL};
    if (!draft_init(&d, ox, a, PB__FOLDER_EVENT__KIND__METADATA) || n == 0) {
        return OK;
    }
    if (node != 0) {
        TRY(describe_node(&d, node));
    }
    d.event.entries = entries;
    d.event.n_entries = n;
    return draft_commit(&d, ox, a);
}

enum err folder_event_rights(struct op_context *ox, struct op_account *a, uint32_t node, uint64_t grantee,
                             uint32_t old_rights)
{
    Pb__FolderGrant replaced = PB__FOLDER_GRANT__INIT;
    SCOPED(draft_fini) struct draft d = {.store = NULL};
    if (!draft_init(&d, ox, a, PB__FOLDER_EVENT__KIND__RIGHTS) || node == 0) {
        return OK;
    }
    replaced.grantee = grantee;
    replaced.rights = old_rights;
    d.event.replaced = &replaced;
    TRY(describe_node(&d, node));
    return draft_commit(&d, ox, a);
}

enum err folder_event_owners(struct op_context *ox, struct op_account *a)
{
    SCOPED(draft_fini) struct draft d = {.store = NULL};
    if (!draft_init(&d, ox, a, PB__FOLDER_EVENT__KIND__OWNERS)) {
        return OK;
    }
    return draft_commit(&d, ox, a);
}
