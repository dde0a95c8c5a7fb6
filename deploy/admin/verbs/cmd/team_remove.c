#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/users/identity.h"
#include "deploy/admin/verbs/users/readers.h"
#include "deploy/admin/verbs/users/team.h"

static const struct verb_param team_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the team's address"},
    {"member", PARAM_WORD, PARAM_ARG | PARAM_REPEATED | PARAM_UNSCOPED, "a user who leaves it"},
    {NULL},
};

static enum err team_remove_run(struct verb *v)
{
    const struct verb_texts members = verb_texts(v, "member");
    struct account_ref team;
    size_t revoked = 0;
    TRY(verb_share_user(v, verb_text(v, "address"), &team));
    for (size_t i = 0; i < members.n; i++) {
        struct share_change change = {.folder = "", .subtree = true};
        TRY(verb_share_grantee(v, "member", team.name, members.list[i], &change.identifier));
        TRY(verb_share_set(v, &team, &change));
        if (strcmp(change.identifier, GRANTEE_ANYONE_NAME) != 0) {
            TRY(verb_identity_revoke(v, change.identifier, team.id, &revoked));
        }
    }
    verb_identity_await(revoked);
    if (verb_mailbox_is_unread(v, team.name, "")) {
        verb_unread_team_warn(v, team.name);
    }
    return verb_team_unmark_if_empty(v, &team);
}

VERB(team_remove) = {
    .name = "team remove",
    .group = GROUP_USERS,
    .help = "take members out of a team: they lose its folders and may not send as it; the mailbox stays",
    .params = team_remove_params,
    .run = team_remove_run,
    .route = "DELETE /v1/teams/{address}/members/{member}",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
