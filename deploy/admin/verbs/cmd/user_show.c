#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/aliases/aliases_of.h"
#include "deploy/admin/verbs/users/identity.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/sending/limit_use.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/tokens/totp.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/accounts/namespace.h"
#include "deploy/admin/verbs/users/session.h"
#include "deploy/admin/verbs/accounts/usage.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/auth/auth.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/users/properties.h"

static const struct verb_param user_show_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static const struct verb_cell user_show_mailbox_cells[] = {
    {"mailbox", CELL_TEXT, "Name of the mailbox (folder)."},
    {"messages", CELL_NUMBER, "Number of messages in the mailbox."},
    {"unseen", CELL_NUMBER, "Number of unread messages in the mailbox, that is, messages without the \\Seen flag."},
    {"bytes", CELL_BYTES, "Total size of the messages in the mailbox.", .title = "size"},
    {NULL},
};

static const struct verb_cell alias_cells[] = {
    {"alias", CELL_TEXT, "Address of the alias, or @DOMAIN for a catch-all."},
    {"kind", CELL_TEXT, "Type of the address that delivers to the user: `alias` or `catch-all`."},
    {NULL},
};

static const struct verb_cell user_show_fields[] = {
    VERB_USAGE_CELLS,
    {"account", CELL_NUMBER, "ID of the user's account."},
    {"shard", CELL_NUMBER, "Number of the shard that stores the account."},
    VERB_PROPERTY_CELLS /* `disabled` and the other ordinary properties */
    {"password_scheme", CELL_TEXT, "Hash scheme with which the user's password is stored."},
    {"password_imported", CELL_BOOL, "Whether the stored password hash was imported from another server."},
    {"password_off", CELL_BOOL,
     "Whether the user's password is turned off, so that only application passwords and tokens work."},
    {"application_passwords", CELL_NUMBER, "Number of application passwords that the user has."},
    {"totp", CELL_BOOL, "Whether the user must enter a one-time code (TOTP) to sign in to the console.",
     .only = FORM_JSON},
    {"recovery_codes", CELL_NUMBER, "Number of unused recovery codes. Each can be entered instead of a one-time code.",
     .only = FORM_JSON},
    {"app_passwords_only", CELL_BOOL,
     "Whether mail clients must use application passwords, so that the user's own password works only in the console."},
    {"last_login", CELL_TIME,
     "Time of the user's last login, if there was one. The value can be up to six hours out of date.",
     .only = FORM_TABLE | FORM_JSON},
    {"login_names", CELL_TEXTS, "Additional names that the user can log in with."},
    {"source", CELL_TEXT,
     "Name of the old server (source) that the account is being migrated from, or was migrated from."},
    {"state", CELL_TEXT,
     "Migration state of the account: `local` (served by this cluster), `remote` (still served by the old server), or "
     "`held` (temporarily frozen, and served by neither)."},
    {"text_index", CELL_BOOL, "Whether the user's mail has a full-text index."},
    VERB_NAMESPACE_CELLS,
    {"forward", CELL_TEXTS,
     "Addresses to which the user's mail is forwarded, with each alias replaced by its targets. If the caller's role "
     "is limited to a tenant, domain or user, aliases are not replaced."},
    {"sieve_script", CELL_TEXT, "Name of the user's active Sieve script."},
    {"blocked_senders", CELL_NUMBER, "Number of entries in the user's list of blocked senders."},
    {"allowed_senders", CELL_NUMBER, "Number of entries in the user's list of allowed senders."},
    {"identities", CELL_TEXTS, "Additional sender addresses that the user has been granted with `identity add`.",
     .title = "may also send as"},
    {"queued_recipients", CELL_NUMBER, "Number of recipients of the user's outgoing mail that is still queued."},
    {"queued_since", CELL_TIME_MS, "Time at which the user's oldest queued message was accepted."},
    {"held", CELL_TEXT, "Reason why the user's outgoing mail is on hold. Empty if it is not on hold.", .coded = true},
    {"limits", CELL_LIST, "Sending limits that apply to the user and their current use, as in `limit show`.",
     verb_limit_cells},
    {"mailboxes", CELL_LIST, "The user's mailboxes (folders) that can hold mail.", user_show_mailbox_cells},
    {"aliases", CELL_LIST, "Aliases that deliver to the user, directly or through other aliases.", alias_cells},
    {"sessions", CELL_LIST, "The user's open sessions, as in `session list`.", verb_session_cells},
    {NULL},
};

