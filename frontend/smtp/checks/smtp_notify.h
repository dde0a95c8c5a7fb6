/* Decides whether the sender of a message on the MX or LMTP may get a DSN (RFC 3461), and refuses what could otherwise
 * fail in silence.
 *
 * A reverse-path may be forged. To avoid backscatter, a DSN is sent only to a sender that is proven: SPF has passed,
 * the reverse-path's own domain has signed the message, or a trusted server hands it over with a NOTIFY that asks for
 * notices. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"

struct verdicts;

/* Whether any sender of this session can be told. */
bool smtp_notify_possible(const struct smtp_session *s);
/* Takes from the parameters of a RCPT what will not be acted on. Any code but 250 refuses it. May block in DNS. */
struct smtp_status smtp_notify_rcpt(struct smtp_session *s, const Pb__ReadResolveResult *to,
                                    struct smtp_rcpt_options *io_options);
/* After the data, when signatures can prove the sender too. verdicts may be NULL. */
void smtp_notify_prove(struct smtp_session *s, const struct verdicts *verdicts);
/* Adds to a commit shard's request the addresses that get no copy though the reply is 250: alias members that do not
 * exist, and recipients whose forwards are all in a loop. ERR_NOMEM. */
MUST_CHECK enum err smtp_notify_add_failures(const struct smtp_session *s, uint32_t commit_shard, struct arena *arena,
                                             Pb__OpDeliver *op);
