/* The mapping from enum err to SMTP replies (RFC 5321, 4.2; RFC 3463). Pure. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"

struct smtp_status {
    int code;             /* 250 */
    const char *enhanced; /* "2.1.5" */
    const char *text;
};

/* A storage or session error met while handling mail. Total: every err has a reply, OK is 250 2.0.0. quota_permanent:
 * 552 instead of 452. */
struct smtp_status smtp_status_of(enum err e, bool quota_permanent);

/* The directory does not know the recipient. */
struct smtp_status smtp_status_of_unknown(void);

/* For a message that would be forwarded as it has been before. */
struct smtp_status smtp_status_of_loop(void);

/* For a message with a CR or LF that stands alone. */
struct smtp_status smtp_status_of_bare(void);

/* A reply to AUTH. */
struct smtp_status smtp_status_of_auth(enum err e);

/* 4xx: the client should try again. */
static inline bool smtp_status_temporary(const struct smtp_status *s)
{
    return s->code >= 400 && s->code < 500;
}
