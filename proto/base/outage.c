#include "proto/base/outage.h"

#include <pthread.h>

#include "proto/base/clock.h"
#include "proto/base/metrics_top.h"

#define MINUTE_MS UINT64_C(60000)
#define RETRY_MS (300 * MINUTE_MS) /* longer than the default of relay.retry_max */

METRIC_TOP(metric_outages, "pillarbox_outage_seconds",
           "Duration of an ongoing outage, from its first to its latest failure, by cause. An outage means that "
           "clients are refused or that no mail can be sent.",
           "cause");

/* Without traffic nobody knows whether a cause persists. Both times count from the latest failure. */
static const struct {
    const char *name;
    uint64_t shown_ms;  /* the gauge has the outage for so long */
    uint64_t joined_ms; /* a further failure within this time belongs to the same outage */
} causes[OUTAGE_CAUSES] = {
    [OUTAGE_CONNECTIONS] = {"connections", MINUTE_MS / 2, MINUTE_MS / 2},
    [OUTAGE_FILES] = {"files", MINUTE_MS / 2, MINUTE_MS / 2},
    [OUTAGE_LMTP_NETWORKS] = {"lmtp_networks", 90 * MINUTE_MS, RETRY_MS}, /* Postfix retries within 67 minutes */
    [OUTAGE_FILTER] = {"filter", 5 * MINUTE_MS, 60 * MINUTE_MS},
    [OUTAGE_RESOLVER] = {"resolver", RETRY_MS, RETRY_MS},
    [OUTAGE_SMARTHOST] = {"smarthost", RETRY_MS, RETRY_MS},
    [OUTAGE_SOURCE] = {"source", 6 * MINUTE_MS, 60 * MINUTE_MS}, /* its mail is tried every 5 minutes */
    [OUTAGE_DELIVERY] = {"delivery", RETRY_MS, RETRY_MS},
    [OUTAGE_SPOOL] = {"spool", MINUTE_MS, 20 * MINUTE_MS},
    [OUTAGE_FILTER_SKIPPED] = {"filter_skipped", 5 * MINUTE_MS, 60 * MINUTE_MS},
    [OUTAGE_DNS] = {"dns", 5 * MINUTE_MS, 5 * MINUTE_MS},
    [OUTAGE_SPOOL_SIZE] = {"spool_size", MINUTE_MS, 20 * MINUTE_MS},
    [OUTAGE_MEMORY] = {"memory", MINUTE_MS / 2, MINUTE_MS},
    [OUTAGE_THREADS] = {"threads", MINUTE_MS / 2, MINUTE_MS},
    [OUTAGE_BUFFERS] = {"buffers", MINUTE_MS / 2, MINUTE_MS},
    [OUTAGE_IMAP_MEMORY] = {"imap_memory", MINUTE_MS / 2, MINUTE_MS},
    [OUTAGE_SIEVE] = {"sieve", MINUTE_MS / 2, MINUTE_MS},
};

struct outage {
    bool open; /* atomic */
    uint64_t first_ms;
    uint64_t latest_ms;
    uint64_t length_ms;
    uint64_t party;
};

static pthread_mutex_t outage_lock = PTHREAD_MUTEX_INITIALIZER;
static struct outage outages[OUTAGE_CAUSES];

const char *outage_name(enum outage_cause cause)
{
    return causes[cause].name;
}

/* Under the lock. */
static bool has_failed_within(const struct outage *o, uint64_t ms)
{
    return __atomic_load_n(&o->open, __ATOMIC_RELAXED) && clock_mono_ms(clock_system()) < o->latest_ms + ms;
}

/* party 0: the failure is certainly ours. */
static void failure_add(enum outage_cause cause, uint64_t party)
{
    struct outage *o = &outages[cause];
    (void)pthread_mutex_lock(&outage_lock);
    const uint64_t now_ms = clock_mono_ms(clock_system());
    if (!has_failed_within(o, causes[cause].joined_ms)) {
        o->first_ms = now_ms;
        o->length_ms = 0;
    } else if (party == 0 || party != o->party) {
        o->length_ms = now_ms - o->first_ms;
    }
    o->latest_ms = now_ms;
    o->party = party;
    __atomic_store_n(&o->open, true, __ATOMIC_RELAXED);
    (void)pthread_mutex_unlock(&outage_lock);
}

void outage_note(enum outage_cause cause)
{
    failure_add(cause, 0);
}

void outage_note_doubtful(enum outage_cause cause, uint64_t party)
{
    failure_add(cause, party | 1);
}

void outage_end(enum outage_cause cause)
{
    if (outage_lasts(cause)) {
        __atomic_store_n(&outages[cause].open, false, __ATOMIC_RELAXED);
    }
}

bool outage_lasts(enum outage_cause cause)
{
    return __atomic_load_n(&outages[cause].open, __ATOMIC_RELAXED);
}

void outages_publish(void)
{
    struct metric_top_value values[OUTAGE_CAUSES] = {{NULL, 0}};
    size_t n = 0;
    (void)pthread_mutex_lock(&outage_lock);
    for (size_t i = 0; i < OUTAGE_CAUSES; i++) {
        if (has_failed_within(&outages[i], causes[i].shown_ms) && (i != OUTAGE_RESOLVER || outage_lasts(OUTAGE_DNS))) {
            values[n++] = (struct metric_top_value){causes[i].name, outages[i].length_ms / 1000 + 1};
        }
    }
    (void)pthread_mutex_unlock(&outage_lock);
    metric_top_set(&metric_outages, values, n);
}
