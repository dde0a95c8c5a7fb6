#include "storage/apply/account/folder_op.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/account/folder_event.h"
#include "storage/apply/account/folder_use.h"
#include "storage/apply/account/lazy_expunge.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/mailbox/imported.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/rights.h"
#include "storage/mailbox/subscription.h"

/* A value of the store holds 4,080 bytes. A longer name loses its last components. */
#define KEEP_AS_BYTES_MAX 4000

/* Never reused, also across DELETE and CREATE: RFC 3501, 2.3.1.1. */
enum err folder_next_uidvalidity(const struct op_context *ox, struct op_account *a, uint32_t *out)
{
    uint64_t now_s = ox->head.entry_ms / 1000;
    uint64_t next = (uint64_t)a->row.uidvalidity + 1;
    if (now_s > next && now_s < UINT32_MAX) {
        next = now_s;
    }
    for (bool taken = true; taken && next >= IMPORTED_UIDVALIDITY_HIGH && next < UINT32_MAX; next += taken) {
        TRY(imported_has(&ox->store, a->id, (uint32_t)next, &taken));
    }
    a->row.uidvalidity = (uint32_t)next;
    *out = a->row.uidvalidity;
    return OK;
}

/* The limit leaves the account enough values for new folders. */
static uint32_t floor_in_effect(const struct op_context *ox, uint32_t floor)
{
    if (ox->head.level < LEVEL_UIDVALIDITY_FLOOR) {
        return 0;
    }
    return u32_min(floor, IMPORTED_UIDVALIDITY_HIGH);
}

void folder_floor_set(const struct op_context *ox, struct op_account *a, uint32_t floor)
{
    a->row.uidvalidity = u32_max(a->row.uidvalidity, floor_in_effect(ox, floor));
}

static enum err mailbox_renew_below(struct op_context *ox, struct op_account *a, uint32_t mailbox, uint32_t floor)
{
    struct mailbox_row row;
    struct op_mailbox *m;
    TRY(store_required(mailbox_get_live(&ox->store, a->id, mailbox, &row)));
    if (row.uidvalidity > floor) {
        return OK;
    }
    TRY(op_mailbox_add(ox, a, mailbox, &row, &m));
    m->row.modseq = a->modseq;
    m->dirty = true;
    return folder_next_uidvalidity(ox, a, &m->row.uidvalidity);
}

enum err folder_floor_renew(struct op_context *ox, struct op_account *a, uint32_t floor)
{
    struct tree_item item;
    bool remote;
    enum err e;
    SCOPED(tree_scan_close) struct tree_scan all = {.store = NULL};
    floor = floor_in_effect(ox, floor);
    if (floor == 0) {
        return OK;
    }
    folder_floor_set(ox, a, floor);
    TRY(remote_is_remote(&ox->store, a->id, &remote));
    if (remote) { /* Its folders must keep the source's values. */
        return OK;
    }
    (void)op_modseq(ox, a);
    tree_scan_open(&all, &ox->store, a->id, 0);
    while ((e = tree_scan_next(&all, &item)) == OK) {
        if (item.entry.mailbox != 0) {
            TRY(mailbox_renew_below(ox, a, item.entry.mailbox, floor));
        }
    }
    return store_optional(e);
}

