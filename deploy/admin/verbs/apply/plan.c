#include "deploy/admin/verbs/apply/plan.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/json/binding.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

void verb_plan_fini(struct verb_plan *p)
{
    for (size_t i = 0; i < p->n_steps; i++) {
        json_decref(p->steps[i].members);
    }
    mem_free(p->steps);
    arena_fini(&p->owners);
    verb_state_fini(&p->wanted);
    verb_state_fini(&p->present);
}

/* --- the steps --- */

/* Adds the members of `wanted` that `present` does not have alike. Of an object, those within it. */
static enum err differences_add(json_t *wanted, const json_t *present, json_t *io)
{
    const char *member;
    json_t *value;
    json_object_foreach(wanted, member, value)
    {
        const json_t *has = json_object_get(present, member);
        SCOPED(verb_json_unref) json_t *within = NULL;
        if (json_is_object(value) && json_is_object(has)) {
            within = json_object();
            TRY(differences_add(value, has, within));
            if (json_object_size(within) == 0) {
                continue;
            }
            value = within;
        }
        if (!json_equal(value, has) && json_object_set(io, member, value) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

/* Returns the entry's name without its part, or NULL without memory. */
static const char *owner_of(struct verb_plan *p, enum state_kind kind, const char *name)
{
    if (verb_state_def(kind)->part == NULL) {
        return name;
    }
    return arena_slice_str(&p->owners, slice_make(name, strcspn(name, "/")));
}

static enum err wanted_step_add(struct verb_plan *p, enum state_kind kind, const char *name, const char *owner,
                                json_t *wanted)
{
    struct apply_step *s = &p->steps[p->n_steps++];
    *s = (struct apply_step){kind,          STEP_ADD, name, wanted, json_object_get(p->present.entries[kind], name),
                             json_object(), false,    owner};
    TRY(differences_add(wanted, s->present, s->members));
    if (verb_state_def(kind)->part != NULL) {
        json_object_del(s->members, verb_state_def(kind)->part);
    }
    json_object_del(s->members, verb_state_def(kind)->key);
    if (json_object_get(s->present, "no_dkim") != NULL && json_object_get(wanted, "no_dkim") == NULL &&
        json_object_set_new(s->members, "no_dkim", json_false()) != 0) {
        return ERR_NOMEM;
    }
    if (s->present != NULL && !verb_state_is_only_name(kind, s->present)) {
        s->action = STEP_CHANGE;
    } else if (kind == STATE_DOMAIN &&
               json_object_set_new(s->members, "tenant", json_string(verb_state_tenant(&p->wanted))) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

/* An alias domain holds one row, which only `recursive` removes. */
static enum err prune_step_add(struct verb_plan *p, enum state_kind kind, const char *name, json_t *present)
{
    struct apply_step *s = &p->steps[p->n_steps++];
    *s = (struct apply_step){kind, STEP_REMOVE, name, NULL, present, json_object(), false, owner_of(p, kind, name)};
    TRY_ALLOC(s->owner);
    if (json_is_string(json_object_get(present, "alias_of")) &&
        json_object_set_new(s->members, "recursive", json_true()) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

/* Whoever takes a user or a domain out of an exported state need not find its settings too. */
static bool is_setting_of_pruned(const struct verb_plan *p, enum state_kind kind, const char *name)
{
    if (!verb_state_is_setting(kind)) {
        return false;
    }
    const enum state_kind owner = verb_state_owner_kind(kind, name);
    const json_t *present = json_object_get(p->present.entries[owner], name);
    return present != NULL && verb_plan_prunes(p, owner, name, present);
}

static enum err kind_steps_add(struct verb_plan *p, enum state_kind kind)
{
    const char *name;
    json_t *entry;
    json_object_foreach(p->wanted.entries[kind], name, entry)
    {
        const char *owner = owner_of(p, kind, name);
        TRY_ALLOC(owner);
        if (!is_setting_of_pruned(p, kind, owner)) {
            TRY(wanted_step_add(p, kind, name, owner, entry));
        }
    }
    json_object_foreach(p->present.entries[kind], name, entry)
    {
        if (verb_plan_prunes(p, kind, name, entry)) {
            TRY(prune_step_add(p, kind, name, entry));
        } else {
            p->kept += json_object_get(p->wanted.entries[kind], name) == NULL && verb_state_may_prune(entry);
        }
    }
    return OK;
}

static enum err steps_make(struct verb_plan *p)
{
    size_t most = 0;
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        most += json_object_size(p->wanted.entries[kind]) + json_object_size(p->present.entries[kind]);
    }
    p->steps = mem_zalloc(most * sizeof(*p->steps));
    TRY_ALLOC(p->steps);
    arena_init(&p->owners, SIZE_MAX / 2);
    for (enum state_kind kind = verb_state_is_cluster(&p->wanted) ? STATE_SETTINGS : 0; kind < STATE_KINDS; kind++) {
        TRY(kind_steps_add(p, kind));
    }
    return OK;
}

/* --- dry runs --- */

/* Whether an earlier step makes it. */
static bool is_yet_to_come(struct verb *v, const struct verb_plan *p, enum state_kind kind, const char *name)
{
    return name != NULL && verb_state_fold(v, kind, name, &name) == OK &&
           json_object_get(p->wanted.entries[kind], name) != NULL &&
           (json_object_get(p->present.entries[kind], name) == NULL ||
            verb_state_is_only_name(kind, json_object_get(p->present.entries[kind], name)));
}

static bool names_new_domain(struct verb *v, const struct verb_plan *p, const json_t *entry)
{
    struct verb_texts domains;
    bool any = false;
    if (verb_state_domains(v, entry, &domains) != OK) {
        return false;
    }
    for (size_t i = 0; i < domains.n && !any; i++) {
        any = is_yet_to_come(v, p, STATE_DOMAIN, domains.list[i]);
    }
    return any;
}

/* Whether earlier steps take the reason for this error away. */
static bool is_settled_before(struct verb *v, const struct verb_plan *p, const struct apply_step *s, enum err e)
{
    if (s->kind == STATE_DOMAIN) { /* verb_plan_check_limits checks that */
        return e == ERR_LIMIT;
    }
    if (s->kind == STATE_IDENTITY) {
        return e == ERR_NOTFOUND && is_yet_to_come(v, p, STATE_USER, s->name);
    }
    if (verb_state_def(s->kind)->setting == PB__SETTING_KIND__SETTING_ISSUER && e == ERR_EXISTS) {
        return true; /* verb_plan_check_names has checked that the other issuer gives up the domain. */
    }
    if (verb_state_is_named(s->kind)) {
        return e == ERR_NOTFOUND && names_new_domain(v, p, s->wanted);
    }
    if (verb_state_is_setting(s->kind)) {
        const char *target = json_string_value(json_object_get(s->wanted, "to"));
        return e == ERR_NOTFOUND && !verb_state_is_cluster(&p->wanted) &&
               (is_yet_to_come(v, p, verb_state_owner_kind(s->kind, s->owner), s->owner) ||
                is_yet_to_come(v, p, STATE_USER, target));
    }
    if (s->kind == STATE_ALIAS && e == ERR_LIMIT) { /* verb_plan_check_lists checks that */
        return true;
    }
    return s->kind == STATE_ALIAS && e == ERR_EXISTS && !verb_plan_leaves(p, STATE_USER, s->name);
}

static enum err step_try(struct verb *v, const struct verb_plan *p, const struct apply_step *s, json_t *members,
                         struct verb_nested_end *out)
{
    SCOPED(verb_json_unref) json_t *known = json_copy(members);
    bool waits = false;
    if (s->kind == STATE_DOMAIN) { /* these may name what does not exist yet */
        json_object_del(known, "tenant");
        waits = is_yet_to_come(v, p, STATE_DOMAIN, json_string_value(json_object_get(known, "alias_of")));
    }
    /* Without its tenant, a new domain would not be checked as the pending domain that it will be. */
    if (s->kind == STATE_DOMAIN && s->present == NULL && json_object_get(known, "pending") == NULL &&
        json_object_set_new(known, "pending", json_true()) != 0) {
        *out = (struct verb_nested_end){.writes = false};
        phrase_format(&out->why, "%p", NESTED_ERR(ERR_NOMEM));
        return ERR_NOMEM;
    }
    if (waits) {
        json_object_del(known, "alias_of");
    }
    enum err e = verb_step_run(v, p, s, known, true, out);
    if (is_settled_before(v, p, s, e)) {
        e = OK;
        waits = true;
    }
    out->writes = out->writes || waits;
    return e;
}

/* A customer's dry run must not tell whether a guess is a user's password, so it shows such a member as changed. */
static bool may_be_password_guess(const struct verb *v, const struct verb_plan *p, const struct apply_step *s,
                                  const char *member)
{
    const char *text = json_string_value(json_object_get(s->members, member));
    struct password_hash h;
    if (p->writes || !verb_is_scoped(v) || text == NULL) {
        return false;
    }
    return strcmp(member, "password") == 0 || (strcmp(member, "password_hash") == 0 &&
                                               hash_parse(slice_str(text), NULL, &h) == OK && hash_is_unsalted(&h));
}

/* A member may differ only in how it is written, and a password always does. */
static void same_members_drop(struct verb *v, const struct verb_plan *p, struct apply_step *s)
{
    const char *member;
    json_t *value;
    void *next;
    json_object_foreach_safe(s->members, next, member, value)
    {
        struct verb_nested_end end;
        const struct verb_param *param = verb_member_find(verb_state_def(s->kind)->set, member);
        SCOPED(verb_json_unref) json_t *one = json_pack("{sO}", member, value);
        if (may_be_password_guess(v, p, s, member)) {
            continue;
        }
        const bool is_added_anyway = param != NULL && param->type == PARAM_FLAG && !verb_state_def(s->kind)->replaces;
        if (is_added_anyway || (step_try(v, p, s, one, &end) == OK && !end.writes)) {
            json_object_del(s->members, member);
        }
    }
}

/* A domain can be removed only after the steps before it, so that is not tried. */
static enum err step_check(struct verb *v, size_t i, void *user)
{
    struct verb_plan *p = user;
    struct apply_step *s = &p->steps[i];
    struct verb_nested_end end = {.writes = s->action == STEP_REMOVE};
    enum err e = OK;
    if (s->action == STEP_ADD || (s->action == STEP_REMOVE && s->kind != STATE_DOMAIN) ||
        (s->action == STEP_CHANGE && json_object_size(s->members) > 0)) {
        e = step_try(v, p, s, s->members, &end);
    }
    if (e != OK) {
        return verb_step_report(v, p, s, e, &end);
    }
    if (!end.writes && !may_be_password_guess(v, p, s, "password") &&
        !may_be_password_guess(v, p, s, "password_hash")) {
        s->action = STEP_NONE;
    }
    /* While the keys are due, a run with any member writes. */
    if (s->action == STEP_CHANGE && json_object_size(s->members) > 1 &&
        !json_is_false(json_object_get(s->members, "no_dkim"))) {
        same_members_drop(v, p, s);
    }
    const bool disables = s->action == STEP_CHANGE && json_is_true(json_object_get(s->members, "disabled"));
    if (!p->writes && s->kind == STATE_USER && (s->action == STEP_REMOVE || disables)) { /* A real run's verbs warn. */
        verb_tokens_user_end_warn(v, json_string_value(json_object_get(s->present, "user")));
    }
    verb_progress_add(&p->progress, 1);
    return OK;
}

enum err verb_plan_make(struct verb *v, struct verb_plan *p)
{
    TRY(steps_make(p));
    TRY(verb_plan_check_names(v, p));
    p->progress = verb_progress_begin(v, "entries checked", p->n_steps);
    enum err e = verb_parallel(v, VERB_CALLERS, p->n_steps, step_check, p);
    verb_progress_end(&p->progress);
    TRY(e);
    if (verb_state_is_cluster(&p->wanted)) {
        return OK;
    }
    TRY(verb_plan_check_lists(v, p));
    return verb_plan_check_limits(v, p);
}
