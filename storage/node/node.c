#include "storage/node/node.h"

#include <stdio.h>

#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/cluster/level.h"
#include "proto/rpc/server.h"
#include "storage/directory/pending.h"
#include "storage/mailbox/ahead.h"
#include "storage/method/activity.h"
#include "storage/method/process_table.h"
#include "storage/method/proxy_table.h"
#include "storage/node/archive/cold_reads.h"
#include "storage/node/archive/node_archive.h"
#include "storage/node/jobs/account_moves.h"
#include "storage/node/jobs/archive_job.h"
#include "storage/node/jobs/autoexpunge_job.h"
#include "storage/node/jobs/balancer/balancer.h"
#include "storage/node/jobs/housekeeper/housekeeper.h"
#include "storage/node/jobs/usage_job.h"
#include "storage/node/jobs/maintenance/maintenance.h"
#include "storage/node/jobs/own_location.h"
#include "storage/node/jobs/scheduler/scheduler_thread.h"
#include "storage/node/jobs/cross_copies.h"
#include "storage/node/jobs/growth/growth.h"
#include "storage/node/jobs/maintenance/identity.h"
#include "storage/node/jobs/idn_duplicates.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/own_damage.h"
#include "storage/node/cluster/peers.h"
#include "storage/node/indexer/indexer.h"
#include "storage/node/node_store.h"
#include "storage/node/readiness.h"
#include "storage/node/requests/requests.h"
#include "storage/node/scrub/scrub.h"
#include "storage/node/writer/writer.h"

#define READERS 2

struct node {
    const struct node_config *cfg; /* while it starts */
    struct buf *why;               /* the same: what keeps it from starting */
    struct node_common common;
    struct node_origin origin;
    uint32_t shard_count;          /* of `common` */
    struct node_identity identity; /* as it was at the start */
    struct cluster cluster;
    struct indexer *indexer;
    struct scrub *scrub;
    struct writer *writer;
    struct requests requests;
    struct rpc_server *rpc;
    struct own_location *location;
    struct maintenance *maintenance;
    struct balancer *balancer;
    struct housekeeper *housekeeper;
    struct usage_job *usage;
    struct autoexpunge_job *autoexpunge;
    struct account_moves *moves;
    struct cross_copies *cross_copies;
    struct archive_job *archive;
    struct growth *growth;
    struct scheduler_thread *scheduler;
    struct readiness *readiness;
    char data_dir[1024];
    char peer_address[256];
    char rpc_address[256];
    char events_address[256];
};

/* --- the store --- */

static enum err peers_make(struct node *n)
{
    return peers_new(&n->common, &n->cluster.peers);
}

static void peers_unmake(struct node *n)
{
    peers_free(n->cluster.peers);
}

static enum err processes_make(struct node *n)
{
    return process_table_new(&n->common.processes);
}

static void processes_unmake(struct node *n)
{
    process_table_free(n->common.processes);
}

static enum err proxies_make(struct node *n)
{
    return proxy_table_new(&n->common.proxies);
}

static void proxies_unmake(struct node *n)
{
    proxy_table_free(n->common.proxies);
}

static enum err activity_make(struct node *n)
{
    return activity_new(&n->common.activity);
}

static void activity_unmake(struct node *n)
{
    activity_free(n->common.activity);
}

static enum err store_open(struct node *n)
{
    TRY(node_dir_open(n->data_dir, n->cfg->shards, &n->identity, n->why));
    n->common.cluster = n->identity.cluster;
    n->common.self = n->identity.node;
    n->shard_count = n->identity.shards + 1;
    n->common.replicas_always = n->identity.level >= LEVEL_GROWTH ? 1 : n->shard_count;
    n->origin = (struct node_origin){.is_copy = n->cfg->is_copy, .was_copied = node_dir_was_copied(n->data_dir)};
    if (n->origin.was_copied && n->identity.level >= LEVEL_OWNERSHIP) {
        n->origin.uids_to_skip = ahead_uids_for_age(node_dir_age_ms(n->data_dir, clock_wall_ms(n->common.clock)));
    }
    n->common.start_stamp_ms = node_dir_start(n->data_dir, clock_wall_ms(n->common.clock));
    return node_store_open(&n->common, n->cfg, n->identity.level, &n->common.kv, n->why);
}

