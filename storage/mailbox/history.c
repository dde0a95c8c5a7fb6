#include "proto/base/scope.h"
#include "storage/mailbox/message.h"

/* 4,080 bytes hold this many runs of two varints of up to 5 bytes, and the count. */
#define RUNS_PER_ROW 400

static void history_key(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox, uint64_t modseq)
{
    key_mailbox(k, s, a, ACCOUNT_EXPUNGED, mailbox);
    key_u64(k, modseq);
}

static enum err put_runs(struct mailbox_work *w, const struct uidset *uids, size_t from, uint8_t chunk)
{
    struct key k;
    SCOPED_UIDSET(part);
    SCOPED_BUF(value, KV_CHUNK_BYTES);
    for (size_t i = from; i < uids->n && i < from + RUNS_PER_ROW; i++) {
        TRY(uidset_add_range(&part, uids->runs[i].first, uids->runs[i].last));
    }
    TRY(uidset_encode(&part, &value));
    history_key(&k, w->store, w->account, w->mailbox, w->modseq);
    key_u8(&k, chunk);
    return store_put(w->store, &k, buf_slice(&value));
}

/* Drops the oldest rows above the limit. An entry may have several rows with one MODSEQ: they go together, so that no
 * entry is half there. */
static enum err history_prune(struct mailbox_work *w)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_mailbox(&prefix, w->store, w->account, ACCOUNT_EXPUNGED, w->mailbox);
    TRY(scan_open(&sc, w->store, &prefix));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        if (rest.n != 9) {
            return ERR_HERE(ERR_CORRUPT);
        }
        uint64_t modseq = get_be64(rest.p);
        if (w->row->history_rows <= HISTORY_ROWS_MAX && modseq > w->row->expunge_floor) {
            return OK;
        }
        TRY(scan_del(&sc));
        w->row->history_rows--;
        w->row->expunge_floor = modseq;
    }
    return store_optional(e);
}

enum err history_add(struct mailbox_work *w, const struct uidset *uids)
{
    uint8_t chunk = 0;
    for (size_t i = 0; i < uids->n; i += RUNS_PER_ROW) {
        TRY(put_runs(w, uids, i, chunk++));
        w->row->history_rows++;
    }
    if (w->row->history_rows > HISTORY_ROWS_MAX) {
        return history_prune(w);
    }
    return OK;
}

static enum err read_row(struct slice rest, struct slice value, uint64_t *out_modseq, struct uidset *part)
{
    if (rest.n != 9) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_modseq = get_be64(rest.p);
    enum err e = uidset_decode(part, value, RUNS_PER_ROW);
    if (e == ERR_LIMIT) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return e;
}

enum err history_read_page(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t since,
                           uint64_t *io_upto, size_t bytes_max, struct uidset *out)
{
    struct key prefix;
    struct key at;
    struct slice rest;
    struct slice value;
    size_t bytes = 0;
    uint64_t last = 0;
    if (since >= *io_upto) {
        return OK;
    }
    key_mailbox(&prefix, s, a, ACCOUNT_EXPUNGED, mailbox);
    history_key(&at, s, a, mailbox, since + 1);
    SCOPED_UIDSET(part);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, &prefix));
    enum err e = scan_seek(&sc, &at, &rest, &value);
    for (; e == OK; e = scan_next(&sc, &rest, &value)) {
        uint64_t modseq = 0;
        TRY(read_row(rest, value, &modseq, &part));
        if (modseq > *io_upto) {
            return OK;
        }
        if (modseq != last && bytes > bytes_max) {
            *io_upto = modseq - 1;
            return OK;
        }
        TRY(uidset_union(out, &part));
        bytes += value.n;
        last = modseq;
    }
    return store_optional(e);
}

enum err history_read(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t since, uint64_t upto,
                      struct uidset *out)
{
    return history_read_page(s, a, mailbox, since, &upto, SIZE_MAX, out);
}
