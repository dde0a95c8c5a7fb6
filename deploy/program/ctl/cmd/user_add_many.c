#include <stdio.h>

#include "deploy/program/ctl/ctl_batch.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_quota.h"

#define COUNT_MAX 1000000

struct numbered {
    const char *domain;
    Pb__Credentials *credentials;
    struct ctl_quota quota;
};

static enum err numbered_name(struct ctl *c, size_t i, void *user, char **out)
{
    const struct numbered *all = user;
    *out = arena_printf(&c->arena, "u%04zu@%s", i + 1, all->domain);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err numbered_row(struct ctl *c, size_t i, void *user, Pb__OpAccountCreate *io_row)
{
    const struct numbered *all = user;
    (void)c;
    (void)i;
    io_row->credentials = all->credentials;
    io_row->quota_bytes = all->quota.bytes;
    io_row->quota_messages = all->quota.messages;
    return OK;
}

/* On one thread, so that the same names get the same accounts and shards in each run of a load test. */
static enum err all_make(struct ctl *c, const char *domain, uint64_t count, Pb__Credentials *cred)
{
    struct numbered all = {.credentials = cred};
    const struct ctl_batch_maker maker = {"user add-many", 1, &all, numbered_name, numbered_row};
    TRY(ctl_domain_find(c, domain, &all.domain));
    TRY(ctl_quota_default(c, all.domain, &all.quota));
    return ctl_batch_make(c, &maker, count);
}

static int user_add_many_run(struct ctl *c, int argc, char **argv)
{
    uint64_t count = 0;
    if (argc != 2 || slice_u64(slice_str(argv[1]), &count) != OK || count < 1 || count > COUNT_MAX) {
        return CTL_USAGE;
    }
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    if (!ctl_new_domain_check("user add-many", argv[0]) || ctl_credentials(c, &cred) != OK) {
        return 1;
    }
    enum err e = all_make(c, argv[0], count, &cred);
    if (e != OK) {
        return ctl_missing("user add-many", argv[0], e, CTL_NO_DOMAIN);
    }
    printf("u0001@%s to u%04llu@%s\n", argv[0], (unsigned long long)count, argv[0]);
    return 0;
}

CTL_CMD(user_add_many) = {
    .name = "user add-many",
    .args = "DOMAIN COUNT",
    .help = "make u0001..uCOUNT with one password from stdin, for load tests",
    .run = user_add_many_run,
};
