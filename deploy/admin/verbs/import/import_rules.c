/* Checks and writes the rules of an import's entries (rules.h). Each rule is written by the verb that `apply` runs for
 * it. verb_import_scope_check has already refused a customer's entries that have rules. */
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/import/rules.h"
#include "deploy/admin/verbs/json/binding.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

static_assert(STATE_KINDS <= 32, "a set of rules has a bit for each list of `apply`");

#define RULE_BIT(kind) (UINT32_C(1) << (kind))
#define RULES_FOREACH(at, rules)                                                                                       \
    for (void *at = json_object_iter(rules); (at) != NULL; (at) = json_object_iter_next((rules), (at)))

/* Returns NULL unless the member is a value of the rule. Flags and the subject would select another rule. */
static const struct verb_param *rule_param_find(const struct state_kind_def *k, const char *member)
{
    for (const struct verb_param *p = k->set->params; p->name != NULL; p++) {
        if (strcmp(verb_member_name(p), member) == 0 && p->type != PARAM_FLAG && (p->use & PARAM_IS_SUBJECT) == 0) {
            return p;
        }
    }
    return NULL;
}

/* Replaces the whole rule of a user or of "@domain", so the members that `rule` lacks are cleared. */
static enum err rule_set(struct verb *v, const struct state_kind_def *k, const char *address, json_t *rule, bool dry,
                         struct verb_nested_end *out)
{
    SCOPED(verb_json_unref) json_t *members = json_loads(k->set_members != NULL ? k->set_members : "{}", 0, NULL);
    *out = (struct verb_nested_end){.writes = false};
    phrase_format(&out->why, "%p", NESTED_ERR(ERR_NOMEM));
    for (const struct verb_param *p = k->set->params; p->name != NULL; p++) {
        if ((p->use & PARAM_NULLABLE) != 0 && json_object_set_new(members, verb_member_name(p), json_null()) != 0) {
            return ERR_NOMEM;
        }
    }
    if (json_object_update(members, rule) != 0) {
        return ERR_NOMEM;
    }
    if (mail_address_is_whole_domain(address)) {
        address++;
    }
    const struct verb_nested n = {.def = k->set, .subject = address, .members = members, .dry = dry, .name = v->name};
    return verb_nested_run(v, &n, out);
}

/* --- the plan --- */

struct rules_plan {
    struct verb_import *job;
    json_t *stored;  /* The cluster's rules, by the address that their owner has after the import's renames. */
    json_t *checked; /* Has a key for each text of rules that has passed the checks for a new user. */
};

static void rules_plan_fini(struct rules_plan *p)
{
    json_decref(p->stored);
    json_decref(p->checked);
}

