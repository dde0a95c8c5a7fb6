/* Refuses full mailboxes at RCPT. Storage has the last word, when it delivers (storage/apply/context/quota.h). */
#pragma once

#include "frontend/smtp/checks/smtp_lookup.h"

/* For the targets of a RCPT that is not in the envelope yet. mode: how they were resolved. ERR_QUOTA, and the errors of
 * backend_call. ERR_NOTFOUND: an account is gone; after RESOLVE_FRESH only if that leaves nobody. */
MUST_CHECK enum err smtp_quota_check(struct smtp_session *s, const struct smtp_rcpt_options *options,
                                     const Pb__ReadResolveResult *r, enum resolve_mode mode, struct arena *arena);
/* After a delivery: remembers the mailboxes that it has left full. */
void smtp_quota_remember(const struct smtp_envelope *e);
