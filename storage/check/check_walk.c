/* Reads rows, and records findings. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/check/check.h"
#include "storage/check/check_internal.h"

void check_problem(struct check_run *r, const struct key *k, const char *what)
{
    struct check_finding f = {.key = key_slice(k), .what = what};
    r->totals.findings++;
    if (r->cfg->finding != NULL) {
        r->cfg->finding(r->cfg->ctx, &f);
    }
}

void check_problem_row(struct check_run *r, const struct key *prefix, struct slice rest, const char *what)
{
    struct key k = *prefix;
    size_t room = sizeof(k.b) - k.n;
    key_bytes(&k, rest.p, size_min(rest.n, room));
    check_problem(r, &k, what);
}

enum err check_get(struct check_run *r, const struct key *k, struct slice *out, bool *out_found)
{
    enum err e = store_get(&r->store, k, out);
    *out_found = e == OK;
    return store_optional(e);
}

enum err check_walk(struct check_run *r, const struct key *prefix, void *ctx,
                    enum err (*row)(void *ctx, const struct key *prefix, struct slice rest, struct slice value))
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, &r->store, prefix));
    for (;;) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        e = row(ctx, prefix, rest, value);
        if (e == ERR_CORRUPT) {
            check_problem_row(r, prefix, rest, "a row that leads to one that cannot be read");
            continue;
        }
        TRY(e);
    }
}
