#include "storage/node/cluster/rollback.h"

#include <pthread.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "replication/volume_health.h"
#include "storage/node/local/node_dir.h"

struct rollback {
    const struct node_common *node;
    bool has_failed;      /* the last write */
    pthread_mutex_t lock; /* the stamps; no other lock is taken under it */
    struct stamps stamps;
};

static enum err stamps_read(const char *data_dir, struct stamps *out)
{
    SCOPED_BUF(bytes, STAMPS_FILE_BYTES_MAX);
    TRY(node_dir_stamps_get(data_dir, &bytes));
    return stamps_file_decode(buf_slice(&bytes), out);
}

enum err rollback_new(const struct node_common *n, struct rollback **out)
{
    struct rollback *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    const enum err e = stamps_read(n->data_dir, &r->stamps);
    if (e == ERR_NOMEM) {
        mem_free(r);
        return e;
    }
    if (e != OK && e != ERR_NOTFOUND) {
        log_warn("node.stamps",
                 "the file node.stamps, which is used to detect an outdated data directory, cannot be used and will be "
                 "recreated",
                 LOG_ERR(e));
    }
    r->node = n;
    pthread_mutex_init(&r->lock, NULL);
    *out = r;
    return OK;
}

void rollback_free(struct rollback *r)
{
    if (r != NULL) {
        pthread_mutex_destroy(&r->lock);
        mem_free(r);
    }
}

void rollback_head_put(struct rollback *r, struct node_id to, uint8_t out[STAMPS_HEAD_BYTES])
{
    pthread_mutex_lock(&r->lock);
    stamps_head_put(&r->stamps, to, out);
    pthread_mutex_unlock(&r->lock);
}

void rollback_head_take(struct rollback *r, struct node_id from, const uint8_t head[STAMPS_HEAD_BYTES])
{
    pthread_mutex_lock(&r->lock);
    const bool was_known = stamps_is_rolled_back(&r->stamps);
    stamps_head_take(&r->stamps, from, head);
    const bool is_news = !was_known && stamps_is_rolled_back(&r->stamps);
    if (is_news) {
        volume_abstain(r->node->volume);
    }
    pthread_mutex_unlock(&r->lock);
    if (is_news) {
        log_error("node.rolled_back",
                  "the data directory is an older copy, such as a restored snapshot: this node does not vote until it "
                  "has caught up with the other nodes",
                  LOG_U64("seen_by", from.v));
    }
}

static enum err stamps_write(struct rollback *r, bool *out_healed)
{
    struct stamps *s = &r->stamps;
    SCOPED_BUF(bytes, STAMPS_FILE_BYTES_MAX);
    pthread_mutex_lock(&r->lock);
    const bool has_peers = s->n > 0;
    const bool has_healed = stamps_is_rolled_back(s) && !volume_abstains(r->node->volume);
    const uint64_t own = stamps_next(s, has_healed, clock_wall_ms(r->node->clock));
    const enum err e = stamps_file_encode(s, own, &bytes);
    pthread_mutex_unlock(&r->lock);
    if (e != OK || !has_peers) {
        return e;
    }
    TRY(node_dir_stamps_put(r->node->data_dir, buf_slice(&bytes)));
    pthread_mutex_lock(&r->lock);
    stamps_saved(s, own, has_healed);
    pthread_mutex_unlock(&r->lock);
    *out_healed = has_healed;
    return OK;
}

void rollback_save(struct rollback *r)
{
    bool has_healed = false;
    const enum err e = stamps_write(r, &has_healed);
    if (e != OK && !r->has_failed) {
        log_warn("node.stamps",
                 "the file node.stamps, which is used to detect an outdated data directory, could not be written; the "
                 "write will be retried",
                 LOG_ERR(e));
    }
    r->has_failed = e != OK;
    if (has_healed) {
        log_info("node.caught_up", "this node was started on an older copy of its data directory; all its replicas "
                                   "have now caught up, and vote again");
    }
}
