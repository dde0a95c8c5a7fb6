/* The counts of domains and tenants are those of their rows, and the rows that lead to a tenant agree with it. */
#include "storage/check/check_internal.h"
#include "storage/directory/pending.h"

struct tenants_walk {
    struct check_run *run;
    struct dir_serials serials;
    struct dir_domain domain;
    uint64_t tenant;
    struct dir_usage sum; /* of that tenant's domains */
};

static enum err tenants_row_exists(struct check_run *r, struct key *prefix, struct slice rest, bool *out)
{
    struct slice value;
    key_bytes(prefix, rest.p, rest.n);
    return check_get(r, prefix, &value, out);
}

/* --- domains --- */

static enum err domain_counts_check(struct tenants_walk *w, const struct key *prefix, struct slice name)
{
    struct dir_usage usage;
    uint64_t budget = UINT64_MAX;
    TRY(dir_domain_count(&w->run->store, name, &budget, &usage));
    if (memcmp(&usage, &w->domain.usage, sizeof(usage)) != 0) {
        check_problem_row(w->run, prefix, name, "the stored usage totals of a domain are wrong");
    }
    return OK;
}

static enum err hosted_domain_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tenants_walk *w = ctx;
    struct key k;
    bool sound = false;
    (void)value;
    if (rest.n <= DIR_DOMAIN_BYTES_MAX) {
        TRY(check_found(dir_domain_get(&w->run->store, rest, &w->domain), &sound));
    }
    if (sound && w->domain.tenant != 0) {
        dir_tenant_domains_key(&k, &w->run->store, w->domain.tenant);
        TRY(tenants_row_exists(w->run, &k, rest, &sound));
        sound = sound && w->domain.counted;
    }
    if (sound && dir_state_is_open(w->domain.proof.state)) {
        dir_key(&k, &w->run->store, DIRECTORY_PENDING);
        TRY(tenants_row_exists(w->run, &k, rest, &sound));
    }
    if (!sound || w->domain.generation > w->serials.last) {
        check_problem_row(w->run, prefix, rest,
                          "a domain cannot be read, or is missing from its owner's list of domains");
    } else if (w->domain.counted) {
        return domain_counts_check(w, prefix, rest);
    }
    return OK;
}

static enum err pending_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tenants_walk *w = ctx;
    bool found = false;
    (void)value;
    if (rest.n <= DIR_DOMAIN_BYTES_MAX) {
        TRY(check_found(dir_domain_get(&w->run->store, rest, &w->domain), &found));
    }
    if (!found || !dir_state_is_open(w->domain.proof.state)) {
        check_problem_row(w->run, prefix, rest, "a domain is listed as pending, but is not pending");
    }
    return OK;
}

static enum err reservation_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tenants_walk *w = ctx;
    struct dir_name name;
    struct dir_account user;
    uint8_t seq;
    bool found = false;
    if (value.n == 8 && dir_key_split(DIRECTORY_QUOTAS, rest, &name, &seq) == OK) {
        TRY(check_found(dir_account_get(&w->run->store, &name, &user), &found));
    }
    if (found) {
        TRY(check_found(dir_domain_get(&w->run->store, name.domain, &w->domain), &found));
    }
    if (!found || !w->domain.counted) {
        check_problem_row(w->run, prefix, rest,
                          "a quota reservation belongs to no user, or to a user whose domain has no usage totals");
    }
    return OK;
}

/* --- tenants --- */

static enum err owned_domain_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tenants_walk *w = ctx;
    bool found = false;
    (void)value;
    if (rest.n <= DIR_DOMAIN_BYTES_MAX) {
        TRY(check_found(dir_domain_get(&w->run->store, rest, &w->domain), &found));
    }
    if (!found || w->domain.tenant != w->tenant) {
        check_problem_row(w->run, prefix, rest, "a tenant lists a domain that is not its own");
        return OK;
    }
    for (int i = 0; i < DIR_MEASURES; i++) {
        w->sum.of[i] += w->domain.usage.of[i];
    }
    return OK;
}

