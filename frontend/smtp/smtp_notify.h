/* Whether the sender of a message on the MX or LMTP hears from us what became of it (RFC 3461), and what we do not
 * take because it would not.
 *
 * A reverse-path may be forged, so a notice is sent only to a sender that is proven: SPF has passed, or a trusted
 * server hands the message over. SPF is asked only for a message that may need a notice. */
#ifndef FRONTEND_SMTP_SMTP_NOTIFY_H
#define FRONTEND_SMTP_SMTP_NOTIFY_H

#include "frontend/smtp/smtp_session.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Whether any sender of this session can be told. */
bool smtp_notify_possible(const struct smtp_session *s);
/* Takes from the parameters of a RCPT what will not be acted on. Any code but 250 refuses it. May block in DNS. */
struct smtp_status smtp_notify_rcpt(struct smtp_session *s, const Pb__ReadResolveResult *to,
                                    struct smtp_rcpt_options *io_options);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_NOTIFY_H */
