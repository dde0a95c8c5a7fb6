#include "storage/mailbox/folder_log.h"

#include "proto/base/scope.h"

#define PIECE_BYTES 2 /* at the end of a key */

enum err folder_log_head_get(const struct store *s, struct account_id a, struct folder_log_head *out)
{
    struct key k;
    struct folder_log_head head = {.floor = 0};
    key_account(&k, s, a, ACCOUNT_FOLDER_LOG);
    TRY(store_optional(store_get_row(s, &k, &head, sizeof(head))));
    *out = head;
    return OK;
}

enum err folder_log_walk_open(struct folder_log_walk *w, const struct store *s, struct account_id a, uint64_t since)
{
    struct key prefix;
    key_account(&prefix, s, a, ACCOUNT_FOLDER_LOG);
    w->store = s;
    w->at = prefix;
    key_u64(&w->at, since == UINT64_MAX ? since : since + 1);
    return scan_open(&w->scan, s, &prefix);
}

void folder_log_walk_close(struct folder_log_walk *w)
{
    scan_close(&w->scan);
}

static enum err walk_row(struct folder_log_walk *w, struct slice *out_rest, struct slice *out_value)
{
    if (w->scan.positioned) {
        TRY(scan_next(&w->scan, out_rest, out_value));
    } else {
        TRY(scan_seek(&w->scan, &w->at, out_rest, out_value));
    }
    if (out_rest->n != FOLDER_LOG_KEY_BYTES) {
        return ERR_CORRUPT;
    }
    return OK;
}

enum err folder_log_walk_next(struct folder_log_walk *w, uint64_t *out_modseq, struct buf *out)
{
    struct slice rest;
    struct slice value;
    do {
        TRY(walk_row(w, &rest, &value));
    } while (get_be16(rest.p + rest.n - PIECE_BYTES) != 0);
    struct key k = w->scan.prefix;
    key_bytes(&k, rest.p, rest.n - PIECE_BYTES);
    *out_modseq = get_be64(rest.p);
    return store_required(store_get_long(w->store, &k, out));
}

static enum err log_prune(const struct store *s, struct account_id a, struct folder_log_head *io)
{
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(folder_log_walk_close) struct folder_log_walk w = {.store = NULL};
    TRY(folder_log_walk_open(&w, s, a, io->floor));
    while ((e = walk_row(&w, &rest, &value)) == OK) {
        uint64_t modseq = get_be64(rest.p);
        if (io->bytes <= FOLDER_LOG_BYTES_MAX && modseq > io->floor) {
            return OK;
        }
        io->floor = modseq;
        io->bytes -= (uint32_t)(value.n + FOLDER_LOG_ROW_BYTES);
        TRY(scan_del(&w.scan));
    }
    return store_optional(e);
}

enum err folder_log_add(const struct store *s, struct account_id a, uint64_t modseq, struct slice event)
{
    struct folder_log_head head;
    struct key k;
    TRY(folder_log_head_get(s, a, &head));
    if (modseq <= head.floor) {
        return OK;
    }
    key_account(&k, s, a, ACCOUNT_FOLDER_LOG);
    struct key row = k;
    key_u64(&row, modseq);
    key_u32(&row, head.next_ordinal++);
    TRY(store_put_long(s, &row, event));
    size_t pieces = event.n == 0 ? 1 : (event.n + KV_CHUNK_BYTES - 1) / KV_CHUNK_BYTES;
    head.bytes += (uint32_t)(event.n + pieces * FOLDER_LOG_ROW_BYTES);
    if (head.bytes > FOLDER_LOG_BYTES_MAX) {
        TRY(log_prune(s, a, &head));
    }
    return store_put_row(s, &k, &head, sizeof(head));
}
