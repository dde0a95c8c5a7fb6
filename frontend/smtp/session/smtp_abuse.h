/* A session's abuse checks: limits, DNSBLs, greylisting and the tarpit. All of them may block. A status of 250 lets the
 * client go on. */
#pragma once

#include "frontend/limits/client_limits.h"
#include "frontend/smtp/session/smtp_reply.h"

struct verdicts;

struct smtp_abuse { /* zeroed at first */
    struct client client;
    bool looked_up;     /* DNS was asked about the client */
    uint8_t reputation; /* then: an enum abuse_reputation */
    bool ending;        /* the client has had too many bad recipients */
};

/* The client has connected, or has a new address by XCLIENT. Does not block. */
struct smtp_status smtp_abuse_client(struct smtp_session *s);
/* Does not block. */
void smtp_abuse_close(struct smtp_session *s);
/* How long the client has to wait for the greeting. */
uint32_t smtp_abuse_greet_delay_ms(const struct smtp_session *s);
/* Whether the client is a server that has earned that, or is exempt. It is never slowed down, and may talk before it
 * is greeted and before the reply to its EHLO. */
bool smtp_abuse_is_allowlisted(const struct smtp_session *s);
/* The session has an account. ERR_LIMIT: the user has too many. */
MUST_CHECK enum err smtp_abuse_login(struct smtp_session *s);
/* Before each command. */
struct smtp_status smtp_abuse_command(const struct smtp_session *s);
/* The envelope has its sender. */
struct smtp_status smtp_abuse_mail(struct smtp_session *s);
/* Before a recipient is looked up, so that a client which DNSBLs refuse does not learn who exists. */
struct smtp_status smtp_abuse_dnsbl(struct smtp_session *s, const char *address);
/* Before a recipient that exists is added. */
struct smtp_status smtp_abuse_rcpt(struct smtp_session *s, const char *address);
/* A recipient was refused. */
void smtp_abuse_rcpt_refused(struct smtp_session *s, const struct smtp_status *st);
/* A filter finds the message suspect: it passes only if it has been tried before. */
struct smtp_status smtp_abuse_greylist(struct smtp_session *s);

enum smtp_mail_class { SMTP_MAIL_CLASS_GOOD, SMTP_MAIL_CLASS_JUNK, SMTP_MAIL_CLASS_REFUSED };
/* What the checks and filters have made of a message. verdicts: NULL when it was not verified. */
void smtp_abuse_record(struct smtp_session *s, enum smtp_mail_class mail_class, const struct verdicts *verdicts);
