/* Tells the trace of mail that was refused or discarded, which storage would never hear of. Events wait in memory, and
 * a thread sends them together every two seconds. Spam makes very many, so each recipient domain has a share of 60 a
 * minute, and the mail log has the rest. While the directory's disk is full, up to 1 MiB of them go on waiting. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/schema/queue_admin.pb-c.h"

struct smtp_refusals;

MUST_CHECK enum err smtp_refusals_open(struct backend *b, struct smtp_refusals **out);
/* Stores what is left. NULL is fine. */
void smtp_refusals_close(struct smtp_refusals *r);
/* The event has one recipient. Any thread; never waits for storage. */
void smtp_refusals_add(struct smtp_refusals *r, const Pb__TraceEvent *event);
