#include "storage/backup/restore/backup_restore.h"

#include "proto/base/explain.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/apply/backup_entries.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/backup/restore/backup_input.h"
#include "storage/backup/restore/backup_shard.h"
#include "storage/directory/cluster.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/pb.h"

#define ARENA_BYTES (1024 * 1024)
#define AHEAD_ACCOUNTS 50 /* accounts of one commit */

/* --- the files --- */

static enum err take_rows(void *ctx, struct slice rows)
{
    struct backup_shard *x = ctx;
    uint64_t n = 0;
    TRY(restore_rows(x->r, rows, &n));
    x->out->rows += n;
    x->out->bytes += rows.n;
    return OK;
}

static enum err take_full_end(void *ctx, uint64_t index, uint64_t term)
{
    struct backup_shard *x = ctx;
    return restore_full(x->r, index, term);
}

static enum err take_entry(void *ctx, const struct repl_entry *entry)
{
    struct backup_shard *x = ctx;
    x->out->entries++;
    x->out->bytes += entry->head.data.n + entry->body.n;
    if (backup_entry_joins(entry, restore_index(x->r))) {
        TRY(restore_jump(x->r, entry->head.index));
    }
    return restore_entry(x->r, entry);
}

/* --- changes that no file has --- */

enum err backup_shard_store(struct backup_shard *x, struct store *out)
{
    restore_prefix(x->r, out->prefix);
    return restore_txn(x->r, &out->t);
}

enum err backup_shard_apply(struct backup_shard *x, enum method method, uint8_t level, const ProtobufCMessage *op)
{
    const uint64_t now_ms = backup_restore_wall_ms(x->cfg);
    const struct entry_head head = {.level = level,
                                    .method = (uint16_t)method,
                                    .shard = x->shard,
                                    .entry_ms = now_ms,
                                    .issue_ms = now_ms,
                                    .request_id = rng_u128(rng_system())};
    struct repl_entry entry = {
        .head = {.index = restore_index(x->r) + 1, .term = restore_term(x->r), .type = REPL_ENTRY_COMMAND}};
    uint8_t bytes[ENTRY_HEAD_BYTES];
    entry_head_encode(&head, bytes);
    SCOPED_BUF(data, REPL_ENTRY_BYTES_MAX);
    TRY(buf_append(&data, bytes, sizeof(bytes)));
    TRY(pb_pack(op, &data));
    entry.head.data = buf_slice(&data);
    return restore_entry(x->r, &entry);
}

/* --- the shard --- */

/* The cluster's level decides what rows mean, so a program that does not know the level would misread them. */
static enum err check_level(struct backup_shard *x, const struct store *s)
{
    struct dir_cluster cluster;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(dir_cluster_get(s, &arena, &cluster));
    if (cluster.level > LEVEL_NOW) {
        return EXPLAIN(x->why, ERR_UNSUPPORTED,
                       "the data to restore is at level %u (feature version), which needs a later version of "
                       "Pillarbox; this version supports up to level %d",
                       cluster.level, LEVEL_NOW);
    }
    x->out->level = (uint8_t)cluster.level;
    return OK;
}

static enum err empty_table(const struct store *s, enum directory_table table)
{
    struct key k;
    uint32_t budget = UINT32_MAX;
    bool done;
    dir_key(&k, s, table);
    return store_del_range(s, &k, &budget, &done);
}

/* The new cluster has the shards that are restored, also those added after the time wanted, and none is being added or
 * split. */
static enum err settle_growth(struct backup_shard *x, const struct store *s)
{
    const uint32_t shards = x->cfg->set != NULL ? x->cfg->set->shards : x->cfg->shards;
    struct dir_cluster cluster;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(dir_cluster_get(s, &arena, &cluster));
    if (cluster.first_shards == 0) {
        cluster.first_shards = x->cfg->set != NULL ? backup_set_first_shards(x->cfg->set) : shards;
    }
    x->out->first_shards = cluster.first_shards;
    if (!x->cfg->new_cluster || (cluster.shards == 0 && cluster.first_shards == shards)) {
        return OK;
    }
    if (cluster.shards > shards) {
        return EXPLAIN(x->why, ERR_NOTFOUND, "the cluster had %u shards, but there is no data for shard %u",
                       cluster.shards, shards + 1);
    }
    cluster.shards = shards;
    dir_growth_restart(&cluster.growth);
    return dir_cluster_put(s, &cluster);
}

/* A new cluster has none of the saved cluster's nodes, and no shard is pinned to them or planned on them. */
static enum err settle_directory(struct backup_shard *x)
{
    struct store s;
    TRY(backup_shard_store(x, &s));
    TRY(check_level(x, &s));
    TRY(settle_growth(x, &s));
    if (!x->cfg->new_cluster) {
        return OK;
    }
    TRY(empty_table(&s, DIRECTORY_NODES));
    TRY(empty_table(&s, DIRECTORY_PLANS));
    return empty_table(&s, DIRECTORY_PINS);
}

