/* Commits a message that needs the queue: one SEND with a commit shard's local copies, its mails, and the copy for
 * Sent. */
#pragma once

#include "frontend/mail/submit.h"
#include "frontend/smtp/session/smtp_session.h"

/* False: DELIVER does for this commit shard. */
bool smtp_send_needed(const struct smtp_envelope *e, uint32_t commit_shard);
/* Says in such a DELIVER who hears if a copy is given up later. */
void smtp_send_set_origin(const struct smtp_session *s, Pb__Origin *origin, Pb__OpDeliver *op);
/* delivery: the DELIVER of the local copies, made by smtp_envelope_fill; it is sent as part of the SEND. Settles the
 * commit shard when it succeeds. Blocks. */
MUST_CHECK enum err smtp_send_commit(struct smtp_session *s, struct upload *upload, uint32_t commit_shard,
                                     const Pb__OpDeliver *delivery, const struct submit_content *content,
                                     struct arena *arena);
