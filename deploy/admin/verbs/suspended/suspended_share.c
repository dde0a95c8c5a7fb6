/* The suspended rights of one guest. */
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/aliases/colleague.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/suspended/suspended_kind.h"

/* --- suspending --- */

/* The rights on all folders of an account. */
struct granted {
    struct suspended_owner owner;
    struct buf rows; /* Pointers to Pb__FolderRights. */
};

static void granted_fini(struct granted *g)
{
    buf_fini(&g->rows);
}

static enum err granted_read(struct verb *v, struct granted *g)
{
    const struct account_ref *user = &g->owner.account;
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    req.account = user->id.v;
    req.scope = PB__READ_RIGHTS__SCOPE__ALL;
    TRY(verb_folder_ids_read(v, user, &g->owner.folders));
    for (;;) {
        const Pb__ReadRightsResult *page;
        TRY(verb_call(v, user->shard, user->id, rpc_rights(&req, &page)));
        TRY(buf_append(&g->rows, page->folders, page->n_folders * sizeof(Pb__FolderRights *)));
        if (page->next_node <= req.from_node) {
            return OK;
        }
        req.from_node = page->next_node;
    }
}

static uint32_t folder_rights_of(const Pb__FolderRights *folder, uint64_t guest)
{
    for (size_t i = 0; i < folder->n_grantees && i < folder->n_rights; i++) {
        if (folder->grantees[i] == guest) {
            return folder->rights[i];
        }
    }
    return 0;
}

static enum err share_item_fill(struct verb *v, const struct granted *g, Pb__SuspendedItem *io)
{
    const Pb__FolderRights *const *rows = (const void *)buf_slice(&g->rows).p;
    const size_t n = g->rows.len / sizeof(Pb__FolderRights *);
    io->folders = arena_calloc(&v->arena, n + 1, sizeof(*io->folders));
    io->rights = arena_calloc(&v->arena, n + 1, sizeof(*io->rights));
    TRY_ALLOC(io->folders);
    TRY_ALLOC(io->rights);
    for (size_t i = 0; i < n; i++) {
        const uint32_t rights = folder_rights_of(rows[i], io->guest->account);
        uint64_t id = 0;
        if (rights != 0) {
            id = verb_folder_id_of(&g->owner.folders, rows[i]->name);
        }
        if (rows[i]->name[0] == '\0') {
            io->root_rights = rights;
        } else if (id != 0) {
            io->folders[io->n_folders++] = id;
            io->rights[io->n_rights++] = rights;
        }
    }
    io->all_folders = io->n_folders == g->owner.folders.n;
    for (size_t i = 0; i < io->n_rights; i++) {
        io->all_folders = io->all_folders && io->rights[i] == io->root_rights;
    }
    if (io->all_folders) {
        io->n_folders = 0;
        io->n_rights = 0;
    }
    return OK;
}

/* A user is named by id, because the address may be free or another user's by now. The guest's next listing of folders
 * drops the pointer to this owner. */
static enum err guest_rights_remove(struct verb *v, struct account_ref *owner, const Pb__AccountPointer *guest)
{
    Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
    if (guest->account == GRANTEE_ANYONE) {
        return verb_share_set(v, owner,
                              &(struct share_change){.folder = "", .subtree = true, .identifier = GRANTEE_ANYONE_NAME});
    }
    op.account = owner->id.v;
    op.subtree = true;
    op.grantee = guest->account;
    verb_audit(v, owner->name, "", arena_printf(&v->arena, "grantee=%s rights= subtree=", guest->address));
    return verb_call(v, owner->shard, owner->id, rpc_rights_set(&op, NULL));
}

enum err verb_shares_suspend(struct verb *v, const struct account_ref *user, Pb__SuspendedItem__Reason reason,
                             bool is_team, size_t *io_count)
{
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    const Pb__ReadRightsResult *guests;
    VERB_OWN_ARENA(v);
    SCOPED(granted_fini) struct granted g = {.owner.account = *user};
    buf_init(&g.rows, v->arena.limit_bytes);
    req.account = user->id.v;
    req.scope = PB__READ_RIGHTS__SCOPE__GRANTEES;
    TRY(verb_call(v, user->shard, user->id, rpc_rights(&req, &guests)));
    if (guests->n_grantees > 0) {
        TRY(granted_read(v, &g));
    }
    /* `anyone` has the highest id, and must go first. A user who loses the own rights gets those of `anyone`. */
    for (size_t i = guests->n_grantees; i-- > 0;) {
        Pb__SuspendedItem item = PB__SUSPENDED_ITEM__INIT;
        item.kind = PB__SUSPENDED_ITEM__KIND__SHARE;
        item.guest = guests->grantees[i];
        TRY(share_item_fill(v, &g, &item));
        if (is_team && item.root_rights != 0 && item.guest->account != GRANTEE_ANYONE) {
            continue;
        }
        ++*io_count;
        TRY(suspended_record(v, user, reason, &item));
        TRY(guest_rights_remove(v, &g.owner.account, item.guest));
    }
    return OK;
}

/* --- showing and resuming --- */

static enum err share_item_describe(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item,
                                    struct suspended_view *io)
{
    bool seen = true;
    if (item->guest == NULL || item->n_rights != item->n_folders) {
        return ERR_HERE(ERR_CORRUPT);
    }
    io->name = GRANTEE_ANYONE_NAME;
    if (item->guest->account != GRANTEE_ANYONE) {
        TRY(verb_account_locate(v, item->guest, &io->name));
    }
    if (item->guest->account != GRANTEE_ANYONE && io->name != NULL) {
        TRY(verb_in_view(v, io->name, &seen));
    }
    TRY(suspended_folder_names(v, owner, item, item->all_folders, &io->folders));
    io->rights = item->root_rights;
    for (size_t i = 0; i < item->n_rights; i++) {
        io->rights |= item->rights[i];
    }
    io->obsolete = io->name == NULL || !seen || (io->folders.n == 0 && item->root_rights == 0);
    return OK;
}

static uint32_t share_item_rights(const Pb__SuspendedItem *item, uint64_t folder)
{
    for (size_t i = 0; i < item->n_folders; i++) {
        if (item->folders[i] == folder) {
            return item->rights[i];
        }
    }
    if (item->all_folders) {
        return item->root_rights;
    }
    return 0;
}

/* The rights for new folders can be set only together with those of all folders, so the exceptions follow. */
static enum err share_item_resume(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item,
                                  const struct suspended_view *view)
{
    struct share_change change = {.folder = "", .subtree = true, .identifier = view->name, .rights = item->root_rights};
    if (change.rights != 0) {
        TRY(verb_share_set(v, &owner->account, &change));
    }
    change.subtree = false;
    for (size_t i = 0; i < owner->folders.n; i++) {
        VERB_OWN_ARENA(v);
        change.folder = owner->folders.list[i].name;
        change.rights = share_item_rights(item, owner->folders.list[i].id);
        if (change.rights != item->root_rights) {
            TRY(verb_share_set(v, &owner->account, &change));
        }
    }
    return OK;
}

const struct suspended_kind suspended_share_kind = {"share", share_item_describe, share_item_resume};
