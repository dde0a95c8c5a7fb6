/* Gives what scripts send to frontend/mail, and puts its rows into outcomes. All lies in the host's arena. Calls block,
 * and fail as backend_call does. */
#pragma once

#include "frontend/mail/submit.h"
#include "frontend/sieve_host/script_plan.h"

/* Sets *out to whether text from the owner's script may leave where it cannot be held, as in an SMTP reply. */
MUST_CHECK enum err script_queue_may_add_text(const struct script_plan *p, bool *out);
/* Adds the recipients behind an address. `kind` is OUTGOING_REDIRECT or OUTGOING_REPLY. Fails as submit_rcpts_add. */
MUST_CHECK enum err script_queue_add(const struct script_plan *p, enum outgoing_kind kind,
                                     const struct sieve_address *to, struct submit_rcpts *io);
/* Adds the mailbox of one of our users as the recipient of a notice, without following that user's forward. */
MUST_CHECK enum err script_queue_add_mailbox(const struct script_plan *p, const char *user, struct submit_rcpts *io);
/* Builds the queue rows for a version's redirects. `kept` means that the owner has a copy, or would not miss the
 * message. If the mail may not leave, it adds no rows and sets p->refusal. */
MUST_CHECK enum err script_queue_redirects(struct script_plan *p, struct script_version *v, bool kept);
/* Builds the queue rows for a generated message, whose `content` begins with its Return-Path. If the mail may not
 * leave, it adds no rows and sets p->refusal. */
MUST_CHECK enum err script_queue_generated(struct script_plan *p, enum outgoing_kind kind,
                                           const struct sieve_generated *generated, const struct submit_rcpts *to,
                                           const struct spooled_message *content, Pb__Outcome *io);
