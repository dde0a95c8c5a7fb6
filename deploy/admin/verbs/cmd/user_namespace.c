#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/accounts/namespace.h"
#include "deploy/admin/verbs/directory/names.h"

#define NAMED_MAX 10

static const struct verb_param user_namespace_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    VERB_NAMESPACE_PARAMS,
    {NULL},
};

static const struct verb_cell user_namespace_fields[] = {
    VERB_NAMESPACE_CELLS,
    {NULL},
};

struct slashed {
    struct folder_namespace names;
    size_t n;
};

static enum err slashed_warn(struct verb *v, const Pb__MailboxInfo *m, void *user)
{
    struct slashed *s = user;
    if (strchr(m->name, '.') == NULL || s->n++ >= NAMED_MAX) {
        return OK;
    }
    const char *shown = namespace_client_name(s->names, m->name, &v->arena);
    TRY_ALLOC(shown);
    verb_warn(v,
              CODED("namespace.slash folder shown", "clients see the folder \"%s\" as \"%s\", and the IMAP client "
                                                    "mbsync skips names with a '/'; rename the folder"),
              verb_safe(&v->arena, m->name), verb_safe(&v->arena, shown));
    return OK;
}

/* With the separator "." a stored dot is shown as "/". Clients have cached that name, so it stays. */
static void slashed_folders_warn(struct verb *v, struct shard_id shard, struct account_id account,
                                 struct folder_namespace names)
{
    struct slashed s = {.names = names};
    if (!names.dot_separator || verb_mailboxes(v, shard, account, NULL, slashed_warn, &s) != OK) {
        return; /* a change is made, and does not fail for its warning */
    }
    if (s.n > NAMED_MAX) {
        verb_warn(
            v,
            CODED("namespace.slashes folders",
                  "in total, %zu folders have a name that clients see with a '/', which makes the IMAP client mbsync "
                  "skip them"),
            s.n);
    }
}

static enum err user_namespace_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *row;
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    const struct shard_id shard = {user->shard};
    const struct account_id account = {user->account};
    TRY(verb_account_read(v, shard, account, &row));
    struct folder_namespace names = namespace_of(row->folder_namespace);
    if (verb_given(v, "prefix") || verb_given(v, "separator")) {
        TRY(verb_namespace_options(v, &names));
        TRY(verb_namespace_set(v, shard, account, user->name, names));
    }
    slashed_folders_warn(v, shard, account, names);
    verb_namespace_give(v, names, 0);
    return OK;
}

VERB(user_namespace) = {
    .name = "user namespace",
    .group = GROUP_MOVING_IN,
    .help = "show or set the prefix and the separator of a user's folder names; a change ends the user's sessions",
    .params = user_namespace_params,
    .fields = user_namespace_fields,
    .forms = FORMS_ALL,
    .errors = {{ERR_NONEMPTY,
                PHRASE("namespace.changed",
                       "a folder was created below INBOX while the user's namespace was being changed; try again")}},
    .run = user_namespace_run,
    .route = "PUT /v1/users/{address}/namespace",
    .role = ROLE_DOMAIN,
};
