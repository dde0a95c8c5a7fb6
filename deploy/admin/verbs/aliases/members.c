#include "deploy/admin/verbs/aliases/members.h"

#include "deploy/admin/verbs/access/access.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define BATCH_ADDRESSES 1000
#define BATCH_BYTES (128 * 1024)
#define SCRATCH_BYTES (64 * 1024)

bool verb_member_is_visible(struct verb *v, const char *address, const Pb__Member *member)
{
    const struct verb_principal *who = verb_principal(v);
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    if (who->role == ROLE_TENANT) {
        return member->tenant != 0 && member->tenant == who->tenant_id;
    }
    if (who->role != ROLE_DOMAIN) {
        return !verb_is_scoped(v);
    }
    const char *at_domain = address + mail_address_split_str(address).local.n;
    const char *at_scope = arena_printf(&scratch, "@%s", who->scope);
    return at_scope != NULL && mail_address_same(&scratch, slice_str(at_domain), slice_str(at_scope));
}

/* Looks up some addresses from *io_done on, and advances *io_done. */
static enum err members_batch_read(struct verb *v, const struct verb_targets *addresses, struct arena *arena,
                                   const Pb__Member **members, size_t *io_done)
{
    static const Pb__Member remote = PB__MEMBER__INIT;
    Pb__ReadMembers req = PB__READ_MEMBERS__INIT;
    const Pb__ReadMembersResult *r = NULL;
    size_t bytes = 0;
    req.addresses = addresses->list + *io_done;
    while (*io_done + req.n_addresses < addresses->n && req.n_addresses < BATCH_ADDRESSES && bytes < BATCH_BYTES) {
        bytes += strlen(req.addresses[req.n_addresses++]);
    }
    TRY(verb_exchange(v, &(struct verb_exchange){.call = rpc_members(&req, &r), .arena = arena}));
    if (r->n_members == 0 || r->n_members > req.n_addresses) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < r->n_members; i++) {
        const Pb__Member *m = r->members[i];
        const bool same_tenant = m->tenant != 0 && m->tenant == verb_principal(v)->tenant_id;
        members[(*io_done)++] = same_tenant || verb_member_is_visible(v, req.addresses[i], m) ? m : &remote;
    }
    return OK;
}

enum err verb_members_read(struct verb *v, const struct verb_targets *addresses, struct arena *arena,
                           const Pb__Member ***out)
{
    const Pb__Member **members = arena_calloc(arena, addresses->n, sizeof(Pb__Member *));
    TRY_ALLOC(members);
    for (size_t done = 0; done < addresses->n;) {
        TRY(members_batch_read(v, addresses, arena, members, &done));
    }
    *out = members;
    return OK;
}
