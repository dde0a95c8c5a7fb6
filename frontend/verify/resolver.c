#include "frontend/verify/resolver.h"

#include "proto/base/clock.h"

static enum err resolver_lookup(struct resolver *a, const char *name, enum dns_type type, struct arena *arena,
                                struct dns_answer *out)
{
    const struct dns_resolver *d = (const struct dns_resolver *)a;
    if (clock_mono_ms(clock_system()) >= d->until_ms) {
        return ERR_TIMEOUT;
    }
    return dns_lookup_for(d->dns, d->client, name, type, arena, out);
}

static void resolver_prefetch(struct resolver *a, const char *name, enum dns_type type)
{
    dns_prefetch(((const struct dns_resolver *)a)->dns, name, type);
}

struct dns_resolver dns_resolver_make(struct dns *dns, uint64_t client, uint64_t time_ms)
{
    return (struct dns_resolver){.resolver = {.lookup = resolver_lookup, .prefetch = resolver_prefetch},
                                 .dns = dns,
                                 .client = client,
                                 .until_ms = clock_mono_ms(clock_system()) + time_ms};
}
