/* Writes a plan's steps, in stages. */
#include "deploy/admin/verbs/apply/plan.h"

#include "deploy/admin/verbs/parallel.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define SETS (1 << STEP_ADD | 1 << STEP_CHANGE)
#define REMOVALS (1 << STEP_REMOVE)

enum stage_part {
    PART_ALL,
    PART_EARLY,    /* what works before the removals. The rest is left to a later stage */
    PART_FOR_GOOD, /* the removals of addresses that the document lacks */
};

/* An address that takes mail before and after the plan should take it meanwhile. So new entries come first, and aliases
 * change before their old targets go. An address that passes between a user and an alias is removed last, and is made
 * again at once. What needs a share of a limit that a removal frees comes after all that. */
static const struct plan_stage {
    enum state_kind kind;
    unsigned actions;
    enum stage_part part;
    int rounds;
} plan_stages[] = {
    {STATE_TENANT, SETS, PART_ALL, 1},
    {STATE_IDENTITY, REMOVALS, PART_ALL, 1},
    {STATE_SETTINGS, REMOVALS, PART_EARLY, 1},
    {STATE_DOMAIN, SETS, PART_EARLY, 2},
    {STATE_USER, 1 << STEP_CHANGE, PART_EARLY, 1},
    {STATE_USER, 1 << STEP_ADD, PART_EARLY, 1},
    {STATE_ALIAS, SETS, PART_EARLY, 4},
    {STATE_ALIAS, REMOVALS, PART_FOR_GOOD, 1},
    {STATE_USER, REMOVALS, PART_FOR_GOOD, 1},
    {STATE_USER, REMOVALS, PART_ALL, 1},
    {STATE_ALIAS, REMOVALS, PART_ALL, 1},
    {STATE_DOMAIN, SETS | REMOVALS, PART_ALL, 3},
    {STATE_USER, 1 << STEP_CHANGE, PART_ALL, 3},
    {STATE_USER, 1 << STEP_ADD, PART_ALL, 1},
    {STATE_ALIAS, SETS, PART_ALL, 1},
    {STATE_IDENTITY, SETS, PART_ALL, 1},
    {STATE_SETTINGS, SETS, PART_EARLY, 1},
    {STATE_SETTINGS, SETS, PART_ALL, 2}, /* A login name or an issuer's domain may be free only after another step. */
    {STATE_SETTINGS, REMOVALS, PART_ALL, 1},
};

struct stage_round {
    struct verb_plan *plan;
    const struct plan_stage *stage;
    bool last;
    /* By kind and name, the numbers of the steps that were not done when the round began. */
    struct verb_state open;
};

/* --- what a step waits for --- */

