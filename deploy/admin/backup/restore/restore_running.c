#include "deploy/admin/backup/restore/restore_running.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/backup/restore/archive_use.h"
#include "deploy/admin/backup/restore/restore_fit.h"
#include "deploy/admin/backup/transfer_client.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/cluster/growth.h"
#include "deploy/admin/verbs/cluster/nodes.h"
#include "deploy/admin/verbs/parallel.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define LOADS_MAX 1024 /* A thread that waits for a node's job costs little. */
#define MIB_SHIFT 20
#define MEMBERS_MS 900000 /* to wait for --nodes */
#define MEMBERS_POLL_MS 1000
#define END_MS 15000 /* for all nodes to hear of the end */
#define END_POLL_MS 50
#define END_CALL_MS 1000

static struct restore_sizes sizes_of(const struct running *r, const uint64_t *bytes)
{
    return (struct restore_sizes){.bytes = bytes, .shards = r->set->shards, .force = r->asked->force};
}

static enum err on_admit(void *ctx, const uint64_t *bytes, struct buf *why)
{
    struct running *r = ctx;
    const struct restore_sizes sizes = sizes_of(r, bytes);
    return restore_fit_check(&r->connection, &sizes, why);
}

static enum err on_prepare(void *ctx, const uint64_t *bytes, struct buf *why)
{
    struct running *r = ctx;
    const struct restore_sizes sizes = sizes_of(r, bytes);
    uint64_t all = 0;
    uint32_t shards;
    TRY(r->connection.connection.shards(&r->connection.connection, &shards));
    enum err e = OK;
    if (shards < sizes.shards) {
        e = verb_shards_grow(r->verb, sizes.shards);
    }
    if (e != OK) {
        return EXPLAIN(why, e, "the cluster has %u shards, and cannot be extended to the backup's %u shards: %s",
                       shards, sizes.shards, err_text(e));
    }
    if (bytes == NULL) {
        return OK;
    }
    for (uint32_t i = 0; i <= sizes.shards; i++) {
        all += bytes[i];
    }
    r->bytes = 0;
    r->progress = verb_progress_begin(r->verb, "MiB restored", (size_t)(all >> MIB_SHIFT));
    return restore_fit_place(&r->connection, &sizes, why);
}

static void on_progress(void *ctx, uint64_t bytes)
{
    struct running *r = ctx;
    uint64_t before = __atomic_fetch_add(&r->bytes, bytes, __ATOMIC_RELAXED);
    verb_progress_add(&r->progress, (size_t)(((before + bytes) >> MIB_SHIFT) - (before >> MIB_SHIFT)));
}

static void on_waits(void *ctx, struct shard_id shard, struct node_id node)
{
    const struct running *r = ctx;
    verb_warn(r->verb, "shard %u is waiting for node %llu to catch up", shard.v, (unsigned long long)node.v);
}

/* A node opens its socket when it has a cluster. */
static bool socket_is_missing(const struct running *r)
{
    char path[BACKUP_PATH_BYTES_MAX];
    snprintf(path, sizeof(path), "%s/ctl.sock", r->asked->data_dir);
    return !r->verb->caller->config_is_remote && access(path, F_OK) != 0 && errno == ENOENT;
}

/* Nodes that start by themselves may have no cluster yet, or not have joined it. */
static enum err members_await(struct running *r, struct buf *why)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + MEMBERS_MS;
    size_t members = 0;
    if (r->asked->nodes > 0 && socket_is_missing(r)) {
        verb_warn(r->verb, "waiting for the node in %s to start and become part of a cluster", r->asked->data_dir);
    }
    while (members < r->asked->nodes) {
        const Pb__ReadMapResult *map;
        if (clock_mono_ms(clock_system()) > until_ms) {
            return EXPLAIN(why, ERR_TIMEOUT, "timed out while waiting for nodes: the cluster has %zu of %u nodes",
                           members, r->asked->nodes);
        }
        arena_reset(&r->verb->arena);
        if (!socket_is_missing(r) && verb_map(r->verb, &map) == OK) {
            members = size_max(verb_members(map), 1); /* a node that nobody can join has no row */
        }
        if (members < r->asked->nodes) {
            backend_pause(MEMBERS_POLL_MS);
        }
    }
    return OK;
}

