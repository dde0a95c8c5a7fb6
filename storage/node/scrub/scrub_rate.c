#include "storage/node/scrub/scrub_rate.h"

#include "proto/base/minmax.h"

#define DERIVED_MIN ((uint64_t)8 << 20)
#define DERIVED_MAX ((uint64_t)256 << 20) /* A very short interval must not make the scrub saturate the disk. */
#define WEEK_MS ((uint64_t)7 * 24 * 3600 * 1000)
#define CATCH_UP_US 250000

/* A node's own interval is up to an eighth shorter than the setting. The rest of the margin is for restarts, for a busy
 * disk, and for the rows that are read twice. */
struct scrub_rate scrub_rate_of(uint64_t configured_bytes_per_s, uint64_t interval_ms, uint64_t store_bytes)
{
    const uint64_t without_margin = store_bytes * 1000 / (interval_ms != 0 ? interval_ms : WEEK_MS);
    const uint64_t with_margin = without_margin + without_margin / 2;
    struct scrub_rate rate = {.bytes_per_s = configured_bytes_per_s};
    if (rate.bytes_per_s == 0) {
        rate.bytes_per_s = u64_min(u64_max(with_margin, DERIVED_MIN), DERIVED_MAX);
    }
    if (interval_ms != 0 && rate.bytes_per_s < without_margin) {
        rate.needed_bytes_per_s = with_margin;
    }
    return rate;
}

uint64_t scrub_pace_rest_ms(struct scrub_pace *p, uint64_t bytes, uint64_t bytes_per_s, uint64_t now_us)
{
    const uint64_t earliest_us = p->due_us != 0 ? u64_minus(now_us, CATCH_UP_US) : now_us;
    p->due_us = u64_max(p->due_us, earliest_us) + bytes * 1000000 / bytes_per_s;
    return u64_minus(p->due_us, now_us) / 1000;
}
