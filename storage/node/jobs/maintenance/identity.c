#include "storage/node/jobs/maintenance/identity.h"

#include <time.h>

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/cluster/level.h"
#include "replication/volume_health.h"
#include "replication/volume_owner.h"

#define FIRST_MS_MAX 2000
#define FIRST_STEP_MS 5

static enum err replicas_stored(const struct node_common *n, uint32_t *out)
{
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    return volume_replicas_stored(t, out);
}

bool identity_save_made(const struct node_common *n, struct node_identity *io_id)
{
    uint32_t stored = 0;
    if (io_id->made) {
        return true;
    }
    if (replicas_stored(n, &stored) != OK || stored < n->replicas_always) {
        return false;
    }
    SCOPED_BUF(why, 1024);
    enum err e = node_dir_made(n->data_dir, io_id, &why);
    if (e != OK) {
        log_warn(
            "node.made",
            "cannot record in the file node.id that this node's replicas have been created; the write will be retried",
            LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    }
    return true;
}

void identity_save_first(const struct node_common *n, struct node_identity *io_id)
{
    for (unsigned ms = 0; ms < FIRST_MS_MAX && !identity_save_made(n, io_id); ms += FIRST_STEP_MS) {
        struct timespec ts = {.tv_nsec = FIRST_STEP_MS * 1000000L};
        nanosleep(&ts, NULL);
    }
}

void identity_follow_level(const struct node_common *n, const struct node_identity *id)
{
    if (id->level >= LEVEL_CHECKSUMS) {
        volume_checksums_enable(n->volume);
    }
}

void identity_save_level(const struct node_common *n, uint8_t level, struct node_identity *io_id)
{
    if (level <= io_id->level || !io_id->made) {
        return;
    }
    SCOPED_BUF(why, 1024);
    enum err e = node_dir_level(n->data_dir, level, io_id, &why);
    if (e != OK) {
        log_warn("cluster.level",
                 "the cluster's level (feature version) could not be recorded in the file node.id; the write will be "
                 "retried",
                 LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    }
    identity_follow_level(n, io_id);
}
