/* Validates the ARC chain of a message (RFC 8617, 5.2). Every failure is final, also one of DNS (5.2.1). */
#pragma once

#include "frontend/verify/dkim/dkim_check.h"

struct arc {
    struct arc_result result; /* PASS until arc_finish means that the signatures are still to be checked */
    /* The newest ARC-Message-Signature. Without c= it has two readings: simple by RFC 8617, relaxed by its drafts. */
    struct dkim_signature readings[DKIM_FORMS];
    uint32_t n_readings;
    struct dkim_signature *seals; /* of instance i at i - 1 */
};

/* Does all that the header allows, and asks for keys without waiting. ERR_NOMEM. */
MUST_CHECK enum err arc_begin(struct arc *a, struct dkim_header *header, struct resolver *dns, struct arena *arena);
/* bodies: those that the readings need are finished. Completes a->result. Blocks in DNS. */
void arc_finish(struct arc *a, const struct dkim_body bodies[DKIM_FORMS], struct resolver *dns, int64_t now_s);

/* What a seal needs of a result that another process has found. It is not sealable if the header contradicts it.
 * ERR_NOMEM. */
MUST_CHECK enum err arc_result_restore(struct slice header, uint32_t instances, bool failed, struct arena *arena,
                                       struct arc_result *out);
