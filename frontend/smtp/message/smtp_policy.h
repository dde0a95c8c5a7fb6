/* The DMARC disposition of a message: the milder of the author domain's policy and the recipient domain's setting. */
#pragma once

#include "frontend/report/dmarc_counter.h"
#include "frontend/smtp/session/smtp_session.h"

struct smtp_policy {
    struct smtp_status status; /* 250: the message goes on */
    enum dmarc_policy done;    /* the most, for any recipient */
    enum dmarc_override override;
};

/* SMTP has one reply, so the message is refused only if all recipients refuse it. Otherwise their copies are marked as
 * junk. Mail that passes costs no look-up; other mail blocks in the directory, whose answers are cached. */
MUST_CHECK enum err smtp_policy_apply(struct smtp_session *s, const struct verdicts *v, struct slice header,
                                      struct smtp_policy *out);
