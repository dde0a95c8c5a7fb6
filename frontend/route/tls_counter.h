/* Counts how TLS with MX hosts went: all of it as metrics, and for domains that ask for reports (RFC 8460) in the
 * directory, to which a thread of its own adds the sums every few seconds. */
#pragma once

#include "frontend/backend/report_counter.h"
#include "frontend/route/route.h"

struct tls_event {
    const char *domain;
    const char *host; /* "" when the domain's policy failed */
    enum route_policy policy;
    const char *failure; /* a static word of RFC 8460, 4.3; "" for success */
    bool reported;
    const char *policy_text;                         /* lines; REPORT_POLICY_BYTES_MAX at most */
    const struct sockaddr_storage *source, *address; /* of the connection; both NULL without one */
};

/* The caller ends it by report_counter_close. */
MUST_CHECK enum err tls_counter_open(struct backend *backend, struct report_counter **out);
/* Any thread; never waits for storage. */
void tls_counter_add(struct report_counter *t, const struct tls_event *event);
const char *tls_counter_failure(enum tls_verdict verdict);
