/* The steps of `user secure` that end what passes mail on without a login. */
#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/aliases/forward.h"
#include "deploy/admin/verbs/sieve/sieve_running.h"
#include "deploy/admin/verbs/directory/alias_mark.h"
#include "deploy/admin/verbs/users/secure.h"
#include "deploy/admin/verbs/users/team.h"
#include "deploy/admin/verbs/users/vacation.h"
#include "proto/base/scope.h"

static enum err secure_forward(struct verb *v, struct verb_secure *s)
{
    struct verb_targets alias;
    struct verb_forward forward;
    TRY(verb_alias_get(v, s->user.name, &alias));
    TRY(verb_forward_of(v, s->user.name, &alias, &forward));
    s->found += forward.targets.n;
    if (s->first_pass) {
        VERB_FIELDS(v, {"forward", .texts = forward.targets.list, .n = forward.targets.n});
    }
    if (s->dry_run) {
        return OK;
    }
    TRY(verb_forward_mark_end(v, s->user.name, s->user.id));
    if (forward.targets.n == 0) {
        return OK;
    }
    TRY(verb_suspended_forward_add(v, &s->user, s->reason, &forward));
    return verb_forward_end(v, s->user.name, s->user.id);
}

static enum err vacation_end_edit(struct verb *v, const Pb__Vacation *old, void *user, const Pb__Vacation **out)
{
    Pb__Vacation *made = user;
    (void)v;
    *out = NULL;
    if (old != NULL) {
        *made = *old;
        made->enabled = false;
        *out = made;
    }
    return OK;
}

enum err verb_secure_vacation(struct verb *v, struct verb_secure *s)
{
    const Pb__Vacation *vacation;
    Pb__Vacation made = PB__VACATION__INIT;
    TRY(verb_vacation_get(v, s->user.name, &vacation));
    const bool enabled = vacation != NULL && vacation->enabled;
    s->found += enabled;
    if (s->first_pass) {
        VERB_FIELDS(v, {"vacation", .text = enabled ? vacation->text : NULL});
    }
    if (s->dry_run || !enabled) {
        return OK;
    }
    return verb_vacation_change(v, s->user.name, vacation_end_edit, &made);
}

static enum err script_end(struct verb_sieve *sieve, const struct verb_running_script *script, void *user)
{
    struct verb_secure *s = user;
    if (s->first_pass) {
        verb_running_script_row(sieve->verb, script);
    }
    if (s->dry_run || !(s->all_scripts || verb_script_sends_mail(script))) {
        return OK;
    }
    s->found++;
    if (s->suspends) {
        TRY(verb_suspended_script_add(sieve->verb, &s->user, s->reason, script));
    }
    return verb_running_script_stop(sieve, script);
}

enum err verb_secure_scripts(struct verb *v, struct verb_secure *s)
{
    SCOPED(verb_sieve_close) struct verb_sieve sieve = {.backend = NULL};
    TRY(verb_sieve_open(v, s->user.name, &sieve));
    if (s->first_pass) {
        verb_list(v, "scripts");
    }
    return verb_running_scripts_visit(&sieve, script_end, s);
}

static enum err team_members_give(struct verb *v, struct account_ref *team)
{
    struct verb_team_members members;
    TRY(verb_team_members(v, team, &members));
    char **names = arena_calloc(&v->arena, members.n + 1, sizeof(*names));
    TRY_ALLOC(names);
    for (size_t i = 0; i < members.n; i++) {
        names[i] = (char *)(uintptr_t)members.list[i].identifier;
    }
    VERB_FIELDS(v, {"team_members", .texts = names, .n = members.n});
    return OK;
}

static enum err secure_shares(struct verb *v, struct verb_secure *s)
{
    bool is_team;
    TRY(verb_team_is_marked(v, s->user.name, &is_team));
    if (s->first_pass) {
        verb_list(v, "shares");
        TRY(verb_share_rows(v, s->user, NULL));
    }
    if (s->first_pass && is_team) {
        TRY(team_members_give(v, &s->user));
    }
    if (s->dry_run) {
        return OK;
    }
    return verb_shares_suspend(v, &s->user, s->reason, is_team, &s->found);
}

enum err verb_secure_mail(struct verb *v, struct verb_secure *s)
{
    TRY(secure_forward(v, s));
    TRY(verb_secure_vacation(v, s));
    TRY(verb_secure_scripts(v, s));
    return secure_shares(v, s);
}
