#include <stdio.h>

#include "deploy/program/verbs/users/batch.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/users/quota.h"

#define COUNT_MAX 1000000

struct numbered {
    const char *domain;
    Pb__Credentials *credentials;
    struct verb_quota quota;
};

static enum err numbered_name(struct verb *v, size_t i, void *user, char **out)
{
    const struct numbered *all = user;
    *out = arena_printf(&v->arena, "u%04zu@%s", i + 1, all->domain);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err numbered_row(struct verb *v, size_t i, void *user, Pb__OpAccountCreate *io_row)
{
    const struct numbered *all = user;
    (void)v;
    (void)i;
    io_row->credentials = all->credentials;
    io_row->quota_bytes = all->quota.bytes;
    io_row->quota_messages = all->quota.messages;
    return OK;
}

/* On one thread, so that the same names get the same accounts and shards in each run of a load test. */
static enum err all_make(struct verb *v, const char *domain, uint64_t count, Pb__Credentials *cred)
{
    struct numbered all = {.credentials = cred};
    const struct verb_batch_maker maker = {"user add-many", 1, &all, numbered_name, numbered_row};
    TRY(verb_domain_find(v, domain, &all.domain));
    TRY(verb_quota_default(v, all.domain, &all.quota));
    return verb_batch_make(v, &maker, count);
}

static int user_add_many_run(struct verb *v, int argc, char **argv)
{
    uint64_t count = 0;
    if (argc != 2 || slice_u64(slice_str(argv[1]), &count) != OK || count < 1 || count > COUNT_MAX) {
        return CTL_USAGE;
    }
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    if (!old_new_domain_check("user add-many", argv[0]) || old_credentials(v, &cred) != OK) {
        return 1;
    }
    enum err e = all_make(v, argv[0], count, &cred);
    if (e != OK) {
        return old_missing("user add-many", argv[0], e, VERB_NO_DOMAIN);
    }
    printf("u0001@%s to u%04llu@%s\n", argv[0], (unsigned long long)count, argv[0]);
    return 0;
}

VERB(user_add_many) = {
    .name = "user add-many",
    .old_args = "DOMAIN COUNT",
    .help = "make u0001..uCOUNT with one password from stdin, for load tests",
    .old_run = user_add_many_run,
};
