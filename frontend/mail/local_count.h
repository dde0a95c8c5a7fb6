/* Decides which mailboxes count towards the sending limits of a user who writes to them (limits.count_local). Calls
 * block the fiber, and fail as backend_call does. */
#pragma once

#include "frontend/mail/submit_config.h"

enum local_count_charge {
    LOCAL_COUNT_FREE, /* The target is remote, or belongs to the sender's own customer. */
    LOCAL_COUNT_EACH, /* The sender or the sender's customer has chosen the mailbox. */
    LOCAL_COUNT_ONCE, /* Another customer's alias or forward has chosen it. All such targets count as one recipient. */
};

/* The other functions may be called only if this one returns true. It makes no call. */
bool local_count_enabled(const struct submit_config *cfg);

/* Classifies one target of an address in `domain`. */
MUST_CHECK enum err local_count_classify(const struct submit_config *cfg, const char *sender, const char *domain,
                                         const Pb__ResolvedTarget *t, enum local_count_charge *out);

/* Returns how many local recipients an address costs. `r` is the directory's answer with forwards followed, in which
 * the remote targets of other customers are marked with `other_owner`. */
MUST_CHECK enum err local_count_address(const struct submit_config *cfg, const char *sender, const char *address,
                                        const Pb__ReadResolveResult *r, uint32_t *out);
