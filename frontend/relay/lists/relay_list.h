/* Expands a large list (deploy/docs/QUEUE.md). An attempt reads the present members, leaves out those that the message
 * has served, and commits the others in steps of one log entry each: first the mailboxes, then the other servers. */
#pragma once

#include "frontend/relay/state/relay_parcel.h"

struct spooled_message;

/* Returns OK once every member is served. `mail` is the message as mailboxes get it. Blocks the fiber.
 * ERR_STALE, ERR_SHUTDOWN: the caller must release the parcel. After another error, the status and the reason may be
 * set to the attempt's result; they last as long as the parcel. */
MUST_CHECK enum err relay_list_expand(struct relay_parcel *p, struct spooled_message *mail, const char **out_status,
                                      const char **out_reason);
