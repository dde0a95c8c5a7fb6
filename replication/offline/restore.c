#include "replication/offline/restore.h"

#include "proto/base/assert.h"
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "replication/copy/copy_row.h"
#include "replication/group/group_run.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"
#include "replication/offline/load.h"

#define COMMIT_BYTES ((size_t)4 << 20)
#define TRIM_ROWS 20000    /* a commit */
#define COMMIT_ENTRIES 512 /* an entry of few bytes touches a dozen pages */

struct restore {
    struct restore_config cfg;
    struct group group; /* its replica, state machine, and where it stands: what group_apply needs */
    struct kv_txn *txn; /* NULL: none is open */
    size_t bytes;       /* in it, */
    size_t entries;
    bool based;
    struct buf damaged; /* rows that the backup could not read, as it has them */
    struct group_slot spare;
    bool adopted;           /* the replica is the store's own: every commit leaves it whole */
    struct repl_meta found; /* then: its log */
};

/* --- transactions --- */

static enum err txn_begin(struct restore *r)
{
    if (r->txn != NULL) {
        return OK;
    }
    return kv_begin(r->cfg.kv, true, &r->txn);
}

/* What is applied goes into the same commit, so that nothing is applied twice. An empty log follows the state. */
static enum err found_put(struct restore *r)
{
    struct repl_meta *m = &r->found;
    m->applied = r->group.next.applied;
    if (m->log_first > m->log_last) {
        m->log_first = m->applied + 1;
        m->log_last = m->applied;
        m->last_term = r->group.next.last_term;
        m->snapshot_index = m->applied;
        m->snapshot_term = m->last_term;
    }
    return log_meta_put(r->txn, r->group.replica, m);
}

enum err restore_commit(struct restore *r)
{
    if (r->txn != NULL) {
        if (r->adopted) {
            TRY(found_put(r));
        }
        TRY(kv_commit(kv_txn_take(&r->txn)));
    }
    r->bytes = 0;
    r->entries = 0;
    group_notify_committed(&r->group);
    return OK;
}

/* Counts what was written, and commits when that is enough. */
static enum err commit_some(struct restore *r, size_t bytes, size_t entries)
{
    r->bytes += bytes;
    r->entries += entries;
    if (r->bytes <= COMMIT_BYTES && r->entries <= COMMIT_ENTRIES) {
        return OK;
    }
    return restore_commit(r);
}

enum err restore_txn(struct restore *r, struct kv_txn **out)
{
    TRY(txn_begin(r));
    *out = r->txn;
    return OK;
}

/* --- begin --- */

/* Takes the next replica number from the volume's own row, and writes that again. */
static enum err take_number(struct restore *r)
{
    uint32_t next = 1;
    struct repl_key k = key_head(0, 'V');
    struct slice row;
    bool found;
    TRY(row_optional(kv_get(r->txn, repl_key_slice(&k), &row), &found));
    if (found) {
        TRY(replicas_next_decode(row, &next));
    }
    r->group.replica = next;
    return replicas_next_put(r->txn, next + 1);
}

/* Until restore_end it is garbage: a store that was left half-way shows no replica. */
static enum err open_replica(struct restore *r)
{
    uint32_t replica;
    bool found;
    TRY(txn_begin(r));
    TRY(row_optional(replicas_shard_get(r->txn, r->cfg.shard, &replica), &found));
    if (found) {
        return ERR_EXISTS;
    }
    TRY(take_number(r));
    return replicas_garbage_put(r->txn, r->group.replica);
}

static enum err restore_new(const struct restore_config *cfg, const struct repl_fsm *fsm,
                            enum err (*open)(struct restore *r), struct restore **out)
{
    struct restore *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    r->cfg = *cfg;
    r->group.shard = cfg->shard;
    r->group.node = cfg->node;
    r->group.fsm = *fsm;
    buf_init(&r->spare.result, REPL_RESULT_BYTES_MAX);
    buf_init(&r->damaged, COMMIT_BYTES);
    enum err e = open(r);
    if (e != OK) {
        restore_free(r);
        return e;
    }
    *out = r;
    return OK;
}

