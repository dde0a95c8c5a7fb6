/* What SPF, DKIM, ARC and DMARC say of a message. Texts lie in the arena of the check, and are never NULL. Domains are
 * in lower case, as DNS spells them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/slice.h"

/* RFC 8601, 2.7. */
enum verdict {
    VERDICT_NONE,
    VERDICT_PASS,
    VERDICT_FAIL,
    VERDICT_SOFTFAIL,
    VERDICT_NEUTRAL,
    VERDICT_POLICY,
    VERDICT_TEMPERROR,
    VERDICT_PERMERROR
};

/* "pass". */
const char *verdict_name(enum verdict v);

struct spf_result {
    enum verdict verdict;
    const char *domain;      /* whose record was asked for; "": the sender has no domain that DNS could know */
    bool of_helo;            /* the sender is null, so that is the client's name for itself */
    const char *why;         /* a few static words */
    const char *explanation; /* of a FAIL in the domain's own words, if the query wants it */
};

/* Of mail that has not come from another server. */
static inline struct spf_result spf_result_none(void)
{
    struct spf_result none = {VERDICT_NONE, "", false, "", ""};
    return none;
}

#define DKIM_SIGNATURES_MAX 8 /* that are checked */

struct dkim_result {
    enum verdict verdict;
    const char *domain;
    const char *selector;
    const char *begins; /* the first 8 characters of b=, which tell signatures apart (RFC 6008) */
    const char *why;    /* a few static words */
};

struct dkim_results {
    struct dkim_result list[DKIM_SIGNATURES_MAX];
    uint32_t n;
};

struct sha256_state_st; /* BoringSSL's SHA256_CTX */

struct arc_result {
    enum verdict verdict; /* NONE, PASS or FAIL */
    uint32_t instances;   /* the highest that the message has */
    const char *sealer;   /* with PASS: the domain of the newest seal */
    bool dmarc_passed;    /* with PASS: the newest set's results say so of this author */
    const char *why;      /* a few static words */
    bool sealable;        /* one more set may be added (RFC 8617, 5.1) */
    /* With a FAIL that another try may turn into a PASS with dmarc_passed: the sealer. Otherwise "". */
    const char *unchecked_sealer;
    /* With PASS: a hash that has had what a new seal covers of the older sets. Otherwise NULL. */
    const struct sha256_state_st *chain;
};

enum dmarc_policy { DMARC_POLICY_NONE, DMARC_POLICY_QUARANTINE, DMARC_POLICY_REJECT };

/* "quarantine". */
const char *dmarc_policy_name(enum dmarc_policy p);

/* A policy record as it was found, for reports. */
struct dmarc_record {
    const char *domain; /* that has it; "": none was found */
    enum dmarc_policy p, sp, np;
    bool dkim_strict, spf_strict;
    bool testing;    /* t=y, or pct=0 */
    const char *rua; /* its valid URIs as they are written, with commas between them */
};

#define DMARC_OTHERS_MAX 4

/* Domains beside the author's that a lenient mail program could find in From. */
struct dmarc_others {
    const char *list[DMARC_OTHERS_MAX];
    uint32_t n;
};

struct dmarc_result {
    enum verdict verdict;     /* NONE, PASS, FAIL, TEMPERROR or PERMERROR */
    const char *domain;       /* of the author; "" when the header does not name exactly one */
    bool ambiguous;           /* readers may differ on who the author is; the verdict is PERMERROR */
    enum dmarc_policy policy; /* what is asked for this domain's mail that fails; with t=y one step less */
    bool spf_aligned, dkim_aligned;
    struct dmarc_record record;
    struct dmarc_others others;
    const char *why; /* a few static words */
};

struct verdicts {
    struct spf_result spf;
    struct dkim_results dkim;
    struct arc_result arc;
    struct dmarc_result dmarc;
};
