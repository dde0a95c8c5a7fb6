/* Commits an outcome that has a body of its own as a pending delivery (storage/apply/delivery/pending.h). Calls block,
 * and fail as backend_call does. */
#pragma once

#include "frontend/mail/policy/outgoing.h"
#include "frontend/sieve_host/script_plan.h"

/* The pending deliveries of one run. */
struct script_pending {
    struct script_plan *plan;
    uint64_t run;                 /* Outcome.message of them all */
    const Pb__Outcome *condition; /* not NULL: its `unless` holds for the pending deliveries that have none */
    struct script_decision *out;  /* NULL: there is no delivery to wait for, and pending deliveries take effect at
                                   * once */
};

/* The outcome lies in the arena. ERR_LIMIT: storage would not take it. */
MUST_CHECK enum err script_pending_pack(const Pb__Outcome *outcome, struct arena *arena, ProtobufCBinaryData *out);
MUST_CHECK enum err script_pending_commit_version(const struct script_pending *pending_ids, struct script_version *v);
/* Storage counts mail for the account in whose queue it is. So redirects that count against another user's limits are
 * taken out of the version, and become a pending delivery for that user. */
MUST_CHECK enum err script_pending_commit_charged(const struct script_pending *pending_ids, struct script_version *v);
/* The copies for shares. One that storage refuses is kept for the script's owner instead. */
MUST_CHECK enum err script_pending_commit_posts(const struct script_pending *pending_ids);
/* Returns the kind of the reply, notification or refusal that the action causes. */
enum outgoing_kind script_reply_kind(const struct sieve_action *action);
/* Commits a generated message, unless it has no valid recipient, would exceed the hourly limit, or may not leave. If
 * the message may not leave, the plan's `refusal` says why. */
MUST_CHECK enum err script_pending_commit_generated(const struct script_pending *pending_ids, enum outgoing_kind kind,
                                                    const struct sieve_generated *generated);
/* The generated messages among the actions, and the notice of the plan's problem unless the owner has had it. */
MUST_CHECK enum err script_pending_commit_all_generated(const struct script_pending *pending_ids,
                                                        const struct sieve_result *result);
