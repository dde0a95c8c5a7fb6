#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/verbs/sources/source.h"
#include "deploy/program/verbs/users/walk.h"

static const struct verb_param params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT, "the source"},
    {NULL},
};

struct source_users {
    char source[VERB_SOURCE_NAME_BYTES_MAX + 1]; /* as it is stored */
    char first[DIR_ADDRESS_BYTES_MAX + 1];
    size_t n;
};

static enum err source_user_count(struct verb *v, const struct verb_user *u, void *user)
{
    struct source_users *users = user;
    (void)v;
    if (strcmp(u->needed_source, users->source) == 0 && users->n++ == 0) {
        memcpy(users->first, u->name, sizeof(users->first));
    }
    return OK;
}

static enum err source_drop(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    verb_audit(v, op->setting->name, verb_source_options(v, op->setting->source), "");
    op->remove = true;
    return OK;
}

/* The directory does not know which accounts are remote, so each account is asked. */
static enum err source_remove_run(struct verb *v)
{
    struct source_users users = {.n = 0};
    Pb__Setting *setting;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_SOURCE, verb_text(v, "name"), &setting));
    if (setting == NULL) {
        return ERR_NOTFOUND;
    }
    (void)snprintf(users.source, sizeof(users.source), "%s", setting->name);
    TRY(verb_users_walk(v, "", source_user_count, &users));
    if (users.n > 0) {
        return verb_fail_on(
            v, ERR_NONEMPTY, "name", users.source,
            "it still has accounts that are remote or held: %zu, such as %s (see `pillarbox ctl account "
            "switch`)",
            users.n, verb_safe(&v->arena, users.first));
    }
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_SOURCE, users.source, source_drop, NULL);
}

VERB(source_remove) = {
    .name = "source remove",
    .help = "forget an old server, once all its accounts are switched",
    .params = params,
    .missing = VERB_NO_SOURCE,
    .errors = {{ERR_INVAL, VERB_NO_SOURCE}},
    .run = source_remove_run,
};
