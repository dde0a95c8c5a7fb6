#include "storage/directory/revocations.h"

#include "proto/base/hash.h"
#include "proto/base/minmax.h"

#define REMOVAL_SLOTS 4096

static void revocation_key(struct key *k, const struct store *s, uint64_t tenant)
{
    key_shard(k, s, SHARD_REVOCATIONS);
    key_u64(k, tenant);
}

/* 0: there is none, or it has ended. */
static enum err revoked_serial(const struct store *s, uint64_t tenant, uint64_t now_ms, uint64_t *out)
{
    struct revocation r = {.serial = 0};
    struct key k;
    revocation_key(&k, s, tenant);
    TRY(store_optional(store_get_row(s, &k, &r, sizeof(r))));
    *out = 0;
    if (now_ms < r.until_ms) {
        *out = r.serial;
    }
    return OK;
}

enum err revocations_verify(const struct store *s, const Pb__ScopeCheck *check, uint64_t now_ms)
{
    uint64_t serial;
    TRY(revoked_serial(s, check->tenant, now_ms, &serial));
    if (check->serial < serial) {
        return ERR_EXPIRED;
    }
    return OK;
}

enum err revocation_put(const struct store *s, uint64_t tenant, struct revocation r, uint64_t now_ms)
{
    uint64_t before;
    struct key k;
    TRY(revoked_serial(s, tenant, now_ms, &before));
    r.serial = u64_max(r.serial, before);
    revocation_key(&k, s, tenant);
    return store_put_row(s, &k, &r, sizeof(r));
}

/* --- domains --- */

static bool has_other_spellings(struct slice domain)
{
    for (size_t i = 0; i < domain.n; i++) {
        if (domain.p[i] >= 0x80 || slice_eq_str(slice_sub(domain, i, i + 4), "xn--")) {
            return true;
        }
    }
    return false;
}

/* Names share slots, which bounds the rows and at worst refuses a request in vain. All with two spellings share one. */
static void removal_key(struct key *k, const struct store *s, struct slice domain)
{
    uint16_t slot = REMOVAL_SLOTS;
    if (!has_other_spellings(domain)) {
        slot = (uint16_t)(hash_stable(domain.p, domain.n) % REMOVAL_SLOTS);
    }
    key_shard(k, s, SHARD_DOMAIN_REMOVALS);
    key_u16(k, slot);
}

/* Turns the removal in the slot into a revocation. ERR_NOTFOUND. */
static enum err removal_settle(const struct store *s, const struct key *slot)
{
    struct domain_removal r;
    TRY(store_get_row(s, slot, &r, sizeof(r)));
    TRY(revocation_put(s, r.tenant, (struct revocation){r.serial, REVOCATION_NO_END}, 0));
    return store_del_must(s, slot);
}

enum err revocations_domain_removed(const struct store *s, struct slice domain, struct domain_removal r)
{
    struct domain_removal before = r;
    struct key slot;
    removal_key(&slot, s, domain);
    TRY(store_optional(store_get_row(s, &slot, &before, sizeof(before))));
    if (before.tenant != r.tenant) {
        TRY(removal_settle(s, &slot));
    }
    return store_put_row(s, &slot, &r, sizeof(r));
}

enum err revocations_domain_added(const struct store *s, struct slice domain)
{
    struct key slot;
    removal_key(&slot, s, domain);
    return store_optional(removal_settle(s, &slot));
}
