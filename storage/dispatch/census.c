#include "storage/dispatch/census.h"

#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/dispatch/dispatch_internal.h"
#include "storage/dispatch/rows.h"

#define TOTALS_MS 500

static uint64_t totals_due_ms(const struct dispatch *d, const struct dispatch_shard *sh)
{
    (void)d;
    if (!sh->totals_changed) {
        return DISPATCH_NEVER;
    }
    return sh->totals_rest_until_ms;
}

static enum err totals_read(struct dispatch *d, struct dispatch_shard *sh, const struct store *s)
{
    TRY(queue_totals_get(s, &sh->totals));
    TRY(rows_stopped(s, &sh->stopped));
    sh->totals_changed = false;
    sh->totals_rest_until_ms = (d->now.mono_ms / TOTALS_MS + 1) * TOTALS_MS; /* all shards share a snapshot */
    return OK;
}

const struct dispatch_job census_job = {.due_ms = totals_due_ms, .step = totals_read};

static void totals_sum(struct queue_totals *sum, const struct queue_totals *part)
{
    sum->messages += part->messages;
    sum->bytes += part->bytes;
    sum->notices += part->notices;
    for (size_t i = 0; i < PARCEL_STATES; i++) {
        sum->parcels[i] += part->parcels[i];
        sum->recipients[i] += part->recipients[i];
    }
}

void census_rank(struct census_site largest[CENSUS_SITES], const struct census_site *site)
{
    for (size_t i = 0; i < CENSUS_SITES; i++) {
        if (site->parcels > largest[i].parcels) {
            memmove(&largest[i + 1], &largest[i], (CENSUS_SITES - 1 - i) * sizeof(*site));
            largest[i] = *site;
            return;
        }
    }
}

static int by_site_then_name(const void *a, const void *b)
{
    const struct census_site *x = a;
    const struct census_site *y = b;
    if (x->site == y->site) {
        return strcmp(x->name, y->name);
    }
    return (x->site > y->site) - (x->site < y->site);
}

static void sites_sum(struct census_site *sites, size_t n, struct census *out)
{
    qsort(sites, n, sizeof(*sites), by_site_then_name);
    for (size_t i = 0; i < n;) {
        struct census_site sum = sites[i];
        for (i++; i < n && sites[i].site == sum.site; i++) {
            sum.parcels += sites[i].parcels;
        }
        census_rank(out->sites, &sum);
    }
}

static uint64_t count_unserved(const struct dispatch *d, const struct swept *swept)
{
    if (d->n_drawn > 0) {
        return 0;
    }
    if (d->n_drawn_local > 0) {
        return swept->remote_parcels;
    }
    return swept->remote_parcels + swept->local_parcels;
}

enum err census_take(const struct dispatch *d, struct census *out)
{
    struct census_site *sites = mem_alloc(d->n_shards * sizeof(out->sites));
    size_t n = 0;
    if (sites == NULL) {
        return ERR_NOMEM;
    }
    *out = (struct census){.relays = d->n_drawn, .oldest_ms = DISPATCH_NEVER};
    for (uint32_t i = 0; i < d->n_shards; i++) {
        const struct dispatch_shard *sh = &d->shards[i];
        out->stopped_shards += sh->term != 0 && sh->stopped;
        if (sh->term != 0 && sh->totals.messages > 0) {
            totals_sum(&out->totals, &sh->totals);
            out->unserved += count_unserved(d, &sh->sweep.last);
            out->oldest_ms = u64_min(out->oldest_ms, sh->sweep.last.oldest_wall_ms);
            out->undeliverable += sh->sweep.last.undeliverable;
            memcpy(&sites[n], sh->sweep.last.sites, sizeof(out->sites));
            n += CENSUS_SITES;
        }
    }
    sites_sum(sites, n, out);
    mem_free(sites);
    return OK;
}
