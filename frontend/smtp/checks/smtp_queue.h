/* Whether storage has a queue (FEATURE_QUEUE), and what a session is offered for that reason. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"

/* Blocks while a new cluster gets there, for five seconds of a session at most. */
bool smtp_queue_ready(struct smtp_session *s);
/* Once it is ready: tells the envelope what it needs to take mails. Blocks in the directory. */
MUST_CHECK enum err smtp_queue_prepare(struct smtp_session *s, struct arena *scratch);
struct smtp_offer smtp_queue_offer(const struct smtp_session *s);