enum err restore_begin(const struct restore_config *cfg, const struct repl_fsm *fsm, struct restore **out)
{
    return restore_new(cfg, fsm, open_replica, out);
}

/* --- the store's own replica --- */

static enum err open_own(struct restore *r)
{
    struct repl_meta *next = &r->group.next;
    TRY(txn_begin(r));
    TRY(replicas_shard_get(r->txn, r->cfg.shard, &r->group.replica));
    TRY(log_meta_get(r->txn, r->group.replica, &r->found));
    if (r->found.applied == 0) {
        return ERR_NOTFOUND;
    }
    next->applied = r->found.applied;
    TRY(log_term_of(r->txn, r->group.replica, &r->found, next->applied, &next->last_term));
    r->based = true;
    r->adopted = true;
    return OK;
}

enum err restore_adopt(const struct restore_config *cfg, const struct repl_fsm *fsm, struct restore **out)
{
    return restore_new(cfg, fsm, open_own, out);
}

static enum err own_entry_apply(struct restore *r, struct buf *scratch, size_t *out_bytes)
{
    struct log_entry entry;
    TRY(txn_begin(r));
    TRY(log_entry_get(r->txn, r->group.replica, r->group.next.applied + 1, &entry, scratch));
    TRY(group_apply(&r->group, r->txn, &entry, &r->spare));
    r->group.next.last_term = entry.term;
    *out_bytes = entry.data.n + entry.body_bytes;
    return OK;
}

static enum err configuration_put(struct restore *r, uint64_t index)
{
    const struct raft_server_info self = {.node = r->cfg.node, .role = RAFT_ROLE_VOTER};
    SCOPED_BUF(b, REPL_ENTRY_BYTES_MAX);
    TRY(raft_configuration_put(&self, 1, &b));
    return log_configuration_put(r->txn, r->group.replica, index, buf_slice(&b));
}

/* In steps that each leave it whole; at last the group is this node alone, with an empty log. */
static enum err own_log_drop(struct restore *r)
{
    struct repl_meta *m = &r->found;
    while (m->log_first < m->log_last) {
        size_t rows;
        TRY(txn_begin(r));
        TRY(log_trim(r->txn, r->group.replica, m, m->log_last - 1, TRIM_ROWS, &rows));
        TRY(restore_commit(r));
    }
    TRY(txn_begin(r));
    TRY(log_clear(r->txn, r->group.replica));
    TRY(configuration_put(r, m->applied));
    *m = (struct repl_meta){.node = r->cfg.node.v,
                            .term = m->term,
                            .snapshot_configuration = m->applied,
                            .applied = m->applied,
                            .log_first = m->applied + 1,
                            .log_last = m->applied};
    return restore_commit(r);
}

enum err restore_own_log(struct restore *r, uint64_t *io_entries)
{
    ASSERT(r->adopted);
    SCOPED_BUF(scratch, REPL_ENTRY_BYTES_MAX);
    while (r->group.next.applied < r->found.log_last) {
        size_t bytes;
        TRY(own_entry_apply(r, &scratch, &bytes));
        TRY(commit_some(r, bytes, 1));
        (*io_entries)++;
    }
    TRY(restore_commit(r)); /* only what is recorded as applied may be trimmed */
    return own_log_drop(r);
}

enum err restore_own_log_peek(struct restore *r)
{
    ASSERT(r->adopted);
    SCOPED_BUF(scratch, REPL_ENTRY_BYTES_MAX);
    while (r->group.next.applied < r->found.log_last) {
        size_t bytes;
        TRY(own_entry_apply(r, &scratch, &bytes));
    }
    return OK;
}

struct repl_position restore_own_log_end(const struct restore *r)
{
    return (struct repl_position){.index = r->found.log_last, .term = r->found.last_term};
}

void restore_prefix(const struct restore *r, uint8_t out[5])
{
    key_state_prefix(r->group.replica, out);
}

/* --- the state --- */

static enum err damaged_keep(struct restore *r, struct slice rows)
{
    while (rows.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rows, &row));
        if (copy_row_is_damaged(row.bytes)) {
            TRY(buf_append_slice(&r->damaged, row.bytes));
        }
    }
    return OK;
}