static enum err rules_plan_read(struct verb *v, struct rules_plan *p)
{
    SCOPED(verb_json_unref) json_t *owners = json_object();
    TRY_ALLOC(owners);
    TRY(verb_import_rules_read(v, "", owners));
    RULES_FOREACH(at, owners)
    {
        const char *address = json_object_iter_key(at);
        const struct import_entry *e = mail_address_is_whole_domain(address)
                                           ? import_entry_find(&p->job->set, address)
                                           : verb_import_entry_of_user(p->job, address);
        if (e != NULL && json_object_set_nocheck(p->stored, e->address, json_object_iter_value(at)) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

/* A rule may name a user of the file, as a journal does. That user's name is then reserved before any rule is set. */
static enum err rule_address_check(struct verb *v, struct verb_import *job, const struct import_entry *e,
                                   const char *text)
{
    const Pb__ReadResolveResult *r;
    const char *address;
    if (text == NULL || import_address_fold(&v->arena, slice_str(text), &address) != OK) {
        return OK; /* The rule's verb reports this. */
    }
    const struct import_entry *named = import_entry_find(&job->set, address);
    if (named != NULL && !named->bad && named->password != NULL) {
        job->found[named->index].named_by_rule = true;
        return OK;
    }
    const struct import_domain *d = import_domain_find(&job->set, mail_address_domain(address));
    TRY(verb_resolve(v, address, &r));
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER || (d != NULL && job->domains[d->index].create)) {
        return import_bad(&job->set, e->line,
                          CODED("import.rule_no_user address named", "a rule of %s names %s, which is not a user"),
                          e->address, address);
    }
    return OK;
}

static enum err rule_members_check(struct verb *v, struct verb_import *job, const struct import_entry *e,
                                   const struct state_kind_def *k, json_t *rule)
{
    RULES_FOREACH(at, rule)
    {
        const struct verb_param *p = rule_param_find(k, json_object_iter_key(at));
        if (p == NULL) {
            return import_bad(
                &job->set, e->line,
                CODED("import.rule_member rule address member", "the rule `%s` of %s has the unknown member `%s`"),
                k->name, e->address, json_object_iter_key(at));
        }
        if (p->type == PARAM_ADDRESS) {
            TRY(rule_address_check(v, job, e, json_string_value(json_object_iter_value(at))));
        }
    }
    return OK;
}

/* A verb checks its values before it looks for the owner, so a dry run also checks the rule of a future user. */
static enum err rule_plan(struct verb *v, struct rules_plan *p, const struct import_entry *e, const char *name,
                          json_t *rule)
{
    struct verb_import_found *found = &p->job->found[e->index];
    const enum state_kind kind = verb_import_rule_find(name);
    const json_t *stored = json_object_get(json_object_get(p->stored, e->address), name);
    const bool is_new = (found->changes & CHANGE_USER_NEW) != 0;
    struct verb_nested_end end = {.writes = true};
    enum err checked = OK;
    if (kind == STATE_KINDS) {
        return import_bad(&p->job->set, e->line,
                          CODED("import.unknown_rule address rule", "%s has the unknown rule `%s`"), e->address, name);
    }
    if (!is_new && json_equal(stored, rule)) {
        return OK;
    }
    TRY(rule_members_check(v, p->job, e, verb_state_def(kind), rule));
    if (!is_new || json_object_get(p->checked, e->rules) == NULL) {
        checked = rule_set(v, verb_state_def(kind), e->address, rule, true, &end);
    }
    if (checked == ERR_INVAL || checked == ERR_PERM || checked == ERR_LOCKED) {
        return import_bad(&p->job->set, e->line,
                          CODED("import.bad_rule rule address reason", "the rule `%s` of %s cannot be set: %p"), name,
                          e->address, NESTED(phrase_in(&end.why)));
    }
    if (checked != OK && checked != ERR_NOTFOUND) {
        return verb_fail_on(v, checked, "file", e->address, "%p", NESTED(phrase_in(&end.why)));
    }
    if (!is_new && found->comes == NULL && checked == OK && !end.writes) { /* Only the spelling differs. */
        return OK;
    }
    if (is_new || stored == NULL) {
        found->rules_lacking |= RULE_BIT(kind);
        found->changes |= CHANGE_RULES_NEW;
    } else {
        found->rules_differ |= RULE_BIT(kind);
        found->changes |= CHANGE_RULES;
    }
    return OK;
}

static enum err entry_rules_plan(struct verb *v, struct rules_plan *p, const struct import_entry *e)
{
    struct verb_import *job = p->job;
    const struct verb_import_found *found = &job->found[e->index];
    const bool is_domain = mail_address_is_whole_domain(e->address);
    if (!is_domain && !found->is_user && (found->changes & CHANGE_USER_NEW) == 0) {
        return import_bad(&job->set, e->line, CODED("import.rules_no_user address", "%s has rules, but is not a user"),
                          e->address);
    }
    if (e->networks != NULL) {
        return import_bad(
            &job->set, e->line,
            CODED("import.rules_and_allow_nets address", "%s must not have both allow_nets and " IMPORT_RULES),
            e->address);
    }
    SCOPED(verb_json_unref) json_t *rules = json_loads(e->rules, 0, NULL);
    TRY_ALLOC(rules);
    RULES_FOREACH(at, rules)
    {
        TRY(rule_plan(v, p, e, json_object_iter_key(at), json_object_iter_value(at)));
    }
    if ((found->changes & CHANGE_USER_NEW) != 0 && json_object_set_new(p->checked, e->rules, json_true()) != 0) {
        return ERR_NOMEM;
    }
    if (is_domain && found->rules_lacking != 0) {
        TRY(import_note(
            &job->set, e->line,
            CODED("import.domain_rules domain", "the domain %s gets rules, which apply to all of its users"),
            e->domain->name));
    }
    if (found->rules_differ != 0) {
        return verb_import_difference_note(job, e, "other", "rules");
    }
    return OK;
}

void verb_import_rules_enforce(struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        if (e->rules != NULL && mail_address_is_whole_domain(e->address)) {
            job->domains[e->domain->index].rules = e;
        }
    }
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        const struct import_entry *of_domain = job->domains[e->domain->index].rules;
        e->bad = e->bad || (of_domain != NULL && of_domain->bad && (job->found[i].changes & CHANGE_USER_NEW) != 0);
    }
}

