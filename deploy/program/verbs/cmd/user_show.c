#include <stdio.h>

#include "deploy/program/verbs/directory/aliases_of.h"
#include "deploy/program/verbs/sending/limit_show.h"
#include "deploy/program/verbs/users/mailboxes.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/verbs/directory/senders.h"
#include "deploy/program/verbs/users/session.h"
#include "deploy/program/verbs/sieve/sieve.h"
#include "deploy/program/verbs/users/usage.h"
#include "frontend/auth/auth.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

/* Outside of the arena, which the parts reset. */
struct showing {
    char name[512];
    struct shard_id shard;
    struct account_id account;
    bool partial; /* the list of sessions */
};

static enum err account_show(struct verb *v, const struct showing *s)
{
    const Pb__ReadAccountResult *r;
    TRY(verb_account_read(v, s->shard, s->account, &r));
    struct verb_usage usage = verb_usage_of(r);
    struct credentials_scheme scheme = credentials_scheme_of(r->credentials);
    verb_usage_print(v, s->name, &usage, ctl_out_fields);
    CTL_FIELDS(v, {CTL_NUMBER("account", s->account.v)}, {CTL_NUMBER("shard", s->shard.v)},
               {CTL_BOOL("disabled", r->disabled)}, {CTL_TEXT("password_scheme", scheme.name)},
               {CTL_BOOL("password_imported", scheme.imported)},
               {CTL_BOOL("text_index", !r->index_off), .only = r->index_off ? 0 : CTL_TABLE | CTL_JSON});
    return OK;
}

/* Where the mail goes in the end: aliases among the forward's targets are expanded. */
static enum err forward_show(struct verb *v, const struct showing *s)
{
    const Pb__ReadResolveResult *r;
    char *addresses[DIR_TARGETS_MAX];
    size_t n = 0;
    TRY(verb_resolve(v, s->name, &r));
    for (; r->forwarded != NULL && n < r->forwarded->n_targets && n < DIR_TARGETS_MAX; n++) {
        const Pb__ResolvedTarget *t = r->forwarded->targets[n];
        addresses[n] = t->account != 0 ? t->name : t->remote_address;
    }
    CTL_FIELDS(v, {CTL_TEXTS("forward", addresses, n)});
    return OK;
}

static enum err active_script_show(struct verb *v, const struct showing *s)
{
    const char *name;
    TRY(verb_sieve_active_name(v, s->shard, s->account, &name));
    unsigned forms = 0;
    if (name == NULL) {
        forms = CTL_TABLE | CTL_JSON;
    }
    CTL_FIELDS(v, {CTL_TEXT("sieve_script", name), .only = forms});
    return OK;
}

/* Only their sizes: `sender list` has the entries. */
static enum err senders_show(struct verb *v, const struct showing *s)
{
    struct verb_senders lists;
    TRY(verb_senders_get(v, s->name, &lists));
    unsigned forms = lists.blocked.n + lists.allowed.n > 0 ? 0 : CTL_TABLE | CTL_JSON;
    CTL_FIELDS(v, {CTL_NUMBER("blocked_senders", lists.blocked.n), .only = forms},
               {CTL_NUMBER("allowed_senders", lists.allowed.n), .only = forms});
    return OK;
}

static enum err sending_show(struct verb *v, const struct showing *s)
{
    Pb__Setting *setting;
    Pb__Identities identities = PB__IDENTITIES__INIT;
    struct verb_queue_counts queued = {.oldest_ms = 0};
    const Pb__ResolvedTarget user = {.account = s->account.v, .shard = s->shard.v};
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_IDENTITIES, s->name, &setting));
    TRY(verb_queue_count(v, s->shard, s->account, &queued));
    if (setting != NULL) {
        identities = *setting->identities;
    }
    CTL_FIELDS(v, {CTL_TEXTS("identities", identities.grants, identities.n_grants), .title = "may also send as"},
               {CTL_NUMBER("queued_recipients", queued.recipients[PB__QUEUE_ITEM__STATE__ANY])},
               {CTL_TIME_MS("queued_since", queued.oldest_ms)});
    return verb_limit_print(v, &(struct verb_limit_subject){s->name, mail_address_domain(s->name), &user});
}

static enum err mailbox_print(struct verb *v, const Pb__MailboxInfo *m, void *user)
{
    (void)user;
    CTL_ROW(v, {CTL_TEXT("mailbox", m->name)}, {CTL_NUMBER("messages", m->messages)}, {CTL_NUMBER("unseen", m->unseen)},
            {CTL_BYTES("bytes", m->size_bytes), .title = "size"});
    return OK;
}

static void alias_print(struct verb *v, const char *user, const char *alias, const char *kind)
{
    (void)user;
    CTL_ROW(v, {CTL_TEXT("alias", alias)}, {CTL_TEXT("kind", kind)});
}

static enum err lists_show(struct verb *v, struct showing *s)
{
    ctl_out_list(v, "mailboxes");
    TRY(verb_mailboxes(v, s->shard, s->account, NULL, mailbox_print, NULL));
    ctl_out_end(v);
    ctl_out_list(v, "aliases");
    TRY(verb_aliases_of(v, s->name, s->account, alias_print));
    ctl_out_end(v);
    ctl_out_list(v, "sessions");
    TRY(verb_session_rows(v, s->shard, s->account, &s->partial));
    ctl_out_end(v);
    return OK;
}

static enum err user_show(struct verb *v, const Pb__ResolvedTarget *user, bool *out_partial)
{
    struct showing s = {.shard = {user->shard}, .account = {user->account}};
    snprintf(s.name, sizeof(s.name), "%s", user->name);
    ctl_out_object(v);
    TRY(account_show(v, &s));
    TRY(forward_show(v, &s));
    TRY(active_script_show(v, &s));
    TRY(senders_show(v, &s));
    TRY(sending_show(v, &s));
    TRY(lists_show(v, &s));
    ctl_out_end(v);
    *out_partial = s.partial;
    return OK;
}

static int user_show_run(struct verb *v, int argc, char **argv)
{
    const Pb__ResolvedTarget *user;
    bool partial = false;
    if (argc != 1) {
        return CTL_USAGE;
    }
    enum err e = verb_account_find(v, argv[0], &user);
    if (e != OK) {
        return old_user_missing(v, "user show", argv[0], e);
    }
    e = user_show(v, user, &partial);
    if (e != OK) {
        return old_level_fail("user show", argv[0], e);
    }
    if (partial) {
        return verb_session_partial("user show");
    }
    return 0;
}

VERB(user_show) = {
    .name = "user show",
    .old_args = "ADDRESS [--json]",
    .help = "show all about a user: quota and use, login, forward, script, queued mail, limits, mailboxes, aliases, "
            "sessions",
    .old_run = user_show_run,
};
