#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/walk.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/source.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define PACKED_SOURCE_BYTES_MAX (128 * 1024) /* more than any setting has */

static const struct verb_param source_remove_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT, "Name of the source (the old server) to remove."},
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

/* Keeps a packed copy, since a walk over the users resets the arena. */
static enum err source_drop(struct verb *v, Pb__OpSettingSet *op, void *packed)
{
    if (op->setting->source == NULL) {
        return ERR_NOTFOUND;
    }
    verb_audit(v, op->setting->name, verb_source_options(v, op->setting->source), "");
    op->remove = true;
    buf_reset(packed);
    return pb_pack(&op->setting->source->base, packed);
}

/* The directory does not know which accounts are remote, so each account is asked. */
static enum err source_unused_check(struct verb *v, struct source_users *users)
{
    TRY(verb_users_walk(v, "", source_user_count, users));
    if (users->n > 0) {
        return verb_fail_on(
            v, ERR_NONEMPTY, "name", users->source,
            CODED("source.in_use accounts example",
                  "the source (the old server) cannot be removed, because %zu of its accounts, such as %s, "
                  "are not fully migrated (they are remote or held); finish migrating these accounts to this "
                  "cluster first (see `pillarbox ctl account switch`)"),
            users->n, verb_safe(&v->arena, users->first));
    }
    return OK;
}

static enum err source_put_back(struct verb *v, Pb__OpSettingSet *op, void *packed)
{
    ProtobufCMessage *source;
    if (op->setting->source != NULL) { /* somebody has added it again */
        return OK;
    }
    TRY(pb_unpack(&pb__source__descriptor, buf_slice(packed), &v->arena, &source));
    op->setting->source = (Pb__Source *)(void *)source;
    verb_audit(v, op->setting->name, "", verb_source_options(v, op->setting->source));
    return OK;
}

/* `account import --source` may make an account remote meanwhile. It looks at the source again when it has written, and
 * this looks at the accounts again, so that at least one of the two notices the other. */
static enum err source_remove_run(struct verb *v)
{
    struct source_users users = {.n = 0};
    Pb__Setting *setting;
    SCOPED_BUF(packed, PACKED_SOURCE_BYTES_MAX);
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_SOURCE, verb_text(v, "name"), &setting));
    if (setting == NULL) {
        return ERR_NOTFOUND;
    }
    (void)snprintf(users.source, sizeof(users.source), "%s", setting->name);
    TRY(source_unused_check(v, &users));
    TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_SOURCE, users.source, source_drop, &packed));
    const enum err e = source_unused_check(v, &users);
    if (e != OK &&
        verb_setting_change(v, PB__SETTING_KIND__SETTING_SOURCE, users.source, source_put_back, &packed) != OK) {
        verb_warn(
            v,
            CODED("source.removal_unchecked",
                  "the source (the old server) was removed, but a final check could not confirm that no account uses "
                  "it, and the attempt to undo the removal failed; add it again with `pillarbox ctl source add`"));
    }
    return e;
}

VERB(source_remove) = {
    .name = "source remove",
    .group = GROUP_MOVING_IN,
    .help = "remove a source (an old server) once `account switch` has moved all its accounts to this cluster",
    .params = source_remove_params,
    .missing = VERB_NO_SOURCE,
    .errors = {{ERR_INVAL, VERB_NO_SOURCE}},
    .run = source_remove_run,
    .route = "DELETE /v1/sources/{name}",
    .traits = VERB_LONG,
};
