#include <stdio.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/quota.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/state.h"
#include "deploy/admin/verbs/verb.h"
#include "storage/directory/directory.h"

static const struct verb_param domain_default_quota_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "Name of the domain."},
    {"bytes", PARAM_BYTES, PARAM_POSITION,
     "Default storage quota to set for new users of the domain. 0 means unlimited.", .member = "quota_bytes"},
    {"messages", PARAM_NUMBER, PARAM_POSITION,
     "Default limit on the number of messages for new users of the domain. 0 means unlimited.", .needs = "bytes",
     .member = "quota_messages"},
    {"existing", PARAM_FLAG, PARAM_OPTION,
     "Also apply the new default quota to existing users who have no quota, or whose quota equals the previous "
     "default.",
     .needs = "bytes"},
    {NULL},
};

static const struct verb_cell domain_default_quota_fields[] = {
    {"bytes", CELL_BYTES, "Default storage quota for new users of the domain. 0 means unlimited.", .zero = "no limit"},
    {"messages", CELL_NUMBER, "Default limit on the number of messages for new users of the domain. 0 means unlimited.",
     .zero = "no limit"},
    {"users_changed", CELL_NUMBER,
     "Number of existing users whose quota was changed to the new default. Present only if `existing` was given.",
     .optional = true},
    {NULL},
};

struct defaults {
    char domain[DIR_DOMAIN_BYTES_MAX + 1]; /* as it is stored; a walk over the users resets the arena */
    struct verb_quota old;
    struct verb_quota now;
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
    d->users++;
    return verb_quota_store(v, &(struct verb_quota_change){item->name, shard, account, has, d->now});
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
    return verb_default_quota_set(v, d->domain, d->now);
}

static enum err domain_default_quota_run(struct verb *v)
{
    struct defaults d = {.now = {verb_number(v, "bytes"), verb_number(v, "messages")},
                         .existing = verb_given(v, "existing")};
    TRY(default_read(v, verb_text(v, "domain"), &d));
    if (verb_given(v, "bytes")) {
        TRY(default_write(v, &d));
        verb_quota_removal_warn(v, d.old.messages);
    } else {
        d.now = d.old;
    }
    VERB_FIELDS(v, {"bytes", .number = d.now.bytes}, {"messages", .number = d.now.messages},
                {"users_changed", .number = d.users, .none = !d.existing});
    return OK;
}

VERB(domain_default_quota) = {
    .name = "domain default-quota",
    .group = GROUP_USERS,
    .help = "show or set the default quota for new users of a domain (0 means unlimited); --existing also applies it "
            "to users who have no quota or the previous default",
    .params = domain_default_quota_params,
    .fields = domain_default_quota_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = domain_default_quota_run,
    .route = "POST /v1/domains/{domain}/default-quota",
    .role = ROLE_TENANT,
    .traits = VERB_LONG,
};
