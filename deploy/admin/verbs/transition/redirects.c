#include "deploy/admin/verbs/transition/redirects.h"

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/suspended/suspended.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

/* Without tenants, every user of the cluster is a colleague. So the search reads the scripts of at most this many users
 * in the user's domain, and as many in other domains. */
#define SCRIPT_OWNERS_MAX 10000

struct redirect_search {
    const struct verb_memberships *own;
    verb_redirect_visit visit;
    void *user;
    size_t in_domain; /* The number of users with scripts that were found in the user's domain. */
    size_t elsewhere;
};

/* A visit returns ERR_EXISTS to skip the rest of the script. */
static enum err colleague_script_check(struct verb_sieve *s, const struct verb_running_script *script, void *user)
{
    const struct redirect_search *search = user;
    for (size_t i = 0; i < script->sends.to.n; i++) {
        bool names_user;
        VERB_OWN_ARENA(s->verb);
        TRY(verb_memberships_is_own(s->verb, search->own, script->sends.to.list[i], &names_user));
        if (!names_user) {
            continue;
        }
        const enum err e = search->visit(s, script, script->sends.to.list[i], search->user);
        if (e == ERR_EXISTS) {
            break;
        }
        TRY(e);
    }
    return OK;
}

static enum err colleague_scripts_check(struct verb *v, const Pb__Setting *has_scripts, void *user)
{
    struct redirect_search *search = user;
    const Pb__ResolvedTarget *colleague = NULL;
    const bool in_domain = strcmp(mail_address_domain(has_scripts->name), mail_address_domain(search->own->user)) == 0;
    size_t *count = in_domain ? &search->in_domain : &search->elsewhere;
    if (++*count > SCRIPT_OWNERS_MAX || strcmp(has_scripts->name, search->own->user) == 0) {
        return OK;
    }
    VERB_OWN_ARENA(v);
    TRY(store_optional(verb_account_find(v, has_scripts->name, &colleague)));
    if (colleague == NULL || colleague->tenant != search->own->tenant) {
        return OK;
    }
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_sieve_open(v, colleague->name, &s));
    return store_optional(verb_running_scripts_visit(&s, colleague_script_check, search));
}

enum err verb_redirects_visit(struct verb *v, const struct verb_memberships *own, verb_redirect_visit visit, void *user,
                              bool *out_complete)
{
    struct redirect_search search = {own, visit, user};
    TRY(verb_users_settings_visit(v, own->tenant, PB__SETTING_KIND__SETTING_HAS_SCRIPTS, colleague_scripts_check,
                                  &search));
    *out_complete = search.in_domain <= SCRIPT_OWNERS_MAX && search.elsewhere <= SCRIPT_OWNERS_MAX;
    return OK;
}

static enum err redirect_suspend(struct verb_sieve *s, const struct verb_running_script *script, const char *target,
                                 void *)
{
    struct verb *v = s->verb;
    bool in_view;
    TRY(verb_suspended_script_add(v, &s->account, PB__SUSPENDED_ITEM__REASON__NEW_RECIPIENT, script));
    TRY(verb_running_script_stop(s, script));
    TRY(verb_in_view(v, s->owner, &in_view));
    if (in_view) {
        verb_warn_on(v, s->owner,
                     CODED("transition.redirect_suspended address",
                           "a script that redirects mail to %s is suspended, because that address has a new holder"),
                     verb_safe(&v->arena, target));
    }
    return ERR_EXISTS;
}

enum err verb_redirects_suspend(struct verb *v, const struct verb_memberships *own)
{
    bool complete;
    TRY(verb_redirects_visit(v, own, redirect_suspend, NULL, &complete));
    if (!complete) {
        verb_warn_on(v, own->user,
                     CODED("transition.scripts_unsearched",
                           "too many users have scripts, so some were not searched for redirects to this address"));
    }
    return OK;
}