static void store_close(struct node *n)
{
    if (n->common.kv != NULL) {
        kv_close(n->common.kv);
    }
}

static enum err replicas_open(struct node *n)
{
    TRY(node_store_volume(&n->common, n->cfg, &n->cluster, &n->common.volume));
    identity_follow_level(&n->common, &n->identity);
    if (!n->identity.made) {
        return OK;
    }
    return node_store_whole(&n->common, n->why);
}

static void replicas_close(struct node *n)
{
    if (n->common.volume != NULL) {
        volume_close(n->common.volume);
    }
}

/* --- the full-text index --- */

static enum err indexer_make(struct node *n)
{
    const struct index_host host = index_host_of(&n->common, n->cfg);
    return indexer_new(&host, &n->indexer);
}

static void indexer_unmake(struct node *n)
{
    indexer_free(n->indexer);
}

static enum err indexer_begin(struct node *n)
{
    return indexer_start(n->indexer);
}

static void indexer_end(struct node *n)
{
    indexer_stop(n->indexer);
}

/* --- the scrub --- */

static enum err scrub_make(struct node *n)
{
    return scrub_new(&n->common, n->cfg, &n->scrub);
}

static void scrub_unmake(struct node *n)
{
    scrub_free(n->scrub);
}

static enum err scrub_begin(struct node *n)
{
    return scrub_start(n->scrub);
}

static void scrub_end(struct node *n)
{
    scrub_stop(n->scrub);
}

/* --- the volume's thread --- */

/* What reads waited for may be applied now. */
static uint64_t turn_ended(void *ctx, uint64_t now_ms)
{
    const struct node *n = ctx;
    scheduler_thread_turned(n->scheduler);
    return linear_tick(n->requests.linear, now_ms);
}

/* There are new ones, or the shard's leader before may have left some. */
static void find_handoffs(void *ctx, struct shard_id shard)
{
    const struct node *n = ctx;
    maintenance_scan_handoffs(n->maintenance, shard);
}

static void queue_changed(void *ctx, struct shard_id shard, const struct queue_event *events, size_t count)
{
    const struct node *n = ctx;
    scheduler_thread_events(n->scheduler, shard, events, count);
}

static void account_touched(void *ctx, struct shard_id shard, struct account_id account, uint64_t deleted_email)
{
    const struct node *n = ctx;
    indexer_account_changed(n->indexer, shard, account, deleted_email);
}

static enum err writer_make(struct node *n)
{
    const struct writer_events on = {.ctx = n,
                                     .turned = turn_ended,
                                     .leads = find_handoffs,
                                     .queue_changed = queue_changed,
                                     .touched = account_touched};
    return writer_new(&n->common, &n->cluster, n->cfg->dedupe_ms, &on, &n->writer);
}

static void writer_unmake(struct node *n)
{
    writer_free(n->writer);
}

static enum err writer_run(struct node *n)
{
    return writer_start(n->writer, n->rpc);
}

static void leadership_end(struct node *n)
{
    writer_hand_over(n->writer);
}

static void writer_end(struct node *n)
{
    writer_stop(n->writer);
}

/* --- the other nodes --- */

static enum err level_check(const struct node *n)
{
    uint32_t level = node_table_cluster(n->cluster.table).level;
    if (level <= LEVEL_NOW) {
        return OK;
    }
    enum err e = buf_printf(n->why,
                            "%s: the cluster is at level %u (feature version), but this program supports only level "
                            "%d; run a newer version",
                            n->data_dir, level, LEVEL_NOW);
    (void)e; /* a courtesy */
    return ERR_UNSUPPORTED;
}

static enum err table_make(struct node *n)
{
    TRY(node_table_new(&n->common, n->identity.level, &n->cluster.table));
    idn_duplicates_log(&n->common);
    return level_check(n);
}

