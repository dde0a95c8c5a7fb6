/* Checks DMARC for a message that a script has redirected to one of our own users. Calls block the fiber, and fail as
 * backend_call does. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/mail/spool/spooled_message.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"

struct dns;

struct local_dmarc_config {
    struct dns *dns; /* NULL: nothing is verified */
    uint64_t time_ms;
    const char *authserv_id;
    const char *trusted_sealers;
};

struct local_dmarc_mail {
    struct spooled_message *content; /* it begins with its Return-Path */
    uint32_t flags;                  /* QUEUE_FLAG_* */
    const char *originator;          /* who has redirected it */
    const char *recipient;
};

struct local_dmarc_outcome {
    bool junk;
    enum dmarc_policy asked;  /* What the author's domain requests, whatever the recipient's setting is. */
    struct dmarc_reply reply; /* with a status: it is refused or deferred */
};

/* With QUEUE_FLAG_UNVERIFIED the message is checked by its signatures, and new results take the place of our old ones.
 * With QUEUE_FLAG_STORED those are removed in any case. */
MUST_CHECK enum err local_dmarc_check(struct backend *b, const struct local_dmarc_config *cfg,
                                      const struct local_dmarc_mail *mail, struct local_dmarc_outcome *out);
