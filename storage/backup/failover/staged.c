#include "storage/backup/failover/staged.h"

#include "proto/base/scope.h"
#include "proto/schema/read.pb-c.h"
#include "storage/backup/backup_codec.h"
#include "storage/backup/backup_parallel.h"

static enum err replicas_list(const struct backup_upload *u, struct backup_numbers *out)
{
    Pb__ReadShard request = PB__READ_SHARD__INIT;
    const Pb__ReadShardResult *group = NULL;
    request.shard = u->shard.v;
    TRY(u->connection->call(u->connection, u->shard, rpc_shard(&request, &group), NULL));
    for (size_t i = 0; i < group->n_servers; i++) {
        if (!group->servers[i]->down) {
            TRY(backup_numbers_add(out, group->servers[i]->node));
        }
    }
    return OK;
}

/* staged_load asks only the shard's replicas, and the node that led it when the pass began may be none of them. */
static enum err downloader_choose(const struct backup_upload *u, uint64_t *out)
{
    SCOPED(backup_numbers_fini) struct backup_numbers nodes = {.at = NULL};
    TRY(replicas_list(u, &nodes));
    if (nodes.n == 0) {
        return ERR_UNAVAILABLE;
    }
    backup_numbers_sort(&nodes);
    *out = u->node;
    if (!backup_numbers_has(&nodes, u->node)) {
        *out = nodes.at[0];
    }
    return OK;
}

enum err staged_download(const struct backup_upload *u, const struct backup_set *set, const struct backup_entry *base)
{
    const struct backup_connection *l = u->connection;
    SCOPED(transfer_fini) struct transfer t = {.like = NULL};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    Pb__TransferLoad load = PB__TRANSFER_LOAD__INIT;
    if (l->delegate == NULL) {
        return ERR_UNSUPPORTED;
    }
    load.n_files = 1;
    TRY(backup_files_encode(base, 1, &arena, &load.files));
    transfer_init(&t, PB__TRANSFER_JOB__KIND__STAGE, set, set->objects.url);
    t.job.shard = u->shard.v;
    t.job.load = &load;
    TRY(downloader_choose(u, &t.node));
    return l->delegate(l, &t, u->why);
}

enum err staged_load(struct backup_upload *u, uint64_t id)
{
    const struct backup_connection *l = u->connection;
    const struct backup_set like = {.objects.object_bytes = BACKUP_OBJECT_BYTES,
                                    .progress = {u->cfg->progress, u->cfg->ctx}};
    SCOPED(backup_numbers_fini) struct backup_numbers nodes = {.at = NULL};
    Pb__TransferLoad load;
    backup_upload_describe(u, &load);
    load.follows = true;
    load.staged = id;
    TRY(replicas_list(u, &nodes));
    for (size_t i = 0; i < nodes.n && l->delegate != NULL; i++) {
        SCOPED(transfer_fini) struct transfer t = {.like = NULL};
        SCOPED_BUF(ignored, BACKUP_WHY_BYTES_MAX);
        transfer_init(&t, PB__TRANSFER_JOB__KIND__LOAD, &like, "");
        t.job.shard = u->shard.v;
        t.job.load = &load;
        t.node = nodes.at[i];
        if (l->delegate(l, &t, &ignored) == OK) {
            backup_upload_count(u, &t.done);
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

void staged_drop(const struct backup_connection *l, uint32_t shards)
{
    const struct backup_set like = {.objects.object_bytes = BACKUP_OBJECT_BYTES};
    SCOPED(backup_numbers_fini) struct backup_numbers asked = {.at = NULL};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    uint64_t *leaders = arena_calloc(&arena, shards + 1, sizeof(*leaders));
    if (leaders == NULL || l->delegate == NULL) {
        return;
    }
    backup_leaders_get(l, shards, leaders);
    for (uint32_t shard = 0; shard <= shards; shard++) {
        SCOPED(transfer_fini) struct transfer t = {.like = NULL};
        SCOPED_BUF(ignored, BACKUP_WHY_BYTES_MAX);
        if (leaders[shard] == 0 || backup_numbers_has(&asked, leaders[shard]) ||
            backup_numbers_add(&asked, leaders[shard]) != OK) {
            continue;
        }
        backup_numbers_sort(&asked);
        transfer_init(&t, PB__TRANSFER_JOB__KIND__DROP, &like, "");
        t.job.shard = shard;
        t.node = leaders[shard];
        (void)!l->delegate(l, &t, &ignored); /* A download that stays only takes space. */
    }
}
