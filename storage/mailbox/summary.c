#include "storage/mailbox/summary.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

void summary_key(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox, enum summary_set set)
{
    key_mailbox(k, s, a, ACCOUNT_SUMMARIES, mailbox);
    key_u8(k, (uint8_t)set);
}

enum err summary_decode(struct slice rest, struct slice value, struct summary_row *out)
{
    out->n = value.n / SUMMARY_RUN_BYTES;
    if (rest.n != 4 || value.n % SUMMARY_RUN_BYTES != 0 || out->n == 0 || out->n > SUMMARY_ROW_RUNS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->bound = get_be32(rest.p);
    uint64_t lowest = 1;
    for (size_t i = 0; i < out->n; i++) {
        struct summary_run r = {get_le32(value.p + i * SUMMARY_RUN_BYTES),
                                get_le32(value.p + i * SUMMARY_RUN_BYTES + 4)};
        if (r.first < lowest || r.first > r.last || r.last > out->bound) {
            return ERR_HERE(ERR_CORRUPT);
        }
        out->runs[i] = r;
        lowest = (uint64_t)r.last + 2;
    }
    return OK;
}

enum err summary_row_append(const struct summary_row *row, struct uidset *io)
{
    if (io->n > 0 && row->runs[0].first - 1 <= uidset_max(io)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < row->n; i++) {
        TRY(uidset_add_range(io, row->runs[i].first, row->runs[i].last));
    }
    return OK;
}

/* --- the rows in a window --- */

/* The rows of a set that are being changed. Changes to UIDs from `from` to just below `bound` need no other row. */
struct summary_window {
    struct uidset runs;
    uint32_t from; /* 0: no row is loaded */
    uint32_t bound;
    bool stored; /* there is a row with that bound */
};

static void row_key(struct key *k, const struct summary_edit *e, enum summary_set set, uint32_t bound)
{
    summary_key(k, e->store, e->account, e->mailbox, set);
    key_u32(k, bound);
}

static enum err row_put(const struct summary_edit *e, enum summary_set set, uint32_t bound,
                        const struct uidset_run *runs, size_t n)
{
    struct key k;
    uint8_t value[SUMMARY_ROW_RUNS_MAX * SUMMARY_RUN_BYTES];
    for (size_t i = 0; i < n; i++) {
        put_le32(value + i * SUMMARY_RUN_BYTES, runs[i].first);
        put_le32(value + i * SUMMARY_RUN_BYTES + 4, runs[i].last);
    }
    row_key(&k, e, set, bound);
    return store_put_row(e->store, &k, value, n * SUMMARY_RUN_BYTES);
}

static enum err window_del_row(const struct summary_edit *e, enum summary_set set)
{
    struct key k;
    if (!e->windows[set].stored) {
        return OK;
    }
    row_key(&k, e, set, e->windows[set].bound);
    return store_del_must(e->store, &k);
}

/* Loads the first row whose bound is at least `bound`. Without one the window reaches to the end of all UIDs. */
static enum err window_take_row(struct summary_edit *e, enum summary_set set, uint32_t bound)
{
    struct summary_window *w = &e->windows[set];
    struct key k;
    struct slice rest;
    struct slice value;
    struct summary_row row;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    summary_key(&k, e->store, e->account, e->mailbox, set);
    TRY(scan_open(&sc, e->store, &k));
    key_u32(&k, bound);
    enum err found = scan_seek(&sc, &k, &rest, &value);
    w->stored = found == OK;
    if (found != OK) {
        w->bound = UINT32_MAX;
        return store_optional(found);
    }
    TRY(summary_decode(rest, value, &row));
    w->bound = row.bound;
    return summary_row_append(&row, &w->runs);
}

/* Writes the window as rows of about equal length. The last one keeps the window's bound. */
static enum err window_flush(struct summary_edit *e, enum summary_set set)
{
    struct summary_window *w = &e->windows[set];
    if (w->from == 0) {
        return OK;
    }
    w->from = 0;
    if (w->runs.n == 0) {
        return window_del_row(e, set);
    }
    size_t at = 0;
    for (size_t rows = (w->runs.n + SUMMARY_ROW_RUNS_MAX - 1) / SUMMARY_ROW_RUNS_MAX; rows > 0; rows--) {
        const struct uidset_run *runs = &w->runs.runs[at];
        size_t n = (w->runs.n - at) / rows;
        TRY(row_put(e, set, rows == 1 ? w->bound : runs[n - 1].last, runs, n));
        at += n;
    }
    uidset_clear(&w->runs);
    return OK;
}

/* Brings into the window every row with a run that may touch these UIDs. */
static enum err window_cover(struct summary_edit *e, enum summary_set set, uint32_t first, uint32_t last)
{
    struct summary_window *w = &e->windows[set];
    if (w->from == 0 || first < w->from || first - 1 > w->bound) {
        TRY(window_flush(e, set));
        TRY(window_take_row(e, set, first - 1));
        w->from = first;
    }
    while (w->bound <= last) {
        TRY(window_del_row(e, set));
        TRY(window_take_row(e, set, w->bound + 1));
    }
    return OK;
}

/* --- an edit --- */

void summary_edit_init(struct summary_edit *e, const struct store *s, struct account_id a, uint32_t mailbox)
{
    *e = (struct summary_edit){.store = s, .account = a, .mailbox = mailbox};
}

void summary_edit_fini(struct summary_edit *e)
{
    if (e->windows == NULL) {
        return;
    }
    for (size_t set = 0; set < SUMMARY_SETS; set++) {
        uidset_fini(&e->windows[set].runs);
    }
    mem_free(e->windows);
    e->windows = NULL;
}

static enum err set_change(struct summary_edit *e, enum summary_set set, uint32_t first, uint32_t last, bool member)
{
    if (e->windows == NULL) {
        e->windows = mem_calloc(SUMMARY_SETS, sizeof(*e->windows));
    }
    TRY_ALLOC(e->windows);
    TRY(window_cover(e, set, first, last));
    if (member) {
        return uidset_add_range(&e->windows[set].runs, first, last);
    }
    return uidset_remove_range(&e->windows[set].runs, first, last);
}

enum err summary_edit_change(struct summary_edit *e, const struct mailbox_row *row, uint32_t first, uint32_t last,
                             unsigned before, unsigned after)
{
    if (before == after || first == 0 || first > last || first >= row->summarized || row->state != MAILBOX_LIVE) {
        return OK;
    }
    last = u32_min(last, row->summarized - 1);
    for (unsigned set = 0; set < SUMMARY_SETS; set++) {
        if (((before ^ after) >> set & 1) != 0) {
            TRY(set_change(e, (enum summary_set)set, first, last, (after >> set & 1) != 0));
        }
    }
    return OK;
}

enum err summary_edit_flush(struct summary_edit *e)
{
    for (unsigned set = 0; e->windows != NULL && set < SUMMARY_SETS; set++) {
        TRY(window_flush(e, (enum summary_set)set));
    }
    return OK;
}
