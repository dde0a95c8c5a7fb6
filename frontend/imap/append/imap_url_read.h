/* The octets that a URL names: those that FETCH BODY.PEEK[section] would send, from any mailbox that the session may
 * read. */
#pragma once

#include "frontend/imap/content/imap_body.h"
#include "frontend/imap/session/imap_session.h"

/* Gives them to fn, piece by piece. *out_bad: the error means that the URL is wrong or names nothing; it is not fn's,
 * and does not say that storage is in trouble. */
MUST_CHECK enum err imap_url_read(struct imap_session *s, struct slice url, imap_chunk_fn fn, void *user,
                                  bool *out_bad);
