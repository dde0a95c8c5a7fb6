#include "deploy/admin/verbs/users/team.h"

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/identity.h"

#define KIND PB__SETTING_KIND__SETTING_TEAM

enum err verb_team_members(struct verb *v, struct account_ref *team, struct verb_team_members *out)
{
    struct backend *backend;
    struct share_right *rights;
    size_t n;
    size_t members = 0;
    TRY(verb_backend(v, &backend));
    TRY(shares_get(backend, team, NULL, &v->arena, &rights, &n));
    for (size_t i = 0; i < n && rights[i].folder[0] == '\0'; i++) {
        bool seen;
        TRY(verb_in_view(v, rights[i].identifier, &seen));
        if (seen && strcmp(rights[i].identifier, GRANTEE_ANYONE_NAME) != 0) {
            rights[members++] = rights[i];
        }
    }
    *out = (struct verb_team_members){rights, members};
    return OK;
}

enum err verb_team_member_sends(struct verb *v, const char *team, const char *member, bool *out)
{
    struct verb_texts grants;
    TRY(verb_identity_grants(v, member, &grants));
    *out = false;
    for (size_t i = 0; i < grants.n && !*out; i++) {
        *out = verb_name_same(v, grants.list[i], team);
    }
    return OK;
}

enum err verb_team_is_marked(struct verb *v, const char *name, bool *out)
{
    Pb__Setting *mark = NULL;
    const enum err e = verb_setting_get(v, KIND, name, &mark);
    if (e != ERR_UNSUPPORTED) {
        TRY(e);
    }
    *out = mark != NULL;
    return OK;
}

enum err verb_team_folder_share(struct verb *v, struct account_ref *team, const char *folder)
{
    struct verb_team_members members = {.n = 0};
    bool is_team;
    TRY(verb_team_is_marked(v, team->name, &is_team));
    if (is_team) {
        TRY(verb_team_members(v, team, &members));
    }
    for (size_t i = 0; i < members.n; i++) {
        VERB_OWN_ARENA(v);
        const struct share_change change = {.folder = folder,
                                            .subtree = true,
                                            .identifier = members.list[i].identifier,
                                            .rights = members.list[i].rights};
        TRY(verb_share_set(v, team, &change));
    }
    return OK;
}

/* Both edits say by ERR_EXISTS that there is nothing to do. */
static enum err mark_edit(struct verb *v, Pb__OpSettingSet *op, void *mark)
{
    (void)v;
    if (op->setting->team != NULL) {
        return ERR_EXISTS;
    }
    op->setting->team = mark;
    return OK;
}

static enum err unmark_edit(struct verb *v, Pb__OpSettingSet *op, void *team)
{
    struct verb_team_members members;
    if (op->setting->team == NULL || op->setting->team->made) {
        return ERR_EXISTS;
    }
    TRY(verb_team_members(v, team, &members));
    op->remove = true;
    if (members.n > 0) {
        return ERR_EXISTS;
    }
    return OK;
}

static enum err mark_change(struct verb *v, const char *team, verb_setting_edit edit, void *user)
{
    const enum err e = verb_setting_change(v, KIND, team, edit, user);
    if (e == ERR_EXISTS || e == ERR_UNSUPPORTED) {
        return OK;
    }
    return e;
}

enum err verb_team_mark(struct verb *v, const char *team, bool made)
{
    Pb__Team mark = PB__TEAM__INIT;
    mark.made = made;
    return mark_change(v, team, mark_edit, &mark);
}

enum err verb_team_unmark_if_empty(struct verb *v, struct account_ref *team)
{
    return mark_change(v, team->name, unmark_edit, team);
}
