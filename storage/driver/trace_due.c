#include "storage/driver/trace_due.h"

#include "proto/base/minmax.h"
#include "storage/queue/trace.h"

#define SLACK_DIVISOR 64

enum err trace_drop_due(const struct store *s, uint64_t wall_ms, uint64_t keep_ms, uint64_t keep_bytes, bool *out_due)
{
    struct trace_extent extent;
    TRY(trace_extent_get(s, &extent));
    uint64_t age_ms = u64_minus(wall_ms, extent.oldest_ms);
    *out_due = age_ms > keep_ms + keep_ms / SLACK_DIVISOR || extent.bytes > keep_bytes + keep_bytes / SLACK_DIVISOR;
    return OK;
}
