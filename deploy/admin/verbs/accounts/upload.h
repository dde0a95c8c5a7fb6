/* One message on its way into an account. It is parsed, compressed if there is an encoder, and staged if it is large.
 */
#pragma once

#include "deploy/admin/verbs/calls/call.h"
#include "proto/message/message.h"
#include "proto/pack/encoder.h"

struct verb_upload_target {
    struct verb *verb;
    struct shard_id shard;
    struct account_id account;
    struct pack_encoder *encoder; /* NULL without FEATURE_PACKED */
    bool over_quota;              /* a full account takes the staged body too */
};

struct verb_upload {
    struct verb_upload_target to;
    struct msg_parser *parser;
    Pb__BodySource source;
    uint32_t at;        /* octets so far */
    uint8_t last;       /* of them */
    struct slice piece; /* the last one, as it is sent; in the end the attachment of the write */
    struct buf blob;
    struct buf record;
    struct buf threading;
};

/* Call verb_upload_fini also when this fails. */
MUST_CHECK enum err verb_upload_begin(struct verb_upload *u, const struct verb_upload_target *to, uint32_t size);
void verb_upload_fini(struct verb_upload *u);
/* octets: a whole message of up to BODY_INLINE_MAX, which must stay until it is sent. Of a larger one the next
 * STAGE_CHUNK_BYTES, or the rest. */
MUST_CHECK enum err verb_upload_write(struct verb_upload *u, struct slice octets);
/* Gives back the reservation of a large message that will not be sent. Otherwise it counts until it expires. */
void verb_upload_abort(struct verb_upload *u);
/* Sets the fields that describe the message. They point into the upload. */
MUST_CHECK enum err verb_upload_finish(struct verb_upload *u, Pb__OpAppend *io_op);
/* Sends a write that stores the finished message. */
MUST_CHECK enum err verb_upload_send(struct verb_upload *u, struct method_call call);
