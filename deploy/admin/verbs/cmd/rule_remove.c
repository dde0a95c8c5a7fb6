#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/sieve/rules.h"

static const struct verb_param rule_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {"name", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "Name of the rule to remove."},
    {NULL},
};

static enum err rule_remove_edit(struct verb_sieve *s, struct verb_rules *io)
{
    struct rules *rules = &io->rules;
    const size_t at = rules_find(rules, verb_text(s->verb, "name"));
    TRY(verb_precondition(s->verb, at < rules->n, verb_rules_version(io)));
    if (at == rules->n) {
        return ERR_NOTFOUND;
    }
    s->before = verb_rule_words(s->verb, rules, at);
    s->after = "";
    rules->n--;
    memmove(&rules->list[at], &rules->list[at + 1], (rules->n - at) * sizeof(struct rule));
    return OK;
}

static enum err rule_remove_run(struct verb *v)
{
    return verb_rules_change(v, rule_remove_edit);
}

VERB(rule_remove) = {
    .name = "rule remove",
    .group = GROUP_USERS,
    .help = "remove one of a user's rules",
    .params = rule_remove_params,
    .fields = verb_rules_fields,
    .missing = VERB_NO_RULE,
    .run = rule_remove_run,
    .route = "DELETE /v1/users/{address}/rules/{name}",
    .role = ROLE_USER,
};
