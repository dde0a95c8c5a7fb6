/* Where mail for an address goes. Blocks in the directory, whose answers are cached. */
#ifndef FRONTEND_SMTP_SMTP_LOOKUP_H
#define FRONTEND_SMTP_SMTP_LOOKUP_H

#include "frontend/smtp/smtp_path.h"
#include "frontend/smtp/smtp_session.h"

#ifdef __cplusplus
extern "C" {
#endif

MUST_CHECK enum err smtp_lookup_domain(struct smtp_session *s, struct slice domain, bool *out_ours);

/* The targets of a RCPT, in the arena, with forwards followed. An address elsewhere is its own target on submission,
 * and has none on the other ports. An SRS address of ours has the sender that it stands for: ERR_PERM if the message is
 * no bounce, ERR_AUTH if we did not make the address or it is too old. */
MUST_CHECK enum err smtp_lookup_rcpt(struct smtp_session *s, const struct smtp_path *to, struct arena *arena,
                                     const Pb__ReadResolveResult **out);

size_t smtp_lookup_count_local(const Pb__ReadResolveResult *r);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_LOOKUP_H */
