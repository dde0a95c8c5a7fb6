/* Packs recipients into parcels: by domain, within the bounds of proto/mail/queue.h. */
#pragma once

#include "frontend/mail/submit_rcpt.h"

/* Whether the two can have the same message row: its reverse-path, flags and hold. */
bool submit_rcpts_share_row(const struct submit_rcpt *a, const struct submit_rcpt *b);
/* Takes those recipients that share the row of the first. `out` has its message already. ERR_NOMEM. */
MUST_CHECK enum err submit_parcels_fill(const struct submit_rcpt *rcpts, size_t n, struct arena *arena,
                                        Pb__QueueMail *out);
