/* One message as it is stored, header included: parsed and uploaded chunk by chunk, to every commit shard of the
 * transaction at once, so that a large message is never whole in memory. If recipients have scripts, it waits in a
 * spool until these have run. Blocks in the backend (fiber).
 *
 * Its memory is charged as its bytes come, to one budget of the process. The MX and submission roles can each take
 * half of it, so that neither blocks the other. LMTP can take all of it. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/smtp/message/smtp_send.h"
#include "proto/message/message.h"

struct smtp_body {
    struct smtp_session *session;
    struct msg_parser *parser; /* from the first byte on */
    struct upload *upload;     /* its commit shards are the envelope's */
    bool spools;               /* it waits in `spool`, for the scripts or for a copy with Bcc */
    struct spooled_message spool;
    bool upload_failed;    /* at all commit shards */
    uint64_t bytes;        /* of content */
    uint64_t signer_bytes; /* memory that the signer holds for the message; the next write charges it */
    uint64_t charged;      /* to the process's budget */
    struct buf record;
};

/* ERR_OVERLOAD: the budget is spent. ERR_NOMEM. */
MUST_CHECK enum err smtp_body_begin(struct smtp_body *b, struct smtp_session *s);
/* ERR_NOMEM of the parser, ERR_OVERLOAD of the budget, ERR_FULL and ERR_IO of the spool; a commit shard's failure is
 * told at the end, and the others go on. */
MUST_CHECK enum err smtp_body_write(struct smtp_body *b, struct slice bytes);
/* The envelope knows the message's Bcc fields now. Fails as smtp_body_write does. */
MUST_CHECK enum err smtp_body_end_header(struct smtp_body *b);
/* Charges the memory in which content waits before it is written. ERR_OVERLOAD. */
MUST_CHECK enum err smtp_body_charge_memory(struct smtp_body *b, uint64_t bytes);
/* All commit shards have failed: the rest of the message need not be parsed. */
bool smtp_body_upload_failed(const struct smtp_body *b);
/* More than half of what the role may take is in use: a silent client gets a shorter timeout. */
bool smtp_body_memory_low(const struct smtp_body *b);
/* Commits at every commit shard, by DELIVER or SEND, and settles the envelope's targets. */
void smtp_body_deliver(struct smtp_body *b, const struct submit_content *outgoing);
/* Always, and earlier when the message is refused: gives back what it holds; aborts uploads that were not delivered. */
void smtp_body_fini(struct smtp_body *b);
