/* The text of a delivery status notification (RFC 3461, 3464; with addresses in UTF-8, RFC 6533). Pure. */
#pragma once

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/schema/queue.pb-c.h"
#include "proto/schema/setting.pb-c.h"

/* The most that a DSN returns of the message. Of a larger message it returns the header. */
#define DSN_TEXT_RETURN_BYTES_MAX (96 * 1024)

struct dsn_text {
    const char *hostname;
    const char *from_domain; /* NULL: the host name */
    const char *to;
    struct u128 random; /* for the Message-ID, and for a boundary that no sender can foresee */
    uint64_t now_ms;
    const Pb__QueueWork *const *notices; /* of one message; at least one */
    size_t n_notices;
    struct slice original;  /* the beginning of the message; empty: nothing of it is returned */
    bool whole;             /* it is all of it */
    bool for_owner;         /* it goes to the account that the message was for, and not to its sender */
    bool brief;             /* for a full mailbox: it has only a few fields of the message's header */
    bool open;              /* it ends where the message begins: the caller appends that, and dsn_text_close */
    const Pb__Brand *brand; /* may be NULL */
};

static inline bool dsn_text_owner_has_copy(const struct dsn_text *dsn)
{
    return dsn->for_owner && dsn->notices[0]->parcel->privacy == PB__FORWARD_PRIVACY__FORWARD_KEPT;
}

/* Appends the DSN as it is stored in a mailbox: its first line is Return-Path. Errors are those of the buffer. */
MUST_CHECK enum err dsn_text_write(const struct dsn_text *dsn, struct buf *out);
MUST_CHECK enum err dsn_text_close(const struct dsn_text *dsn, struct buf *out);
