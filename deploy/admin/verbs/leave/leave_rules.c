/* Reports the colleagues' rules and scripts that redirect mail to a leaver. They belong to their owners, so they are
 * not changed. */
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/leave/leave.h"
#include "deploy/admin/verbs/sieve/rules.h"
#include "deploy/admin/verbs/transition/redirects.h"

const struct verb_cell verb_leave_rule_cells[] = {
    {"user", CELL_TEXT, "Address of the colleague who owns the rule or script."},
    {"script", CELL_TEXT, "Name of the colleague's Sieve script."},
    {"rule", CELL_TEXT,
     "Name of the filter rule that redirects the mail. Has no value if the script was not generated from filter "
     "rules."},
    {"target", CELL_TEXT, "Address of the leaving user, as it is written in the rule or script."},
    {NULL},
};

static enum err redirect_report(struct verb_sieve *s, const struct verb_running_script *running, const char *target,
                                void *)
{
    const char *script = running->name;
    struct verb_rules r;
    bool named = false;
    bool in_view;
    TRY(verb_in_view(s->verb, s->owner, &in_view));
    if (!in_view) {
        return OK;
    }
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

/* An outage of a colleague's shard must not keep an administrator from shutting the leaver out. */
void verb_leave_rules(struct verb *v, const struct verb_memberships *own)
{
    bool complete = false;
    if (verb_redirects_visit(v, own, redirect_report, NULL, &complete) != OK || !complete) {
        verb_warn(v,
                  CODED("leave.rules",
                        "the list of mail rules that redirect mail to this user may be incomplete, because some other "
                        "users' mail rules were not searched"));
    }
}
