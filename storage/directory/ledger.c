#include "storage/directory/ledger.h"

#include "storage/directory/usage_records.h"

struct ledger_domain {
    struct ledger_domain *next;
    struct slice name;
    struct dir_domain row;
};

struct ledger_tenant {
    struct ledger_tenant *next;
    struct dir_tenant row;
    struct dir_usage before;
};

typedef enum err (*usage_change)(struct dir_usage *io, const struct dir_usage *by);

struct dir_usage dir_usage_of_user(uint64_t quota_bytes)
{
    return (struct dir_usage){
        .of = {[DIR_USERS] = 1, [DIR_QUOTA_BYTES] = quota_bytes, [DIR_UNLIMITED_USERS] = quota_bytes == 0}};
}

struct dir_usage dir_usage_of_alias(void)
{
    return (struct dir_usage){.of[DIR_ALIASES] = 1};
}

static enum err usage_raise(struct dir_usage *io, const struct dir_usage *by)
{
    for (int i = 0; i < DIR_MEASURES; i++) {
        if (by->of[i] > UINT64_MAX - io->of[i]) {
            return ERR_QUOTA;
        }
        io->of[i] += by->of[i];
    }
    return OK;
}

static enum err usage_lower(struct dir_usage *io, const struct dir_usage *by)
{
    for (int i = 0; i < DIR_MEASURES; i++) {
        if (by->of[i] > io->of[i]) {
            return ERR_HERE(ERR_CORRUPT);
        }
        io->of[i] -= by->of[i];
    }
    return OK;
}

/* --- entering --- */

static enum err ledger_tenant_change(struct dir_ledger *l, uint64_t id, usage_change change, const struct dir_usage *by)
{
    struct ledger_tenant *t = l->tenants;
    if (id == 0) {
        return OK;
    }
    while (t != NULL && t->row.id != id) {
        t = t->next;
    }
    if (t == NULL) {
        t = arena_alloc(l->arena, sizeof(*t));
        TRY_ALLOC(t);
        TRY(store_required(dir_tenant_get(l->store, id, &t->row)));
        t->before = t->row.usage;
        t->next = l->tenants;
        l->tenants = t;
    }
    return change(&t->row.usage, by);
}

static struct ledger_domain *ledger_domain_find(const struct dir_ledger *l, struct slice name)
{
    struct ledger_domain *d = l->domains;
    while (d != NULL && !slice_eq(d->name, name)) {
        d = d->next;
    }
    return d;
}

static enum err ledger_domain_change(struct dir_ledger *l, struct slice name, usage_change change,
                                     const struct dir_usage *by)
{
    struct ledger_domain *d = ledger_domain_find(l, name);
    if (d == NULL) {
        struct ledger_domain read = {.next = l->domains, .name = name};
        TRY(store_required(dir_domain_get(l->store, name, &read.row)));
        if (!read.row.counted) {
            return OK;
        }
        d = arena_alloc(l->arena, sizeof(*d));
        TRY_ALLOC(d);
        *d = read;
        l->domains = d;
    }
    TRY(change(&d->row.usage, by));
    return ledger_tenant_change(l, d->row.tenant, change, by);
}

enum err dir_ledger_add(struct dir_ledger *l, struct slice domain, struct dir_usage usage)
{
    return ledger_domain_change(l, domain, usage_raise, &usage);
}

enum err dir_ledger_sub(struct dir_ledger *l, struct slice domain, struct dir_usage usage)
{
    return ledger_domain_change(l, domain, usage_lower, &usage);
}

enum err dir_ledger_sub_user(struct dir_ledger *l, const struct dir_name *user)
{
    uint64_t bytes = 0;
    TRY(store_optional(dir_quota_get(l->store, user, &bytes)));
    return dir_ledger_sub(l, user->domain, dir_usage_of_user(bytes));
}

enum err dir_ledger_tenant_add(struct dir_ledger *l, uint64_t tenant, struct dir_usage usage)
{
    return ledger_tenant_change(l, tenant, usage_raise, &usage);
}

enum err dir_ledger_tenant_sub(struct dir_ledger *l, uint64_t tenant, struct dir_usage usage)
{
    return ledger_tenant_change(l, tenant, usage_lower, &usage);
}

bool dir_ledger_has(const struct dir_ledger *l, struct slice domain)
{
    return ledger_domain_find(l, domain) != NULL;
}

/* --- checking and storing --- */

static bool exceeds_limit(const struct ledger_tenant *t, int measure)
{
    const uint64_t count = t->row.usage.of[measure];
    if (count <= t->before.of[measure]) {
        return false;
    }
    if (measure == DIR_UNLIMITED_USERS) {
        return t->row.limits[DIR_QUOTA_BYTES] != 0;
    }
    return t->row.limits[measure] != 0 && count > t->row.limits[measure];
}

enum err dir_ledger_check(const struct dir_ledger *l)
{
    for (const struct ledger_tenant *t = l->tenants; t != NULL; t = t->next) {
        for (int i = 0; i < DIR_MEASURES; i++) {
            if ((l->waived & (1u << i)) == 0 && exceeds_limit(t, i)) {
                return ERR_QUOTA;
            }
        }
    }
    return OK;
}

enum err dir_ledger_store(const struct dir_ledger *l)
{
    for (const struct ledger_domain *d = l->domains; d != NULL; d = d->next) {
        TRY(dir_domain_put(l->store, d->name, &d->row));
    }
    for (const struct ledger_tenant *t = l->tenants; t != NULL; t = t->next) {
        TRY(dir_tenant_update(l->store, &t->row));
        if (l->record_ms != 0 && t->row.usage.of[DIR_USERS] != t->before.of[DIR_USERS]) {
            TRY(dir_usage_note_users(l->store, &t->row, t->before.of[DIR_USERS], l->record_ms));
        }
    }
    return OK;
}

enum err dir_ledger_reserve(const struct dir_ledger *l, const struct dir_name *user, uint64_t bytes)
{
    if (!dir_ledger_has(l, user->domain)) {
        return OK;
    }
    return dir_quota_put(l->store, user, bytes);
}