/* node 0: the one that the command calls. A node that does not answer is not waited for. */
static bool node_is_restoring(struct running *r, uint64_t node)
{
    struct verb *v = &r->connection.verb;
    const Pb__ReadMapResult *map;
    Pb__MapSince nothing = PB__MAP_SINCE__INIT;
    Pb__ReadMap head = PB__READ_MAP__INIT;
    head.since = &nothing;
    const Pb__ReadMapResult *result = NULL;
    const struct backend_node_request req = {.node = node, .call = rpc_map(&head, &result), .timeout_ms = END_CALL_MS};
    SCOPED_REPLY(reply);
    arena_reset(&v->arena);
    if (node == 0) {
        return verb_map(v, &map) == OK && verb_is_restoring(map);
    }
    return backend_node_call(v->backend, &req, &v->arena, &reply) == OK && verb_is_restoring(result);
}

void running_end_await(struct running *r)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + END_MS;
    uint64_t nodes[NODES_MAX + 1] = {0};
    const size_t n = 1 + backend_node_ids(r->connection.verb.backend, nodes + 1);
    for (size_t i = 0; i < n && clock_mono_ms(clock_system()) < until_ms;) {
        if (node_is_restoring(r, nodes[i])) {
            backend_pause(END_POLL_MS);
        } else {
            i++;
        }
    }
}

enum err running_cluster_id(struct running *r, struct u128 *out)
{
    const Pb__ReadMapResult *map;
    TRY(backup_client_map(&r->connection, &map));
    if (map->cluster_id.len != sizeof(out->b)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    memcpy(out->b, map->cluster_id.data, sizeof(out->b));
    return OK;
}

static enum err on_uids_choose(void *ctx, uint32_t *out_uids)
{
    struct running *r = ctx;
    struct u128 cluster;
    const enum err level = verb_require(&r->connection.verb, FEATURE_OWNERSHIP);
    if (level == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(level);
    TRY(running_cluster_id(r, &cluster));
    *out_uids = restore_uids_choose(r->asked, r->set, &cluster, LEVEL_OWNERSHIP);
    return OK;
}

struct backup_load_config running_config(struct running *r, const struct backup_set *set)
{
    r->set = set;
    return (struct backup_load_config){.set = r->set,
                                       .dir = r->asked->from,
                                       .until_ms = r->asked->until_ms,
                                       .dedupe_ms = r->asked->dedupe_ms,
                                       .afresh = r->asked->afresh,
                                       .ctx = r,
                                       .admit = on_admit,
                                       .prepare = on_prepare,
                                       .progress = on_progress,
                                       .waits = on_waits,
                                       .uids_choose = on_uids_choose};
}

enum err running_open(struct running *r, enum feature needs, const char *audited, struct buf *why)
{
    r->progress = verb_progress_begin(r->verb, "MiB restored", 0);
    TRY(members_await(r, why));
    TRY(verb_require(r->verb, needs));
    TRY(verb_audit_access(r->verb, "cluster", arena_printf(&r->verb->arena, "%s from=%s", audited, r->asked->from)));
    TRY(transfer_client_open(&r->connection, r->verb, 0));
    r->connection.own.threads_max = LOADS_MAX;
    return OK;
}

void running_close(struct running *r)
{
    verb_progress_end(&r->progress);
    backup_client_close(&r->connection);
}

static enum err running_restore(struct running *r, struct backup_loaded *out, struct buf *why)
{
    const struct backup_load_config cfg = running_config(r, r->set);
    TRY(running_open(r, FEATURE_RESTORE, "restore=all", why));
    TRY(backup_load(&r->connection.connection, &cfg, out, why));
    running_end_await(r);
    return OK;
}

/* The nodes' keys count, since ctl may run on another host. */
static void archive_say(struct verb *v, const struct backup_set *set, struct restore_asked a)
{
    bool has_packs;
    a.has_archive = archive_use_keep(v, &a.keep_ms) == OK;
    restore_say_archive(v, set, &a, archive_use_has_packs(v, &has_packs) == OK && has_packs);
}

enum err restore_running(struct verb *v, const struct backup_set *set, const struct restore_asked *a)
{
    struct running r = {.verb = v, .set = set, .asked = a};
    struct backup_loaded loaded = {.before = false};
    const uint64_t began_us = clock_perf_us();
    SCOPED_BUF(why, 8192);
    enum err e = running_restore(&r, &loaded, &why);
    running_close(&r);
    TRY(verb_fail_why(v, e, &why));
    if (loaded.before) {
        verb_say(v, "the restore before this one was complete");
        return OK;
    }
    char what[64];
    snprintf(what, sizeof(what), "the cluster is restored and serves, %u shards", loaded.shards);
    restore_say(v, what, &loaded.totals, began_us);
    archive_say(v, set, *a);
    return OK;
}
