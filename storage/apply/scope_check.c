#include "storage/apply/scope_check.h"

#include "proto/base/minmax.h"
#include "storage/directory/tenants.h"

#define CHECK_FIELD 2044 /* ScopeChecked.check */

bool scope_check_admits(const Pb__ScopeCheck *check, uint64_t tenant, uint64_t generation)
{
    return generation <= check->serial || (tenant != 0 && tenant == check->tenant);
}

enum err scope_check_take(struct op_context *ox, struct slice *io_op, Pb__ScopeCheck **out)
{
    ProtobufCMessage *message;
    struct slice packed;
    if (ox->head.level < LEVEL_TENANTS || !pb_front_split(io_op, CHECK_FIELD, &packed)) {
        *out = NULL;
        return OK;
    }
    TRY(pb_unpack(&pb__scope_check__descriptor, packed, ox->arena, &message));
    Pb__ScopeCheck *check = (Pb__ScopeCheck *)(void *)message;
    for (size_t i = 0; i < check->n_domains; i++) {
        if (strlen(check->domains[i]) > DIR_DOMAIN_BYTES_MAX) {
            return ERR_INVAL;
        }
    }
    *out = check;
    return OK;
}

/* --- revocations --- */

static void revocation_key(struct key *k, const struct store *s, uint64_t tenant)
{
    key_shard(k, s, SHARD_REVOCATIONS);
    key_u64(k, tenant);
}

/* 0: none stands. */
static enum err revocation_serial(const struct op_context *ox, uint64_t tenant, uint64_t *out)
{
    struct scope_revocation revocation = {.serial = 0};
    struct key k;
    revocation_key(&k, &ox->store, tenant);
    TRY(store_optional(store_get_row(&ox->store, &k, &revocation, sizeof(revocation))));
    *out = 0;
    if (ox->head.entry_ms < revocation.entry_ms + SCOPE_REVOCATION_MS) {
        *out = revocation.serial;
    }
    return OK;
}

enum err scope_revocation_put(const struct op_context *ox, uint64_t tenant, uint64_t serial)
{
    uint64_t before;
    struct key k;
    TRY(revocation_serial(ox, tenant, &before));
    const struct scope_revocation revocation = {u64_max(serial, before), ox->head.entry_ms};
    revocation_key(&k, &ox->store, tenant);
    return store_put_row(&ox->store, &k, &revocation, sizeof(revocation));
}

/* --- a write --- */

/* A domain that is gone is nobody's, so a verb may go on after it has removed one. */
static enum err domains_verify(const struct store *s, const Pb__ScopeCheck *check)
{
    for (size_t i = 0; i < check->n_domains; i++) {
        struct dir_domain domain = {.generation = 0};
        TRY(store_optional(dir_domain_get(s, slice_str(check->domains[i]), &domain)));
        if (!scope_check_admits(check, domain.tenant, domain.generation)) {
            return ERR_EXPIRED;
        }
    }
    return OK;
}

enum err scope_check_verify(const struct op_context *ox, const Pb__ScopeCheck *check)
{
    uint64_t serial;
    if (check == NULL) {
        return OK;
    }
    if (ox->head.shard.v == 0) {
        return domains_verify(&ox->store, check);
    }
    TRY(revocation_serial(ox, check->tenant, &serial));
    if (check->serial < serial) {
        return ERR_EXPIRED;
    }
    return OK;
}
