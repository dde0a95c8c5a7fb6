#include "replication/offline/load.h"

#include "proto/base/scope.h"
#include "replication/copy/copy_row.h"
#include "replication/group/group_run.h"
#include "replication/log/rows.h"

void load_prefix(uint32_t number, uint8_t out[5])
{
    key_state_prefix(number, out);
}

enum err load_row_take(struct slice *io_rows, struct load_row *out)
{
    struct reader r = reader_make(*io_rows);
    struct load_row row = {.index = 0};
    struct slice key;
    TRY(copy_row_get(&r, &key, &row.value, &row.gone));
    row.letter = key.p[0];
    row.key = slice_sub(key, 1, key.n);
    if (row.key.n < (row.letter == 'S' ? 1 : sizeof(row.index))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (row.letter != 'S') {
        row.index = get_be64(row.key.p);
    }
    row.bytes = slice_sub(*io_rows, 0, io_rows->n - reader_left(&r));
    *io_rows = slice_sub(*io_rows, row.bytes.n, io_rows->n);
    *out = row;
    return OK;
}

bool load_row_is_sound(const struct load_row *row)
{
    uint8_t room[KV_KEY_BYTES_MAX];
    struct repl_piece piece;
    struct slice data;
    if (row->gone || (row->letter != 'B' && row->letter != 'P')) {
        return true;
    }
    const struct slice rest = slice_sub(row->bytes, COPY_ROW_HEAD_BYTES, COPY_ROW_HEAD_BYTES + 1 + row->key.n);
    const struct slice key = key_with_replica(0, rest, room);
    if (row->letter == 'B') {
        return body_chunk_decode(key, row->value, &data) == OK;
    }
    return body_piece_row_decode(key, row->value, &piece) == OK;
}

enum err load_row_write(struct kv_txn *t, const uint8_t prefix[5], const struct load_row *row)
{
    uint64_t n;
    return copy_rows_write(t, get_be32(prefix), row->bytes, &n);
}

static void answer_fini(struct group_slot *s)
{
    buf_fini(&s->result);
}

enum err load_entry(struct kv_txn *t, const uint8_t prefix[5], const struct repl_fsm *fsm,
                    const struct repl_entry *entry)
{
    const struct group saved = {.replica = get_be32(prefix), .fsm = *fsm};
    SCOPED(answer_fini) struct group_slot answer = {.status = OK};
    buf_init(&answer.result, REPL_RESULT_BYTES_MAX);
    TRY(group_body_write(&saved, t, entry));
    return group_entry_run(fsm, saved.replica, t, &entry->head, &answer);
}

enum err load_entry_chunks(struct kv_txn *scratch, const struct repl_fsm *fsm, const struct repl_entry *entry,
                           struct buf *out)
{
    const struct group saved = {.replica = 1, .fsm = *fsm};
    const struct repl_key from = key_head(saved.replica, 'B');
    TRY(group_body_write(&saved, scratch, entry));
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(scratch, &c));
    struct row_walk w = {.c = c, .replica = saved.replica, .letter = 'B'};
    TRY(row_walk_seek(&w, &from));
    while (w.more) {
        TRY(copy_row_put(out, key_without_replica(w.key), w.row, 0));
        TRY(row_walk_next(&w));
    }
    return OK;
}

static enum err drop_letter(struct row_walk *w, uint64_t first, uint64_t last)
{
    struct repl_key from = key_index(w->replica, w->letter, first);
    TRY(row_walk_seek(w, &from));
    while (w->more && w->key.n >= KEY_INDEX_BYTES && get_be64(w->key.p + KEY_HEAD_BYTES) <= last) {
        TRY(kv_cursor_del(w->c));
        TRY(row_walk_next(w));
    }
    return OK;
}

enum err load_drop_bodies(struct kv_txn *t, const uint8_t prefix[5], uint64_t first, uint64_t last)
{
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    for (const char *letter = "BPQ"; *letter != '\0'; letter++) {
        struct row_walk w = {.c = c, .replica = get_be32(prefix), .letter = *letter};
        TRY(drop_letter(&w, first, last));
    }
    return OK;
}

enum err load_end(struct kv_txn *t, const uint8_t prefix[5])
{
    return usage_drop(t, get_be32(prefix));
}

enum err load_bodies_reach(struct kv_txn *t, const uint8_t prefix[5], size_t chunks, uint64_t *out_index)
{
    struct repl_key from = key_head(get_be32(prefix), 'B');
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct row_walk w = {.c = c, .replica = get_be32(prefix), .letter = 'B'};
    TRY(row_walk_seek(&w, &from));
    for (size_t i = 0; i < chunks && w.more; i++) {
        TRY(row_walk_next(&w));
    }
    *out_index = w.more && w.key.n >= KEY_INDEX_BYTES ? get_be64(w.key.p + KEY_HEAD_BYTES) : UINT64_MAX;
    return OK;
}