static enum err open_steps_note(struct stage_round *r)
{
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        r->open.entries[kind] = json_object();
    }
    for (size_t i = 0; i < r->plan->n_steps; i++) {
        const struct apply_step *s = &r->plan->steps[i];
        if (!s->done && s->action != STEP_NONE &&
            json_object_set_new_nocheck(r->open.entries[s->kind], s->name, json_integer((json_int_t)i)) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

/* NULL: there is none with one of these actions. */
static struct apply_step *open_step(const struct stage_round *r, enum state_kind kind, const char *name,
                                    unsigned actions)
{
    const json_t *number = json_object_get(r->open.entries[kind], name);
    struct apply_step *s = &r->plan->steps[json_integer_value(number)];
    return number != NULL && (actions & 1U << s->action) != 0 ? s : NULL;
}

/* The step that removes or makes the alias with a user's address, or the user with an alias's. */
static struct apply_step *namesake(const struct stage_round *r, const struct apply_step *s, unsigned actions)
{
    if (s->kind != STATE_USER && s->kind != STATE_ALIAS) {
        return NULL;
    }
    return open_step(r, s->kind == STATE_USER ? STATE_ALIAS : STATE_USER, s->name, actions);
}

/* A new user gets the domain's default quota. */
static bool awaits_domain(const struct stage_round *r, const char *address)
{
    return open_step(r, STATE_DOMAIN, mail_address_domain(address), SETS) != NULL;
}

static bool awaits_target(struct verb *v, const struct stage_round *r, const struct apply_step *alias)
{
    const json_t *targets = json_object_get(alias->wanted, "targets");
    for (size_t i = 0; i < json_array_size(targets); i++) {
        const char *name = json_string_value(json_array_get(targets, i));
        if (name != NULL && verb_state_fold(v, STATE_ALIAS, name, &name) == OK && strcmp(name, alias->name) != 0 &&
            (awaits_domain(r, name) || open_step(r, STATE_USER, name, 1 << STEP_ADD) != NULL ||
             open_step(r, STATE_ALIAS, name, 1 << STEP_ADD) != NULL)) {
            return true;
        }
    }
    return false;
}

static bool is_too_early(struct verb *v, const struct stage_round *r, const struct apply_step *s)
{
    if (verb_state_is_setting(s->kind)) {
        return verb_step_is_late(s);
    }
    if (s->kind == STATE_USER) {
        return awaits_domain(r, s->name) || namesake(r, s, REMOVALS) != NULL;
    }
    return s->kind == STATE_ALIAS &&
           (awaits_domain(r, s->name) || namesake(r, s, 1 << STEP_ADD | REMOVALS) != NULL || awaits_target(v, r, s));
}

/* --- the writes --- */

static bool is_due(const struct stage_round *r, const struct apply_step *s)
{
    const enum state_kind kind = verb_state_is_setting(s->kind) ? STATE_SETTINGS : s->kind;
    return kind == r->stage->kind && (r->stage->actions & 1U << s->action) != 0 && !s->done;
}

/* Another step may lower a quota, or make or free what this one names. */
static bool may_work_later(enum err e)
{
    return e == ERR_LIMIT || e == ERR_NOTFOUND || e == ERR_PERM || e == ERR_NONEMPTY || e == ERR_INVAL;
}

/* tried_again: a later round or stage has the step too. */
static enum err step_attempt(struct verb *v, struct verb_plan *p, struct apply_step *s, bool tried_again)
{
    struct verb_nested_end end;
    enum err e = verb_step_run(v, p, s, s->members, false, &end);
    /* A pruned domain takes its settings with it. */
    if (e == OK || (e == ERR_NOTFOUND && s->action == STEP_REMOVE && verb_step_is_late(s))) {
        s->done = true;
        verb_progress_add(&p->progress, 1);
        return OK;
    }
    if (tried_again && (may_work_later(e) || (e == ERR_EXISTS && verb_state_is_setting(s->kind)))) {
        return OK;
    }
    return verb_step_report(v, p, s, e, &end);
}

static enum err removal_write(struct verb *v, const struct stage_round *r, struct apply_step *s)
{
    struct apply_step *successor = namesake(r, s, 1 << STEP_ADD);
    if (successor != NULL && r->stage->part == PART_FOR_GOOD) {
        return OK;
    }
    TRY(step_attempt(v, r->plan, s, !r->last));
    if (successor == NULL || awaits_domain(r, s->name)) {
        return OK;
    }
    return step_attempt(v, r->plan, successor, true);
}

static enum err step_write(struct verb *v, size_t i, void *user)
{
    const struct stage_round *r = user;
    struct apply_step *s = &r->plan->steps[i];
    const bool early = r->stage->part == PART_EARLY;
    if (!is_due(r, s) || (early && is_too_early(v, r, s))) {
        return OK;
    }
    if (s->action == STEP_REMOVE) {
        return removal_write(v, r, s);
    }
    return step_attempt(v, r->plan, s, early || !r->last);
}

static bool any_is_due(const struct stage_round *r)
{
    bool any = false;
    for (size_t i = 0; i < r->plan->n_steps && !any; i++) {
        any = is_due(r, &r->plan->steps[i]);
    }
    return any;
}

static void stage_round_fini(struct stage_round *r)
{
    verb_state_fini(&r->open);
}

static enum err stage_write(struct verb *v, struct verb_plan *p, const struct plan_stage *stage)
{
    const uint32_t threads = stage->kind == STATE_TENANT || stage->kind == STATE_DOMAIN ? 1 : VERB_CALLERS;
    for (int round = 1; round <= stage->rounds; round++) {
        SCOPED(stage_round_fini) struct stage_round r = {.plan = p, .stage = stage, .last = round == stage->rounds};
        if (!any_is_due(&r)) {
            break;
        }
        TRY(open_steps_note(&r));
        TRY(verb_parallel(v, threads, p->n_steps, step_write, &r));
    }
    return OK;
}

static enum err stages_write(struct verb *v, struct verb_plan *p)
{
    for (size_t i = 0; i < sizeof(plan_stages) / sizeof(plan_stages[0]); i++) {
        TRY(stage_write(v, p, &plan_stages[i]));
    }
    return OK;
}

enum err verb_plan_write(struct verb *v, struct verb_plan *p)
{
    size_t total = 0;
    for (size_t i = 0; i < p->n_steps; i++) {
        total += p->steps[i].action != STEP_NONE;
    }
    p->progress = verb_progress_begin(v, "changes made", total);
    enum err e = stages_write(v, p);
    verb_progress_end(&p->progress);
    if (e != OK) {
        verb_report(v, e, NULL);
        verb_warn(v,
                  CODED("apply.partial done total",
                        "%zu of %zu changes were made; apply the same document again to make the rest"),
                  p->progress.done, total);
    }
    return e;
}
