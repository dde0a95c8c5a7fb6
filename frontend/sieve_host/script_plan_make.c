/* Goes through the actions of a run, and adds each to the plan. */

#include "frontend/sieve_host/script_plan.h"
#include "frontend/sieve_host/script_redirect.h"

static enum err add_keep(struct script_plan *p, Pb__Outcome *io)
{
    const struct sieve_action keep = {.kind = SIEVE_ACTION_STORE, .copy.special_use = ""};
    return script_plan_copy(p, &keep, &keep.copy, io);
}

static enum err plan_action(struct script_plan *p, const struct sieve_action *action)
{
    struct script_version *v;
    if (action->kind == SIEVE_ACTION_REDIRECT) {
        struct slice header;
        TRY(script_redirect_header(p, action, &header));
        TRY(script_plan_version(p, header, &v));
        return script_redirect_plan(p, action, v);
    }
    if (action->kind == SIEVE_ACTION_STORE && !p->skips_copies) {
        TRY(script_plan_version(p, action->header, &v));
        return script_plan_copy(p, action, &action->copy, &v->outcome);
    }
    return OK;
}

/* What storage does if other deliveries have used up the hour's redirects meanwhile. */
static enum err plan_beyond(struct script_plan *p, Pb__Outcome *io)
{
    io->beyond = arena_dup(p->host->arena, io, sizeof(*io));
    TRY_ALLOC(io->beyond);
    io->beyond->beyond = NULL;
    io->beyond->count = NULL;
    io->beyond->n_mails = 0;
    if (script_plan_has_copies(p)) {
        return OK;
    }
    return add_keep(p, io->beyond);
}

enum err script_plan_make(struct script_plan *p, const struct sieve_result *result)
{
    p->failed = result->failed;
    p->problem = result->problem;
    for (uint32_t i = 0; i < result->n_actions; i++) {
        TRY(plan_action(p, &result->actions[i]));
    }
    for (uint32_t i = 0; i < p->n_versions; i++) {
        if (p->versions[i].to.n > 0) {
            TRY(script_redirect_end(p, result, &p->versions[i]));
        }
    }
    if (p->must_keep && !script_plan_has_copies(p)) {
        TRY(add_keep(p, &p->versions[0].outcome));
    }
    for (uint32_t i = 0; i < p->n_versions; i++) {
        if (p->versions[i].outcome.count != NULL) {
            TRY(plan_beyond(p, &p->versions[i].outcome));
        }
    }
    return OK;
}
