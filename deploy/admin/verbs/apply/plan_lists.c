/* Checks the sizes that lists have when all steps of a plan are written. */
#include "deploy/admin/verbs/apply/plan.h"

#include "deploy/admin/verbs/aliases/list_limit.h"
#include "proto/base/scope.h"

/* The entry may be NULL. */
static enum err entry_targets(struct verb *v, const json_t *entry, struct verb_targets *io)
{
    const json_t *targets = json_object_get(entry, "targets");
    for (size_t i = 0; i < json_array_size(targets); i++) {
        const char *target = json_string_value(json_array_get(targets, i));
        if (target != NULL) {
            TRY(verb_targets_add(v, io, target));
        }
    }
    return OK;
}

static enum err step_list_change(struct verb *v, const struct apply_step *s, struct arena *arena,
                                 struct verb_list_change *io)
{
    struct verb_targets wanted = {.n = 0};
    struct verb_targets present = {.n = 0};
    struct verb_targets added;
    arena_reset(&v->arena);
    TRY(entry_targets(v, s->wanted, &wanted));
    TRY(entry_targets(v, s->present, &present));
    TRY(verb_targets_minus(v, &wanted, &present, &added));
    io->name = s->name;
    io->is_forward = verb_state_is_forward(s->wanted);
    io->grows = added.n > 0;
    io->targets = (struct verb_targets){arena_dup(arena, wanted.list, wanted.n * sizeof(*wanted.list)), wanted.n};
    TRY_ALLOC(io->targets.list);
    return OK;
}

enum err verb_plan_check_lists(struct verb *v, const struct verb_plan *p)
{
    size_t n = 0;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    struct verb_list_change *changes = arena_calloc(&arena, p->n_steps, sizeof(*changes));
    TRY_ALLOC(changes);
    for (size_t i = 0; i < p->n_steps; i++) {
        if (p->steps[i].kind == STATE_ALIAS && p->steps[i].action != STEP_NONE) {
            changes[n].index = i;
            TRY(step_list_change(v, &p->steps[i], &arena, &changes[n++]));
        }
    }
    TRY(verb_list_limits_check(v, changes, n));
    for (size_t i = 0; i < n; i++) {
        if (changes[i].refusal != NULL) {
            return verb_step_fail(v, &p->steps[changes[i].index], ERR_LIMIT, "targets", changes[i].refusal);
        }
    }
    return OK;
}
