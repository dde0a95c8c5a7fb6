/* The directory's TLS counts: each can be read and lies under its own key, and their number is right. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/tls_counts.h"

struct tls_counts_walk {
    struct check_run *run;
    uint32_t rows;
};

static enum err tls_count_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tls_counts_walk *w = ctx;
    Pb__TlsCount *count;
    bool readable;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    w->rows++;
    TRY(check_found(dir_tls_count_decode(rest, value, &arena, &count), &readable));
    if (!readable) {
        check_problem_row(w->run, prefix, rest, "a count of TLS results for TLS reports cannot be read");
    }
    return OK;
}

enum err check_tls_counts(struct check_run *r)
{
    struct tls_counts_walk w = {.run = r};
    struct key prefix;
    uint32_t rows = 0;
    bool readable;
    dir_key(&prefix, &r->store, DIRECTORY_TLS_COUNTS);
    TRY(check_walk(r, &prefix, &w, tls_count_row));
    TRY(check_found(dir_tls_counts_rows(&r->store, &rows), &readable));
    if (!readable || rows != w.rows) {
        check_problem(r, &prefix, "the stored number of TLS result counts for TLS reports is wrong");
    }
    return OK;
}
