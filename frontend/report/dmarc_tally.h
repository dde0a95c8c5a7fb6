/* Counts messages for the domains that ask for DMARC aggregate reports (RFC 9990). */
#ifndef FRONTEND_REPORT_DMARC_TALLY_H
#define FRONTEND_REPORT_DMARC_TALLY_H

#include "frontend/verify/verdict.h"

#ifdef __cplusplus
extern "C" {
#endif

struct dmarc_tally;

/* Why a message was not treated as its domain asks. */
enum dmarc_override { DMARC_OVERRIDE_NONE, DMARC_OVERRIDE_LOCAL_POLICY, DMARC_OVERRIDE_TRUSTED_FORWARDER };

struct dmarc_event {
    const char *ip;
    const char *sender_domain;    /* of the reverse-path; "": null */
    const char *recipient_domain; /* of the first RCPT */
    const struct verdicts *verdicts;
    enum dmarc_policy disposition; /* what was done */
    enum dmarc_override override;
};

/* Any thread; never waits for storage. t may be NULL. */
void dmarc_tally_add(struct dmarc_tally *t, const struct dmarc_event *event);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_REPORT_DMARC_TALLY_H */
