/* Writes and drops the pointers by which guests find owners.
 *
 * A right must never lack its pointer, although the two lie in different shards. So a pointer has the owner's
 * generation, which rises whenever a grantee is left without rights. The owner's shard gives a grantee its first right
 * only while the generation is that of the pointer, and a pointer is dropped only for a higher one. */
#include "frontend/backend/directory_read.h"
#include "frontend/backend/settings.h"
#include "frontend/backend/shares_internal.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define SCRATCH_BYTES (1024 * 1024)

uint64_t shares_grantee_id(const struct share_grantee *g)
{
    if (g->user == NULL) {
        return GRANTEE_ANYONE;
    }
    return g->user->id.v;
}

enum err shares_grantees_read(struct backend *b, const struct account_ref *owner, uint64_t grantee, struct arena *arena,
                              const Pb__ReadRightsResult **out)
{
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    const struct backend_request call = {.shard = owner->shard, .account = owner->id, .call = rpc_rights(&req, out)};
    SCOPED_REPLY(reply);
    req.account = owner->id.v;
    req.scope = PB__READ_RIGHTS__SCOPE__GRANTEES;
    req.grantee = grantee;
    return backend_call(b, &call, arena, &reply);
}

/* --- one pointer --- */

static enum err pointer_call(struct backend *b, const struct share_grantee *g, const struct account_ref *owner,
                             uint64_t generation, Pb__OpSharePointerSet *op)
{
    Pb__AccountPointer pointer = PB__ACCOUNT_POINTER__INIT;
    const Pb__OpSharePointerSetResult *result = NULL;
    struct backend_request call = {.call = rpc_share_pointer_set(op, &result)};
    SCOPED_ARENA(arena, SCRATCH_BYTES);
    SCOPED_REPLY(reply);
    pointer.account = owner->id.v;
    pointer.address = (char *)(uintptr_t)owner->name;
    pointer.generation = generation;
    op->owner = &pointer;
    if (g->user == NULL) {
        op->domain = (char *)(uintptr_t)g->domain;
    } else {
        op->account = g->user->id.v;
        call.account = g->user->id;
        call.shard = g->user->shard;
    }
    enum err e = backend_call(b, &call, &arena, &reply);
    op->owner = NULL;
    if (e == OK && result->first) {
        backend_pause(SETTINGS_KEEP_MS);
    }
    return e;
}

enum err shares_pointer_drop(struct backend *b, const struct share_grantee *g, const struct account_ref *owner,
                             uint64_t generation)
{
    Pb__OpSharePointerSet op = PB__OP_SHARE_POINTER_SET__INIT;
    op.remove = true;
    return pointer_call(b, g, owner, generation, &op);
}

/* --- making room --- */

/* Taking nothing from a grantee without rights raises the generation, and says so. */
static enum err generation_raise(struct backend *b, const struct account_ref *owner, uint64_t grantee,
                                 struct arena *arena, uint64_t *out)
{
    Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
    const Pb__OpRightsSetResult *result = NULL;
    const struct backend_request call = {
        .shard = owner->shard, .account = owner->id, .call = rpc_rights_set(&op, &result)};
    SCOPED_REPLY(reply);
    op.account = owner->id.v;
    op.mailbox = (char *)(uintptr_t) "INBOX";
    op.grantee = grantee;
    op.mode = PB__OP_RIGHTS_SET__MODE__REMOVE;
    TRY(backend_call(b, &call, arena, &reply));
    *out = result->generation;
    return OK;
}

static enum err pointer_sweep(struct backend *b, const struct share_grantee *g, const Pb__ReadLocateResult *found,
                              const Pb__AccountPointer *located)
{
    struct account_ref owner;
    const Pb__ReadRightsResult *rights;
    uint64_t generation;
    SCOPED_ARENA(arena, SCRATCH_BYTES);
    if (!shares_ref(located, &owner) || !shares_in_domain(found, owner.name, g->domain)) {
        return shares_pointer_drop(b, g, &owner, UINT64_MAX);
    }
    TRY(shares_grantees_read(b, &owner, shares_grantee_id(g), &arena, &rights));
    if (rights->n_grantees > 0) {
        return OK;
    }
    TRY(generation_raise(b, &owner, shares_grantee_id(g), &arena, &generation));
    return shares_pointer_drop(b, g, &owner, generation);
}

