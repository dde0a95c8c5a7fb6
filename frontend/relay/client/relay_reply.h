/* Replies of other SMTP servers (RFC 5321, 4.2). Pure and resumable. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"
#include "proto/mail/queue.h"

#define RELAY_REPLY_LINE_BYTES_MAX 8192 /* the RFC allows 512 */
#define RELAY_REPLY_LINES_MAX 200

enum relay_extension {
    RELAY_PIPELINING = 1 << 0,
    RELAY_SIZE = 1 << 1,
    RELAY_8BITMIME = 1 << 2,
    RELAY_SMTPUTF8 = 1 << 3,
    RELAY_DSN = 1 << 4,
    RELAY_STARTTLS = 1 << 5,
    RELAY_REQUIRETLS = 1 << 6,
    RELAY_DELIVERBY = 1 << 7,
    RELAY_MT_PRIORITY = 1 << 8,
    RELAY_AUTH_PLAIN = 1 << 9,
    RELAY_AUTH_LOGIN = 1 << 10
};

/* What a server announces in its reply to EHLO. */
struct relay_capabilities {
    uint32_t extensions;
    uint64_t size_max; /* 0: not said */
    uint64_t deliver_by_s_min;
};

static inline bool relay_supports(const struct relay_capabilities *capabilities, enum relay_extension extension)
{
    return (capabilities->extensions & (uint32_t)extension) != 0;
}

/* Begins zeroed. */
struct relay_reply {
    bool complete;
    unsigned code;                          /* of the last line: 200 to 599 */
    char status[sizeof("5.123.123")];       /* RFC 3463; "5.0.0" when the server gives none of the code's class */
    char text[QUEUE_REPLY_BYTES_MAX + 1];   /* the code and all lines as one line of UTF-8 without control characters */
    struct relay_capabilities capabilities; /* the lines after the first, read as those of EHLO */
    unsigned lines;
};

/* Takes the whole lines at the front of *io_input, until the reply is complete. ERR_PROTOCOL: it is no reply, or too
 * long. */
MUST_CHECK enum err relay_reply_parse(struct relay_reply *r, struct slice *io_input);

/* Whether the text has one of these substrings, in any case, outside of addresses. The list ends with NULL. */
bool relay_reply_mentions(const struct relay_reply *r, const char *const *words);

/* x.7.x: security or policy (RFC 3463, 3.8) */
static inline bool relay_status_is_policy(const char *status)
{
    return slice_istarts_with(slice_str(status + 1), ".7.");
}

/* How strongly a reply asks us to slow down, in rising order. */
enum relay_signal {
    RELAY_SIGNAL_NONE,
    RELAY_SIGNAL_VAGUE, /* 4.7.1, which greylisting also uses, or "too many errors": it may concern one sender only */
    RELAY_SIGNAL_SLOW,  /* another 4.7.x */
    RELAY_SIGNAL_STOP   /* 421 */
};

enum relay_signal relay_signal_of(const struct relay_reply *reply);

/* Appends as many whole characters as fit. Control characters and bytes that are not UTF-8 become '?'. */
void relay_text_append(char text[QUEUE_REPLY_BYTES_MAX + 1], struct slice more);
