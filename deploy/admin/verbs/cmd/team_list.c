/* The directory names the users who may be teams, so only their accounts are asked. One without a mark is a team if a
 * member may send as it: that is how `team add` has left it before there were marks. */
#include <stdio.h>

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/users/team.h"

static const struct verb_param team_list_params[] = {
    VERB_LIST_PARAMS,
    {NULL},
};

static const struct verb_cell team_list_rows[] = {
    {"team", CELL_TEXT, "Email address of the team."},
    {"members", CELL_TEXTS, "Members of the team, that is, the users who have rights on all of its folders."},
    {NULL},
};

static enum err team_row(struct verb *v, const Pb__DirectoryItem *item)
{
    struct account_ref team = {.id = {item->account}, .shard = {item->shard}};
    struct verb_team_members members;
    bool is_team = item->team;
    VERB_OWN_ARENA(v);
    snprintf(team.name, sizeof(team.name), "%s", item->name);
    TRY(verb_team_members(v, &team, &members));
    char **names = arena_calloc(&v->arena, members.n + 1, sizeof(*names));
    TRY_ALLOC(names);
    for (size_t i = 0; i < members.n; i++) {
        names[i] = (char *)(uintptr_t)members.list[i].identifier;
        if (!is_team) {
            TRY(verb_team_member_sends(v, team.name, names[i], &is_team));
        }
    }
    if (is_team) {
        VERB_ROW(v, {"team", .text = team.name}, {"members", .texts = names, .n = members.n});
    }
    return OK;
}

static enum err team_rows(struct verb *v, Pb__DirectoryItem *const *items, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const enum err e = team_row(v, items[i]);
        if (e != ERR_NOTFOUND) { /* the account is being made or removed */
            TRY(e);
        }
    }
    return OK;
}

static enum err team_list_run(struct verb *v)
{
    TRY(verb_require(v, FEATURE_SHARES));
    return verb_list_teams_page(v, team_rows);
}

VERB(team_list) = {
    .name = "team list",
    .group = GROUP_USERS,
    .help = "list team mailboxes and their members",
    .params = team_list_params,
    .rows = team_list_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = team_list_run,
    .route = "GET /v1/teams",
    .role = ROLE_DOMAIN,
};
