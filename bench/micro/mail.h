/* The messages that the benchmarks parse and store: made, always the same. */
#pragma once

#include "proto/base/buf.h"

/* A message of one text/plain part, 4 KiB in all, with the header fields that mail has today. */
void mail_plain(struct buf *out);
/* multipart/mixed of an alternative (text and HTML) and a base64 attachment of 60 KiB. */
void mail_parts(struct buf *out);
/* The record of a message (proto/message/message.h). */
void mail_record(struct slice message, struct buf *out);

/* A message as frontends send it: record and body are compressed (proto/pack). */
struct mail_packed {
    uint32_t size;
    struct buf record;
    struct buf threading;
    struct buf blob;
};

void mail_packed_init(struct mail_packed *p, struct slice message);
void mail_packed_fini(struct mail_packed *p);
