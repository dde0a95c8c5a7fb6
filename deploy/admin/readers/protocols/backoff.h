/* The pauses before a source is asked again, by IMAP or POP3. They block their thread. */
#pragma once

#include "deploy/admin/readers/protocols/server_link.h"

/* How often commands have been sent again. It starts zeroed. */
struct backoff_retries {
    unsigned losses; /* of the connection or of its mailbox */
    unsigned backoffs;
};

/* False, at once: there have been too many losses. */
bool backoff_after_loss(struct backoff_retries *io);
/* Pauses at least as long as the server suggests. False, at once and with a note: the account may not wait so long.
 * `io_waited_ms` is the sum of the account's pauses. */
bool backoff_after_throttle(const struct source_account *account, uint64_t suggested_ms, uint64_t *io_waited_ms,
                            struct backoff_retries *io);
