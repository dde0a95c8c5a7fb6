/* One restored message on its way into the cluster. It is parsed anew, since a stored record lacks the hashes that
 * threads are made of, and compressed if the side has an encoder. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_RESTORE_UPLOAD_H
#define DEPLOY_PROGRAM_CTL_CTL_RESTORE_UPLOAD_H

#include "deploy/program/ctl/ctl_restore.h"
#include "proto/message/message.h"
#include "proto/schema/op.pb-c.h"

struct restore_upload {
    const struct mail_side *to;
    struct msg_parser *parser;
    Pb__BodySource source;
    uint32_t at;        /* octets so far */
    uint8_t last;       /* of them */
    struct slice piece; /* the last one, as it is sent */
    struct buf blob;
};

/* Call restore_upload_fini also when this fails. */
MUST_CHECK enum err restore_upload_begin(struct restore_upload *u, const struct mail_side *to, uint32_t size);
void restore_upload_fini(struct restore_upload *u);
/* octets: a whole message of up to BODY_INLINE_MAX, which must stay until it is appended. Of a larger one the next
 * STAGE_CHUNK_BYTES, or the rest. */
MUST_CHECK enum err restore_upload_write(struct restore_upload *u, struct slice octets);
/* op has all but the message. */
MUST_CHECK enum err restore_upload_append(struct restore_upload *u, Pb__OpAppend op);

#endif /* DEPLOY_PROGRAM_CTL_CTL_RESTORE_UPLOAD_H */
