/* Changes and reads an owner's rights. */
#include <stdlib.h>

#include "frontend/backend/shares_internal.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define GRANT_TRIES 20
#define SCRATCH_BYTES (2 * 1024 * 1024)

static enum err rights_read(struct backend *b, struct account_ref *owner, Pb__ReadRights *req, struct arena *arena,
                            const Pb__ReadRightsResult **out)
{
    SCOPED_REPLY(reply);
    req->account = owner->id.v;
    return backend_account_call(b, owner, rpc_rights(req, out), slice_make(NULL, 0), arena, &reply);
}

/* Today's addresses of the grantees, in their order. NULL for one whose rights do not count. */
static enum err identifiers_find(struct backend *b, const struct account_ref *owner, const Pb__ReadRightsResult *rights,
                                 struct arena *arena, const char ***out)
{
    const Pb__ReadLocateResult *found;
    const char **names = arena_calloc(arena, rights->n_grantees + 1, sizeof(*names));
    struct pointer_list users = {rights->grantees, rights->n_grantees};
    TRY_ALLOC(names);
    *out = names;
    if (users.n > 0 && users.list[users.n - 1]->account == GRANTEE_ANYONE) {
        names[--users.n] = GRANTEE_ANYONE_NAME;
    }
    if (users.n == 0) {
        return OK;
    }
    TRY(shares_locate(b, owner, users, "", arena, &found));
    for (size_t i = 0; i < users.n; i++) {
        const Pb__AccountPointer *user = found->accounts[i];
        if (user->shard != 0 && shares_in_domain(found, user->address, mail_address_domain(owner->name))) {
            names[i] = user->address;
        }
    }
    return OK;
}

/* --- a change --- */

struct changing {
    struct backend *backend;
    struct account_ref *owner;
    const struct share_change *change;
    struct account_ref user;
    bool eligible; /* the user can be given rights */
    struct share_grantee grantee;
    uint64_t generation; /* the owner's */
};

/* For one folder this also checks that it exists and that the actor may change it, before any pointer is written. */
static enum err generation_read(struct changing *c)
{
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    const Pb__ReadRightsResult *rights;
    SCOPED_ARENA(arena, SCRATCH_BYTES);
    req.scope = c->change->subtree ? PB__READ_RIGHTS__SCOPE__GRANTEES : PB__READ_RIGHTS__SCOPE__MAILBOX;
    req.mailbox = (char *)(uintptr_t)c->change->folder;
    req.grantee = GRANTEE_ANYONE;
    TRY(rights_read(c->backend, c->owner, &req, &arena, &rights));
    c->generation = rights->generation;
    return OK;
}

/* ERR_NOPARENT, ERR_EXISTS. */
static enum err grantee_find(struct changing *c, struct arena *arena)
{
    const char *address = c->change->identifier;
    c->grantee = (struct share_grantee){.domain = mail_address_domain(c->owner->name)};
    if (slice_ieq_str(slice_str(address), GRANTEE_ANYONE_NAME)) {
        return OK;
    }
    if (!mail_address_has_at(slice_str(address))) {
        address = arena_printf(arena, "%s@%s", address, c->grantee.domain);
    }
    TRY_ALLOC(address);
    enum err e = shares_grantee_find(c->backend, c->owner, slice_str(address), arena, &c->user, &c->eligible);
    if (e == ERR_NOTFOUND) {
        return ERR_NOPARENT;
    }
    TRY(e);
    c->grantee.user = &c->user;
    if (c->user.id.v == c->owner->id.v) {
        return ERR_EXISTS;
    }
    return OK;
}

static enum err rights_write(struct changing *c)
{
    Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
    SCOPED_ARENA(arena, SCRATCH_BYTES);
    const Pb__OpRightsSetResult *result = NULL;
    SCOPED_REPLY(reply);
    op.account = c->owner->id.v;
    op.mailbox = (char *)(uintptr_t)c->change->folder;
    op.subtree = c->change->subtree;
    op.grantee = shares_grantee_id(&c->grantee);
    op.mode = c->change->mode;
    op.rights = c->change->rights;
    op.generation = c->generation;
    /* A session outlasts its user's rename by seconds, and its `anyone` must not come to mean another domain. */
    op.address = c->grantee.user != NULL ? c->user.name : c->owner->name;
    TRY(backend_account_call(c->backend, c->owner, rpc_rights_set(&op, &result), slice_make(NULL, 0), &arena, &reply));
    const uint64_t generation = result->generation;
    if (generation != 0 && (c->grantee.user == NULL || c->user.shard.v != 0)) {
        (void)!shares_pointer_drop(c->backend, &c->grantee, c->owner, generation); /* or else shares_prune does */
    }
    return OK;
}

/* Until a rename is finished, some of the users who are `anyone` look for pointers in the other domain. */
static enum err pointers_put(struct changing *c)
{
    const Pb__ReadLocateResult *found;
    SCOPED_ARENA(arena, SCRATCH_BYTES);
    TRY(shares_pointer_put(c->backend, &c->grantee, c->owner, c->generation));
    if (c->grantee.user != NULL) {
        return OK;
    }
    TRY(shares_locate(c->backend, c->owner, (struct pointer_list){.n = 0}, "", &arena, &found));
    for (size_t i = 0; found->whole && i < found->n_domains; i++) {
        const struct share_grantee there = {.domain = found->domains[i]};
        if (strcmp(there.domain, c->grantee.domain) != 0) {
            TRY(shares_pointer_put(c->backend, &there, c->owner, c->generation));
        }
    }
    return OK;
}

