#include "storage/apply/restoring_load.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/log/body.h"
#include "replication/log/saved.h"
#include "replication/offline/load.h"
#include "storage/apply/backup_entries.h"
#include "storage/apply/fsm.h"

#define WIPE_ROWS 4000 /* of the state, and as many chunks of bodies */

/* --- emptying --- */

/* A new floor lies far above the log, so that the skip drops every entry whose body a wipe would delete. */
void restoring_begin(const struct op_context *ox, struct restoring_row *row, uint64_t index)
{
    uint64_t floor = row->floor;
    if (index + RESTORING_INDEX_GAP > floor) {
        floor = u64_max(index, ox->pos.index) + RESTORING_INDEX_GAP;
    }
    *row = (struct restoring_row){
        .version = ROW_VERSION, .phase = RESTORING_WIPING, .attempt = row->attempt, .floor = floor};
}

/* The rows that stay are not counted: there are some for each node and shard. */
static enum err state_wipe(struct op_context *ox, bool *out_done)
{
    struct key prefix = {.n = 0};
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_bytes(&prefix, ox->store.prefix, STORE_PREFIX_BYTES);
    TRY(scan_open(&sc, &ox->store, &prefix));
    for (size_t deleted = 0; deleted < WIPE_ROWS;) {
        struct slice key;
        struct slice value;
        enum err e = scan_next(&sc, &key, &value);
        *out_done = e == ERR_NOTFOUND;
        if (e != OK) {
            return store_optional(e);
        }
        if (!restoring_keeps(ox->head.shard, key)) {
            TRY(scan_del(&sc));
            deleted++;
        }
    }
    return OK;
}

enum err restoring_wipe(struct op_context *ox, struct restoring_row *row, uint64_t index, uint64_t *out_next)
{
    struct key carry;
    bool done;
    TRY(load_drop_bodies(ox->store.t, ox->store.prefix, 0, u64_min(index, row->floor)));
    TRY(state_wipe(ox, &done));
    if (done && index >= row->floor) {
        row->phase = RESTORING_LOADING;
        restoring_carry_key(&carry, &ox->store);
        TRY(store_del_long(&ox->store, &carry));
        TRY(restoring_replayed_drop(&ox->store));
    }
    return load_bodies_reach(ox->store.t, ox->store.prefix, WIPE_ROWS, out_next);
}

/* --- rows --- */

enum err restoring_rows_check(const struct restoring_row *row, struct slice rows)
{
    while (rows.n > 0) {
        struct load_row r;
        if (load_row_take(&rows, &r) != OK || r.index > row->floor) {
            return ERR_INVAL;
        }
    }
    return OK;
}

enum err restoring_rows_write(struct op_context *ox, struct slice rows)
{
    while (rows.n > 0) {
        struct load_row r;
        TRY(load_row_take(&rows, &r));
        if (r.letter != 'S' || !restoring_keeps(ox->head.shard, r.key)) {
            TRY(load_row_write(ox->store.t, ox->store.prefix, &r));
        }
    }
    return OK;
}

/* --- entries --- */

/* Refuses what apply would take for damage, which stops the shard. */
static enum err entry_check(const struct repl_entry *entry, uint8_t level)
{
    struct entry_head head;
    struct body_piece piece;
    struct slice op;
    if (entry->head.type == REPL_ENTRY_CHUNK && body_piece_get(entry->head.data, &piece) != OK) {
        return ERR_INVAL;
    }
    if (entry->head.type == REPL_ENTRY_COMMAND && entry_decode(entry->head.data, &head, &op) == OK &&
        head.level > level) {
        return ERR_UNSUPPORTED;
    }
    return OK;
}

static enum err entries_check(const struct restoring_row *row, struct slice rest, uint8_t level)
{
    uint64_t before = row->index;
    for (uint64_t n = 1;; n++) {
        struct repl_entry entry;
        enum err e = saved_entry_get(&rest, &entry);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        if (e != OK || n > RESTORING_ENTRIES_MAX || entry.head.index > row->floor ||
            (entry.head.index != before + 1 &&
             (level < LEVEL_ROLLING_BACKUPS || !backup_entry_joins(&entry, before)))) {
            return ERR_INVAL;
        }
        TRY(entry_check(&entry, level));
        before = entry.head.index;
    }
}

enum err restoring_entries_check(struct op_context *ox, const struct restoring_row *row, struct slice bytes,
                                 struct slice *out_entries)
{
    struct key carry;
    SCOPED_BUF(all, SIZE_MAX / 2);
    restoring_carry_key(&carry, &ox->store);
    TRY(store_optional(store_get_long(&ox->store, &carry, &all)));
    TRY(buf_append_slice(&all, bytes));
    TRY(entries_check(row, buf_slice(&all), ox->head.level));
    *out_entries = slice_make(arena_dup(ox->arena, buf_slice(&all).p, all.len), all.len);
    TRY_ALLOC(out_entries->p);
    return OK;
}

static void machine_free(struct storage_fsm **f)
{
    storage_fsm_free(*f);
}

/* The entries get a state machine of their own: nobody is to hear of their changes. */
enum err restoring_entries_apply(struct op_context *ox, struct restoring_row *row, struct slice entries,
                                 uint64_t dedupe_ms)
{
    const struct storage_fsm_config cfg = {.shard = ox->head.shard, .dedupe_ms = dedupe_ms, .replays = true};
    SCOPED(machine_free) struct storage_fsm *machine = NULL;
    struct repl_fsm fsm = {.ctx = NULL};
    struct repl_entry entry;
    struct key carry;
    struct store saved = ox->store;
    if (ox->head.shard.v == 0) { /* the saved directory has nodes and shards of its own */
        saved.prefix[STORE_PREFIX_BYTES - 1] |= STORE_SHADOW;
    }
    TRY(storage_fsm_new(&cfg, &machine));
    storage_fsm_set_prefix(machine, saved.prefix);
    storage_fsm_bind(machine, &fsm);
    while (saved_entry_get(&entries, &entry) == OK) {
        TRY(load_entry(ox->store.t, ox->store.prefix, &fsm, &entry));
        row->index = entry.head.index;
    }
    restoring_carry_key(&carry, &ox->store);
    TRY(store_del_long(&ox->store, &carry));
    if (entries.n == 0) {
        return OK;
    }
    return store_put_long(&ox->store, &carry, entries);
}
