#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/users/team.h"

static const struct verb_param team_members_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the team."},
    {NULL},
};

static const struct verb_cell team_members_rows[] = {
    {"member", CELL_TEXT, "Email address of the member, a user who has rights on all of the team's folders."},
    {"rights", CELL_TEXT, "Access rights, written as the letters of RFC 4314."},
    {"sends", CELL_BOOL, "Whether the member may send mail from the team's address.", .before = "\tsends="},
    {NULL},
};

static enum err member_row(struct verb *v, const char *team, const struct share_right *member)
{
    char letters[RIGHTS_TEXT_BYTES];
    bool sends;
    VERB_OWN_ARENA(v);
    TRY(verb_team_member_sends(v, team, member->identifier, &sends));
    VERB_ROW(v, {"member", .text = member->identifier},
             {"rights", .text = rights_format(member->rights, false, letters)}, {"sends", .flag = sends});
    return OK;
}

static enum err team_members_run(struct verb *v)
{
    struct account_ref team;
    struct verb_team_members members;
    TRY(verb_share_user(v, verb_text(v, "address"), &team));
    TRY(verb_team_members(v, &team, &members));
    for (size_t i = 0; i < members.n; i++) {
        TRY(member_row(v, team.name, &members.list[i]));
    }
    return OK;
}

VERB(team_members) = {
    .name = "team members",
    .group = GROUP_USERS,
    .help = "list a team's members, their rights, and whether they may send as the team",
    .params = team_members_params,
    .rows = team_members_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = team_members_run,
    .route = "GET /v1/teams/{address}/members",
    .role = ROLE_DOMAIN,
};
