/* The threads that send webhooks' events from one process. Any number of processes may have a sender. */
#pragma once

#include "deploy/config/config.h"

struct gateways;
struct webhook_sender;

/* Both arguments must outlast it. *out is also set after an error, for webhook_sender_close. */
MUST_CHECK enum err webhook_sender_open(const struct config *c, struct gateways *gateways, struct webhook_sender **out,
                                        struct buf *why);
/* Ends the attempts that are under way, and waits up to a second for their reports. NULL is fine, here and below. */
void webhook_sender_end(struct webhook_sender *s);
/* After gateways_cancel, or it may wait for calls to storage. */
void webhook_sender_close(struct webhook_sender *s);
