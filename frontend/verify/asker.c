#include "frontend/verify/asker.h"

#include "proto/base/clock.h"

static enum err asker_lookup(struct asker *a, const char *name, enum dns_type type, struct arena *arena,
                             struct dns_answer *out)
{
    const struct dns_asker *d = (const struct dns_asker *)a;
    if (clock_mono_ms(clock_system()) >= d->until_ms) {
        return ERR_TIMEOUT;
    }
    return dns_lookup_for(d->dns, d->client, name, type, arena, out);
}

static void asker_prefetch(struct asker *a, const char *name, enum dns_type type)
{
    dns_prefetch(((const struct dns_asker *)a)->dns, name, type);
}

struct dns_asker dns_asker_make(struct dns *dns, uint64_t client, uint64_t time_ms)
{
    return (struct dns_asker){.asker = {.lookup = asker_lookup, .prefetch = asker_prefetch},
                              .dns = dns,
                              .client = client,
                              .until_ms = clock_mono_ms(clock_system()) + time_ms};
}
