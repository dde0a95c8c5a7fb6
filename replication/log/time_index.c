#include "replication/log/time_index.h"

#include "replication/log/rows.h"

static struct repl_key key_time(uint32_t replica, uint64_t index)
{
    struct repl_key k = key_beside_meta(replica, 't');
    put_be64(k.b + k.n, index);
    k.n += 8;
    return k;
}

enum err log_time_put(struct kv_txn *t, uint32_t replica, struct log_time timestamp)
{
    struct repl_key k = key_time(replica, timestamp.index);
    uint8_t row[8];
    put_le64(row, timestamp.wall_ms);
    return kv_put(t, repl_key_slice(&k), slice_make(row, sizeof(row)));
}

enum err log_time_from(struct kv_txn *t, uint32_t replica, uint64_t index, struct log_time *out)
{
    struct repl_key from = key_time(replica, index);
    struct slice key;
    struct slice row;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(kv_cursor_seek(c, repl_key_slice(&from), &key, &row));
    if (key.n != from.n || memcmp(key.p, from.b, key.n - 8) != 0) {
        return ERR_NOTFOUND;
    }
    *out = (struct log_time){.index = get_be64(key.p + key.n - 8), .wall_ms = row.n == 8 ? get_le64(row.p) : 0};
    return OK;
}

enum err log_times_trim(struct kv_txn *t, uint32_t replica, uint64_t log_first)
{
    struct log_time timestamp;
    struct log_time next;
    bool found;
    TRY(row_optional(log_time_from(t, replica, 0, &timestamp), &found));
    while (found && timestamp.index < log_first) {
        TRY(row_optional(log_time_from(t, replica, timestamp.index + 1, &next), &found));
        if (!found || next.index > log_first) {
            return OK;
        }
        struct repl_key k = key_time(replica, timestamp.index);
        TRY(kv_del(t, repl_key_slice(&k)));
        timestamp = next;
    }
    return OK;
}
