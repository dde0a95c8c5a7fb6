/* The mail log: where is my message? Every event has the same fields, whatever the protocol; operating/trouble.md
 * says what they mean. Refusals also go to the trace (smtp_refusals.h). */
#pragma once

#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/syntax/smtp_head.h"

#define SMTP_NO_RELAY_TEXT "relaying denied"

#define SMTP_LOG_ACCOUNTS_MAX 100

/* The users to whom a refused recipient leads. They find the refusal in their trace. */
struct smtp_log_accounts {
    uint64_t ids[SMTP_LOG_ACCOUNTS_MAX];
    size_t n;
};

/* Takes no more than it has room for, and not the id 0. */
void smtp_log_accounts_add(struct smtp_log_accounts *io, uint64_t id);

struct smtp_log_message {
    struct slice message_id; /* as in the header */
    const struct smtp_head *head;
    uint64_t size;     /* of the content */
    uint64_t begin_ms; /* of DATA */
};

/* The reply to a message, for one of its recipients (LMTP) or, with NULL, for all: a line for each account, each
 * address elsewhere and, when the message is taken, one for each address that an alias names in vain. An account has
 * one line, however many recipients lead to it, so a message has at most as many lines as it may have recipients,
 * twice. */
void smtp_log_reply(struct smtp_session *s, const struct smtp_log_message *m, const struct smtp_rcpt *r,
                    const struct smtp_status *st);
/* A RCPT was refused. to: the address as far as it could be read. */
void smtp_log_refused(const struct smtp_session *s, struct slice to, const struct smtp_log_accounts *accounts,
                      const struct smtp_status *st);
