/* Makes the last node of a cluster the first node of a new one. It keeps all its data. */
#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/backup/restore/archive_use.h"
#include "deploy/admin/backup/restore/restore.h"
#include "deploy/admin/backup/offline_store.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "replication/offline/added.h"
#include "replication/offline/restore.h"
#include "replication/volume_owner.h"
#include "storage/backup/restore/backup_restore.h"
#include "storage/directory/cluster.h"
#include "storage/directory/nodes.h"
#include "storage/mailbox/ahead.h"
#include "storage/node/local/node_dir.h"
#include "deploy/admin/ctl/ctl.h"

#define ARENA_BYTES ((size_t)4 << 20)

static const struct verb_param cluster_recover_params[] = {
    {"lost", PARAM_WORD, PARAM_OPTION | PARAM_REQUIRED,
     "IDs of all other nodes of the cluster, which must be permanently lost, or `none` for a single server.",
     .label = "NODE[,NODE]..."},
    {NULL},
};

struct recovery {
    struct verb *verb;
    struct kv *kv;
    struct node_identity id; /* as node.id has it, but with the shards that were added since */
    struct volume_owner owner;
    uint64_t lost[DIR_NODES_ROWS_MAX];
    size_t n_lost;
    struct buf why;
};

/* "2,3" */
static bool lost_parse(struct recovery *r, const char *text)
{
    while (r->n_lost < DIR_NODES_ROWS_MAX) {
        char *end;
        r->lost[r->n_lost] = strtoull(text, &end, 10);
        if (text[0] < '0' || text[0] > '9' || r->lost[r->n_lost] == 0) {
            return false;
        }
        r->n_lost++;
        if (*end == '\0') {
            return true;
        }
        if (*end != ',') {
            return false;
        }
        text = end + 1;
    }
    return false;
}

static bool is_named_lost(const struct recovery *r, uint64_t node)
{
    for (size_t i = 0; i < r->n_lost; i++) {
        if (r->lost[i] == node) {
            return true;
        }
    }
    return false;
}

/* Refuses while a member is not named as lost: it may be alive, and would go on as the old cluster. */
static enum err members_compare(struct recovery *r, const struct dir_nodes *nodes)
{
    if (is_named_lost(r, r->id.node.v)) {
        return EXPLAIN(&r->why, ERR_INVAL, "--lost must not name the node that is being recovered");
    }
    for (size_t i = 0; i < nodes->n; i++) {
        const Pb__NodeRow *row = nodes->rows[i];
        if (row->removed || row->claim.len == 0 || row->node == r->id.node.v || is_named_lost(r, row->node)) {
            continue;
        }
        return EXPLAIN(
            &r->why, ERR_PERM,
            "node %llu (%s) is a member too, but is not named in --lost. If that node still has its data, start it, "
            "because a cluster with a majority recovers by itself. Add it to --lost only if it is permanently lost",
            (unsigned long long)row->node, row->peer);
    }
    return OK;
}

static enum err members_read(struct recovery *r, struct restore *directory)
{
    struct dir_nodes nodes;
    struct dir_cluster cluster;
    struct store s;
    SCOPED_ARENA(arena, ARENA_BYTES);
    restore_prefix(directory, s.prefix);
    TRY(restore_txn(directory, &s.t));
    TRY(dir_nodes_get(&s, &arena, &nodes));
    TRY(dir_cluster_get(&s, &arena, &cluster));
    r->id.shards = u32_max(r->id.shards, cluster.shards);
    return members_compare(r, &nodes);
}

static enum err replica_adopt(struct recovery *r, struct shard_id shard, struct restore **out)
{
    const struct restore_config cfg = {.kv = r->kv, .shard = shard, .node = r->id.node};
    const struct repl_fsm none = {0};
    enum err e = restore_adopt(&cfg, &none, out);
    if (e == ERR_NOTFOUND && shard.v == 0) {
        return EXPLAIN(&r->why, e,
                       "this node has no directory shard (shard 0, which stores domains, aliases and settings), so the "
                       "cluster can only be restored from a backup");
    }
    if (e == ERR_NOTFOUND) {
        return EXPLAIN(&r->why, e,
                       "this node stores no data of shard %u, so that shard can only be restored from a backup",
                       shard.v);
    }
    return e;
}