/* ERR_NOTFOUND, ERR_CORRUPT: its name or its external id does not lead to it. */
static enum err tenant_verify(struct check_run *r, uint64_t id, struct dir_tenant *out)
{
    struct dir_tenant named;
    struct key k;
    bool listed = true;
    TRY(dir_tenant_get(&r->store, id, out));
    TRY(dir_tenant_find(&r->store, slice_str(out->name), &named));
    if (out->external_id[0] != '\0') {
        dir_external_id_key(&k, &r->store, out->external_id);
        TRY(tenants_row_exists(r, &k, slice_str(out->name), &listed));
    }
    if (named.id != id || !listed) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static enum err tenant_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tenants_walk *w = ctx;
    struct dir_tenant t;
    struct key k;
    bool sound = false;
    (void)value;
    if (rest.n == 8) {
        TRY(check_found(tenant_verify(w->run, get_be64(rest.p), &t), &sound));
    }
    if (!sound || t.id > w->serials.last) {
        check_problem_row(w->run, prefix, rest, "a tenant cannot be read or found");
        return OK;
    }
    w->tenant = t.id;
    w->sum = (struct dir_usage){.of = {0}};
    dir_tenant_domains_key(&k, &w->run->store, t.id);
    TRY(check_walk(w->run, &k, w, owned_domain_row));
    if (memcmp(&w->sum, &t.usage, sizeof(t.usage)) != 0) {
        check_problem_row(w->run, prefix, rest, "the stored usage totals of a tenant are wrong");
    }
    return OK;
}

static enum err tenant_name_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tenants_walk *w = ctx;
    struct dir_tenant t;
    bool found;
    (void)value;
    TRY(check_found(dir_tenant_find(&w->run->store, rest, &t), &found));
    if (!found || !slice_eq_str(rest, t.name)) {
        check_problem_row(w->run, prefix, rest,
                          "the index of tenant names has an entry that does not match its tenant");
    }
    return OK;
}

static enum err external_id_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tenants_walk *w = ctx;
    struct dir_tenant t;
    const size_t end = slice_find(rest, 0);
    bool found = false;
    (void)value;
    if (end < rest.n) {
        TRY(check_found(dir_tenant_find(&w->run->store, slice_sub(rest, end + 1, rest.n), &t), &found));
    }
    if (!found || !slice_eq_str(slice_sub(rest, 0, end), t.external_id)) {
        check_problem_row(w->run, prefix, rest,
                          "the index of external ids has an entry that does not match its tenant");
    }
    return OK;
}

static enum err tenant_domain_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tenants_walk *w = ctx;
    struct dir_tenant t;
    bool found = false;
    (void)value;
    if (rest.n > 8) {
        TRY(check_found(dir_tenant_get(&w->run->store, get_be64(rest.p), &t), &found));
    }
    if (!found) {
        check_problem_row(w->run, prefix, rest, "a domain is listed under a tenant that does not exist");
    }
    return OK;
}

enum err check_tenants(struct check_run *r)
{
    static const struct {
        enum directory_table table;
        enum err (*row)(void *ctx, const struct key *prefix, struct slice rest, struct slice value);
    } walks[] = {
        {DIRECTORY_DOMAINS, hosted_domain_row},    {DIRECTORY_QUOTAS, reservation_row},
        {DIRECTORY_TENANTS, tenant_row},           {DIRECTORY_TENANT_NAMES, tenant_name_row},
        {DIRECTORY_EXTERNAL_IDS, external_id_row}, {DIRECTORY_TENANT_DOMAINS, tenant_domain_row},
        {DIRECTORY_PENDING, pending_row},
    };
    struct tenants_walk w = {.run = r};
    struct key prefix;
    bool readable;
    TRY(check_found(dir_serials_get(&r->store, &w.serials), &readable));
    if (!readable) {
        dir_key(&prefix, &r->store, DIRECTORY_TENANT_SERIALS);
        check_problem(r, &prefix, "the serial numbers of tenants cannot be read");
        return OK;
    }
    for (size_t i = 0; i < sizeof(walks) / sizeof(walks[0]); i++) {
        dir_key(&prefix, &r->store, walks[i].table);
        TRY(check_walk(r, &prefix, &w, walks[i].row));
    }
    return OK;
}
