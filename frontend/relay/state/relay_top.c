#include "frontend/relay/state/relay_top.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/metrics_top.h"

#define SLOTS 512
#define PROBES 8 /* slots that are searched for a site */
#define MINUTES 5

METRIC_TOP(top_deferred, "pillarbox_relay_site_deferred",
           "Number of recipients deferred in the last 5 minutes, by destination (a smarthost or a set of MX hosts).",
           "site");
METRIC_TOP(top_delivered, "pillarbox_relay_site_delivered",
           "Number of recipients delivered in the last 5 minutes, by destination (a smarthost or a set of MX hosts).",
           "site");
METRIC_TOP(top_failed, "pillarbox_relay_site_failed",
           "Number of recipients that failed in the last 5 minutes, by destination (a smarthost or a set of MX hosts).",
           "site");

struct site_counts {
    uint64_t site;
    uint64_t total;                                  /* of all that follows */
    uint32_t recipients[RELAY_TOP_RESULTS][MINUTES]; /* the present minute first */
    char name[METRIC_TOP_NAME_BYTES];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct site_counts table[SLOTS];
static uint64_t ticked_s;

static struct site_counts *counts_for(uint64_t site, const char *name)
{
    struct site_counts *least = &table[site % SLOTS];
    for (unsigned i = 0; i < PROBES; i++) {
        struct site_counts *t = &table[(site + i) % SLOTS];
        if (t->site == site) {
            return t;
        }
        if (t->total < least->total) {
            least = t;
        }
    }
    *least = (struct site_counts){.site = site};
    (void)snprintf(least->name, sizeof(least->name), "%s", name);
    return least;
}

void relay_top_count(uint64_t site, const char *name, const uint32_t recipients[RELAY_TOP_RESULTS])
{
    (void)pthread_mutex_lock(&lock);
    struct site_counts *t = counts_for(site, name);
    for (size_t i = 0; i < RELAY_TOP_RESULTS; i++) {
        t->recipients[i][0] += recipients[i];
        t->total += recipients[i];
    }
    (void)pthread_mutex_unlock(&lock);
}

static void begin_minute(size_t result)
{
    for (struct site_counts *t = table; t < table + SLOTS; t++) {
        uint32_t *minutes = t->recipients[result];
        t->total -= minutes[MINUTES - 1];
        memmove(minutes + 1, minutes, (MINUTES - 1) * sizeof(*minutes));
        minutes[0] = 0;
    }
}

static int largest_first(const void *a, const void *b)
{
    const struct metric_top_value *x = a;
    const struct metric_top_value *y = b;
    return (x->value < y->value) - (x->value > y->value);
}

static void publish_result(size_t result, struct metric_top *metric)
{
    struct metric_top_value values[SLOTS];
    size_t n = 0;
    for (const struct site_counts *t = table; t < table + SLOTS; t++) {
        values[n] = (struct metric_top_value){.name = t->name};
        for (size_t i = 0; i < MINUTES; i++) {
            values[n].value += t->recipients[result][i];
        }
        n += values[n].value > 0;
    }
    qsort(values, n, sizeof(values[0]), largest_first);
    metric_top_set(metric, values, n);
}

static void begin_second(uint64_t now_s)
{
    struct metric_top *const metrics[RELAY_TOP_RESULTS] = {&top_deferred, &top_delivered, &top_failed};
    for (size_t i = 0; i < RELAY_TOP_RESULTS; i++) {
        if (now_s / 60 != ticked_s / 60) {
            begin_minute(i);
        }
        publish_result(i, metrics[i]);
    }
    ticked_s = now_s;
}

void relay_top_tick(uint64_t now_ms)
{
    (void)pthread_mutex_lock(&lock);
    if (now_ms / 1000 > ticked_s) {
        begin_second(now_ms / 1000);
    }
    (void)pthread_mutex_unlock(&lock);
}
