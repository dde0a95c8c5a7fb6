/* What a session does against abuse. All of it may block. A status of 250 lets the client go on. */
#ifndef FRONTEND_SMTP_SMTP_GUARD_H
#define FRONTEND_SMTP_SMTP_GUARD_H

#include "frontend/smtp/smtp_reply.h"

#ifdef __cplusplus
extern "C" {
#endif

struct verdicts;

struct smtp_guard { /* zeroed at first */
    bool known;
};

/* The client has a new address, by XCLIENT. */
struct smtp_status smtp_guard_client(struct smtp_session *s);
/* The envelope has its sender. */
struct smtp_status smtp_guard_mail(struct smtp_session *s);
/* Before a recipient that exists is added. */
struct smtp_status smtp_guard_rcpt(struct smtp_session *s, const char *address);
/* A recipient was refused. */
void smtp_guard_rcpt_refused(struct smtp_session *s, const struct smtp_status *st);
/* A filter finds the message suspect: it passes only if it has been tried before. */
struct smtp_status smtp_guard_greylist(struct smtp_session *s);

enum smtp_conduct { SMTP_CONDUCT_GOOD, SMTP_CONDUCT_JUNK, SMTP_CONDUCT_REFUSED };
/* What the checks and filters have made of a message. verdicts: NULL when it was not verified. */
void smtp_guard_judged(struct smtp_session *s, enum smtp_conduct conduct, const struct verdicts *verdicts);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_GUARD_H */
