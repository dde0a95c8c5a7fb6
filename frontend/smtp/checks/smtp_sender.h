/* Sender checks: a login sends with its identities only (RFC 6409, 6.1): its account, the aliases that reach it, and
 * its grants. Where the author is somebody elsewhere the message says who sent it (RFC 6409, 8.1). */
#pragma once

#include "frontend/mail/identity.h"
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/syntax/smtp_head.h"
#include "frontend/smtp/syntax/smtp_path.h"

/* 250 when the reverse-path is null, or an identity; 553 5.7.1 otherwise. Blocks in the directory. */
struct smtp_status smtp_sender_check(struct smtp_session *s, const struct smtp_path *from);

/* 550 unless each address in From is an identity or in no domain of ours, or the user passes on mail of another
 * customer. *out lies in the transaction's arena. Blocks in the directory. */
struct smtp_status smtp_sender_check_authors(struct smtp_session *s, const struct smtp_head_people *people,
                                             struct identity_authors *out);

/* For smtp_head. Appends a Sender: field with the login's name unless the only author is the login, or the client's own
 * Sender: or Resent-From: says who it is. A message that leaves and has no From: gets that field instead.
 * session: struct smtp_session. Blocks in the directory. */
MUST_CHECK enum err smtp_sender_field(void *session, const struct smtp_head_people *people, struct buf *out);
