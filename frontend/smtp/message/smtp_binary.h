/* Makes a message of lines out of one that was declared BODY=BINARYMIME (RFC 3030), since IMAP, POP3 and DATA cannot
 * carry every octet. Binary parts become base64 (proto/message/binary.h). In all the rest a CR or LF that stands alone
 * meets the port's policy for BDAT. Pure, and resumable at every byte. */
#pragma once

#include "frontend/smtp/syntax/smtp_dot.h"
#include "frontend/smtp/syntax/smtp_status.h"
#include "proto/message/binary.h"

/* One call writes no more than this for 64 KiB: those, and a header that has waited, with each line end doubled. */
#define SMTP_BINARY_OUT_BYTES_MAX (1024 * 1024)

struct smtp_binary { /* may be zeroed for fini */
    struct msg_binary *parts;
    struct smtp_dot lines;
};

MUST_CHECK enum err smtp_binary_init(struct smtp_binary *b, enum smtp_bare policy);
void smtp_binary_fini(struct smtp_binary *b);
/* These two append to out. Any code but 250 refuses the message, and only fini may follow. */
struct smtp_status smtp_binary_feed(struct smtp_binary *b, struct slice in, struct buf *out);
struct smtp_status smtp_binary_finish(struct smtp_binary *b, struct buf *out);
