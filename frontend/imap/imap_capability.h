/* What CAPABILITY announces. The words come from the descriptors of commands, FETCH items and STATUS items. A word is
 * left out if the operator hides it, if the cluster's level is too low for it, or if a word that it needs is left out
 * for one of these reasons. The commands of a hidden word still work, for clients that remember an earlier list. */
#pragma once

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

struct imap_session;

/* "CAPABILITY IMAP4rev1 ..." for the session as it is now: a response's or a response code's text, in the arena; NULL
 * when memory is out. */
const char *imap_capabilities(const struct imap_session *s, struct arena *arena);
/* Whether that text has the word, in any case. */
bool imap_offers(const struct imap_session *s, const char *word);

/* Whether this program has the capability, whatever a session is offered. */
bool imap_capability_exists(struct slice word);

/* Checks a value for imap_server_config.hidden. ERR_INVAL, explained in `why`. */
MUST_CHECK enum err imap_hidden_check(const char *hidden, struct buf *why);

/* The session has scripts, and the cluster's level allows them. */
bool imap_sieve_capable(const struct imap_session *s);