/* Outside of the arena, which the parts reset. */
struct showing {
    char name[512];
    struct shard_id shard;
    struct account_id account;
    bool partial; /* the list of sessions */
};

/* Lines have some fields only if they say something unusual. */
static unsigned lines_unless(bool unusual)
{
    return unusual ? 0 : FORM_LINES;
}

/* Lines and tables have these only for the few users who use them. */
static unsigned text_unless(bool used)
{
    if (used) {
        return 0;
    }
    return FORMS_TEXT;
}

static enum err logins_show(struct verb *v, const struct showing *s, const Pb__Credentials *c)
{
    struct property_value has[PROPERTY_N];
    struct verb_totp totp;
    if ((verb_form(v) & FORMS_TEXT) == 0) {
        TRY(verb_totp_read(v, s->name, &totp));
        VERB_FIELDS(v, {"totp", .flag = totp.on}, {"recovery_codes", .number = totp.recovery_codes});
    }
    TRY(verb_properties_read(v, s->name, PROPERTY_BIT(PROPERTY_LOGIN_NAMES), has));
    VERB_FIELDS(v, {"password_off", .flag = c->password_off, .hidden = text_unless(c->password_off)},
                {"application_passwords", .number = c->n_app_passwords, .hidden = text_unless(c->n_app_passwords > 0)});
    VERB_FIELDS(v, {"app_passwords_only", .flag = c->app_passwords_only, .hidden = text_unless(c->app_passwords_only)},
                {"last_login", .seconds = c->last_login_s, .none = c->last_login_s == 0,
                 .hidden = text_unless(c->last_login_s != 0)});
    verb_properties_give(v, PROPERTY_BIT(PROPERTY_LOGIN_NAMES), has);
    return OK;
}

static void source_show(struct verb *v, const Pb__Remote *r)
{
    const char *source = NULL;
    const char *state = "local";
    if (r != NULL && r->source[0] != '\0') {
        source = r->source;
    }
    if (r != NULL && r->frozen) {
        state = "held";
    } else if (r != NULL && r->remote) {
        state = "remote";
    }
    VERB_FIELDS(v, {"source", .text = source, .hidden = text_unless(r != NULL)},
                {"state", .text = state, .hidden = text_unless(r != NULL)});
}

static enum err account_show(struct verb *v, const struct showing *s)
{
    const Pb__ReadAccountResult *r;
    struct property_value has[PROPERTY_N];
    uint64_t version;
    TRY(verb_account_read(v, s->shard, s->account, &r));
    TRY(verb_user_properties(v, s->name, r, has, &version));
    struct verb_usage usage = verb_usage_of(r);
    struct credentials_scheme scheme = credentials_scheme_of(r->credentials);
    verb_version(v, version);
    verb_usage_give(v, s->name, &usage, verb_fields);
    VERB_FIELDS(v, {"account", .number = s->account.v}, {"shard", .number = s->shard.v});
    verb_properties_give(v, PROPERTIES_ORDINARY, has);
    VERB_FIELDS(v, {"password_scheme", .text = scheme.name}, {"password_imported", .flag = scheme.imported},
                {"text_index", .flag = !r->index_off, .hidden = lines_unless(r->index_off)});
    verb_namespace_give(v, namespace_of(r->folder_namespace), lines_unless(r->folder_namespace != NULL));
    source_show(v, r->remote);
    return logins_show(v, s, r->credentials);
}

/* A customer must not learn where another's aliases lead. */
static enum err forward_targets_show(struct verb *v, const struct showing *s)
{
    struct verb_targets targets;
    TRY(verb_alias_get(v, s->name, &targets));
    VERB_FIELDS(v, {"forward", .texts = targets.list, .n = targets.n});
    return OK;
}