enum err backup_shard_ahead(struct backup_shard *x)
{
    const struct ahead_skip skip = {x->cfg->uids, backup_restore_wall_ms(x->cfg)};
    struct account_id last = {0};
    struct store s;
    bool more = x->cfg->new_cluster;
    while (more) {
        TRY(backup_shard_store(x, &s));
        enum err e = ahead_accounts(&s, AHEAD_ACCOUNTS, skip, &last);
        if (e != OK && e != ERR_NOTFOUND) {
            return e;
        }
        more = e != ERR_NOTFOUND;
        if (!more) {
            TRY(handoff_fences_drop(&s));
        }
        TRY(restore_commit(x->r));
    }
    return OK;
}

static enum err settle_state(struct backup_shard *x)
{
    x->out->index = restore_index(x->r);
    if (x->shard.v == 0) {
        TRY(settle_directory(x));
    }
    return restore_commit(x->r);
}

static enum err machine_new(struct backup_shard *x, struct repl_fsm *out)
{
    const struct storage_fsm_config cfg = {
        .shard = x->shard, .dedupe_ms = x->cfg->dedupe_ms, .replays = x->cfg->set != NULL};
    TRY(storage_fsm_new(&cfg, &x->fsm));
    storage_fsm_bind(x->fsm, out);
    return OK;
}

/* The replica exists: its rows have a prefix. */
static void set_prefix(struct backup_shard *x)
{
    restore_prefix(x->r, x->out->prefix);
    storage_fsm_set_prefix(x->fsm, x->out->prefix);
}

static enum err own_missing(struct backup_shard *x)
{
    return EXPLAIN(x->why, ERR_NOTFOUND,
                   "this node has no data for shard %u; that shard can only be restored from a backup", x->shard.v);
}

enum err backup_shard_adopt(struct backup_shard *x)
{
    const struct restore_config cfg = {.kv = x->cfg->kv, .shard = x->shard, .node = x->cfg->node};
    struct repl_fsm fsm;
    TRY(machine_new(x, &fsm));
    TRY(restore_adopt(&cfg, &fsm, &x->r));
    set_prefix(x);
    return OK;
}

static enum err fill_from_store(struct backup_shard *x)
{
    enum err e = backup_shard_adopt(x);
    if (e == ERR_NOTFOUND) {
        return own_missing(x);
    }
    TRY(e);
    TRY(restore_own_log(x->r, &x->out->entries));
    return settle_state(x);
}

enum err backup_shard_fill_by(struct backup_shard *x, enum err (*read)(void *ctx, const struct backup_visitor *v),
                              void *ctx)
{
    const struct restore_config cfg = {.kv = x->cfg->kv, .shard = x->shard, .node = x->cfg->node};
    const struct backup_visitor v = {
        .ctx = x, .rows = take_rows, .full_end = take_full_end, .entry = take_entry, .broken = &x->out->broken};
    struct repl_fsm fsm = {.ctx = NULL};
    struct store s;
    TRY(machine_new(x, &fsm));
    TRY(restore_begin(&cfg, &fsm, &x->r));
    set_prefix(x);
    TRY(read(ctx, &v));
    TRY(backup_shard_store(x, &s));
    TRY(restoring_replayed_drop(&s));
    return settle_state(x);
}

static enum err files_read(void *ctx, const struct backup_visitor *v)
{
    const struct backup_shard *x = ctx;
    const struct backup_input in = {x->cfg->set, x->cfg->dir, x->cfg->until_ms, x->cfg->cuts};
    return backup_input_read(&in, x->shard, v, x->why);
}

enum err backup_shard_fill(struct backup_shard *x)
{
    memset(x->out, 0, sizeof(*x->out));
    if (x->cfg->set == NULL) {
        return fill_from_store(x);
    }
    return backup_shard_fill_by(x, files_read, x);
}

enum err backup_shard_end(struct backup_shard *x)
{
    uint64_t known = x->cfg->set != NULL ? backup_set_index_max(x->cfg->set, x->shard) : restore_index(x->r);
    return restore_end(x->r, known + RESTORING_INDEX_GAP);
}

void backup_shard_fini(struct backup_shard *x)
{
    restore_free(x->r);
    storage_fsm_free(x->fsm);
}

enum err backup_restore_shard(const struct backup_restore_config *cfg, struct shard_id shard,
                              struct backup_restored *out, struct buf *why)
{
    SCOPED(backup_shard_fini) struct backup_shard x = {.cfg = cfg, .shard = shard, .out = out, .why = why};
    TRY(backup_shard_fill(&x));
    TRY(backup_shard_ahead(&x));
    return backup_shard_end(&x);
}
