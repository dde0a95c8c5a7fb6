/* The resolver interface through which the checks of this folder reach DNS, so that tests can answer from a table. */
#pragma once

#include "frontend/dns/dns.h"

struct resolver {
    /* As dns_lookup and dns_prefetch. */
    enum err (*lookup)(struct resolver *a, const char *name, enum dns_type type, struct arena *arena,
                       struct dns_answer *out);
    void (*prefetch)(struct resolver *a, const char *name, enum dns_type type);
};

/* Asks a resolver. Once its time is over every look-up is ERR_TIMEOUT. */
struct dns_resolver {
    struct resolver resolver;
    struct dns *dns;
    uint64_t client; /* as dns_lookup_for takes it */
    uint64_t until_ms;
};

struct dns_resolver dns_resolver_make(struct dns *dns, uint64_t client, uint64_t time_ms);
