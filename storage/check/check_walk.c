/* Reads rows, and records findings. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/check/check.h"
#include "storage/check/check_internal.h"

void check_count_problem(struct check_run *r, const struct key *prefix, struct slice rest, const char *what)
{
    struct key k = *prefix;
    key_bytes(&k, rest.p, size_min(rest.n, sizeof(k.b) - k.n));
    r->totals.findings++;
    if (r->cfg->finding != NULL) {
        r->cfg->finding(r->cfg->ctx, &(struct check_finding){.key = key_slice(&k), .what = what});
    }
}

void check_problem_row(struct check_run *r, const struct key *prefix, struct slice rest, const char *what)
{
    if (!r->is_repeat) {
        check_count_problem(r, prefix, rest, what);
    }
}

void check_problem(struct check_run *r, const struct key *k, const char *what)
{
    check_problem_row(r, k, slice_str(""), what);
}

enum err check_pause(struct check_run *r, uint64_t bytes)
{
    if (r->cfg->pause == NULL) {
        return OK;
    }
    return r->cfg->pause(r->cfg->ctx, bytes, &r->totals);
}

enum err check_get(struct check_run *r, const struct key *k, struct slice *out, bool *out_found)
{
    enum err e = store_get(&r->store, k, out);
    *out_found = e == OK;
    return store_optional(e);
}

/* A row's callback may begin another walk, whose pauses end the validity of slices. Chunks of bodies are large, and
 * their callbacks do not pause. */
static enum err row_detach(const struct key *prefix, struct buf *copy, struct slice *io_rest, struct slice *io_value)
{
    if (prefix->b[STORE_PREFIX_BYTES - 1] != 'S') {
        return OK;
    }
    buf_reset(copy);
    TRY(buf_append_slice(copy, *io_rest));
    TRY(buf_append_slice(copy, *io_value));
    *io_value = slice_sub(buf_slice(copy), io_rest->n, copy->len);
    *io_rest = slice_sub(buf_slice(copy), 0, io_rest->n);
    return OK;
}

enum err check_walk(struct check_run *r, const struct key *prefix, void *ctx,
                    enum err (*row)(void *ctx, const struct key *prefix, struct slice rest, struct slice value))
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    SCOPED_BUF(copy, SIZE_MAX / 2);
    TRY(scan_open(&sc, &r->store, prefix));
    for (;;) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(row_detach(prefix, &copy, &rest, &value));
        e = row(ctx, prefix, rest, value);
        if (e == ERR_CORRUPT) {
            check_problem_row(r, prefix, rest, "a row refers to another row that cannot be read");
        } else {
            TRY(e);
        }
        TRY(check_pause(r, prefix->n + rest.n + value.n));
    }
}

/* --- parts --- */

static enum err part_row_count(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    (void)prefix;
    (void)rest;
    (void)value;
    ++*(uint64_t *)ctx;
    return OK;
}

/* Takes back what a repeated part has added to the run, except for its findings. */
static void part_undo(struct check_run *r, const struct check_run *before)
{
    const uint64_t findings = r->totals.findings;
    r->totals = before->totals;
    r->totals.findings = findings;
    r->kept_messages = before->kept_messages;
    r->kept_bytes = before->kept_bytes;
    r->queue = before->queue;
    r->is_repeat = false;
}

enum err check_in_parts(struct check_run *r, const struct key *prefix, uint64_t rows_max, void *ctx,
                        enum err (*check)(void *ctx, struct counts_part part))
{
    const uint64_t limit = r->cfg->emails_max;
    struct counts_part part = {.n = 0};
    if (limit != 0 && rows_max > limit) {
        uint64_t rows = 0;
        TRY(check_walk(r, prefix, &rows, part_row_count));
        part.n = (rows + limit - 1) / limit;
    }
    TRY(check(ctx, part));
    for (part.nth = 1; part.nth < part.n; part.nth++) {
        const struct check_run before = *r;
        r->is_repeat = true;
        const enum err e = check(ctx, part);
        part_undo(r, &before);
        TRY(e);
    }
    return OK;
}
