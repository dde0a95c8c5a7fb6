/* What becomes of one entry. */
#include "deploy/admin/verbs/apply/plan.h"

#include <stdio.h>

#include "deploy/admin/verbs/json/binding.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

bool verb_plan_prunes(const struct verb_plan *p, enum state_kind kind, const char *name, const json_t *present)
{
    return p->prune && p->wanted.entries[kind] != NULL && json_object_get(p->wanted.entries[kind], name) == NULL &&
           verb_state_may_prune(present);
}

bool verb_plan_leaves(const struct verb_plan *p, enum state_kind kind, const char *name)
{
    const json_t *present = json_object_get(p->present.entries[kind], name);
    return json_object_get(p->wanted.entries[kind], name) != NULL ||
           (present != NULL && !verb_plan_prunes(p, kind, name, present));
}

bool verb_step_is_late(const struct apply_step *s)
{
    const struct state_kind_def *k = verb_state_def(s->kind);
    return k->is_late != NULL && k->is_late(s->wanted != NULL ? s->wanted : s->present, s->wanted == NULL);
}

const char *verb_step_action(const struct apply_step *s)
{
    static const char *const actions[] = {
        [STEP_NONE] = "keep", [STEP_ADD] = "add", [STEP_CHANGE] = "change", [STEP_REMOVE] = "remove"};
    return actions[s->action];
}

/* The verb also gets the members that it cannot do without, whether they differ or not. */
static enum err step_members_complete(const struct apply_step *s, json_t *io)
{
    for (const struct verb_param *p = verb_state_def(s->kind)->set->params; p->name != NULL; p++) {
        json_t *value = json_object_get(s->wanted, verb_member_name(p));
        const bool needed = p->type == PARAM_FLAG || (p->use & (PARAM_REQUIRED | PARAM_IS_SUBJECT)) == PARAM_REQUIRED;
        if (needed && value != NULL && json_object_set(io, verb_member_name(p), value) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

/* A member that the document omits keeps its present value. */
static enum err members_together_add(const struct apply_step *s, const char *together, json_t *io)
{
    bool any = false;
    for (struct slice rest = slice_str(together); rest.n > 0 && !any;) {
        const struct slice member = piece_take(&rest, '|');
        any = json_object_getn(io, (const char *)member.p, member.n) != NULL;
    }
    for (struct slice rest = slice_str(together); rest.n > 0 && any;) {
        const struct slice member = piece_take(&rest, '|');
        json_t *value = json_object_getn(s->wanted, (const char *)member.p, member.n);
        if (value == NULL) {
            value = json_object_getn(s->present, (const char *)member.p, member.n);
        }
        if (value != NULL && json_object_setn(io, (const char *)member.p, member.n, value) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

/* The setting keeps the members that do not change, including its secrets, and loses those that are null. */
static enum err present_members_add(const struct apply_step *s, json_t *io)
{
    for (const struct verb_param *p = verb_state_def(s->kind)->set->params; p->name != NULL; p++) {
        const char *member = verb_member_name(p);
        const json_t *given = json_object_get(io, member);
        json_t *has = json_object_get(s->present, member);
        if (json_is_null(given)) {
            json_object_del(io, member);
        } else if (given == NULL && has != NULL && json_object_set(io, member, has) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

static enum err kind_members_add(const struct apply_step *s, json_t *io)
{
    const struct state_kind_def *k = verb_state_def(s->kind);
    const char *fixed = s->wanted != NULL ? k->set_members : k->remove_members;
    json_t *entry = s->wanted != NULL ? s->wanted : s->present;
    if (s->wanted != NULL && k->replaces) {
        TRY(present_members_add(s, io));
    } else {
        TRY(step_members_complete(s, io));
    }
    if (k->part != NULL && json_object_set(io, k->part, json_object_get(entry, k->part)) != 0) {
        return ERR_NOMEM;
    }
    if (s->wanted != NULL && k->together != NULL) {
        TRY(members_together_add(s, k->together, io));
    }
    if (fixed != NULL && json_object_update_new(io, json_loads(fixed, 0, NULL)) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

/* The plan itself sets or removes the entry. */
static bool plan_declares(struct verb *v, const void *plan, enum verb_declared list, const char *name)
{
    const struct verb_plan *p = plan;
    enum state_kind kind = STATE_IDENTITY;
    if (list == VERB_DECLARED_ALIASES) {
        kind = STATE_ALIAS;
    }
    if (verb_state_fold(v, kind, name, &name) != OK) {
        return false;
    }
    const json_t *present = json_object_get(p->present.entries[kind], name);
    return json_object_get(p->wanted.entries[kind], name) != NULL ||
           (present != NULL && verb_plan_prunes(p, kind, name, present));
}

/* A new domain must not be taken from somebody who has got it since the plan was made. */
enum err verb_step_run(struct verb *v, const struct verb_plan *p, const struct apply_step *s, json_t *members, bool dry,
                       struct verb_nested_end *out)
{
    const struct state_kind_def *k = verb_state_def(s->kind);
    SCOPED(verb_json_unref) json_t *all = json_copy(members);
    char name[64];
    snprintf(name, sizeof(name), "%s %s %s", v->name, k->name, verb_step_action(s));
    struct verb_nested n = {k->set, s->owner, all,  s->kind == STATE_DOMAIN && s->present == NULL,
                            dry,    NULL,     name, {plan_declares, p}};
    *out = (struct verb_nested_end){.writes = false};
    phrase_format(&out->why, "%p", NESTED_ERR(ERR_NOMEM));
    TRY_ALLOC(all);
    if (s->present != NULL) { /* in its stored spelling */
        n.subject = json_string_value(json_object_get(s->present, k->key));
    }
    if (s->wanted == NULL) {
        n.def = k->remove;
    }
    TRY(kind_members_add(s, all));
    return verb_nested_run(v, &n, out);
}

enum err verb_step_fail(struct verb *v, const struct apply_step *s, enum err e, const char *member,
                        const struct phrase *why)
{
    return verb_fail(v, e, NULL, CODED("apply.entry kind name member _ reason", "%s %s: %s%.*s%p"),
                     verb_state_def(s->kind)->name, verb_safe(&v->arena, s->name), verb_safe(&v->arena, member),
                     2 * (member[0] != '\0'), ": ", NESTED(verb_safe_phrase(&v->arena, why)));
}

enum err verb_step_report(struct verb *v, struct verb_plan *p, const struct apply_step *s, enum err e,
                          const struct verb_nested_end *end)
{
    if (__atomic_exchange_n(&p->failed, true, __ATOMIC_RELAXED)) {
        return OK;
    }
    verb_code(v, end->code);
    return verb_step_fail(v, s, e, end->member, phrase_in(&end->why));
}
