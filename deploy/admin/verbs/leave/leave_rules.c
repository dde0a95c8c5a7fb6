/* Reports the colleagues' rules and scripts that redirect mail to a leaver. They belong to their owners, so they are
 * not changed. */
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/leave/leave.h"
#include "deploy/admin/verbs/sieve/rules.h"
#include "deploy/admin/verbs/sieve/sieve_running.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

/* Without tenants, every user of the cluster is a colleague. So the search reads the scripts of at most this many users
 * in the leaver's domain, and as many in other domains. */
#define RULE_OWNERS_MAX 10000

const struct verb_cell verb_leave_rule_cells[] = {
    {"user", CELL_TEXT, "Address of the colleague who owns the rule or script."},
    {"script", CELL_TEXT, "Name of the colleague's Sieve script."},
    {"rule", CELL_TEXT,
     "Name of the filter rule that redirects the mail. Has no value if the script was not generated from filter "
     "rules."},
    {"target", CELL_TEXT, "Address of the leaving user, as it is written in the rule or script."},
    {NULL},
};

struct rule_search {
    const struct verb_leave *leave;
    const struct verb_memberships *own;
    size_t in_domain; /* Number of users with scripts that were found in the leaver's domain. */
    size_t elsewhere;
};

static enum err redirect_report(struct verb_sieve *s, const char *script, const char *target)
{
    struct verb_rules r;
    bool named = false;
    TRY(verb_rules_read(s, &r));
    for (size_t i = 0; r.own != NULL && strcmp(r.own->name, script) == 0 && i < r.rules.n; i++) {
        const char *const *parts = r.rules.list[i].parts;
        if (parts[RULE_ENABLED] != NULL && parts[RULE_FORWARD] != NULL && strcmp(parts[RULE_FORWARD], target) == 0) {
            VERB_ROW(s->verb, {"user", .text = s->owner}, {"script", .text = script},
                     {"rule", .text = parts[RULE_NAME]}, {"target", .text = target});
            named = true;
        }
    }
    if (!named) {
        VERB_ROW(s->verb, {"user", .text = s->owner}, {"script", .text = script}, {"rule", .text = NULL},
                 {"target", .text = target});
    }
    return OK;
}

static enum err colleague_script_check(struct verb_sieve *s, const struct verb_running_script *script, void *user)
{
    const struct rule_search *search = user;
    for (size_t i = 0; i < script->sends.to.n; i++) {
        bool names_leaver;
        VERB_OWN_ARENA(s->verb);
        TRY(verb_memberships_is_own(s->verb, search->own, script->sends.to.list[i], &names_leaver));
        if (names_leaver) {
            TRY(redirect_report(s, script->name, script->sends.to.list[i]));
        }
    }
    return OK;
}

static enum err colleague_scripts_check(struct verb *v, const Pb__Setting *has_scripts, void *user)
{
    struct rule_search *search = user;
    const struct account_ref *leaver = &search->leave->user;
    const Pb__ResolvedTarget *colleague = NULL;
    const bool in_domain = strcmp(mail_address_domain(has_scripts->name), mail_address_domain(leaver->name)) == 0;
    size_t *count = in_domain ? &search->in_domain : &search->elsewhere;
    if (++*count > RULE_OWNERS_MAX) {
        return OK;
    }
    VERB_OWN_ARENA(v);
    TRY(store_optional(verb_account_find(v, has_scripts->name, &colleague)));
    if (colleague == NULL || colleague->account == leaver->id.v || colleague->tenant != search->leave->tenant) {
        return OK;
    }
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_sieve_open(v, colleague->name, &s));
    return store_optional(verb_running_scripts_visit(&s, colleague_script_check, search));
}

/* An outage of a colleague's shard must not keep an administrator from shutting the leaver out. */
void verb_leave_rules(struct verb *v, const struct verb_leave *l, const struct verb_memberships *own)
{
    struct rule_search search = {.leave = l, .own = own};
    const enum err e = verb_users_settings_visit(
        v, verb_is_scoped(v) ? 0 : l->tenant, PB__SETTING_KIND__SETTING_HAS_SCRIPTS, colleague_scripts_check, &search);
    if (e != OK || search.in_domain > RULE_OWNERS_MAX || search.elsewhere > RULE_OWNERS_MAX) {
        verb_warn(v, "the list of mail rules that redirect mail to this user may be incomplete, because some other "
                     "users' mail rules were not searched");
    }
}
