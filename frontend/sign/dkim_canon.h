/* The relaxed forms of a message's header and body (RFC 6376, 3.4.2 and 3.4.4). Pure, and resumable at every byte. The
 * body is hashed as it comes; of the header only the fields that are signed are kept. A lone CR or LF ends a line, as
 * it does when the message is sent. */
#pragma once

#include "frontend/verify/dkim/dkim_body.h"
#include "proto/base/buf.h"

#define DKIM_FIELDS_BYTES_MAX (1024 * 1024)
#define DKIM_NAME_BYTES_MAX 32

enum dkim_canon_state {
    DKIM_CANON_SKIP, /* in a field that is not signed */
    DKIM_CANON_NAME,
    DKIM_CANON_COLON, /* before the first word of a value */
    DKIM_CANON_VALUE,
    DKIM_CANON_BODY
};

struct dkim_canon {
    enum dkim_canon_state state;
    bool after_cr;
    bool space;         /* white space since the last text */
    uint64_t line_ends; /* since the last text */
    char name[DKIM_NAME_BYTES_MAX];
    size_t name_bytes;
    struct buf fields; /* each as LF name ":" value */
    bool has_from;
    bool for_arc;   /* DKIM signatures are signed too (RFC 8617, 4.1.2) */
    uint64_t seals; /* how many ARC-Seal fields there are */
    struct dkim_body body;
};

void dkim_canon_init(struct dkim_canon *c);
void dkim_canon_init_arc(struct dkim_canon *c);
void dkim_canon_fini(struct dkim_canon *c);
/* ERR_LIMIT: DKIM_FIELDS_BYTES_MAX. After an error only fini may follow. */
MUST_CHECK enum err dkim_canon_write(struct dkim_canon *c, struct slice bytes);

/* Shared by all signatures of a message. */
struct dkim_digest {
    uint8_t body[SHA256_DIGEST_LENGTH];
    SHA256_CTX header; /* has had the signed fields; the signature's own field comes last */
};

/* Ends the message. Appends the value of the h= tag to out_names. */
MUST_CHECK enum err dkim_canon_finish(struct dkim_canon *c, struct dkim_digest *out, struct buf *out_names);