static void table_unmake(struct node *n)
{
    node_table_free(n->cluster.table);
}

static enum err members_open(struct node *n)
{
    return cluster_open(&n->cluster, n->cfg);
}

static void members_close(struct node *n)
{
    cluster_close(&n->cluster);
}

static enum err members_run(struct node *n)
{
    return cluster_start(&n->cluster);
}

static void members_end(struct node *n)
{
    cluster_stop(&n->cluster);
}

static void message_arrived(void *ctx, struct repl_received *r)
{
    const struct node *n = ctx;
    writer_receive(n->writer, r);
}

static void read_frame_arrived(void *ctx, struct node_id from, struct slice frame)
{
    const struct node *n = ctx;
    linear_frame(n->requests.linear, from, frame);
}

static enum err links_open(struct node *n)
{
    const struct peers_receiver to = {.ctx = n, .message = message_arrived, .read_frame = read_frame_arrived};
    return peers_open(n->cluster.peers, n->cfg, n->cluster.table, &to, n->why);
}

static void links_stop(struct node *n)
{
    peers_stop(n->cluster.peers);
}

/* --- requests --- */

static void reply_after_handoffs(void *ctx, struct rpc_request *r, struct slice result)
{
    const struct node *n = ctx;
    maintenance_reply_after_handoffs(n->maintenance, r, result);
}

static void relay_called(void *ctx, struct rpc_request *r)
{
    const struct node *n = ctx;
    scheduler_thread_take(n->scheduler, r);
}

static void balancer_called(void *ctx, struct rpc_request *r)
{
    const struct node *n = ctx;
    balancer_take(n->balancer, r);
}

static void cross_copy_started(void *ctx)
{
    const struct node *n = ctx;
    cross_copies_wake(n->cross_copies);
}

static enum err requests_make(struct node *n)
{
    const struct requests_config rc = {.cluster = &n->cluster,
                                       .writer = n->writer,
                                       .indexer = n->indexer,
                                       .scrub = n->scrub,
                                       .on = {.ctx = n,
                                              .handoffs_made = find_handoffs,
                                              .reply_after_handoffs = reply_after_handoffs,
                                              .cross_copy_started = cross_copy_started},
                                       .relays = {.ctx = n, .take = relay_called},
                                       .balancer = {.ctx = n, .take = balancer_called},
                                       .transfers = {n->cfg->transfers.ctx, n->cfg->transfers.take},
                                       .readers = n->cfg->readers == 0 ? READERS : n->cfg->readers,
                                       .busy = n->cfg->busy,
                                       .frontend_here = n->cfg->frontend_here,
                                       .mx = n->cfg->mx};
    return requests_open(&n->requests, &rc);
}

static void requests_unmake(struct node *n)
{
    requests_close(&n->requests);
}

static enum err server_open(struct node *n)
{
    char ctl[sizeof(n->data_dir) + 16];
    char api[sizeof(n->data_dir) + 16];
    snprintf(ctl, sizeof(ctl), "%s/ctl.sock", n->data_dir);
    snprintf(api, sizeof(api), "%s/api.sock", n->data_dir);
    const struct rpc_socket_file files[] = {
        {ctl, RPC_CALLER_LOCAL}, {api, RPC_CALLER_API}, {n->cfg->api_socket, RPC_CALLER_API}};
    const struct rpc_socket_folder folders[] = {{n->cfg->mx_sockets, RPC_CALLER_MX},
                                                {n->cfg->relay_sockets, RPC_CALLER_RELAY}};
    struct rpc_server_config rc = {.urls = n->cfg->rpc_urls,
                                   .n_urls = n->cfg->n_rpc_urls,
                                   .pub_urls = n->cfg->pub_urls,
                                   .n_pub_urls = n->cfg->n_pub_urls,
                                   .user = &n->requests,
                                   .on_request = requests_take,
                                   .tls = n->cfg->rpc_tls,
                                   .folders = folders,
                                   .n_folders = sizeof(folders) / sizeof(folders[0]),
                                   .files = files,
                                   .n_files = sizeof(files) / sizeof(files[0]),
                                   .filters_hints = true};
    return rpc_server_open(&rc, &n->rpc, n->why);
}

