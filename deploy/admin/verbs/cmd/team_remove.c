#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/users/identity.h"
#include "deploy/admin/verbs/users/readers.h"
#include "deploy/admin/verbs/users/team.h"

static const struct verb_param team_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the team."},
    {"member", PARAM_WORD, PARAM_ARG | PARAM_REPEATED | PARAM_UNSCOPED, "Member to remove from the team."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION,
     "Change nothing. Only check the request, and warn if removing the members would leave a mailbox that nobody can "
     "read."},
    {NULL},
};

static struct share_change membership_end(const char *member)
{
    return (struct share_change){.folder = "", .subtree = true, .identifier = member};
}

/* Replaces the members' names in the list with their stored addresses. */
static enum err leaving_members_find(struct verb *v, struct account_ref *team, struct verb_texts members)
{
    for (size_t i = 0; i < members.n; i++) {
        const char *name;
        TRY(verb_share_grantee(v, "member", team->name, members.list[i], &name));
        const struct share_change change = membership_end(name);
        TRY(verb_share_check(v, team, &change));
        members.list[i] = (char *)(uintptr_t)name;
    }
    return OK;
}

static bool leaving_members_include(struct verb *v, const void *of, const char *name)
{
    const struct verb_texts *members = of;
    (void)v;
    for (size_t i = 0; i < members->n; i++) {
        if (strcmp(members->list[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static enum err leaving_members_remove(struct verb *v, struct account_ref *team, struct verb_texts members)
{
    size_t revoked = 0;
    for (size_t i = 0; i < members.n; i++) {
        const struct share_change change = membership_end(members.list[i]);
        TRY(verb_share_set(v, team, &change));
        if (strcmp(change.identifier, GRANTEE_ANYONE_NAME) != 0) {
            TRY(verb_identity_revoke(v, change.identifier, team->id, &revoked));
        }
    }
    verb_identity_await(revoked);
    return verb_team_unmark_if_empty(v, team);
}

static enum err team_remove_run(struct verb *v)
{
    const struct verb_texts members = verb_texts(v, "member");
    struct account_ref team;
    TRY(verb_share_user(v, verb_text(v, "address"), &team));
    TRY(leaving_members_find(v, &team, members));
    if (verb_mailbox_is_unread_without(v, team.name, &(struct verb_departures){leaving_members_include, &members})) {
        verb_unread_team_warn(v, team.name);
    }
    if (verb_given(v, "dry_run")) {
        verb_say(v, CODED("nothing_changed", "nothing was changed"));
        return OK;
    }
    return leaving_members_remove(v, &team, members);
}

VERB(team_remove) = {
    .name = "team remove",
    .group = GROUP_USERS,
    .help = "remove members from a team; they lose access to its folders and can no longer send as the team, but the "
            "mailbox is kept",
    .params = team_remove_params,
    .run = team_remove_run,
    .route = "DELETE /v1/teams/{address}/members/{member}",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
