/* Another server has accepted a forward, and later bounces it to our SRS address. That bounce names the forward's
 * target, so the original sender gets a DSN of ours in its place. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/mail/spool/spooled_message.h"

struct dsn_returned {
    struct backend *backend;
    const char *hostname;
    const char *id;          /* The id of the bounce in the mail log. */
    const char *srs_address; /* The bounce's recipient. */
    const char *sender;      /* The sender behind that address. */
    uint64_t now_ms;
};

/* Appends the DSN, without a Return-Path. Appends nothing if the message is no bounce. Blocks the fiber, and fails as
 * backend_call, the spool and the buffer do. */
MUST_CHECK enum err dsn_returned_write(const struct dsn_returned *r, const struct spooled_message *bounce,
                                       struct buf *out);
