#include <inttypes.h>

#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/accounts/quota.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/credentials.h"

static const struct verb_param user_add_many_params[] = {
    {"domain", PARAM_NEW_DOMAIN, PARAM_SUBJECT, "Domain in which the users are created."},
    {"count", PARAM_NUMBER, PARAM_ARG, "Number of users to create.", .min = 1, .max = 1000000},
    VERB_PASSWORD_PARAM,
    {NULL},
};

static const struct verb_cell user_add_many_fields[] = {
    {"first", CELL_TEXT, "Address of the first user that was created."},
    {"last", CELL_TEXT, "Address of the last user that was created."},
    {NULL},
};

struct numbered {
    const char *domain;
    Pb__Credentials *credentials;
    struct verb_quota quota;
};

static enum err numbered_name(struct verb *v, size_t i, void *user, char **out)
{
    const struct numbered *all = user;
    *out = arena_printf(&v->arena, "u%04zu@%s", i + 1, all->domain);
    TRY_ALLOC(*out);
    return OK;
}

static struct verb_quota numbered_quota(size_t i, void *user)
{
    (void)i;
    return ((const struct numbered *)user)->quota;
}

static enum err numbered_row(struct verb *v, size_t i, void *user, Pb__OpAccountCreate *io_row)
{
    const struct numbered *all = user;
    (void)v;
    (void)i;
    io_row->credentials = all->credentials;
    return OK;
}

/* On one thread, so that the same names get the same accounts and shards in each run of a load test. */
static enum err user_add_many_run(struct verb *v)
{
    const char *domain = verb_text(v, "domain");
    const uint64_t count = verb_number(v, "count");
    Pb__Credentials credentials = PB__CREDENTIALS__INIT;
    struct numbered all = {.credentials = &credentials};
    const struct verb_batch_maker maker = {
        .threads = 1, .user = &all, .name = numbered_name, .quota = numbered_quota, .row = numbered_row};
    TRY(verb_credentials(v, &credentials));
    TRY(verb_domain_find(v, domain, &all.domain));
    TRY(verb_quota_default(v, all.domain, &all.quota));
    TRY(verb_batch_make(v, &maker, count));
    VERB_FIELDS(v, {"first", .text = arena_printf(&v->arena, "u0001@%s", domain)},
                {"last", .text = arena_printf(&v->arena, "u%04" PRIu64 "@%s", count, domain)});
    verb_say(v, "u0001@%s to u%04" PRIu64 "@%s", domain, count, domain);
    return OK;
}

VERB(user_add_many) = {
    .name = "user add-many",
    .group = GROUP_USERS,
    .help = "create the users u0001 to uCOUNT for load tests, all with the same password from stdin",
    .params = user_add_many_params,
    .fields = user_add_many_fields,
    .missing = VERB_NO_DOMAIN,
    .run = user_add_many_run,
};