static void server_close(struct node *n)
{
    rpc_server_close(n->rpc);
}

/* No request comes any more, and the readers have handed on or answered those that came. */
static void requests_end(struct node *n)
{
    if (n->rpc != NULL) {
        rpc_server_stop(n->rpc);
    }
    cold_reads_stop(n->common.cold_reads);
    requests_stop(&n->requests);
}

/* --- what the node does by itself --- */

static struct worker worker_of(const struct node *n)
{
    return (struct worker){
        .node = &n->common, .cluster = &n->cluster, .proposer = n->requests.proposer, .writer = n->writer};
}

static enum err location_make(struct node *n)
{
    return own_location_new(n->cfg, &n->location);
}

static void location_unmake(struct node *n)
{
    own_location_free(n->location);
}

static enum err maintenance_make(struct node *n)
{
    const struct maintenance_config cc = {.worker = worker_of(n),
                                          .identity = n->identity,
                                          .replace_after_ms = n->cfg->replace_after_ms,
                                          .first_replicas = n->cfg->first_replicas,
                                          .peer_address = n->peer_address,
                                          .rpc_address = n->rpc_address,
                                          .events_address = n->events_address,
                                          .location = n->location};
    return maintenance_new(&cc, &n->maintenance);
}

static void maintenance_unmake(struct node *n)
{
    maintenance_free(n->maintenance);
}

static enum err maintenance_run(struct node *n)
{
    return maintenance_start(n->maintenance);
}

static void maintenance_end(struct node *n)
{
    maintenance_stop(n->maintenance);
}

static enum err balancer_make(struct node *n)
{
    const struct worker w = worker_of(n);
    return balancer_new(&w, n->writer, n->requests.counts, n->location, &n->balancer);
}

static void balancer_unmake(struct node *n)
{
    balancer_free(n->balancer);
}

static enum err balancer_begin(struct node *n)
{
    return balancer_start(n->balancer);
}

static void balancer_end(struct node *n)
{
    balancer_stop(n->balancer);
}

static enum err housekeeper_begin(struct node *n)
{
    const struct worker w = worker_of(n);
    return housekeeper_open(&w, &n->housekeeper);
}

static void housekeeper_end(struct node *n)
{
    housekeeper_close(n->housekeeper);
}

static enum err usage_begin(struct node *n)
{
    const struct worker w = worker_of(n);
    return usage_job_open(&w, n->cfg->usage_interval_ms, &n->usage);
}

static void usage_end(struct node *n)
{
    usage_job_close(n->usage);
}

static enum err autoexpunge_begin(struct node *n)
{
    const struct worker w = worker_of(n);
    return autoexpunge_job_open(&w, n->cfg->autoexpunge, &n->autoexpunge);
}

static void autoexpunge_end(struct node *n)
{
    autoexpunge_job_close(n->autoexpunge);
}

static enum err cross_copies_make(struct node *n)
{
    const struct worker w = worker_of(n);
    return cross_copies_new(&w, &n->cross_copies);
}

static void cross_copies_unmake(struct node *n)
{
    cross_copies_free(n->cross_copies);
}

static enum err cross_copies_begin(struct node *n)
{
    return cross_copies_start(n->cross_copies);
}

static void cross_copies_end(struct node *n)
{
    cross_copies_stop(n->cross_copies);
}

static enum err archive_make(struct node *n)
{
    const struct node_archive *a = n->cfg->archive;
    if (a != NULL) {
        TRY(cold_reads_open(&a->clients_buckets, a->cache_bytes, n->common.clock, &n->common.cold_reads));
    }
    return archive_job_new(a, &n->archive, &n->common.archive_orders);
}

static void archive_unmake(struct node *n)
{
    archive_job_free(n->archive);
    cold_reads_close(n->common.cold_reads);
}

