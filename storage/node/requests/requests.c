#include "storage/node/requests/requests.h"

#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/pb_check.h"
#include "storage/method/directory_replica.h"
#include "storage/method/method.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/requests/node_calls.h"

#define WATCH_ARENA_BYTES (4 * 1024 * 1024)

METRIC_COUNTER_L(metric_reads, "pillarbox_rpc_requests_total", "Number of RPC requests received, by kind.",
                 "kind=\"read\"");
METRIC_COUNTER_L(metric_writes, "pillarbox_rpc_requests_total", "Number of RPC requests received, by kind.",
                 "kind=\"write\"");

/* Passes on a request that is a read or a write of a shard. */
static void shard_request_run(void *requests, struct rpc_request *r)
{
    const struct requests *all = requests;
    const bool is_write = method_info(r->head.method)->write;
    if (!is_write && (storage_method_local(r->head.method) || directory_replica_asked(&r->head))) {
        readers_submit(all->readers, r);
    } else if (propose_is_checked_again(all->proposer, r)) {
        linear_submit_unconfirmed(all->linear, r);
    } else if (!is_write || propose_needs_check(all->proposer, r)) { /* what is looked at must be the latest */
        linear_submit(all->linear, r);
    } else {
        propose_request(all->proposer, r);
    }
}

enum err requests_open(struct requests *r, const struct requests_config *cfg)
{
    r->node = cfg->cluster->node;
    r->table = cfg->cluster->table;
    r->relays = cfg->relays;
    callers_init(&r->callers, r->node, cfg->frontend_here, cfg->mx.hosts);
    r->balancer = cfg->balancer;
    r->transfers = cfg->transfers;
    r->cluster = cfg->cluster;
    r->counts = mem_sparse(SHARDS_MAX + 1, sizeof(*r->counts));
    TRY_ALLOC(r->counts);
    TRY(audit_new(cfg->cluster, &r->audit));
    TRY(proposer_new(cfg->cluster, cfg->writer, &r->callers, &cfg->on, &r->proposer));
    const struct facts own = {
        .node = r->node, .cluster = cfg->cluster, .writer = cfg->writer, .indexer = cfg->indexer, .scrub = cfg->scrub};
    TRY(readers_open(&own, r->proposer, cfg->readers, &r->readers));
    TRY(linear_new(cfg->cluster, r->readers, &r->linear));
    TRY(pacer_open(&(struct pacer_config){cfg->busy, r->node->clock, r, shard_request_run}, &r->pacer));
    return mx_mail_open(cfg->cluster, &cfg->mx, r->proposer, r->linear, &r->mx_mail);
}

/* The shard may have been added since this node has last heard of the tables, and callers take ERR_NOTFOUND for "no
 * such account". */
static enum err unknown_shard(const struct requests *all, struct shard_id shard)
{
    if (shard.v > SHARDS_MAX || node_table_is_alone(all->table)) {
        return ERR_NOTFOUND;
    }
    return ERR_NOT_LEADER;
}

/* Registers the request's accounts for the subscriber whose token it carries. This happens before the request takes its
 * snapshot, so each change is either in the reply or in a later hint. */
static enum err watched_accounts_register(const struct rpc_request *r)
{
    if (r->head.hint == 0 || r->head.shard.v == 0) {
        return OK;
    }
    if (r->head.method != METHOD_WATCH) {
        rpc_server_watch(r->server, r->head.hint, &r->head.account.v, r->head.account.v != 0);
        return OK;
    }
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, WATCH_ARENA_BYTES);
    TRY(pb_unpack(&pb__read_watch__descriptor, r->meta, &arena, &message));
    const Pb__ReadWatch *watch = (const Pb__ReadWatch *)message;
    rpc_server_watch(r->server, r->head.hint, watch->accounts, watch->n_accounts);
    return OK;
}

static enum err requests_request_admit(struct requests *all, struct rpc_request *r, bool *out_mx_mail)
{
    const struct method_info *info = method_info(r->head.method);
    if (info == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (r->head.shard.v >= node_n_shards(all->node)) {
        return unknown_shard(all, r->head.shard);
    }
    metric_inc(info->write ? &metric_writes : &metric_reads);
    TRY(pb_check(info->request, r->meta)); /* before anything unpacks it */
    TRY(callers_allow(&all->callers, r, out_mx_mail));
    TRY(mx_mail_count_dsn(all->mx_mail, r));
    TRY(watched_accounts_register(r));
    if (info->write || r->head.account.v != 0) {
        __atomic_add_fetch(&all->counts[r->head.shard.v], 1, __ATOMIC_RELAXED);
    }
    return audit_take(all->audit, r);
}

static void transfer_take(const struct requests *all, struct rpc_request *r)
{
    if (node_calls_pass_on(all->cluster, r)) {
        return;
    }
    if (all->transfers.take == NULL) {
        rpc_request_reply(r, ERR_UNSUPPORTED, 0, slice_str(""), slice_str(""));
        return;
    }
    all->transfers.take(all->transfers.ctx, r);
}

void requests_take(void *requests, struct rpc_request *r)
{
    struct requests *all = requests;
    bool mx_mail = false;
    const bool administers = callers_frontend_administers(r); /* before callers_allow clears the flag `forward` */
    enum err e = requests_request_admit(all, r, &mx_mail);
    if (e == ERR_PERM && administers) {
        rpc_request_reply(r, e, 0, slice_str(""), slice_str(CALLERS_OPERATOR_REMEDY));
    } else if (e != OK) {
        rpc_request_reply(r, e, 0, slice_str(""), slice_str(""));
    } else if (mx_mail) {
        mx_mail_take(all->mx_mail, r);
    } else if (r->head.method == METHOD_QUEUE_TAKE || r->head.method == METHOD_QUEUE_RELAYS) {
        all->relays.take(all->relays.ctx, r);
    } else if (r->head.method == METHOD_LOAD_REPORT || r->head.method == METHOD_BALANCE) {
        all->balancer.take(all->balancer.ctx, r);
    } else if (r->head.method == METHOD_BACKUP_TRANSFER) {
        transfer_take(all, r);
    } else {
        pacer_submit(all->pacer, r);
    }
}

void requests_stop(struct requests *r)
{
    pacer_stop(r->pacer);
    mx_mail_close(r->mx_mail);
    linear_stop(r->linear);
    readers_close(r->readers);
}

void requests_close(struct requests *r)
{
    linear_free(r->linear);
    proposer_free(r->proposer);
    audit_free(r->audit);
    pacer_free(r->pacer);
    mem_sparse_free(r->counts);
}
