#include "frontend/abuse/srs_rate.h"

#include "frontend/limits/counters_share.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/mail/abuse.h"
#include "proto/message/mail_address.h"

#define SENDER_HOUR_MAX 50
#define NETWORK_HOUR_MAX 1000

struct srs_rate {
    struct counters *counters;
    struct counters_share *share;
};

static enum err rate_start(struct srs_rate *r, struct backend *b)
{
    TRY(counters_new(&r->counters));
    return counters_share_open(b, r->counters, &r->share);
}

enum err srs_rate_open(struct backend *b, struct srs_rate **out)
{
    struct srs_rate *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    enum err e = rate_start(r, b);
    if (e != OK) {
        srs_rate_close(r);
        return e;
    }
    *out = r;
    return OK;
}

void srs_rate_close(struct srs_rate *r)
{
    if (r != NULL) {
        counters_share_close(r->share);
        counters_free(r->counters);
        mem_free(r);
    }
}

/* An SRS address is valid in any case of its letters, and all of those share a count. */
static struct count sender_count(const char *sender)
{
    uint8_t lower[MAIL_LOCAL_BYTES_MAX + 1 + DOMAIN_BYTES_MAX];
    size_t n = strnlen(sender, sizeof(lower));
    for (size_t i = 0; i < n; i++) {
        lower[i] = ascii_lower((uint8_t)sender[i]);
    }
    uint64_t key = abuse_key(ABUSE_TOPIC_SRS_RETURNS, ABUSE_OTHER, slice_make(lower, n));
    return (struct count){key, SENDER_HOUR_MAX, COUNT_HOUR_MS};
}

bool srs_rate_take(struct srs_rate *r, const struct network_address *client, const char *sender)
{
    struct count counts[2] = {sender_count(sender)};
    size_t n = 1;
    uint64_t now_ms = clock_mono_ms(clock_system());
    if (client != NULL) {
        uint64_t key = abuse_key(ABUSE_TOPIC_SRS_RETURNS, ABUSE_NETWORK, network_address_network(client));
        counts[n++] = (struct count){key, NETWORK_HOUR_MAX, COUNT_HOUR_MS};
    }
    for (size_t i = 0; i < n; i++) {
        if (counters_get(r->counters, counts[i].key, now_ms) >= counts[i].limit) {
            return false;
        }
    }
    for (size_t i = 0; i < n; i++) {
        counters_add(r->counters, &counts[i], now_ms);
    }
    return true;
}