/* Drops the pointers to owners who are removed, are in another domain, or share nothing with the grantee. */
static enum err pointers_sweep(struct backend *b, const struct share_grantee *g, const struct account_ref *requester)
{
    struct pointer_list stored = {.n = 0};
    const Pb__ReadLocateResult *found;
    SCOPED_ARENA(arena, SCRATCH_BYTES);
    if (g->user != NULL) {
        TRY(shares_pointers_read(b, g->user, &arena, &stored));
    }
    TRY(shares_locate(b, requester, stored, g->user == NULL ? g->domain : "", &arena, &found));
    for (size_t i = 0; i < found->n_accounts + found->n_anyone; i++) {
        enum err e = pointer_sweep(b, g, found,
                                   i < found->n_accounts ? found->accounts[i] : found->anyone[i - found->n_accounts]);
        if (e != ERR_NOTFOUND) { /* an owner who is just being removed */
            TRY(e);
        }
    }
    return OK;
}

enum err shares_pointer_put(struct backend *b, const struct share_grantee *g, const struct account_ref *owner,
                            uint64_t generation)
{
    Pb__OpSharePointerSet op = PB__OP_SHARE_POINTER_SET__INIT;
    enum err e = pointer_call(b, g, owner, generation, &op);
    if (e != ERR_LIMIT) {
        return e;
    }
    TRY(pointers_sweep(b, g, owner));
    return pointer_call(b, g, owner, generation, &op);
}

static enum err pointer_room_check(struct backend *b, const struct account_ref *guest, struct account_id owner)
{
    struct pointer_list stored;
    SCOPED_ARENA(arena, SCRATCH_BYTES);
    TRY(shares_pointers_read(b, guest, &arena, &stored));
    for (size_t i = 0; i < stored.n; i++) {
        if (stored.list[i]->account == owner.v) {
            return OK;
        }
    }
    if (stored.n >= SHARE_POINTERS_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err shares_room_check(struct backend *b, const struct account_ref *guest, struct account_id owner)
{
    const struct share_grantee g = {guest, mail_address_domain(guest->name)};
    const enum err e = pointer_room_check(b, guest, owner);
    if (e != ERR_LIMIT) {
        return e;
    }
    TRY(pointers_sweep(b, &g, guest));
    return pointer_room_check(b, guest, owner);
}

enum err shares_announce(struct backend *b, const struct account_ref *owner, struct arena *arena)
{
    const struct share_grantee anyone = {.domain = mail_address_domain(owner->name)};
    const Pb__ReadRightsResult *rights;
    TRY(shares_grantees_read(b, owner, GRANTEE_ANYONE, arena, &rights));
    if (rights->n_grantees == 0) {
        return OK;
    }
    return shares_pointer_put(b, &anyone, owner, rights->generation);
}

/* --- for LIST --- */

/* It raises no generation, or a guest who lists all the time could keep a SETACL from ever succeeding. */
static enum err pointer_prune(struct backend *b, const struct share_grantee *g, struct pointer_list stored,
                              const struct account_ref *owner, struct arena *arena)
{
    const Pb__ReadRightsResult *rights;
    size_t at = 0;
    while (at < stored.n && stored.list[at]->account != owner->id.v) {
        at++;
    }
    if (at == stored.n) {
        return OK;
    }
    TRY(shares_grantees_read(b, owner, shares_grantee_id(g), arena, &rights));
    if (rights->n_grantees > 0 || rights->generation <= stored.list[at]->generation) {
        return OK;
    }
    return shares_pointer_drop(b, g, owner, rights->generation);
}

static enum err pointers_prune(struct backend *b, const struct account_ref *owner, struct arena *arena)
{
    struct share_grantee g = {.user = owner->actor, .domain = mail_address_domain(owner->actor->name)};
    struct pointer_list own;
    const Pb__Setting *setting;
    TRY(shares_pointers_read(b, g.user, arena, &own));
    TRY(pointer_prune(b, &g, own, owner, arena));
    TRY(settings_get(b, PB__SETTING_KIND__SETTING_ANYONE_OWNERS, g.domain, arena, &setting));
    if (setting == NULL || setting->anyone_owners == NULL) {
        return OK;
    }
    g.user = NULL;
    return pointer_prune(b, &g, (struct pointer_list){setting->anyone_owners->owners, setting->anyone_owners->n_owners},
                         owner, arena);
}

void shares_prune(struct backend *b, const struct account_ref *owner, struct arena *arena)
{
    if (owner->actor != NULL && !directory_is_down(b)) {
        (void)!pointers_prune(b, owner, arena); /* the next LIST tries again */
    }
}