/* Where the mail goes in the end: aliases among the forward's targets are expanded. */
static enum err forward_show(struct verb *v, const struct showing *s)
{
    const Pb__ReadResolveResult *r;
    char *addresses[DIR_TARGETS_MAX];
    size_t n = 0;
    if (verb_is_scoped(v)) {
        return forward_targets_show(v, s);
    }
    TRY(verb_resolve(v, s->name, &r));
    for (; r->forwarded != NULL && n < r->forwarded->n_targets && n < DIR_TARGETS_MAX; n++) {
        const Pb__ResolvedTarget *t = r->forwarded->targets[n];
        addresses[n] = t->account != 0 ? t->name : t->remote_address;
    }
    VERB_FIELDS(v, {"forward", .texts = addresses, .n = n});
    return OK;
}

static enum err active_script_show(struct verb *v, const struct showing *s)
{
    const char *name;
    TRY(verb_sieve_active_name(v, s->shard, s->account, &name));
    VERB_FIELDS(v, {"sieve_script", .text = name, .hidden = lines_unless(name != NULL)});
    return OK;
}

/* Only their sizes: `sender list` has the entries. */
static enum err senders_show(struct verb *v, const struct showing *s)
{
    struct verb_senders lists;
    TRY(verb_senders_get(v, s->name, &lists));
    const unsigned hidden = lines_unless(lists.blocked.n + lists.allowed.n > 0);
    VERB_FIELDS(v, {"blocked_senders", .number = lists.blocked.n, .hidden = hidden},
                {"allowed_senders", .number = lists.allowed.n, .hidden = hidden});
    return OK;
}

static enum err sending_show(struct verb *v, const struct showing *s)
{
    struct verb_texts grants;
    struct verb_limit_use use;
    struct verb_queue_counts queued = {.oldest_ms = 0};
    const Pb__ResolvedTarget user = {.account = s->account.v, .shard = s->shard.v};
    TRY(verb_identity_grants(v, s->name, &grants));
    TRY(verb_queue_count(v, s->shard, s->account, &queued));
    VERB_FIELDS(v, {"identities", .texts = grants.list, .n = grants.n},
                {"queued_recipients", .number = queued.recipients[PB__QUEUE_ITEM__STATE__ANY]},
                {"queued_since", .number = queued.oldest_ms});
    TRY(verb_limit_use_read(v, &(struct verb_setting_owner){s->name, mail_address_domain(s->name), &user}, &use));
    verb_limit_use_give(v, &use);
    return OK;
}

static enum err mailbox_row(struct verb *v, const Pb__MailboxInfo *m, void *user)
{
    (void)user;
    VERB_ROW(v, {"mailbox", .text = m->name}, {"messages", .number = m->messages}, {"unseen", .number = m->unseen},
             {"bytes", .number = m->size_bytes});
    return OK;
}

static void alias_of_user_row(struct verb *v, const char *user, const char *alias, const char *kind, bool sends)
{
    (void)user;
    (void)sends;
    VERB_ROW(v, {"alias", .text = alias}, {"kind", .text = kind});
}

static enum err lists_show(struct verb *v, struct showing *s)
{
    verb_list(v, "mailboxes");
    TRY(verb_mailboxes(v, s->shard, s->account, NULL, mailbox_row, NULL));
    verb_list(v, "aliases");
    TRY(verb_aliases_of(v, s->name, s->account, alias_of_user_row));
    verb_list(v, "sessions");
    return verb_session_rows(v, s->shard, s->account, &s->partial);
}

static enum err user_show_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    struct showing s = {.shard = {user->shard}, .account = {user->account}};
    snprintf(s.name, sizeof(s.name), "%s", user->name);
    TRY(account_show(v, &s));
    TRY(forward_show(v, &s));
    TRY(active_script_show(v, &s));
    TRY(senders_show(v, &s));
    TRY(sending_show(v, &s));
    TRY(lists_show(v, &s));
    return verb_sessions_end(v, s.partial);
}

VERB(user_show) = {
    .name = "user show",
    .group = GROUP_USERS,
    .help = "show a user's details: quota and usage, login settings, forward, Sieve script, queued mail, limits, "
            "mailboxes, aliases and sessions",
    .params = user_show_params,
    .fields = user_show_fields,
    .forms = FORMS_ALL,
    .run = user_show_run,
    .route = "GET /v1/users/{address}",
    .role = ROLE_USER,
};
