/* MAIL and RCPT for a parcel, as one server can take them. Pure. */
#ifndef FRONTEND_RELAY_RELAY_ENVELOPE_H
#define FRONTEND_RELAY_RELAY_ENVELOPE_H

#include "frontend/relay/relay_reply.h"
#include "proto/base/buf.h"
#include "proto/schema/queue.pb-c.h"

#ifdef __cplusplus
extern "C" {
#endif

struct relay_envelope {
    const Pb__QueueWork *work;
    struct relay_offer offer;
    int64_t by_s;   /* until the time of DELIVERBY */
    bool utf8;      /* the transaction uses SMTPUTF8 */
    bool downgrade; /* the message leaves in 7 bits and short lines, which breaks its signatures */
};

/* Why a server cannot be given something. Trying again does not help. */
struct relay_obstacle {
    const char *status, *text;
};

struct relay_envelope relay_envelope_make(const Pb__QueueWork *work, const struct relay_offer *offer, uint64_t wall_ms);
/* NULL when the server can take the message for this recipient. Ask before writing the commands. */
const struct relay_obstacle *relay_envelope_obstacle(const struct relay_envelope *e, const Pb__QueueRcpt *rcpt);
/* These append a command with its CRLF. ERR_NOMEM, ERR_LIMIT; ERR_INVAL for a domain that IDNA does not allow. */
MUST_CHECK enum err relay_envelope_mail(const struct relay_envelope *e, struct buf *out);
MUST_CHECK enum err relay_envelope_rcpt(const struct relay_envelope *e, const Pb__QueueRcpt *rcpt, struct buf *out);

/* Of the message as it leaves, before dots are doubled. */
uint64_t relay_message_bytes(const Pb__QueueWork *work);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_RELAY_RELAY_ENVELOPE_H */
