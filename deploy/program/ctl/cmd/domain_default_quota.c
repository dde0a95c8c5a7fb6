#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_list.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_quota.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "proto/rpc/level.h"
#include "storage/directory/directory.h"

#define VERB "domain default-quota"

struct defaults {
    char domain[DIR_DOMAIN_BYTES_MAX + 1]; /* as it is stored; a walk over the users resets the arena */
    struct ctl_quota old;
    struct ctl_quota now;
    Pb__Quota value;
    bool existing;
    uint64_t users; /* that got it */
};

static bool quota_same(const struct ctl_quota *a, const struct ctl_quota *b)
{
    return a->bytes == b->bytes && a->messages == b->messages;
}

/* Users who were given a quota of their own keep it. */
static enum err user_follow(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    struct defaults *d = user;
    const Pb__ReadAccountResult *row;
    struct shard_id shard = {item->shard};
    struct account_id account = {item->account};
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    enum err e = ctl_account_read(c, shard, account, &row);
    if (e == ERR_NOTFOUND) { /* removed meanwhile */
        return OK;
    }
    TRY(e);
    struct ctl_quota has = {row->quota_bytes, row->quota_messages};
    bool own = !quota_same(&has, &d->old) && !quota_same(&has, &(struct ctl_quota){0, 0});
    if (own || quota_same(&has, &d->now)) {
        return OK;
    }
    op.account = item->account;
    op.quota_bytes = d->now.bytes;
    op.quota_messages = d->now.messages;
    ctl_audit(c, item->name, ctl_quota_words(c, has.bytes, has.messages),
              ctl_quota_words(c, d->now.bytes, d->now.messages));
    d->users++;
    return ctl_call(c, shard, account, METHOD_QUOTA_SET, &op.base, NULL);
}

static enum err default_edit(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    struct defaults *d = user;
    pb__quota__init(&d->value);
    d->value.bytes = d->now.bytes;
    d->value.messages = d->now.messages;
    op->setting->quota = &d->value;
    ctl_audit(c, d->domain, ctl_quota_words(c, d->old.bytes, d->old.messages),
              ctl_quota_words(c, d->now.bytes, d->now.messages));
    return OK;
}

static enum err default_read(struct ctl *c, const char *domain, struct defaults *d)
{
    TRY(ctl_domain_find(c, domain, &domain));
    snprintf(d->domain, sizeof(d->domain), "%s", domain);
    return ctl_quota_default(c, domain, &d->old);
}

/* The users come first: a run that is repeated must still know the old default. */
static enum err default_write(struct ctl *c, struct defaults *d)
{
    TRY(ctl_level_await(c, LEVEL_ACCOUNTS));
    if (d->existing) {
        TRY(ctl_list_visit(c, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, d->domain, user_follow, d));
    }
    if (quota_same(&d->old, &d->now)) {
        return OK;
    }
    return ctl_setting_change(c, PB__SETTING_KIND__SETTING_QUOTA, d->domain, default_edit, d);
}

static void default_print(struct ctl *c, const struct defaults *d)
{
    ctl_out_object(c);
    CTL_FIELDS(c, {CTL_BYTES("bytes", d->now.bytes), .shown = d->now.bytes == 0 ? "no limit" : NULL},
               {CTL_NUMBER("messages", d->now.messages), .shown = d->now.messages == 0 ? "no limit" : NULL},
               {CTL_NUMBER("users_changed", d->users), .none = !d->existing, .optional = true});
    ctl_out_end(c);
}

static int domain_default_quota_run(struct ctl *c, int argc, char **argv)
{
    struct defaults d = {.existing = ctl_flag(&argc, argv, "--existing")};
    if (argc < 1 + d.existing || argc > 3 || (argc > 2 && slice_u64(slice_str(argv[2]), &d.now.messages) != OK)) {
        return CTL_USAGE;
    }
    if (argc > 1 && !ctl_bytes(VERB, argv[1], &d.now.bytes)) {
        return 1;
    }
    enum err e = default_read(c, argv[0], &d);
    if (e != OK) {
        return ctl_missing(VERB, argv[0], e, CTL_NO_SUCH_DOMAIN);
    }
    if (argc == 1) {
        d.now = d.old;
    } else {
        e = default_write(c, &d);
    }
    if (e != OK) {
        return ctl_setting_fail(VERB, argv[0], e);
    }
    default_print(c, &d);
    return 0;
}

CTL_CMD(domain_default_quota) = {
    .name = VERB,
    .args = "DOMAIN [BYTES [MESSAGES]] [--existing] [--json]",
    .help = "show or set the quota of a domain's new users; 0: none; --existing: also of users with none or the old "
            "default",
    .run = domain_default_quota_run,
};