static enum err archive_begin(struct node *n)
{
    const struct worker w = worker_of(n);
    return archive_job_start(n->archive, &w);
}

static void archive_end(struct node *n)
{
    archive_job_stop(n->archive);
}

static enum err moves_run(struct node *n)
{
    const struct worker w = worker_of(n);
    return account_moves_start(&w, &n->moves);
}

static void moves_end(struct node *n)
{
    account_moves_stop(n->moves);
}

static enum err growth_begin(struct node *n)
{
    const struct worker w = worker_of(n);
    return growth_open(&w, n->balancer, &n->growth);
}

static void growth_end(struct node *n)
{
    growth_close(n->growth);
}

static enum err scheduler_thread_make(struct node *n)
{
    const struct worker w = worker_of(n);
    return scheduler_thread_new(&w, n->cfg->pods, &n->scheduler);
}

static void scheduler_thread_unmake(struct node *n)
{
    scheduler_thread_free(n->scheduler);
}

static enum err scheduler_thread_begin(struct node *n)
{
    return scheduler_thread_start(n->scheduler);
}

static void scheduler_thread_end(struct node *n)
{
    scheduler_thread_stop(n->scheduler);
}

static enum err readiness_begin(struct node *n)
{
    const struct facts own = {.node = &n->common, .cluster = &n->cluster, .writer = n->writer, .indexer = n->indexer};
    return readiness_open(&own, &n->readiness);
}

static void readiness_end(struct node *n)
{
    readiness_close(n->readiness);
}

/* --- start and stop --- */

/* Started from the first to the last, stopped from the last to the first. Where a component must end earlier or later
 * than that, its end has a row of its own. */
static const struct component {
    enum err (*start)(struct node *n);
    void (*stop)(struct node *n); /* also when it was not started */
} components[] = {
    {peers_make, peers_unmake}, /* the volume lets go of received frames when it is closed */
    {location_make, location_unmake},
    {processes_make, processes_unmake},
    {proxies_make, proxies_unmake},
    {activity_make, activity_unmake},
    {store_open, store_close},
    {replicas_open, replicas_close},
    {indexer_make, indexer_unmake},
    {scrub_make, scrub_unmake},
    {writer_make, writer_unmake},
    {table_make, table_unmake},
    {archive_make, archive_unmake},
    {NULL, server_close}, /* requests that were passed on are answered when the calls to other nodes end */
    {members_open, members_close},
    {requests_make, requests_unmake},
    {maintenance_make, maintenance_unmake},
    {cross_copies_make, cross_copies_unmake},
    {balancer_make, balancer_unmake},
    {scheduler_thread_make, scheduler_thread_unmake},
    {links_open, links_stop},
    {server_open, NULL}, /* from here on requests come: all that they reach has been made */
    {writer_run, writer_end},
    {members_run, members_end},
    {maintenance_run, maintenance_end},
    {balancer_begin, balancer_end},
    {housekeeper_begin, housekeeper_end},
    {usage_begin, usage_end},
    {autoexpunge_begin, autoexpunge_end},
    {moves_run, moves_end},
    {cross_copies_begin, cross_copies_end},
    {archive_begin, archive_end},
    {growth_begin, growth_end},
    {scheduler_thread_begin, scheduler_thread_end},
    {indexer_begin, indexer_end},
    {scrub_begin, scrub_end},
    {readiness_begin, readiness_end},
    {NULL, requests_end},   /* early: what the readers propose is answered by the volume's thread */
    {NULL, leadership_end}, /* first: meanwhile callers are told who leads now */
};
#define N_COMPONENTS (sizeof(components) / sizeof(components[0]))

static enum err components_start(struct node *n)
{
    for (size_t i = 0; i < N_COMPONENTS; i++) {
        if (components[i].start != NULL) {
            TRY(components[i].start(n));
        }
    }
    return OK;
}

static void components_stop(struct node *n)
{
    for (size_t i = N_COMPONENTS; i > 0; i--) {
        if (components[i - 1].stop != NULL) {
            components[i - 1].stop(n);
        }
    }
}

