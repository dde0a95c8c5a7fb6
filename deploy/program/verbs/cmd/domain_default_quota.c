#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/users/quota.h"
#include "deploy/program/verbs/directory/setting.h"
#include "storage/directory/directory.h"

#define WHAT "domain default-quota"

struct defaults {
    char domain[DIR_DOMAIN_BYTES_MAX + 1]; /* as it is stored; a walk over the users resets the arena */
    struct verb_quota old;
    struct verb_quota now;
    Pb__Quota value;
    bool existing;
    uint64_t users; /* that got it */
};

static bool quota_same(const struct verb_quota *a, const struct verb_quota *b)
{
    return a->bytes == b->bytes && a->messages == b->messages;
}

/* Users who were given a quota of their own keep it. */
static enum err user_follow(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct defaults *d = user;
    const Pb__ReadAccountResult *row;
    struct shard_id shard = {item->shard};
    struct account_id account = {item->account};
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    enum err e = verb_account_read(v, shard, account, &row);
    if (e == ERR_NOTFOUND) { /* removed meanwhile */
        return OK;
    }
    TRY(e);
    struct verb_quota has = {row->quota_bytes, row->quota_messages};
    bool own = !quota_same(&has, &d->old) && !quota_same(&has, &(struct verb_quota){0, 0});
    if (own || quota_same(&has, &d->now)) {
        return OK;
    }
    op.account = item->account;
    op.quota_bytes = d->now.bytes;
    op.quota_messages = d->now.messages;
    verb_audit(v, item->name, verb_quota_words(v, has.bytes, has.messages),
               verb_quota_words(v, d->now.bytes, d->now.messages));
    d->users++;
    return verb_call(v, shard, account, METHOD_QUOTA_SET, &op.base, NULL);
}

static enum err default_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct defaults *d = user;
    pb__quota__init(&d->value);
    d->value.bytes = d->now.bytes;
    d->value.messages = d->now.messages;
    op->setting->quota = &d->value;
    verb_audit(v, d->domain, verb_quota_words(v, d->old.bytes, d->old.messages),
               verb_quota_words(v, d->now.bytes, d->now.messages));
    return OK;
}

static enum err default_read(struct verb *v, const char *domain, struct defaults *d)
{
    TRY(verb_domain_find(v, domain, &domain));
    snprintf(d->domain, sizeof(d->domain), "%s", domain);
    return verb_quota_default(v, domain, &d->old);
}

/* The users come first: a run that is repeated must still know the old default. */
static enum err default_write(struct verb *v, struct defaults *d)
{
    TRY(verb_require(v, FEATURE_ACCOUNTS));
    if (d->existing) {
        TRY(verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, d->domain, user_follow, d));
    }
    if (quota_same(&d->old, &d->now)) {
        return OK;
    }
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_QUOTA, d->domain, default_edit, d);
}

static void default_print(struct verb *v, const struct defaults *d)
{
    ctl_out_object(v);
    CTL_FIELDS(v, {CTL_BYTES("bytes", d->now.bytes), .shown = d->now.bytes == 0 ? "no limit" : NULL},
               {CTL_NUMBER("messages", d->now.messages), .shown = d->now.messages == 0 ? "no limit" : NULL},
               {CTL_NUMBER("users_changed", d->users), .none = !d->existing, .optional = true});
    ctl_out_end(v);
}

static int domain_default_quota_run(struct verb *v, int argc, char **argv)
{
    struct defaults d = {.existing = ctl_flag(&argc, argv, "--existing")};
    if (argc < 1 + d.existing || argc > 3 || (argc > 2 && slice_u64(slice_str(argv[2]), &d.now.messages) != OK)) {
        return CTL_USAGE;
    }
    if (argc > 1 && !old_bytes(WHAT, argv[1], &d.now.bytes)) {
        return 1;
    }
    enum err e = default_read(v, argv[0], &d);
    if (e != OK) {
        return old_missing(WHAT, argv[0], e, VERB_NO_SUCH_DOMAIN);
    }
    if (argc == 1) {
        d.now = d.old;
    } else {
        e = default_write(v, &d);
    }
    if (e != OK) {
        return old_setting_fail(WHAT, argv[0], e);
    }
    default_print(v, &d);
    return 0;
}

VERB(domain_default_quota) = {
    .name = WHAT,
    .old_args = "DOMAIN [BYTES [MESSAGES]] [--existing] [--json]",
    .help = "show or set the quota of a domain's new users; 0: none; --existing: also of users with none or the old "
            "default",
    .old_run = domain_default_quota_run,
};
