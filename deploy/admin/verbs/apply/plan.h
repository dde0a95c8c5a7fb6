/* The steps that lead from the cluster's state to a document's. The functions report their failures. */
#pragma once

#include "deploy/admin/verbs/apply/state.h"

enum step_action { STEP_NONE, STEP_ADD, STEP_CHANGE, STEP_REMOVE };

/* One entry of the document, or one that is pruned. */
struct apply_step {
    enum state_kind kind;
    enum step_action action;
    const char *name; /* folded */
    json_t *wanted;   /* NULL: it is pruned */
    json_t *present;  /* NULL: it is new */
    json_t *members;  /* those of `wanted` that differ; the step owns it */
    bool done;
    const char *owner; /* The name without the kind's `part`. */
};

/* It begins zeroed, with `prune` and `writes` set. */
struct verb_plan {
    bool prune;
    bool writes; /* it is no dry run */
    struct verb_state wanted;
    struct verb_state present;
    struct apply_step *steps;
    size_t n_steps;
    struct arena owners; /* Has the steps' `owner` where that differs from their name. */
    size_t kept;         /* entries that the document lacks, and that stay */
    struct verb_progress progress;
    bool failed; /* atomic */
};

void verb_plan_fini(struct verb_plan *p);

/* Makes the steps from both states, and checks each by a dry run of its verb. Nothing is written, but for
 * the claim that a refused order of a pending domain opens. */
MUST_CHECK enum err verb_plan_make(struct verb *v, struct verb_plan *p);
/* Each step is whole, so another plan goes on where this one has failed. */
MUST_CHECK enum err verb_plan_write(struct verb *v, struct verb_plan *p);

/* --- between the files of this folder --- */

bool verb_plan_prunes(const struct verb_plan *p, enum state_kind kind, const char *name, const json_t *present);
/* Whether the entry exists when the plan is written. */
bool verb_plan_leaves(const struct verb_plan *p, enum state_kind kind, const char *name);
/* Returns true if the step's setting is written after the other settings. */
bool verb_step_is_late(const struct apply_step *s);
/* "add", "change" or "remove". */
const char *verb_step_action(const struct apply_step *s);
/* Runs the step's verb with these of its members. */
MUST_CHECK enum err verb_step_run(struct verb *v, const struct verb_plan *p, const struct apply_step *s,
                                  json_t *members, bool dry, struct verb_nested_end *out);
/* member may be empty. */
enum err verb_step_fail(struct verb *v, const struct apply_step *s, enum err e, const char *member,
                        const struct phrase *why);
/* For a thread whose step has failed. Only the first failure of a plan is reported and returned. */
enum err verb_step_report(struct verb *v, struct verb_plan *p, const struct apply_step *s, enum err e,
                          const struct verb_nested_end *end);
/* What no single verb can tell: whether the entries fit each other, the sizes of nested lists, and
 * the tenant's limits. */
MUST_CHECK enum err verb_plan_check_names(struct verb *v, const struct verb_plan *p);
MUST_CHECK enum err verb_plan_check_lists(struct verb *v, const struct verb_plan *p);
MUST_CHECK enum err verb_plan_check_limits(struct verb *v, const struct verb_plan *p);
