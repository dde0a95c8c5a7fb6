/* Hashes the canonical forms of header fields (RFC 6376, 3.4.1 and 3.4.2), and finds those that a signature names
 * (5.4.2). Yields in long headers. */
#pragma once

#include "frontend/verify/dkim/dkim_body.h"
#include "frontend/verify/yield.h"
#include "proto/message/message.h"

/* The three results of msg_header_next. */
struct dkim_header_field {
    struct slice name, value, whole;
};

static inline bool dkim_header_next(struct slice *io_rest, struct dkim_header_field *out)
{
    if (!msg_header_next(io_rest, &out->name, &out->value, &out->whole)) {
        return false;
    }
    yield_in_text(io_rest->n, out->whole.n);
    return true;
}

/* With its CRLF. */
void dkim_header_hash_field(const struct dkim_header_field *f, enum dkim_form form, SHA256_CTX *sha);
/* A signature's own field, which comes last: without `gap`, the value of its b= tag, and without a CRLF. */
void dkim_header_hash_own(const struct dkim_header_field *f, struct slice gap, enum dkim_form form, SHA256_CTX *sha);

/* A header's fields by name. The first use makes the table, which takes up to 28 bytes for each field. */
struct dkim_header {
    struct slice text; /* less than 4 GiB; the other members begin as zeros */
    struct dkim_header_entry *entries;
    struct dkim_header_slot *slots;
    size_t n_slots;
};

void dkim_header_fini(struct dkim_header *h);
/* Hashes the fields that an h= tag names, but never `own`. The time is linear in the header. ERR_NOMEM. */
MUST_CHECK enum err dkim_header_hash_named(struct dkim_header *h, struct slice names,
                                           const struct dkim_header_field *own, enum dkim_form form, SHA256_CTX *sha);
