#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tenants/owner.h"
#include "deploy/admin/verbs/tenants/revoke.h"
#include "deploy/admin/verbs/tokens/moves.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/users/rename.h"
#include "deploy/admin/verbs/users/restrictions.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/message/mail_address.h"

static const struct verb_param user_rename_params[] = {
    {"address", PARAM_ADDRESS, PARAM_SUBJECT, "Current email address of the user."},
    {"new_address", PARAM_NEW_ADDRESS, PARAM_ARG | PARAM_OWNED,
     "New email address of the user, which is also the new login name.", .member = "to"},
    {"no_alias", PARAM_FLAG, PARAM_OPTION,
     "Do not keep the old address as an alias, so that its mail no longer reaches the user."},
    VERB_MOVE_PARAM("Allow a new address whose domain has another owner. That owner gets the user and all the mail."),
    VERB_ACCESS_FORCE_PARAM,
    {NULL},
};

static const struct verb_cell user_rename_fields[] = {
    {"from", CELL_TEXT, "Old address of the user, in the form in which it was stored."},
    {"to", CELL_TEXT, "New address of the user."},
    {NULL},
};

struct user_rename_renaming {
    struct verb_rename names;
    struct verb_transition transition; /* Its names point into `names`. */
    struct shard_id shard;
    struct account_id account;
    bool found;   /* the user, under the old name */
    bool refused; /* as a move, which is reported */
    bool begun;   /* the directory has the new name */
};

/* The account learns its new name last. So one that still knows itself by the old name is that of an earlier run, and a
 * plain alias of a user is not taken for one. */
static enum err earlier_run_find(struct verb *v, struct user_rename_renaming *r)
{
    const Pb__ReadAccountResult *row;
    TRY(verb_account(v, r->names.to, &r->shard, &r->account));
    TRY(verb_account_read(v, r->shard, r->account, &row));
    if (!verb_name_same(v, row->name, r->names.from)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err directory_step(struct verb *v, struct user_rename_renaming *r)
{
    const Pb__ResolvedTarget *user;
    enum err e = verb_account_find(v, r->names.from, &user);
    if (e == ERR_NOTFOUND) {
        return earlier_run_find(v, r);
    }
    TRY(e);
    r->found = true;
    r->shard.v = user->shard;
    r->account.v = user->account;
    TRY(verb_rename_init(v, user->name, r->names.to, &r->names));
    TRY(verb_rename_check_user(v, r->names.from, r->shard, r->account));
    r->transition.account = r->account.v;
    TRY(verb_transition_check(v, &r->transition));
    struct verb_transfer arrival;
    TRY(verb_transfer_open(v, mail_address_domain(r->names.to), &arrival));
    TRY(verb_transfer_check_rename(v, &arrival, &r->names));
    TRY(verb_transition_begin(v, &r->transition));
    e = verb_rename_in_directory(v, &r->names, r->shard, r->account);
    if (e == ERR_PERM) {
        r->refused = true;
        return verb_move_refuse(v, "new_address", r->names.from);
    }
    return verb_tenant_refusal(v, e, r->names.to, (struct verb_growth){.aliases = r->names.keep_old});
}

static enum err user_rename(struct verb *v, struct user_rename_renaming *r)
{
    char *from;
    char *to;
    struct verb_unshared unshared;
    TRY(verb_name(v, verb_text(v, "address"), &from));
    TRY(verb_name(v, verb_text(v, "new_address"), &to));
    TRY(verb_rename_init(v, from, to, &r->names));
    r->transition = (struct verb_transition){.kind = TRANSITION_USER_RENAME,
                                             .name = r->names.from,
                                             .new_name = r->names.to,
                                             .param = "address",
                                             .force = verb_given(v, "force")};
    TRY(directory_step(v, r));
    r->begun = true;
    TRY(verb_move_between(v, r->names.from, r->names.to, &r->transition.move));
    TRY(verb_move_warn(v, r->names.from, r->transition.move, 1));
    /* The former tenant's rights end at once, because the next step fails if any shard is down. Until that step, the
     * former tenant's running requests can add rights again. */
    if (r->transition.move.from != r->transition.move.to) {
        TRY(verb_transition_finish(v, &r->transition));
    }
    TRY(verb_departures_finish(v));
    TRY(verb_transition_finish(v, &r->transition));
    TRY(verb_rename_references(v, &r->names));
    if (!r->names.keep_old) {
        TRY(verb_transition_free_alias(v, r->names.from));
        TRY(verb_alias_replace(v, r->names.from, &(struct verb_targets){.n = 0}, NULL));
    }
    TRY(verb_rename_in_shard(v, r->names.to, NULL, r->shard, r->account, &unshared));
    verb_unshared_warn(v, r->names.to, &unshared);
    return OK;
}

static enum err rename_explain(struct verb *v, const struct user_rename_renaming *r, enum err e)
{
    const char *to = verb_text(v, "new_address");
    if (r->begun) {
        return verb_rename_interrupted(v, e, verb_text(v, "address"));
    }
    if (e == ERR_EXISTS && !r->refused) {
        verb_code(v, "address_taken");
        return verb_fail(v, e, "new_address",
                         CODED("user.taken address", "%s is a user already, or an alias that delivers to someone else"),
                         to);
    }
    if (e == ERR_NOTFOUND && r->found) {
        return verb_missing(v, e, to, VERB_NO_DOMAIN);
    }
    return e;
}

static enum err user_rename_run(struct verb *v)
{
    const char *from = verb_text(v, "address");
    const char *to = verb_text(v, "new_address");
    struct user_rename_renaming r = {.names.keep_old = !verb_given(v, "no_alias")};
    if (verb_name_same(v, from, to)) {
        return verb_fail(v, ERR_INVAL, "new_address", CODED("user.same first second", "%s and %s are the same address"),
                         from, to);
    }
    enum err e = user_rename(v, &r);
    if (e != OK) {
        return rename_explain(v, &r, e);
    }
    VERB_FIELDS(v, {"from", .text = r.names.from}, {"to", .text = r.names.to});
    const char *old_mail = "still arrives, by an alias";
    if (!r.names.keep_old) {
        old_mail = verb_freed_address_warn(v, r.names.from) ? "goes to a shorter name" : "does not reach this user";
    }
    verb_say(v, "%s logs in as %s now; mail for the old address %s", r.names.from, r.names.to, old_mail);
    verb_taken_address_warn(v, r.names.to);
    return OK;
}

VERB(user_rename) = {
    .name = "user rename",
    .group = GROUP_USERS,
    .help = "change a user's address and login name; the old address is kept as an alias, unless --no-alias is given",
    .params = user_rename_params,
    .fields = user_rename_fields,
    .missing = VERB_NO_USER,
    .run = user_rename_run,
    .route = "POST /v1/users/{address}/rename",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