/* Changes nothing, so that a node that is refused can go on in its cluster. */
static enum err replicas_check(struct recovery *r)
{
    struct restore *replica;
    TRY(replica_adopt(r, (struct shard_id){0}, &replica));
    enum err e = members_read(r, replica);
    restore_free(replica);
    TRY(e);
    for (struct shard_id shard = {1}; shard.v <= r->id.shards; shard.v++) {
        TRY(replica_adopt(r, shard, &replica));
        restore_free(replica);
    }
    return OK;
}

static enum err owner_write(struct recovery *r, struct kv_txn *t)
{
    TRY(volume_owner_get(t, &r->owner));
    if (!u128_eq(&r->owner.cluster, &r->id.cluster)) {
        return OK;
    }
    r->owner = (struct volume_owner){.cluster = rng_u128(rng_system()), .node = {1}};
    return volume_owner_put(t, &r->owner);
}

/* The store gets the new cluster's id before node.id does. Between the two no node starts from the directory, and
 * an interrupted recovery can be repeated. */
static enum err owner_change(struct recovery *r)
{
    struct kv_txn *t;
    TRY(kv_begin(r->kv, true, &t));
    enum err e = owner_write(r, t);
    if (e != OK) {
        kv_abort(t);
        return e;
    }
    return kv_commit(t);
}

static enum err cluster_recover_store(struct recovery *r, struct backup_restored *totals)
{
    TRY(replicas_check(r));
    TRY(owner_change(r));
    TRY(added_replicas_settle(r->kv, &r->id.shards));
    const uint64_t now_ms = clock_wall_ms(clock_system());
    const uint64_t started_ms = node_dir_last_start(ctl_of(r->verb)->data_dir);
    const struct backup_restore_config cfg = {
        .shards = r->id.shards,
        .kv = r->kv,
        .node = {1},
        .until_ms = BACKUP_NOW,
        .dedupe_ms = ctl_of(r->verb)->dedupe_ms,
        .new_cluster = true,
        .uids = started_ms != 0 ? ahead_uids_for_age(u64_minus(now_ms, started_ms)) : 0};
    return backup_restore_cluster(&cfg, totals, &r->why);
}

static enum err open_and_recover(struct recovery *r, struct backup_restored *totals)
{
    char path[1200];
    const struct kv_lmdb_config kc = {.path = path, .map_bytes = ctl_of(r->verb)->map_bytes};
    snprintf(path, sizeof(path), "%s/volume.mdb", ctl_of(r->verb)->data_dir);
    TRY(node_dir_read(ctl_of(r->verb)->data_dir, &r->id, &r->why));
    TRY(offline_store_open(&kc, &r->kv, &r->why));
    enum err e = cluster_recover_store(r, totals);
    kv_close(r->kv);
    if (e != OK) {
        return e;
    }
    struct node_identity id = r->id;
    id.cluster = r->owner.cluster;
    id.node = r->owner.node;
    return node_dir_recovered(ctl_of(r->verb)->data_dir, &id, &r->why);
}

static enum err cluster_recover_run(struct verb *v)
{
    struct recovery r = {.verb = v};
    struct backup_restored totals = {0};
    char hex[33];
    if (strcmp(verb_text(v, "lost"), "none") != 0 && !lost_parse(&r, verb_text(v, "lost"))) {
        return verb_misuse(v, "lost", "the value must be node IDs, separated by commas");
    }
    buf_init(&r.why, 4096);
    enum err e = verb_fail_why(v, open_and_recover(&r, &totals), &r.why);
    buf_fini(&r.why);
    TRY(e);
    u128_hex(&r.owner.cluster, hex);
    verb_say(v,
             "%s: node 1 of the new cluster %s; %llu log entries were not applied yet, and are now.\n"
             "Start it, then add nodes with empty data directories (`pillarbox ctl node add`). The lost nodes cannot "
             "come back into this cluster.",
             ctl_of(v)->data_dir, hex, (unsigned long long)totals.entries);
    restore_say_queue(v, &totals);
    if (totals.packs > 0) {
        archive_use_say_unclaimed(v);
    }
    return OK;
}

CTL_CMD(cluster_recover) = {
    .name = "cluster recover",
    .group = GROUP_CLUSTER,
    .help =
        "create a new cluster from a stopped node's data directory (--data) when all other nodes are permanently lost",
    .params = cluster_recover_params,
    .run = cluster_recover_run,
};
