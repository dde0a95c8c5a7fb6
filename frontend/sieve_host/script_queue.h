/* Gives what scripts send to frontend/mail, and puts its rows into outcomes. All lies in the host's arena. Calls block,
 * and fail as backend_call does. */
#pragma once

#include "frontend/mail/submit.h"
#include "frontend/sieve_host/script_plan.h"

/* kind: OUTGOING_REDIRECT or OUTGOING_REPLY. Fails as submit_rcpts_add does. */
MUST_CHECK enum err script_queue_add(const struct script_plan *p, enum outgoing_kind kind,
                                     const struct sieve_address *to, struct submit_rcpts *io);
/* The same for a notice that goes to the mailbox of one of our users, and does not follow that user's forward. */
MUST_CHECK enum err script_queue_add_mailbox(const struct script_plan *p, const char *user, struct submit_rcpts *io);
/* Builds the rows of a version. kept: the owner has a copy, or would not miss the message. If the mail may not leave,
 * this function and the next add no rows, and set p->refusal. */
MUST_CHECK enum err script_queue_redirects(struct script_plan *p, struct script_version *v, bool kept);
/* content begins with its Return-Path. */
MUST_CHECK enum err script_queue_generated(struct script_plan *p, enum outgoing_kind kind,
                                           const struct sieve_generated *generated, const struct submit_rcpts *to,
                                           const struct spooled_message *content, Pb__Outcome *io);
