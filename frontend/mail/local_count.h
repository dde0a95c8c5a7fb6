/* Decides which mailboxes count towards the sending limits of a user who writes to them (limits.count_local). Calls
 * block the fiber, and fail as backend_call does. */
#pragma once

#include "frontend/mail/policy/submit_config.h"

/* Counts the targets of one address. Another customer's alias or forward counts as one recipient. */
struct local_count {
    const struct submit_config *cfg;
    const char *sender;
    const char *domain;     /* The domain of the address. */
    bool paid;              /* The address is another customer's, and its one recipient is already counted. */
    const char *last_alias; /* The alias that led to the previous target. It is NULL at first. */
    const char *list;       /* The address of a large list, whose members come without their alias. Otherwise NULL. */
};

/* Returns true if local recipients count, without any RPC. Call the other functions only in that case. */
bool local_count_enabled(const struct submit_config *cfg);

/* Returns whether the next target counts as a recipient. The target must outlast `c`. */
MUST_CHECK enum err local_count_take(struct local_count *c, const Pb__ResolvedTarget *t, bool *out);

/* Returns how many local recipients an address costs. `r` is the directory's answer with forwards followed, in which
 * the remote targets of other customers are marked with `other_owner`. */
MUST_CHECK enum err local_count_address(const struct submit_config *cfg, const char *sender, const char *address,
                                        const Pb__ReadResolveResult *r, uint32_t *out);