static bool has_rules_to_plan(const struct verb_import *job, const struct import_entry *e)
{
    const struct verb_import_domain *d = &job->domains[e->domain->index];
    return e->rules != NULL && !e->bad && (job->found[e->index].changes & CHANGE_HOLDER) == 0 &&
           (d->stored != NULL || d->create);
}

enum err verb_import_rules_plan(struct verb *v, struct verb_import *job)
{
    SCOPED(rules_plan_fini) struct rules_plan p = {job, json_object(), json_object()};
    bool has_read = false;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        if (!has_rules_to_plan(job, e)) {
            continue;
        }
        if (!has_read) {
            TRY(rules_plan_read(v, &p));
            has_read = true;
        }
        arena_reset(&v->arena);
        const enum err planned = entry_rules_plan(v, &p, e);
        e->bad = planned != OK;
        TRY(import_go_on(planned));
    }
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct verb_import_found *found = &job->found[i];
        const bool needs_name = found->named_by_rule || found->rules_lacking != 0;
        if (needs_name && (found->changes & CHANGE_USER_NEW) != 0) {
            found->changes |= CHANGE_NAME_RESERVED;
        }
    }
    verb_import_rules_enforce(job);
    return OK;
}

/* --- the writes --- */

enum err verb_import_rules_write(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                 const char *name)
{
    const struct verb_import_found *found = &job->found[e->index];
    const uint32_t due = job->update ? found->rules_lacking | found->rules_differ : found->rules_lacking;
    SCOPED(verb_json_unref) json_t *rules = json_loads(e->rules, 0, NULL);
    TRY_ALLOC(rules);
    RULES_FOREACH(at, rules)
    {
        const enum state_kind kind = verb_import_rule_find(json_object_iter_key(at));
        struct verb_nested_end end;
        if (kind == STATE_KINDS || (due & RULE_BIT(kind)) == 0) {
            continue;
        }
        const enum err set = rule_set(v, verb_state_def(kind), name, json_object_iter_value(at), false, &end);
        if (set != OK) {
            return verb_fail_on(v, set, "file", name,
                                CODED("import.rule_failed rule reason", "the rule `%s` cannot be set: %p"),
                                json_object_iter_key(at), NESTED(phrase_in(&end.why)));
        }
    }
    return OK;
}

enum err verb_import_reservation_check(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                       const char *name)
{
    Pb__SettingKind expected[STATE_KINDS + 2] = {PB__SETTING_KIND__SETTING_JOURNAL_TARGET};
    size_t n = 1;
    if (e->networks != NULL) {
        expected[n++] = PB__SETTING_KIND__SETTING_ACCESS;
    }
    for (enum state_kind kind = STATE_SETTINGS; kind < STATE_KINDS; kind++) {
        if ((job->found[e->index].rules_lacking & RULE_BIT(kind)) != 0) {
            expected[n++] = verb_state_def(kind)->setting;
        }
    }
    return verb_transition_reservation_check(v, name, expected, n);
}
