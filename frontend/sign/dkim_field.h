/* Writes one DKIM-Signature field (RFC 6376, 3.5), or one ARC set (RFC 8617, 5.1). Pure. */
#pragma once

#include "frontend/sign/dkim_canon.h"
#include "frontend/sign/dkim_key.h"
#include "frontend/verify/verdict.h"

#define DKIM_FIELD_BYTES_MAX 4096

/* What the signatures of one message have in common. */
struct dkim_field {
    struct slice domain; /* as DNS spells it */
    struct slice names;  /* from dkim_canon_finish, as the digest is */
    struct dkim_digest digest;
    int64_t now_s;
    const struct arc_result *arc; /* the chain that a set is added to; NULL for DKIM */
    struct slice results;         /* with it: the value of our Authentication-Results field */
};

/* Appends the field or the set, folded and with its last CRLF. ERR_CORRUPT: the key cannot be used. */
MUST_CHECK enum err dkim_field_write(const struct dkim_field *f, const Pb__DkimKey *key, EVP_PKEY *parsed,
                                     struct buf *out);
