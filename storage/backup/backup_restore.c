#include "storage/backup/backup_restore.h"

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_entries.h"
#include "storage/backup/backup_shard.h"
#include "storage/directory/cluster.h"
#include "storage/mailbox/ahead.h"

#define ARENA_BYTES (1024 * 1024)
#define AHEAD_ACCOUNTS 50 /* accounts of one commit */

static enum err damaged(const struct backup_shard *x, enum err e, const char *what)
{
    return EXPLAIN(x->why, e, "%s: in the block at byte %llu: %s: %s", x->source.path,
                   (unsigned long long)backup_reader_block_at(x->source.reader), what, err_text(e));
}

/* --- the base --- */

static enum err take_base_end(struct backup_shard *x)
{
    const struct backup_end *end = backup_reader_end(x->source.reader);
    enum err e = restore_base(x->r, end->index, end->term);
    if (e != OK) {
        return damaged(x, e, "its end cannot be");
    }
    return OK;
}

static enum err take_base(struct backup_shard *x)
{
    for (;;) {
        struct slice block;
        uint64_t n = 0;
        enum err e = backup_source_next(&x->source, &block, x->why);
        if (e == ERR_NOTFOUND) {
            return take_base_end(x);
        }
        TRY(e);
        e = restore_rows(x->r, block, &n);
        if (e != OK) {
            return damaged(x, e, "rows that cannot be restored");
        }
        x->out->rows += n;
        x->out->bytes += block.n;
    }
}

static enum err restore_file(struct backup_shard *x, const struct backup_entry *file,
                             enum err (*take)(struct backup_shard *x))
{
    TRY(backup_source_open(x->cfg->dir, x->cfg->set, file, &x->source, x->why));
    enum err e = take(x);
    backup_source_close(&x->source);
    return e;
}

/* --- the log --- */

/* ERR_EXPIRED: this entry and all that follow are from after until_ms. Only entries of commands have a time and a
 * level; other entries belong to the next command. */
static enum err check_head(const struct backup_shard *x, const struct repl_entry *entry)
{
    struct entry_head head;
    struct slice op;
    if (entry->head.type != REPL_ENTRY_COMMAND || entry_decode(entry->head.data, &head, &op) != OK) {
        return OK; /* apply refuses what it cannot decode */
    }
    if (x->cfg->until_ms != BACKUP_NOW && head.entry_ms > x->cfg->until_ms) {
        return ERR_EXPIRED;
    }
    if (head.level > LEVEL_NOW) {
        return damaged(x, ERR_UNSUPPORTED, "an entry of a later version of Pillarbox");
    }
    return OK;
}

static enum err take_entry(void *ctx, const struct repl_entry *entry)
{
    struct backup_shard *x = ctx;
    TRY(check_head(x, entry));
    enum err e = restore_entry(x->r, entry);
    if (e != OK) {
        return damaged(x, e, "an entry that cannot be applied");
    }
    x->out->entries++;
    x->out->bytes += entry->head.data.n + entry->body.n;
    return OK;
}

static enum err take_log(struct backup_shard *x)
{
    for (;;) {
        struct slice block;
        enum err e = backup_source_next(&x->source, &block, x->why);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
        e = backup_entries_each(block, take_entry, x);
        if (e == ERR_PROTOCOL) {
            return damaged(x, ERR_CORRUPT, "not whole entries");
        }
        TRY(e);
    }
}

static enum err take_logs(struct backup_shard *x, const struct backup_plan *plan)
{
    for (size_t i = 0; i < plan->n_logs; i++) {
        enum err e = restore_file(x, plan->logs[i], take_log);
        if (e == ERR_EXPIRED) {
            return OK;
        }
        TRY(e);
    }
    return OK;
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
                       "the cluster was at level %u of a later version of Pillarbox; this one knows %d", cluster.level,
                       LEVEL_NOW);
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

