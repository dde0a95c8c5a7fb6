/* Evaluates SPF (RFC 7208): whether a host may send mail for a domain. */
#pragma once

#include "frontend/dns/endpoint.h"
#include "frontend/verify/resolver.h"
#include "frontend/verify/verdict.h"

struct spf_query {
    struct ip ip;
    const char *helo;
    const char *sender; /* the reverse-path; "": null */
    bool explain;       /* a FAIL may cost one more look-up, for the text that exp= names */
};

/* Sends the first question, and does not wait. */
void spf_prefetch(struct resolver *dns, const struct spf_query *q);
/* Blocks in DNS. Only the result is left in the arena. Without memory the verdict is TEMPERROR. */
void spf_check(struct resolver *dns, const struct spf_query *q, struct arena *arena, struct spf_result *out);
