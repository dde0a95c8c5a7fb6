/* Writes a plan's steps, in stages. */
#include "deploy/program/verbs/apply/plan.h"

#include "deploy/program/verbs/parallel.h"

#define ROUNDS 3
#define SETS (1 << STEP_ADD | 1 << STEP_CHANGE)
#define REMOVALS (1 << STEP_REMOVE)

/* What frees a name or a share of a limit comes before what needs it. */
static const struct plan_stage {
    enum state_kind kind;
    unsigned actions;
    uint32_t threads;
} plan_stages[] = {
    {STATE_TENANT, SETS, 1},
    {STATE_IDENTITY, REMOVALS, VERB_CALLERS},
    {STATE_ALIAS, REMOVALS, VERB_CALLERS},
    {STATE_USER, REMOVALS, VERB_CALLERS},
    {STATE_DOMAIN, SETS | REMOVALS, 1},
    {STATE_USER, 1 << STEP_CHANGE, VERB_CALLERS},
    {STATE_USER, 1 << STEP_ADD, VERB_CALLERS},
    {STATE_ALIAS, SETS, VERB_CALLERS},
    {STATE_IDENTITY, SETS, VERB_CALLERS},
};

struct stage_round {
    struct verb_plan *plan;
    const struct plan_stage *stage;
    bool last;
};

static bool is_due(const struct stage_round *r, const struct apply_step *s)
{
    return !s->done && s->kind == r->stage->kind && (r->stage->actions & 1U << s->action) != 0;
}

/* Another step of the stage may lower a quota, or make or free a domain that this one names. */
static bool may_work_later(const struct apply_step *s, enum err e)
{
    if (s->kind == STATE_DOMAIN) {
        return e == ERR_LIMIT || e == ERR_NOTFOUND || e == ERR_PERM || e == ERR_NONEMPTY || e == ERR_INVAL;
    }
    return s->action == STEP_CHANGE && e == ERR_LIMIT;
}

static enum err step_write(struct verb *v, size_t i, void *user)
{
    const struct stage_round *r = user;
    struct apply_step *s = &r->plan->steps[i];
    struct verb_nested_end end;
    if (!is_due(r, s)) {
        return OK;
    }
    enum err e = verb_step_run(v, s, s->members, false, &end);
    if (e == OK) {
        s->done = true;
        verb_progress_add(&r->plan->progress, 1);
        return OK;
    }
    if (!r->last && may_work_later(s, e)) {
        return OK;
    }
    return verb_step_report(v, r->plan, s, e, &end);
}

static bool any_is_due(const struct stage_round *r)
{
    bool any = false;
    for (size_t i = 0; i < r->plan->n_steps && !any; i++) {
        any = is_due(r, &r->plan->steps[i]);
    }
    return any;
}

static enum err stages_write(struct verb *v, struct verb_plan *p)
{
    for (size_t i = 0; i < sizeof(plan_stages) / sizeof(plan_stages[0]); i++) {
        struct stage_round r = {p, &plan_stages[i], false};
        for (int round = 1; any_is_due(&r); round++) {
            r.last = round == ROUNDS;
            TRY(verb_parallel(v, r.stage->threads, p->n_steps, step_write, &r));
        }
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
        verb_warn(v, "%zu of %zu changes were made; the same document makes the rest", p->progress.done, total);
    }
    return e;
}