enum err folder_room(const struct op_context *ox, const struct op_account *a, size_t n)
{
    uint32_t most = ox->head.level >= LEVEL_FOLDERS ? TREE_NODES_MAX : TREE_NODES_FIRST_MAX;
    /* Ids are given out once; an account that has used up 2^32 of them, or of UIDVALIDITY, is refused rather than
     * wrapped. */
    if (a->row.next_mailbox > UINT32_MAX - 2 * most || a->row.uidvalidity > UINT32_MAX - 2 * most) {
        return ERR_LIMIT;
    }
    if (a->row.nodes > most || n > most - a->row.nodes) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err folder_nearest(struct op_context *ox, const struct op_account *a, const struct name_path *path, size_t depth,
                        uint32_t *out_node)
{
    struct tree_entry at = {.node = 0};
    *out_node = 0;
    for (size_t i = 0; i < depth && i < path->n - 1; i++) {
        TRY(store_required(tree_child(&ox->store, a->id, at.node, path->part[i], &at)));
        *out_node = at.mailbox != 0 ? at.node : *out_node;
    }
    return OK;
}

enum err folder_may_make(struct op_context *ox, const struct op_account *a, uint32_t nearest, size_t n, size_t *io_rows)
{
    uint32_t rights;
    TRY(guest_rights(&ox->store, ox->guest, nearest, &rights));
    if ((rights & RIGHT_CREATE) == 0) {
        return ERR_PERM;
    }
    return rights_copy_check((struct rights_place){&ox->store, a->id, nearest}, n, ox->arena, io_rows);
}

/* The node of INBOX keeps its rights when RENAME gives it a fresh mailbox. */
static bool name_is_inbox_at(uint32_t parent, struct slice name)
{
    return parent == 0 && slice_eq_str(name, "INBOX");
}

struct new_folder {
    uint32_t parent;
    uint32_t nearest; /* whose rights it copies */
    struct slice name;
    uint32_t node; /* 0: it is made too */
    uint32_t special_use;
    bool is_private;
    bool is_imported;
};

static enum err folder_add(struct op_context *ox, struct op_account *a, struct new_folder f, struct op_mailbox **out)
{
    struct mailbox_row row;
    struct u128 objectid = op_new_id(ox);
    uint64_t modseq = op_modseq(ox, a);
    uint32_t id = a->row.next_mailbox++;
    memset(&row, 0, sizeof(row));
    if (f.node == 0) {
        f.node = id;
        a->row.nodes++;
    }
    row.version = ROW_VERSION;
    row.state = MAILBOX_LIVE;
    row.node = f.node;
    row.special_use = f.special_use;
    memcpy(row.objectid, objectid.b, sizeof(row.objectid));
    TRY(folder_next_uidvalidity(ox, a, &row.uidvalidity));
    row.uidnext = 1;
    row.recent_uid = 1;
    row.modseq = modseq;
    row.created_modseq = modseq;
    row.expunge_floor = modseq;
    row.summarized = ox->head.level >= LEVEL_SUMMARIES ? SUMMARY_WHOLE : 0;
    struct tree_entry entry = {.node = f.node, .mailbox = id};
    TRY(tree_put(&ox->store, a->id, f.parent, f.name, entry));
    if (ox->head.level >= LEVEL_SHARES && !f.is_private && !name_is_inbox_at(f.parent, f.name)) {
        TRY(rights_copy_all((struct rights_place){&ox->store, a->id, f.nearest}, f.node, ox->arena));
    }
    TRY(op_mailbox_add(ox, a, id, &row, out));
    (*out)->dirty = true;
    /* Nobody watches an account while it is made, and a fresh INBOX is no event (RFC 5465, 5.4). */
    if (modseq == 1 || name_is_inbox_at(f.parent, f.name)) {
        return OK;
    }
    if (f.special_use == SPECIAL_USE_NONE && !f.is_imported) {
        TRY(folder_use_by_name(ox, *out));
    }
    TRY(folder_event_made(ox, a, f.node));
    return folder_event_child(ox, a, f.parent, f.node);
}

enum err folder_make(struct op_context *ox, struct op_account *a, uint32_t parent, struct slice name, uint32_t node,
                     uint32_t special_use, struct op_mailbox **out)
{
    const struct new_folder f = {
        .parent = parent, .nearest = parent, .name = name, .node = node, .special_use = special_use};
    return folder_add(ox, a, f, out);
}

/* Leaves in *io the parent of the path's last component. */
static enum err parents_add(struct op_context *ox, struct op_account *a, const struct name_path *path, size_t depth,
                            struct new_folder *io)
{
    for (size_t i = depth; i < path->n - 1; i++) {
        struct op_mailbox *m;
        io->name = path->part[i];
        TRY(folder_add(ox, a, *io, &m));
        io->parent = m->row.node;
    }
    return OK;
}

enum err folder_make_parents(struct op_context *ox, struct op_account *a, const struct name_path *path, size_t depth,
                             uint32_t *io_parent)
{
    struct new_folder f = {.parent = *io_parent};
    TRY(folder_nearest(ox, a, path, depth, &f.nearest));
    TRY(parents_add(ox, a, path, depth, &f));
    *io_parent = f.parent;
    return OK;
}

enum err folder_place_find(struct op_context *ox, const struct op_account *a, struct folder_place *place)
{
    place->is_private = false;
    place->is_imported = false;
    return tree_descend(&ox->store, a->id, &place->path, &place->depth, &place->at, &place->parent);
}

bool folder_place_has_mailbox(const struct folder_place *place)
{
    return place->depth == place->path.n && place->at.mailbox != 0;
}

enum err folder_make_at(struct op_context *ox, struct op_account *a, const struct folder_place *place,
                        uint32_t special_use, struct op_mailbox **out)
{
    struct new_folder f = {
        .parent = place->at.node, .is_private = place->is_private, .is_imported = place->is_imported};
    TRY(folder_nearest(ox, a, &place->path, place->depth, &f.nearest));
    if (place->depth == place->path.n) {
        f.node = place->at.node;
        f.parent = place->parent;
    }
    TRY(parents_add(ox, a, &place->path, place->depth, &f));
    f.name = place->path.part[place->path.n - 1];
    f.special_use = special_use;
    return folder_add(ox, a, f, out);
}

static enum err subscribe_if_room(struct op_context *ox, struct op_account *a, struct slice name)
{
    enum err e = subscription_check(&ox->store, a->id, name);
    if (e == ERR_LIMIT || a->row.subscriptions >= SUBSCRIPTIONS_MAX) {
        return OK;
    }
    TRY(e);
    return subscription_add(&ox->store, a->id, &a->row, name, ox->head.level);
}

static enum err subscribed_make(struct op_context *ox, struct op_account *a, struct slice name, uint32_t special_use,
                                bool is_private, struct op_mailbox **out)
{
    struct folder_place place;
    TRY(op_name_spell(ox, a, name, &name));
    TRY(name_canonical(ox->arena, name, &name));
    TRY(name_split(name, &place.path));
    TRY(folder_place_find(ox, a, &place));
    place.is_private = is_private;
    const uint32_t subscriptions = a->row.subscriptions;
    TRY(subscribe_if_room(ox, a, name)); /* first: the new folder's event has to show it (RFC 5465, 5.4) */
    if (!folder_place_has_mailbox(&place)) {
        TRY(folder_make_at(ox, a, &place, special_use, out));
    } else {
        TRY(store_required(op_mailbox(ox, a, place.at.mailbox, out)));
    }
    if (special_use != SPECIAL_USE_NONE) {
        (*out)->row.special_use = special_use;
    }
    if (a->row.subscriptions == subscriptions) {
        return OK;
    }
    return folder_event_subscription(ox, a, name);
}

enum err folder_make_subscribed(struct op_context *ox, struct op_account *a, struct slice name, uint32_t special_use,
                                struct op_mailbox **out)
{
    return subscribed_make(ox, a, name, special_use, false, out);
}

enum err folder_make_private(struct op_context *ox, struct op_account *a, struct slice name, struct op_mailbox **out)
{
    return subscribed_make(ox, a, name, SPECIAL_USE_NONE, true, out);
}

static enum err name_to_keep(struct op_context *ox, struct slice name, struct slice *out)
{
    struct slice full;
    TRY(name_canonical(ox->arena, name, &full));
    while (full.n > KEEP_AS_BYTES_MAX) {
        full.n--;
        while (full.p[full.n] != '/') {
            full.n--;
        }
    }
    *out = full;
    return OK;
}

enum err folder_hide(struct op_context *ox, struct op_mailbox *m, struct slice name)
{
    struct op_account *a = m->account;
    struct purge_queued q = {.entry_ms = ox->head.entry_ms};
    Pb__Remote *remote = NULL;
    if (m->row.imported != 0) {
        TRY(remote_get(&ox->store, a->id, ox->head.entry_ms, ox->arena, &remote));
    }
    if (remote != NULL && remote->remote) {
        TRY(imported_del(&ox->store, a->id, (struct imported_id){m->row.uidvalidity, m->id}));
    }
    if (ox->head.keep && !remote_has_copy(remote, &m->row)) {
        TRY(name_to_keep(ox, name, &q.keep_as));
    }
    if (q.keep_as.n > 0 && m->row.messages > 0) {
        TRY(lazy_expunge_record_size(ox, a));
    }
    m->row.state = MAILBOX_DELETED;
    m->row.node = 0;
    m->row.modseq = op_modseq(ox, a);
    m->dirty = true;
    a->row.used_messages -= m->row.messages;
    a->row.used_bytes -= m->row.size_bytes;
    return purge_queue_put(&ox->store, a->id, m->id, &q);
}
