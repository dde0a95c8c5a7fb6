/* The disposition that a message's DMARC and ARC results ask of its receiver. Pure. */
#pragma once

#include "frontend/verify/verdict.h"

struct dmarc_disposition {
    enum dmarc_policy policy;
    bool undecided;  /* DNS has failed, and another try could ask for more or for less */
    bool overridden; /* a trusted forwarder stands in for the author's domain, so nothing is asked */
};

/* trusted_sealers: domains with commas between them. */
struct dmarc_disposition dmarc_disposition_of(const struct verdicts *v, const char *trusted_sealers);

static inline bool dmarc_disposition_is_none(struct dmarc_disposition d)
{
    return d.policy == DMARC_POLICY_NONE && !d.undecided;
}

static inline enum dmarc_policy dmarc_milder(enum dmarc_policy a, enum dmarc_policy b)
{
    return a < b ? a : b;
}

/* The enhanced status code and the text of a reply. */
struct dmarc_reply {
    const char *status, *text;
};

struct dmarc_reply dmarc_refusal(const struct dmarc_result *r);
struct dmarc_reply dmarc_deferral(void);