/* The new cluster has the shards that are restored, and none is being added or split. */
static enum err settle_growth(struct backup_shard *x, const struct store *s)
{
    const uint32_t shards = x->cfg->set != NULL ? x->cfg->set->shards : x->cfg->shards;
    struct dir_cluster cluster;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(dir_cluster_get(s, &arena, &cluster));
    if (cluster.shards == 0) {
        return OK;
    }
    if (cluster.shards > shards) {
        return EXPLAIN(x->why, ERR_NOTFOUND, "the cluster had %u shards, and there is nothing of shard %u",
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
    restore_prefix(x->r, s.prefix);
    TRY(restore_txn(x->r, &s.t));
    TRY(check_level(x, &s));
    if (!x->cfg->new_cluster) {
        return OK;
    }
    TRY(settle_growth(x, &s));
    TRY(empty_table(&s, DIRECTORY_NODES));
    TRY(empty_table(&s, DIRECTORY_PLANS));
    return empty_table(&s, DIRECTORY_PINS);
}

/* Moves accounts ahead of what clients may have seen (storage/mailbox/ahead.h). */
static enum err move_ahead(struct backup_shard *x)
{
    struct account_id last = {0};
    struct store s;
    bool more = true;
    restore_prefix(x->r, s.prefix);
    while (more) {
        TRY(restore_txn(x->r, &s.t));
        enum err e = ahead_accounts(&s, AHEAD_ACCOUNTS, &last);
        if (e != OK && e != ERR_NOTFOUND) {
            return e;
        }
        more = e != ERR_NOTFOUND;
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
    TRY(restore_commit(x->r));
    if (!x->cfg->new_cluster) {
        return OK;
    }
    return move_ahead(x);
}

static enum err take_files(struct backup_shard *x, const struct backup_plan *plan)
{
    TRY(restore_file(x, plan->base, take_base));
    return take_logs(x, plan);
}

static enum err machine_new(struct backup_shard *x, struct repl_fsm *out)
{
    const struct storage_fsm_config cfg = {.shard = x->shard, .dedupe_ms = x->cfg->dedupe_ms};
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
    return EXPLAIN(x->why, ERR_NOTFOUND, "this node has nothing of shard %u: only a backup can bring it back",
                   x->shard.v);
}

static enum err fill_from_store(struct backup_shard *x)
{
    const struct restore_config cfg = {.kv = x->cfg->kv, .shard = x->shard, .node = x->cfg->node};
    struct repl_fsm fsm;
    TRY(machine_new(x, &fsm));
    enum err e = restore_adopt(&cfg, &fsm, &x->r);
    if (e == ERR_NOTFOUND) {
        return own_missing(x);
    }
    TRY(e);
    set_prefix(x);
    TRY(restore_own_log(x->r, &x->out->entries));
    return settle_state(x);
}

static void plan_fini(struct backup_plan *p)
{
    mem_free(p->logs);
}

static enum err fill_from_backup(struct backup_shard *x)
{
    const struct restore_config cfg = {.kv = x->cfg->kv, .shard = x->shard, .node = x->cfg->node};
    SCOPED(plan_fini) struct backup_plan plan = {.logs = NULL};
    struct repl_fsm fsm;
    TRY(backup_set_plan(x->cfg->set, x->shard, x->cfg->until_ms, &plan, x->why));
    TRY(machine_new(x, &fsm));
    TRY(restore_begin(&cfg, &fsm, &x->r));
    set_prefix(x);
    TRY(take_files(x, &plan));
    return settle_state(x);
}

enum err backup_shard_fill(struct backup_shard *x)
{
    memset(x->out, 0, sizeof(*x->out));
    if (x->cfg->set == NULL) {
        return fill_from_store(x);
    }
    return fill_from_backup(x);
}

enum err backup_shard_end(struct backup_shard *x)
{
    uint64_t known = x->cfg->set != NULL ? backup_set_index_max(x->cfg->set, x->shard) : restore_index(x->r);
    return restore_end(x->r, known + BACKUP_INDEX_GAP);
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
    return backup_shard_end(&x);
}
