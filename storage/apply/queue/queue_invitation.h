/* A mailed link has the null sender, so its failure causes no bounce. The directory is told instead
 * (storage/directory/invitations.h). */
#pragma once

#include "storage/apply/context/op.h"
#include "storage/queue/trace.h"

/* Adds a row to the outbox if the event means that a mailed link will not be delivered. */
MUST_CHECK enum err queue_invitation_report(struct op_context *ox, const struct trace *event);
