#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "deploy/admin/verbs/tokens/rights.h"
#include "storage/directory/token_state.h"

static const struct verb_param admin_set_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT,
     "Address of the user who receives the administrator role. The address must belong to the tenant or domain that "
     "the role is limited to."},
    {"role", PARAM_CHOICE, PARAM_OPTION | PARAM_REQUIRED, "Role that determines what the user may do in the console.",
     .choices = "operator|provider|tenant|domain"},
    VERB_SCOPE_PARAMS,
    {NULL},
};

static const struct verb_cell admin_set_fields[] = {
    {"address", CELL_TEXT, "Address of the administrator."},
    VERB_RIGHTS_CELLS,
    {NULL},
};

static bool grant_is_same(const Pb__Token *x, const Pb__Token *y)
{
    return x->role == y->role && strcmp(x->scope, y->scope) == 0 && !x->read_only == !y->read_only &&
           strcmp(x->networks, y->networks) == 0 && x->until_s == y->until_s &&
           dir_token_may_move(x) == dir_token_may_move(y);
}

/* The answer only decides on a warning, so a failed read does not fail the verb. */
static bool invitation_is_open(struct verb *v, const char *address)
{
    struct verb_recovery_user u;
    return verb_recovery_user_find(v, address, &u) == OK && verb_recovery_link_of_kind(&u.has, LINK_INVITATION) != NULL;
}

/* A stored link is valid whenever its user has the rights that it was created under. So ended links are deleted both
 * before a grant, which may restore earlier rights, and after it, since it may be undone. */
static void ended_links_delete(struct verb *v, const char *address)
{
    (void)!verb_recovery_prune(v, address); /* Changing a role must also work while the user's shard is down. */
}

static enum err grant_write(struct verb *v, const Pb__Token *old, Pb__Token *t)
{
    struct token_secret unused;
    const bool invited = invitation_is_open(v, t->mailbox);
    ended_links_delete(v, t->mailbox);
    verb_token_audit(v, t->mailbox, old, t);
    enum err e = verb_rights_give(v, t, &unused);
    if (e == ERR_INVAL) {
        return verb_fail(v, e, "scope",
                         CODED("rights.scope", "the administrator's address must be within the scope of the role"));
    }
    TRY(e);
    ended_links_delete(v, t->mailbox);
    verb_tokens_role_change_warn(v, t->mailbox, old != NULL);
    if (invited && !invitation_is_open(v, t->mailbox)) {
        verb_warn(v, CODED("link_ended_by_role",
                           "the role change has cancelled the user's open invitation; invite the user again"));
    }
    return OK;
}

static enum err admin_set_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const Pb__TokenState *old;
    Pb__Token t = PB__TOKEN__INIT;
    struct verb_value rights[VERB_RIGHTS_VALUES];
    t.kind = PB__TOKEN_KIND__TOKEN_GRANT;
    TRY(verb_rights_take(v, &t));
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    TRY(verb_administrator_guard(v, "address", user->name));
    TRY(verb_grant_find(v, user->name, &old));
    TRY(verb_precondition(v, old != NULL, 0));
    t.mailbox = user->name;
    if (old == NULL) {
        TRY(grant_write(v, NULL, &t));
        verb_created(v);
    } else if (grant_is_same(old->token, &t)) {
        t.created_s = old->token->created_s;
    } else {
        TRY(grant_write(v, old->token, &t));
    }
    TRY(verb_rights_values(v, &t, rights));
    VERB_FIELDS(v, {"address", .text = t.mailbox});
    verb_fields(v, rights, VERB_RIGHTS_VALUES);
    return OK;
}

VERB(admin_set) = {
    .name = "admin set",
    .group = GROUP_CUSTOMERS,
    .help = "grant a user a role in the console; the role takes effect at the user's next sign-in",
    .params = admin_set_params,
    .fields = admin_set_fields,
    .missing = VERB_NO_USER,
    .errors = {{ERR_LIMIT,
                PHRASE("rights.administrators", "a scope can have at most 100 administrators; remove one first")}},
    .run = admin_set_run,
    .route = "PUT /v1/administrators/{address}",
    .role = ROLE_DOMAIN,
};
