/* The way from a session's output block (imap_out.h) to its connection. After COMPRESS it leads through the
 * deflater. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* The sink of s->out. Responses must not contain NUL (CHAR8 of RFC 3501, 9), but messages can. NUL is sent as 0x80,
 * which keeps every length. */
MUST_CHECK enum err imap_send_text(void *session, struct slice bytes);

/* Writes bytes of a literal8 (RFC 4466) behind what s->out has. NUL stays as it is. */
void imap_send_binary(struct imap_session *s, struct slice bytes);
/* "~{n}" CRLF and the bytes. */
void imap_send_literal8(struct imap_session *s, struct slice bytes);
