#include "storage/directory/departures.h"

#include "proto/base/scope.h"
#include "storage/directory/revocations.h"
#include "storage/directory/tenants.h"

#define DEPARTURES_SLOT UINT16_MAX /* no removal has it */
#define SLOT_BYTES 2
#define TENANT_BYTES 8
#define SERIAL_BYTES 8

/* The tenant and the domain follow it. */
static void departures_key(struct key *k, const struct store *s)
{
    key_shard(k, s, SHARD_DOMAIN_REMOVALS);
    key_u16(k, DEPARTURES_SLOT);
}

static bool departure_decode(struct slice rest, struct slice value, struct departure *out)
{
    if (rest.n <= TENANT_BYTES || rest.n > TENANT_BYTES + DIR_DOMAIN_BYTES_MAX || value.n != SERIAL_BYTES) {
        return false;
    }
    *out = (struct departure){slice_sub(rest, TENANT_BYTES, rest.n), get_be64(rest.p), get_le64(value.p)};
    return true;
}

bool departures_row_valid(struct slice rest, struct slice value)
{
    struct departure d;
    return rest.n > SLOT_BYTES && get_be16(rest.p) == DEPARTURES_SLOT &&
           departure_decode(slice_sub(rest, SLOT_BYTES, rest.n), value, &d);
}

static enum err departure_put(const struct store *s, const struct departure *d)
{
    struct key k;
    uint8_t v[SERIAL_BYTES];
    departures_key(&k, s);
    key_u64(&k, d->tenant);
    key_bytes(&k, d->domain.p, d->domain.n);
    put_le64(v, d->serial);
    return store_put_row(s, &k, v, sizeof(v));
}

static enum err departure_add(const struct store *s, const struct departure *d)
{
    TRY(revocation_put(s, d->tenant, (struct revocation){d->serial, REVOCATION_NO_END}, 0));
    return departure_put(s, d);
}

static enum err serial_take(const struct store *s, uint64_t *out)
{
    struct dir_serials serials;
    TRY(dir_serials_get(s, &serials));
    *out = ++serials.last;
    return dir_serials_put(s, &serials);
}

enum err departures_domain_given(const struct store *s, struct slice domain, uint64_t generation)
{
    struct dir_domain old;
    enum err e = dir_domain_get(s, domain, &old);
    if (e == ERR_NOTFOUND) {
        return revocations_domain_added(s, domain);
    }
    TRY(e);
    return departure_add(s, &(struct departure){domain, old.tenant, generation});
}

/* Domains without a tenant are customers by themselves. One that yields is the same customer as its domain aside. */
enum err departures_add_user(const struct store *s, struct slice from_domain, struct slice to_domain)
{
    struct dir_domain from;
    struct dir_domain to;
    uint64_t serial;
    if (slice_eq(from_domain, to_domain)) {
        return OK;
    }
    TRY(store_required(dir_domain_get(s, from_domain, &from)));
    TRY(store_required(dir_domain_get(s, to_domain, &to)));
    if (from.tenant == to.tenant && (from.tenant != 0 || (from.proof.claimant != 0 && to.proof.claimant != 0))) {
        return OK;
    }
    TRY(serial_take(s, &serial));
    return departure_add(s, &(struct departure){from_domain, from.tenant, serial});
}

enum err departures_add_name(const struct store *s, struct slice domain)
{
    struct dir_domain from;
    uint64_t serial;
    TRY(store_required(dir_domain_get(s, domain, &from)));
    TRY(serial_take(s, &serial));
    return departure_put(s, &(struct departure){domain, from.tenant, serial});
}

enum err departures_end(const struct store *s, uint64_t tenant, uint64_t serial)
{
    struct key k;
    struct slice domain;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    departures_key(&k, s);
    key_u64(&k, tenant);
    TRY(scan_open(&sc, s, &k));
    while ((e = scan_next(&sc, &domain, &value)) == OK) {
        if (value.n == SERIAL_BYTES && get_le64(value.p) == serial) {
            return scan_del(&sc);
        }
    }
    return store_optional(e);
}

enum err departures_list(const struct store *s, departures_visit visit, void *ctx)
{
    struct key k;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    departures_key(&k, s);
    TRY(scan_open(&sc, s, &k));
    for (int i = 0; i < DEPARTURES_PAGE_MAX; i++) {
        struct slice rest;
        struct slice value;
        struct departure d;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        if (!departure_decode(rest, value, &d)) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(visit(ctx, &d));
    }
    return OK;
}
