/* The parameters of MAIL and RCPT. Pure. */
#pragma once

#include "frontend/smtp/syntax/smtp_status.h"
#include "proto/base/slice.h"

#define SMTP_ENVID_BYTES_MAX 100 /* RFC 3461, 4.4 */
#define SMTP_ORCPT_BYTES_MAX 500 /* RFC 3461, 4.2 */
#define SMTP_RELEASE_DELAY_S_MAX (30 * 24 * 3600)

enum {
    SMTP_OFFER_ESMTP = 1, /* SIZE, BODY, SMTPUTF8 */
    SMTP_OFFER_AUTH = 2,
    SMTP_OFFER_SCHEDULE = 4, /* FUTURERELEASE, DELIVERBY, MT-PRIORITY */
    SMTP_OFFER_REQUIRETLS = 8,
    SMTP_OFFER_UTF8 = 16, /* in ORCPT */
    SMTP_OFFER_DSN = 32,
    SMTP_OFFER_LENIENT = 128, /* an ENVID or ORCPT that is not valid is left out */
    SMTP_OFFER_BINARY = 64
};

/* What a session may use. */
struct smtp_offer {
    unsigned what;
    uint64_t now_ms; /* since the epoch; HOLDFOR and BY count from it */
};

/* 0 or empty: not given. */
struct smtp_mail_options {
    uint64_t size;
    bool utf8;
    bool binary;    /* BODY=BINARYMIME */
    uint32_t flags; /* QUEUE_FLAG_* of RET, BY and REQUIRETLS */
    int32_t priority;
    uint64_t release_ms;
    uint64_t by_ms;
    char envid[SMTP_ENVID_BYTES_MAX + 1]; /* xtext */
};

struct smtp_rcpt_options {
    uint32_t notify;                       /* QUEUE_NOTIFY_* */
    struct slice orcpt;                    /* a view of the text */
    struct slice given_orcpt;              /* This copy stays when `orcpt` is cleared because no DSN needs it. */
    char orcpt_text[SMTP_ORCPT_BYTES_MAX]; /* Both slices point here. */
};

/* text: what follows the path. Any code but 250 refuses the command. */
struct smtp_status smtp_options_parse_mail(struct slice text, const struct smtp_offer *offer,
                                           struct smtp_mail_options *out);
struct smtp_status smtp_options_parse_rcpt(struct slice text, const struct smtp_offer *offer,
                                           struct smtp_rcpt_options *out);
