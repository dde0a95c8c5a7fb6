/* The ARC set of verified mail that is forwarded (RFC 8617). It is a courtesy to the next server, so nothing here
 * fails: mail that cannot be sealed leaves as it is. */
#ifndef FRONTEND_SMTP_SMTP_SEAL_H
#define FRONTEND_SMTP_SMTP_SEAL_H

#include "frontend/smtp/smtp_send.h"

#ifdef __cplusplus
extern "C" {
#endif

/* What must be given the message as it leaves, and then be freed. NULL: it gets no seal. v may be NULL. */
struct dkim_message *smtp_seal_begin(const struct smtp_session *s, const struct verdicts *v);
/* Appends the set of the tenant's domain, if it has a key. *io_room: how many bytes the seals of this SEND may still
 * take. Blocks. */
void smtp_seal_append(const struct smtp_session *s, const struct smtp_send_content *content, const char *tenant,
                      size_t *io_room, struct buf *prefix);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_SEAL_H */
