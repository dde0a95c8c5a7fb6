#include "storage/backup/take/backup_replicas.h"

#define FOLLOWERS_MAX 16 /* No Raft group has more members. */
#define FOLLOWER_PAUSES 12

struct followers {
    uint64_t nodes[FOLLOWERS_MAX];
    size_t n;
    bool may_answer_later; /* One of them could not be reached, or was behind. */
};

enum err backup_leader_log_read(const struct backup_pull *p, const Pb__ReadBackupLog *request,
                                Pb__ReadBackupLogResult *out, struct buf *attach)
{
    const Pb__ReadBackupLogResult *reply = NULL;
    TRY(p->connection->call(p->connection, p->shard, rpc_backup_log(request, &reply), attach));
    *out = *reply;
    return OK;
}

/* Asks the leader for the shard's followers, and omits those that it reports as down. */
static enum err followers_find(const struct backup_pull *p, struct followers *out)
{
    Pb__ReadShard request = PB__READ_SHARD__INIT;
    const Pb__ReadShardResult *group = NULL;
    request.shard = p->shard.v;
    TRY(p->connection->call(p->connection, p->shard, rpc_shard(&request, &group), NULL));
    *out = (struct followers){.n = 0};
    for (size_t i = 0; i < group->n_servers && out->n < FOLLOWERS_MAX; i++) {
        const Pb__ShardServer *server = group->servers[i];
        if (server->node != group->leader && !server->down) {
            out->nodes[out->n++] = server->node;
        }
    }
    return OK;
}

/* ERR_NOTFOUND: the leader's log ends before this index, or the leader is too old to tell. */
static enum err leader_end_read(const struct backup_pull *p, uint64_t index, Pb__ReadBackupLogResult *out)
{
    Pb__ReadBackupLog request = PB__READ_BACKUP_LOG__INIT;
    request.end_only = true;
    const enum err e = backup_leader_log_read(p, &request, out, NULL);
    if (e == ERR_INVAL || (e == OK && out->last < index)) {
        return ERR_NOTFOUND;
    }
    return e;
}

/* Reads the entries from the first follower that has them, and sets next_index and next_offset of *io_answer. */
static enum err followers_ask(const struct backup_pull *p, struct followers *f, const Pb__ReadBackupLog *wanted,
                              Pb__ReadBackupLogResult *io_answer, struct buf *attach)
{
    Pb__ReadBackupFollowerLog request = PB__READ_BACKUP_FOLLOWER_LOG__INIT;
    request.index = wanted->index;
    request.offset = wanted->offset;
    request.term_before = wanted->term_before;
    for (size_t i = 0; i < f->n; i++) {
        const Pb__ReadBackupFollowerLogResult *reply = NULL;
        request.node = f->nodes[i];
        const enum err e =
            p->connection->call(p->connection, p->shard, rpc_backup_follower_log(&request, &reply), attach);
        if (e == OK && attach->len > 0) {
            io_answer->next_index = reply->next_index;
            io_answer->next_offset = reply->next_offset;
            return OK;
        }
        if (e == ERR_STALE) {
            return e;
        }
        if (e != ERR_NOTFOUND && e != ERR_CORRUPT && e != ERR_UNSUPPORTED) {
            f->may_answer_later = true;
        }
    }
    return ERR_NOTFOUND;
}

enum err backup_follower_log_read(const struct backup_pull *p, const Pb__ReadBackupLog *request,
                                  Pb__ReadBackupLogResult *out, struct buf *attach)
{
    for (int pauses = 0;; pauses++) {
        struct followers followers;
        TRY(followers_find(p, &followers));
        if (followers.n == 0) {
            return ERR_NOTFOUND;
        }
        TRY(leader_end_read(p, request->index, out));
        const enum err e = followers_ask(p, &followers, request, out, attach);
        if (e != ERR_NOTFOUND || !followers.may_answer_later || pauses == FOLLOWER_PAUSES) {
            return e;
        }
        p->connection->pause(p->connection);
    }
}
