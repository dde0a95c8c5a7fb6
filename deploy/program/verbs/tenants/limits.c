#include "deploy/program/verbs/tenants/limits.h"

#include <inttypes.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/users/account.h"

#define SETTLE_TRIES 20

/* --- refusals --- */

enum err verb_room_require(struct verb *v, enum dir_measure measure, const Pb__Tenant *t, uint64_t more)
{
    const struct {
        const char *code;
        const char *what;
        uint64_t count;
        uint64_t limit;
    } all[DIR_LIMITS] = {
        [DIR_DOMAINS] = {"domains_limit", "domains", t->counts->domains, t->limits->domains},
        [DIR_USERS] = {"users_limit", "users", t->counts->users, t->limits->users},
        [DIR_ALIASES] = {"aliases_limit", "aliases", t->counts->aliases, t->limits->aliases},
        [DIR_QUOTA_BYTES] = {"quota_limit", "bytes of quota", t->counts->quota_bytes, t->limits->quota_bytes},
    };
    const uint64_t count = all[measure].count;
    const uint64_t limit = all[measure].limit;
    if (more == 0 || limit == 0 || (count <= limit && more <= limit - count)) {
        return OK;
    }
    verb_code(v, all[measure].code);
    return verb_fail(v, ERR_LIMIT, NULL,
                     "the tenant's limit of %s is %" PRIu64 "; it has %" PRIu64 ", and this needs %" PRIu64 " more",
                     all[measure].what, limit, count, more);
}

enum err verb_tenant_refusal(struct verb *v, enum err e, const char *name, struct verb_growth growth)
{
    const Pb__HostedDomain *domain;
    const Pb__Tenant *tenant;
    if (e != ERR_QUOTA) {
        return e;
    }
    TRY(verb_domain_owner(v, name, &domain));
    if (domain->tenant == 0) { /* the sum of the domain's quotas would overflow */
        return verb_fail_on(v, ERR_LIMIT, NULL, name, "the quota is too large");
    }
    TRY(verb_tenant_by_id(v, domain->tenant, &tenant));
    TRY(verb_room_require(v, DIR_USERS, tenant, growth.users));
    TRY(verb_room_require(v, DIR_ALIASES, tenant, growth.aliases));
    if (tenant->limits->quota_bytes == 0) { /* there is room again by now, or a batch had several tenants' names */
        return verb_fail_on(v, ERR_LIMIT, NULL, name, "a limit of the tenant was reached");
    }
    verb_code(v, "quota_limit");
    return verb_fail_on(v, ERR_LIMIT, NULL, name,
                        "each user of the tenant needs a quota, and their sum may be %" PRIu64 " bytes; %" PRIu64
                        " are given out",
                        tenant->limits->quota_bytes, tenant->counts->quota_bytes);
}

/* --- quotas --- */

struct reservation {
    bool counted; /* the domain's users have reservations */
    bool exists;
    uint64_t bytes;
};

static enum err reservation_read(struct verb *v, const char *name, struct account_id account, struct reservation *out)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    const Pb__ReadDomainsResult *r;
    req.name = (char *)(uintptr_t)name;
    req.account = account.v;
    enum err e = verb_domains_read(v, &req, &r);
    if (e == ERR_UNSUPPORTED) {
        *out = (struct reservation){.counted = false};
        return OK;
    }
    TRY(e);
    *out = (struct reservation){r->n_domains > 0 && r->domains[0]->counted, r->reserved, r->reserved_bytes};
    return OK;
}

enum err verb_quota_reserved(struct verb *v, const char *name, struct account_id account, uint64_t *io_bytes)
{
    struct reservation r;
    TRY(reservation_read(v, name, account, &r));
    if (r.exists) {
        *io_bytes = r.bytes;
    }
    return OK;
}

static enum err reservation_write(struct verb *v, const struct verb_quota_change *c)
{
    Pb__QuotaReservation user = PB__QUOTA_RESERVATION__INIT;
    Pb__OpQuotaReserve op = PB__OP_QUOTA_RESERVE__INIT;
    user.name = (char *)(uintptr_t)c->name;
    user.account = c->account.v;
    user.bytes = c->after.bytes;
    op.users = (Pb__QuotaReservation *[]){&user};
    op.n_users = 1;
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_QUOTA_RESERVE, &op.base, NULL);
}

/* *io_has: the quota that the account has. */
static enum err account_quota_write(struct verb *v, const struct verb_quota_change *c, struct verb_quota quota,
                                    struct verb_quota *io_has)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    if (quota.bytes == io_has->bytes && quota.messages == io_has->messages) {
        return OK;
    }
    op.account = c->account.v;
    op.quota_bytes = quota.bytes;
    op.quota_messages = quota.messages;
    verb_audit(v, c->name, verb_quota_words(v, io_has->bytes, io_has->messages),
               verb_quota_words(v, quota.bytes, quota.messages));
    TRY(verb_call(v, c->shard, c->account, METHOD_QUOTA_SET, &op.base, NULL));
    *io_has = quota;
    return OK;
}

/* Of changes that run at the same time, the last reservation counts. Whoever has written one of the two reads both
 * again, and copies the reservation until they agree. */
static enum err quota_settle(struct verb *v, const struct verb_quota_change *c)
{
    for (int i = 0; i < SETTLE_TRIES; i++) {
        const Pb__ReadAccountResult *row;
        TRY(verb_account_read(v, c->shard, c->account, &row));
        struct verb_quota has = {row->quota_bytes, row->quota_messages};
        struct verb_quota reserved = has;
        TRY(verb_quota_reserved(v, c->name, c->account, &reserved.bytes));
        if (reserved.bytes == has.bytes) {
            return OK;
        }
        TRY(account_quota_write(v, c, reserved, &has));
    }
    return ERR_OVERLOAD;
}

/* A quota that rises is reserved first, and one that falls is released last. */
enum err verb_quota_store(struct verb *v, const struct verb_quota_change *c)
{
    struct verb_quota has = c->before;
    struct reservation r;
    enum err e = OK;
    TRY(reservation_read(v, c->name, c->account, &r));
    if (!r.counted || (c->after.bytes != 0 && c->after.bytes < r.bytes)) {
        TRY(account_quota_write(v, c, c->after, &has));
    }
    if (!r.counted) { /* the domain may have got its first owner meanwhile */
        TRY(reservation_read(v, c->name, c->account, &r));
    }
    if (!r.counted) {
        return OK;
    }
    if (!r.exists || r.bytes != c->after.bytes) {
        e = reservation_write(v, c);
    }
    if (e == OK) {
        TRY(account_quota_write(v, c, c->after, &has));
    }
    TRY(quota_settle(v, c));
    return verb_tenant_refusal(v, e, c->name, (struct verb_growth){.users = 0});
}
