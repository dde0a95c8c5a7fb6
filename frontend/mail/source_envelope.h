/* The envelope with which a queued message goes to the source of a remote account. It has no parameters, since our
 * queue writes the notices. Pure. */
#pragma once

#include "proto/base/arena.h"
#include "proto/message/detail.h"
#include "proto/schema/queue.pb-c.h"

/* It points into itself, and into the queued message. */
struct source_envelope {
    Pb__QueueMessage info;
    Pb__QueueRcpt rcpt;
    Pb__QueueRcpt *rcpts[1];
};

/* Whether RCPT can have this login name. What follows a "+" or one of our delimiters would be taken for the detail of
 * another user. */
bool source_envelope_takes_name(const char *login_name, const struct detail_delimiters *delimiters);

/* user: an address as it is stored, or such a login name. detail: with its delimiter, or empty. It is left out if it
 * needs quotes or SMTPUTF8. ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err source_envelope_init(struct source_envelope *e, const Pb__QueueMessage *queued, const char *user,
                                         const char *detail, struct arena *arena);
