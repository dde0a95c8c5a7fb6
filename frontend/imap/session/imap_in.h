/* The bytes that the client has sent. All input of a session is read here, on its fiber.
 *
 * After COMPRESS they are inflated, a block at a time and only when the last block was consumed. While the inflater is
 * not suspended, its memory comes from the budget (imap_budget.h). Input that cannot be inflated ends the session. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* Unread bytes; none when the client has sent no more, or the session is over. Valid until the next call here. */
struct slice imap_in_peek(struct imap_session *s);
/* For a command that reads a literal itself: waits for bytes, each time for cfg->literal_ms. False: none came, and the
 * session is over. */
bool imap_in_wait(struct imap_session *s, struct slice *out);
void imap_in_consume(struct imap_session *s, size_t n);

/* For s->compress. NULL when memory is out. */
struct imap_compress *imap_compress_new(void);
/* Takes NULL. */
void imap_compress_free(struct imap_compress *c);