static bool copy_text(char *out, size_t n, const char *from)
{
    return snprintf(out, n, "%s", from == NULL ? "" : from) < (int)n;
}

static enum err names_take(struct node *n, const struct node_config *cfg)
{
    bool fits = copy_text(n->data_dir, sizeof(n->data_dir), cfg->data_dir) &&
                copy_text(n->peer_address, sizeof(n->peer_address), cfg->peer_address) &&
                copy_text(n->rpc_address, sizeof(n->rpc_address), cfg->rpc_address) &&
                copy_text(n->events_address, sizeof(n->events_address), cfg->events_address);
    return fits ? OK : ERR_LIMIT;
}

/* The highest level of the cluster that this node may be asked to understand. */
static uint8_t level_known(const struct node_config *cfg)
{
    if (cfg->level_max == 0) {
        return LEVEL_NOW;
    }
    return (uint8_t)u64_min(cfg->level_max, LEVEL_NOW);
}

static void node_init(struct node *n, const struct node_config *cfg, struct buf *why)
{
    n->cfg = cfg;
    n->why = why;
    n->common = (struct node_common){.clock = clock_system(),
                                     .rng = rng_system(),
                                     .shard_count = &n->shard_count,
                                     .origin = &n->origin,
                                     .data_dir = n->data_dir,
                                     .started_ms = clock_mono_ms(clock_system()),
                                     .undelete_retention_ms = cfg->undelete_retention_ms,
                                     .warnings = cfg->warnings,
                                     .history_ms = cfg->history_ms,
                                     .history_bytes = cfg->history_bytes,
                                     .audit_ms = cfg->audit_ms,
                                     .audit_bytes = cfg->audit_bytes,
                                     .reserve_bytes = cfg->reserve_bytes,
                                     .text_index = cfg->text_index,
                                     .self_started = cfg->self_started,
                                     .level_known = level_known(cfg)};
    n->cluster.node = &n->common;
}

enum err node_start(const struct node_config *cfg, struct node **out, struct buf *why)
{
    struct node *n = mem_zalloc(sizeof(*n));
    TRY_ALLOC(n);
    node_init(n, cfg, why);
    enum err e = names_take(n, cfg);
    if (e != OK) {
        mem_free(n);
        return e;
    }
    e = components_start(n);
    if (e != OK) {
        if (why->len == 0) {
            (void)!buf_append_str(why, err_text(e)); /* a courtesy */
        }
        node_stop(n);
        return e;
    }
    n->cfg = NULL;
    n->why = NULL;
    *out = n;
    return OK;
}

void node_stop(struct node *n)
{
    components_stop(n);
    mem_free(n);
}

bool node_serves(const struct node *n)
{
    return readiness_has_leaders(&n->cluster);
}

bool node_ready(const struct node *n, struct buf *why)
{
    return readiness_is_ready(n->readiness, why);
}

bool node_sees_down(const struct node *n, struct node_id member)
{
    return conditions_get(n->cluster.conditions, member).down;
}

void node_set_scaled_away(struct node *n, bool any)
{
    readiness_set_scaled_away(n->readiness, any);
}

void node_set_zone(struct node *n, const char *zone)
{
    own_location_set_zone(n->location, zone);
}

void node_notes(const struct node *n, struct buf *out)
{
    conditions_notes(n->cluster.conditions, out);
    (void)!own_damage_notes(&n->common, out); /* as much as fits */
}

static enum err pending_domains_find(const struct node_common *n, bool *out_any)
{
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    struct store s = {.t = t};
    TRY(volume_state_prefix(n->volume, (struct shard_id){0}, s.prefix));
    return dir_pending_any(&s, out_any);
}

bool node_leads_pending_domains(const struct node *n)
{
    uint64_t term;
    bool any = false;
    return volume_leads(n->common.volume, (struct shard_id){0}, &term) &&
           pending_domains_find(&n->common, &any) == OK && any;
}

struct node_table *node_members(struct node *n)
{
    return n->cluster.table;
}
