/* Checks the traces of mail that has left, and the directory's counters. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/send_totals.h"
#include "storage/queue/send_counter.h"
#include "storage/queue/trace.h"

struct history_walk {
    struct check_run *run;
    uint64_t end; /* of the row before; 0 at the first */
};

static enum err trace_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct history_walk *w = ctx;
    struct trace_row row;
    Pb__TraceEvent *event;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(trace_row_decode(rest, value, &row));
    if (w->end != 0 && row.start != w->end) {
        check_problem_row(w->run, prefix, rest, "a row of the message trace does not continue the previous row");
    }
    w->end = row.end;
    return trace_row_event(&row, &arena, &event);
}

static enum err dropped_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    if (rest.n != 0 || value.n != sizeof(uint64_t)) {
        check_problem_row(ctx, prefix, rest,
                          "the row that records when message traces were deleted has an invalid size");
    }
    return OK;
}

static enum err send_total_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    bool exists = slice_eq_str(rest, DIR_SEND_TOTAL_CLUSTER);
    if (!exists) {
        const bool passed_on = rest.n > 0 && rest.p[0] == DIR_SEND_TOTAL_PASSED_ON;
        TRY(dir_domain_exists(&r->store, slice_sub(rest, passed_on, rest.n), &exists));
    }
    if (!exists || value.n != sizeof(struct send_counter)) {
        check_problem_row(r, prefix, rest, "a counter of sent mail has an invalid size, or its domain does not exist");
    }
    return OK;
}

enum err check_traces(struct check_run *r)
{
    struct history_walk w = {.run = r};
    struct key prefix;
    key_shard(&prefix, &r->store, SHARD_TRACES);
    TRY(check_walk(r, &prefix, &w, trace_row_check));
    key_shard(&prefix, &r->store, SHARD_TRACE_DROPPED);
    TRY(check_walk(r, &prefix, r, dropped_check));
    dir_key(&prefix, &r->store, DIRECTORY_SEND_COUNTS);
    return check_walk(r, &prefix, r, send_total_check);
}
