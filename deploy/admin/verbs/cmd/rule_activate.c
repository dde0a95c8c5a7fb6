#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/sieve/rules.h"
#include "deploy/admin/verbs/tokens/bearer.h"

static const struct verb_param rule_activate_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {"instead_of", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,
     "Name of the user's currently active Sieve script, which is deactivated so that the user's filter rules can be "
     "activated. The script is not deleted.",
     .label = "SCRIPT"},
    {NULL},
};

static enum err rule_activate_edit(struct verb_sieve *s, struct verb_rules *io)
{
    struct verb *v = s->verb;
    const char *other = verb_rules_other_script(io);
    TRY(verb_precondition(v, true, verb_rules_version(io)));
    if (io->own == NULL) {
        return ERR_NOTFOUND;
    }
    if (other != NULL && strcmp(other, verb_text_or(v, "instead_of", "")) != 0) {
        verb_code(v, "script_active");
        return verb_fail(
            v, ERR_NONEMPTY, "instead_of",
            CODED("rule_other_script name",
                  "cannot activate the user's rules, because the Sieve script \"%s\" is active; to deactivate "
                  "that script and activate the rules, pass the script's name with --instead-of"),
            verb_safe(&v->arena, other));
    }
    s->before = other != NULL ? arena_printf(&v->arena, "active=%s", other) : "";
    s->after = arena_printf(&v->arena, "active=%s", io->own->name);
    io->activate = true;
    return OK;
}

static enum err rule_activate_run(struct verb *v)
{
    TRY(verb_diversion_guard(v, "address"));
    return verb_rules_change(v, rule_activate_edit);
}

VERB(rule_activate) = {
    .name = "rule activate",
    .group = GROUP_USERS,
    .help = "activate a user's rules; if another Sieve script is active, you must name it with --instead-of to "
            "deactivate it",
    .params = rule_activate_params,
    .fields = verb_rules_fields,
    .missing = PHRASE("no_rules", "the user has no rules (see `pillarbox ctl rule set`)"),
    .run = rule_activate_run,
    .route = "POST /v1/users/{address}/activate-rules",
    .role = ROLE_USER,
};
