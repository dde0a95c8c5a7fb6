/* Commits an outcome that has a body of its own. Calls block, and fail as backend_call does. */
#ifndef FRONTEND_SIEVE_HOST_SCRIPT_PART_H
#define FRONTEND_SIEVE_HOST_SCRIPT_PART_H

#include "frontend/sieve_host/script_plan.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The parts of one run. */
struct script_parts {
    struct script_plan *plan;
    uint64_t run;                /* Outcome.message of them all */
    const Pb__Outcome *guard;    /* not NULL: its `unless` holds for the parts that have none */
    struct script_decision *out; /* NULL: there is no delivery to wait for, and parts take effect at once */
};

/* The outcome lies in the arena. ERR_LIMIT: storage would not take it. */
MUST_CHECK enum err script_part_pack(const Pb__Outcome *outcome, struct arena *arena, ProtobufCBinaryData *out);
MUST_CHECK enum err script_part_commit_version(const struct script_parts *parts, struct script_version *v);
/* Storage counts mail for the account in whose queue it is. So redirects that count against another user's limits are
 * taken out of the version, and become a part for that user. */
MUST_CHECK enum err script_part_commit_charged(const struct script_parts *parts, struct script_version *v);
/* Leaves out a letter that nobody can get, or that would pass the hour's limit. */
MUST_CHECK enum err script_part_commit_letter(const struct script_parts *parts, const struct sieve_letter *letter);
/* The letters among the actions, and the notice of the plan's problem unless the owner has had it. */
MUST_CHECK enum err script_part_commit_letters(const struct script_parts *parts, const struct sieve_result *result);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SIEVE_HOST_SCRIPT_PART_H */