static enum err grant(struct changing *c)
{
    for (unsigned tries = 0; tries < GRANT_TRIES; tries++) {
        enum err e = pointers_put(c);
        if (e == ERR_NOTFOUND) {
            return ERR_NOPARENT;
        }
        TRY(e);
        e = rights_write(c);
        if (e != ERR_STALE) {
            return e;
        }
        TRY(generation_read(c));
    }
    return ERR_UNAVAILABLE;
}

/* Users who are removed keep their rights for `user restore`, until the room is needed. ERR_LIMIT: there are none. */
static enum err grantees_sweep(const struct changing *c, struct arena *arena)
{
    const struct share_change all = {.folder = "", .subtree = true};
    struct account_ref owner = *c->owner;
    struct changing gone = {.backend = c->backend, .owner = &owner, .change = &all};
    const Pb__ReadRightsResult *rights;
    const char **names;
    enum err e = ERR_LIMIT;
    owner.actor = NULL;
    gone.grantee.user = &gone.user;
    TRY(shares_grantees_read(c->backend, &owner, 0, arena, &rights));
    TRY(identifiers_find(c->backend, &owner, rights, arena, &names));
    for (size_t i = 0; i < rights->n_grantees; i++) {
        if (names[i] == NULL) {
            gone.user.id.v = rights->grantees[i]->account;
            TRY(rights_write(&gone));
            e = OK;
        }
    }
    return e;
}

enum err shares_set(struct backend *b, struct account_ref *owner, const struct share_change *change,
                    struct arena *arena)
{
    struct changing c = {.backend = b, .owner = owner, .change = change};
    const bool gives = change->rights != 0 && change->mode != PB__OP_RIGHTS_SET__MODE__REMOVE;
    TRY(generation_read(&c));
    enum err e = grantee_find(&c, arena);
    if (e == ERR_NOPARENT && !gives) {
        return OK;
    }
    TRY(e);
    if (!gives) {
        return rights_write(&c);
    }
    if (c.grantee.user != NULL && !c.eligible) {
        return ERR_NOPARENT;
    }
    e = grant(&c);
    if (e != ERR_LIMIT || c.grantee.user == NULL) {
        return e;
    }
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    TRY(grantees_sweep(&c, &scratch));
    return grant(&c);
}

/* --- the list --- */

struct listing {
    const Pb__ReadRightsResult *grantees;
    const char **identifiers; /* one for each of them */
    struct buf rows;          /* of struct share_right */
};

static void listing_fini(struct listing *l)
{
    buf_fini(&l->rows);
}

/* Both lists ascend. A grantee who has come since the grantees were read is left out. */
static enum err listing_add(struct listing *l, const Pb__FolderRights *folder)
{
    size_t at = 0;
    for (size_t i = 0; i < folder->n_grantees && i < folder->n_rights; i++) {
        while (at < l->grantees->n_grantees && l->grantees->grantees[at]->account < folder->grantees[i]) {
            at++;
        }
        if (at < l->grantees->n_grantees && l->grantees->grantees[at]->account == folder->grantees[i] &&
            l->identifiers[at] != NULL) {
            const struct share_right row = {folder->name, l->identifiers[at], folder->rights[i]};
            TRY(buf_append(&l->rows, &row, sizeof(row)));
        }
    }
    return OK;
}

static enum err listing_add_page(struct listing *l, const Pb__ReadRightsResult *page)
{
    for (size_t i = 0; i < page->n_folders; i++) {
        TRY(listing_add(l, page->folders[i]));
    }
    return OK;
}

static enum err listing_add_all(struct backend *b, struct account_ref *owner, struct arena *arena, struct listing *l)
{
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    req.scope = PB__READ_RIGHTS__SCOPE__ALL;
    for (;;) {
        const Pb__ReadRightsResult *page;
        TRY(rights_read(b, owner, &req, arena, &page));
        TRY(listing_add_page(l, page));
        if (page->next_node <= req.from_node) {
            return OK;
        }
        req.from_node = page->next_node;
    }
}

static int by_folder_and_identifier(const void *a, const void *b)
{
    const struct share_right *x = a;
    const struct share_right *y = b;
    const int order = strcmp(x->folder, y->folder);
    if (order != 0) {
        return order;
    }
    return strcmp(x->identifier, y->identifier);
}

enum err shares_get(struct backend *b, struct account_ref *owner, const char *folder, struct arena *arena,
                    struct share_right **out, size_t *out_n)
{
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    SCOPED(listing_fini) struct listing l = {.grantees = NULL};
    buf_init(&l.rows, 2 * RIGHTS_ROWS_MAX * sizeof(struct share_right));
    if (folder == NULL) {
        req.scope = PB__READ_RIGHTS__SCOPE__GRANTEES;
    } else {
        req.mailbox = (char *)(uintptr_t)folder;
    }
    TRY(rights_read(b, owner, &req, arena, &l.grantees));
    TRY(identifiers_find(b, owner, l.grantees, arena, &l.identifiers));
    TRY(folder == NULL ? listing_add_all(b, owner, arena, &l) : listing_add_page(&l, l.grantees));
    struct share_right *rows = arena_alloc(arena, l.rows.len + 1);
    TRY_ALLOC(rows);
    *out = rows;
    *out_n = l.rows.len / sizeof(*rows);
    if (*out_n > 0) {
        memcpy(rows, buf_slice(&l.rows).p, l.rows.len);
        qsort(rows, *out_n, sizeof(*rows), by_folder_and_identifier);
    }
    return OK;
}
