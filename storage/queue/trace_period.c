#include "storage/queue/trace_period.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define EVENT_ARENA_BYTES (1024 * 1024)

/* Leaves *io_ms as it is without the row. */
static enum err dropped_get(const struct store *s, uint64_t *io_ms)
{
    struct key k;
    key_shard(&k, s, SHARD_TRACE_DROPPED);
    return store_optional(store_get_row(s, &k, io_ms, sizeof(*io_ms)));
}

enum err trace_period_shorten(const struct store *s, uint64_t dropped_ms)
{
    struct key k;
    uint64_t known_ms = 0;
    TRY(dropped_get(s, &known_ms));
    if (dropped_ms <= known_ms) {
        return OK;
    }
    key_shard(&k, s, SHARD_TRACE_DROPPED);
    return store_put_row(s, &k, &dropped_ms, sizeof(dropped_ms));
}

/* The first row from an offset on, and whether it is from before LEVEL_TRACE_USERS. ERR_NOTFOUND. */
static enum err row_from(const struct store *s, uint64_t offset, struct trace_row *out, bool *out_older)
{
    struct key k;
    struct slice rest;
    struct slice value;
    Pb__TraceEvent *event;
    SCOPED_ARENA(arena, EVENT_ARENA_BYTES);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, s, SHARD_TRACES);
    TRY(scan_open(&sc, s, &k));
    key_u64(&k, offset);
    TRY(scan_seek(&sc, &k, &rest, &value));
    TRY(trace_row_decode(rest, value, out));
    TRY(trace_row_event(out, &arena, &event));
    *out_older = event->addressed == PB__TRACE_EVENT__ADDRESSED__UNKNOWN;
    return OK;
}

/* The older rows come first, so a binary search finds their last. */
static enum err last_older_find(const struct store *s, const struct trace_row *first, uint64_t *io_ms)
{
    struct trace_extent extent;
    TRY(trace_extent_get(s, &extent));
    for (uint64_t low = first->start, high = first->start + extent.bytes; low < high;) {
        const uint64_t middle = low + (high - low) / 2;
        struct trace_row row = {.ms = 0};
        bool older = false;
        TRY(store_optional(row_from(s, middle, &row, &older)));
        if (older) {
            *io_ms = u64_max(*io_ms, row.ms);
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return OK;
}

enum err trace_period_get(const struct store *s, Pb__ReadTraceResult *io)
{
    struct trace_row first = {.ms = 0};
    bool older = false;
    TRY(store_optional(row_from(s, 0, &first, &older)));
    io->oldest_ms = first.ms;
    io->dropped_ms = first.start > 0 ? first.ms : 0; /* an earlier level has dropped rows without noting it */
    TRY(dropped_get(s, &io->dropped_ms));
    if (!older) {
        return OK;
    }
    return last_older_find(s, &first, &io->older_ms);
}
