/* Reads one DKIM-Signature, ARC-Message-Signature or ARC-Seal (RFC 6376, 3.5 and 6.1.1; RFC 8617, 4.1), and hashes what
 * it covers of the header. Pure. */
#pragma once

#include "frontend/verify/dkim/dkim_header.h"
#include "frontend/verify/dkim/dkim_tags.h"
#include "frontend/verify/verdict.h"
#include "proto/base/arena.h"

struct dkim_signature {
    struct dkim_result result; /* its verdict is NONE for as long as nothing speaks against it */
    const char *key_name;      /* in DNS */
    const char *key_type;      /* as k= has it */
    struct slice b, bh;        /* these lie in the header */
    enum dkim_form header_form, body_form;
    bool has_length;
    uint64_t length;
    uint64_t expires_s;
    bool for_subdomain; /* i= names one */
    bool covers_from;
    uint8_t header_hash[SHA256_DIGEST_LENGTH];
};

/* All three fail only with ERR_NOMEM: a fault of the field is the signature's verdict. Texts lie in the arena. */
MUST_CHECK enum err dkim_signature_read(const struct dkim_header_field *f, struct dkim_header *header,
                                        struct arena *arena, struct dkim_signature *out);
/* An ARC-Message-Signature. forms: what stands for c= if it has none. */
MUST_CHECK enum err dkim_signature_read_arc(const struct dkim_header_field *f, const char *forms,
                                            struct dkim_header *header, struct arena *arena,
                                            struct dkim_signature *out);
/* before: has had the fields that the seal covers besides itself. */
MUST_CHECK enum err dkim_signature_read_seal(const struct dkim_header_field *f, const SHA256_CTX *before,
                                             struct arena *arena, struct dkim_signature *out);

static inline bool dkim_signature_undecided(const struct dkim_signature *s)
{
    return s->result.verdict == VERDICT_NONE;
}

/* Gives the verdict, unless there is one already. */
void dkim_signature_decide(struct dkim_signature *s, enum verdict verdict, const char *why);
