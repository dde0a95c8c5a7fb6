#include "storage/node/requests/backup_pulls.h"

#include "proto/base/arena.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/schema/backup_read.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/forward.h"

#define META_BYTES_MAX 128

struct pull {
    struct volume_pull p; /* first */
    const struct cluster *cluster;
    struct rpc_request *request;
};

static const struct slice nothing = {NULL, 0};

static void reply_batch(struct pull *pull, const struct volume_batch *b)
{
    Pb__ReadBackupRowsResult answer = PB__READ_BACKUP_ROWS_RESULT__INIT;
    SCOPED_BUF(meta, META_BYTES_MAX);
    answer.sequence = b->sequence;
    answer.left_out = b->left_out;
    if (b->last) {
        answer.last = true;
        answer.index = b->index;
        answer.term = b->term;
        answer.wall_ms = b->wall_ms;
    }
    enum err e = pb_pack(&answer.base, &meta);
    rpc_request_reply(pull->request, e, 0, buf_slice(&meta), e == OK ? b->rows : nothing);
}

static void pulled(struct volume_pull *p, enum err status, const struct volume_batch *b)
{
    struct pull *pull = (struct pull *)(void *)p; /* p is the first member */
    if (status == OK) {
        reply_batch(pull, b);
    } else if (status == ERR_NOT_LEADER) {
        forward_or_refuse(pull->cluster, pull->request);
    } else {
        rpc_request_reply(pull->request, status, 0, nothing, nothing);
    }
    mem_free(pull);
}

static void request_free(Pb__ReadBackupRows **req)
{
    if (*req != NULL) {
        pb__read_backup_rows__free_unpacked(*req, NULL);
    }
}

static enum err pull_new(const struct cluster *c, struct rpc_request *r, struct pull **out)
{
    SCOPED(request_free) Pb__ReadBackupRows *req = pb__read_backup_rows__unpack(NULL, r->meta.n, r->meta.p);
    if (req == NULL || req->copy == 0) {
        return ERR_INVAL;
    }
    struct pull *pull = mem_zalloc(sizeof(*pull));
    TRY_ALLOC(pull);
    pull->cluster = c;
    pull->request = r;
    pull->p.shard = r->head.shard;
    pull->p.copy = req->copy;
    pull->p.arrived = req->arrived;
    pull->p.done = pulled;
    *out = pull;
    return OK;
}

static enum err pull_begin(const struct cluster *c, struct writer *w, struct rpc_request *r)
{
    struct pull *pull;
    TRY(pull_new(c, r, &pull));
    enum err e = writer_pull(w, &pull->p);
    if (e != OK) {
        mem_free(pull);
    }
    return e;
}

void backup_pulls_request(const struct cluster *c, struct writer *w, struct rpc_request *r)
{
    enum err e = pull_begin(c, w, r);
    if (e != OK) {
        rpc_request_reply(r, e, 0, nothing, nothing);
    }
}
