/* The MAIL and RCPT commands for a message, with the parameters that one server supports. Pure. */
#pragma once

#include "frontend/relay/client/relay_reply.h"
#include "proto/base/buf.h"
#include "proto/schema/queue.pb-c.h"

/* What is sent is info->prefix, then the body. */
struct relay_message {
    const Pb__QueueMessage *info; /* the reverse-path and the parameters of MAIL */
    Pb__QueueRcpt *const *rcpts;
    size_t n_rcpts; /* QUEUE_PARCEL_RCPTS_MAX at most */
    uint32_t body_bytes;
    struct slice body; /* all of the body if it is in memory, else empty */
};

struct relay_envelope {
    const struct relay_message *message;
    struct relay_capabilities capabilities;
    int64_t by_s;   /* until the time of DELIVERBY */
    bool utf8;      /* the transaction uses SMTPUTF8 */
    bool downgrade; /* the message leaves in 7 bits and short lines, which breaks others' signatures */
};

#define RELAY_STATUS_NO_SMTPUTF8 "5.6.7"

/* Why a server cannot be given the message for a recipient. Trying again does not help. */
struct relay_obstacle {
    const char *status, *text;
};

struct relay_envelope relay_envelope_make(const struct relay_message *m, const struct relay_capabilities *capabilities,
                                          uint64_t wall_ms);
/* NULL when the server can take the message for this recipient. Ask before writing the commands. */
const struct relay_obstacle *relay_envelope_obstacle(const struct relay_envelope *e, const Pb__QueueRcpt *rcpt);
/* These append a command with its CRLF. ERR_NOMEM, ERR_LIMIT; ERR_INVAL for a domain that IDNA does not allow. */
MUST_CHECK enum err relay_envelope_mail(const struct relay_envelope *e, struct buf *out);
MUST_CHECK enum err relay_envelope_rcpt(const struct relay_envelope *e, const Pb__QueueRcpt *rcpt, struct buf *out);

/* The size of the message before dot-stuffing. */
uint64_t relay_message_bytes(const struct relay_message *m);
