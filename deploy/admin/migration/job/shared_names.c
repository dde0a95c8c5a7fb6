#include "deploy/admin/migration/job/shared_names.h"

#include <stdio.h>

#include "deploy/admin/verbs/logins/login_names.h"
#include "deploy/config/config.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/namespace.h"
#include "proto/message/mail_address.h"

const char *shared_names_prefix(struct verb *v, struct arena *arena)
{
    SCOPED(config_fini) struct config config = {0};
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    if (v->caller->config(v, &config, &why) != OK) { /* no reason to stop an import */
        return "Other Users";
    }
    return arena_strdup(arena, config.imap_shared_prefix);
}

/* ERR_NOTFOUND: the guest's domain has no such user. */
static enum err shared_owner_try(struct account_job *j, const char *name, const char **out_address)
{
    const Pb__ResolvedTarget *user;
    TRY_ALLOC(name);
    const enum err e = verb_login_user_find(j->verb, name, &user);
    if (e == ERR_INVAL || (e == OK && strcmp(mail_address_domain(user->name), mail_address_domain(j->ref.name)) != 0)) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    *out_address = user->name;
    return OK;
}

/* Takes OWNER or DOMAIN/OWNER off the name. */
static enum err shared_owner_take(struct account_job *j, struct slice *io_name, const char **out_address)
{
    const char *domain = mail_address_domain(j->ref.name);
    struct slice owner = piece_cut(io_name, '/');
    if (slice_ieq_str(owner, domain)) {
        owner = piece_cut(io_name, '/');
    }
    const char *name = arena_slice_str(&j->verb->arena, owner);
    const enum err e = shared_owner_try(j, name, out_address);
    if (e != ERR_NOTFOUND || mail_address_has_at(owner)) {
        return e;
    }
    return shared_owner_try(j, arena_printf(&j->verb->arena, "%s@%s", name, domain), out_address);
}

/* `rest` follows the source's prefix. Where nothing follows the owner, its INBOX is meant. */
static enum err subscription_translate(struct account_job *j, const struct reader_options *options, struct slice rest,
                                       const char **io_name)
{
    const char *owner;
    const enum err e = shared_owner_take(j, &rest, &owner);
    if (e == ERR_NOTFOUND) {
        char text[JOB_WHY_BYTES_MAX];
        (void)snprintf(
            text, sizeof(text),
            "%s: the subscription does not lead to a folder, because the folder's owner is not a user of this domain",
            *io_name);
        options->report(options->user, READER_NOTE, text);
        return OK;
    }
    TRY(e);
    if (rest.n == 0) {
        rest = slice_str("INBOX");
    }
    *io_name = arena_printf(&j->arena, "%s/%s/%.*s", j->run->shared_prefix, owner, (int)rest.n, (const char *)rest.p);
    TRY_ALLOC(*io_name);
    return OK;
}

enum err shared_names_translate(struct account_job *j, const struct reader_options *options)
{
    const struct reader_account *a = &j->at_source;
    struct folder_namespace names;
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    if (a->shared_prefix == NULL) {
        return OK;
    }
    TRY(namespace_parse(a->prefix, (const char[]){a->separator, '\0'}, &names, &why));
    const char *prefix = namespace_stored_name(names, a->shared_prefix, &j->arena);
    TRY_ALLOC(prefix);
    const size_t bytes = strlen(prefix);
    for (const char **name = a->subscriptions; name < a->subscriptions + a->n_subscriptions; name++) {
        if (strncmp(*name, prefix, bytes) == 0) {
            TRY(subscription_translate(j, options, slice_str(*name + bytes), name));
            arena_reset(&j->verb->arena);
        }
    }
    return OK;
}