/* Were such a row absent, the others would contradict each other, and the first entry to find that would stop the
 * shard. A damaged one is named, and fails only what needs it. */
static enum err damaged_put(struct restore *r)
{
    for (struct reader rest = reader_make(buf_slice(&r->damaged)); reader_left(&rest) > 0;) {
        uint8_t scratch[KV_KEY_BYTES_MAX];
        struct slice key;
        struct slice value;
        bool gone;
        TRY(copy_row_get(&rest, &key, &value, &gone));
        TRY(kv_checked_put_damaged(r->txn, key_with_replica(r->group.replica, key, scratch)));
    }
    return OK;
}

enum err restore_rows(struct restore *r, struct slice rows, uint64_t *out_n)
{
    if (r->based) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(txn_begin(r));
    TRY(copy_rows_write(r->txn, r->group.replica, rows, out_n));
    if (kv_checked_is_complete(r->cfg.kv)) {
        TRY(damaged_keep(r, rows));
    }
    return commit_some(r, rows.n, 0);
}

enum err restore_rows_check(struct slice rows, uint64_t *out_n)
{
    return copy_rows_write(NULL, 0, rows, out_n);
}

enum err restore_full(struct restore *r, uint64_t index, uint64_t term)
{
    if (r->based || index == 0 || term == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(txn_begin(r));
    TRY(copy_drop_later_bodies(r->txn, r->group.replica, index));
    r->based = true;
    r->group.next.applied = index;
    r->group.next.last_term = term;
    return OK;
}

enum err restore_entry(struct restore *r, const struct repl_entry *entry)
{
    struct repl_meta *m = &r->group.next;
    if (!r->based || entry->head.index != m->applied + 1 || entry->head.term < m->last_term) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(txn_begin(r));
    TRY(group_body_write(&r->group, r->txn, entry));
    TRY(group_apply(&r->group, r->txn, &entry->head, &r->spare));
    m->last_term = entry->head.term;
    return commit_some(r, entry->head.data.n + entry->body.n, 1);
}

enum err restore_jump(struct restore *r, uint64_t next_index)
{
    if (next_index <= r->group.next.applied) {
        return ERR_HERE(ERR_CORRUPT);
    }
    r->group.next.applied = next_index - 1;
    r->group.next.last_term = 1;
    return OK;
}

uint64_t restore_index(const struct restore *r)
{
    return r->group.next.applied;
}

uint64_t restore_term(const struct restore *r)
{
    return r->group.next.last_term;
}

/* --- the group --- */

enum err restore_end(struct restore *r, uint64_t index)
{
    bool was_garbage;
    uint64_t term = r->group.next.last_term;
    const struct repl_meta m = {.node = r->cfg.node.v,
                                .term = term,
                                .applied = index,
                                .log_first = index + 1,
                                .log_last = index,
                                .last_term = term,
                                .snapshot_index = index,
                                .snapshot_term = term,
                                .snapshot_configuration = index};
    ASSERT(index >= r->group.next.applied);
    if (!r->based) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(txn_begin(r));
    if (r->adopted) {
        r->adopted = false;
        TRY(log_clear(r->txn, r->group.replica));
    }
    TRY(configuration_put(r, index));
    TRY(log_meta_put(r->txn, r->group.replica, &m));
    TRY(replicas_shard_put(r->txn, r->cfg.shard, r->group.replica));
    TRY(row_optional(replicas_garbage_del(r->txn, r->group.replica), &was_garbage)); /* an adopted one was not */
    TRY(damaged_put(r));
    return restore_commit(r);
}

void restore_free(struct restore *r)
{
    if (r == NULL) {
        return;
    }
    if (r->txn != NULL) {
        kv_abort(r->txn);
        if (r->group.applied_any && r->group.fsm.aborted != NULL) {
            r->group.fsm.aborted(r->group.fsm.ctx);
        }
    }
    buf_fini(&r->spare.result);
    buf_fini(&r->damaged);
    mem_free(r);
}
