/* Relates a stored message to the events of its delivery, so that the trace can report its removal. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/kept.pb-c.h"
#include "storage/mailbox/row.h"

/* `header` is the beginning of the stored message. *out is allocated in the arena, or is NULL if the header names no
 * queue id, as that of a draft. ERR_NOMEM. */
MUST_CHECK enum err trace_removal_describe(const struct email_row *email, struct slice header, uint32_t uid,
                                           struct arena *arena, Pb__RemovedCopy **out);
