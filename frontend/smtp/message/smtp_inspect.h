/* Spools a message that must be inspected before it is stored, and verifies it as it arrives. It has to wait because
 * Authentication-Results goes at its top, and filters need all of it. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/verify/dkim/signatures.h"

struct smtp_inspect {
    struct smtp_session *session;
    struct spooled_message mail;
    bool verifies;
    struct arena arena;            /* of the checks */
    struct signatures *signatures; /* from the end of the header on */
    struct verdicts verdicts;
    struct buf results; /* the value of our Authentication-Results; empty when it is not verified */
};

/* Whether the transaction's message is verified, filtered, or compared with a user's lists. */
bool smtp_inspect_wanted(const struct smtp_session *s);
/* Whether it is a submission to our own users, which is verified too if the login does not prove its From. The caller
 * sets `verifies` then, before the header's last byte. */
bool smtp_inspect_may_verify_submission(const struct smtp_session *s);
void smtp_inspect_init(struct smtp_inspect *in, struct smtp_session *s);
void smtp_inspect_fini(struct smtp_inspect *in);
/* Waits for nothing, but yields. ERR_FULL, ERR_IO: of the spool. ERR_NOMEM. */
MUST_CHECK enum err smtp_inspect_write(struct smtp_inspect *in, struct slice bytes);
/* What the message takes of memory now. */
size_t smtp_inspect_memory(const struct smtp_inspect *in);
/* The message has ended: completes the checks, and removes results that claim to be ours. Blocks in DNS. ERR_NOMEM. */
MUST_CHECK enum err smtp_inspect_finish(struct smtp_inspect *in);
/* After that. NULL: it is not verified. */
const struct verdicts *smtp_inspect_verdicts(const struct smtp_inspect *in);
/* Whether a user who gets or forwards the message has lists of senders, or several forwards share a target. */
bool smtp_inspect_needs_screening(const struct smtp_envelope *e);
