/* Counts messages for the domains that ask for DMARC aggregate reports (RFC 9990). */
#pragma once

#include "frontend/verify/verdict.h"
#include "proto/base/err.h"

struct backend;
struct dmarc_counter;

/* Why a message was not treated as its domain asks. */
enum dmarc_override { DMARC_OVERRIDE_NONE, DMARC_OVERRIDE_LOCAL_POLICY, DMARC_OVERRIDE_TRUSTED_FORWARDER };

struct dmarc_event {
    const char *ip;
    const char *recipient; /* of the first RCPT */
    struct slice header;
    const struct verdicts *verdicts;
    enum dmarc_policy disposition; /* what was done */
    enum dmarc_override override;
};

/* sender: the address that our reports come from; it outlives the counter. every_ms: how often sums are stored. */
MUST_CHECK enum err dmarc_counter_open(struct backend *b, const char *sender, uint64_t every_ms,
                                       struct dmarc_counter **out);
/* Stores what is left. NULL is fine. */
void dmarc_counter_close(struct dmarc_counter *t);
/* Any thread; never waits for storage. t may be NULL. Other receivers' reports and answers to ours are not counted. */
void dmarc_counter_add(struct dmarc_counter *t, const struct dmarc_event *event);
