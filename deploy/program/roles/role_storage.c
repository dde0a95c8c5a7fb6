#include "deploy/program/roles/role_storage.h"

#include <string.h>
#include <unistd.h>

#include "deploy/admin/backup/transfer/transfer_service.h"
#include "deploy/config/connections/archive_keys.h"
#include "deploy/config/files_limit.h"
#include "deploy/config/node_keys.h"
#include "deploy/config/open_ports.h"
#include "deploy/program/join/cluster_wait.h"
#include "deploy/program/join/join.h"
#include "deploy/program/roles/config_check.h"
#include "deploy/program/roles/roles.h"
#include "deploy/program/roles/storage/proof_watch.h"
#include "deploy/program/roles/storage/relay_pods.h"
#include "deploy/program/roles/storage/zone_watch.h"
#include "deploy/program/scaling/scale_watch.h"
#include "deploy/program/service/fallback.h"
#include "deploy/program/service/notify.h"
#include "deploy/program/service/signals.h"
#include "deploy/program/service/start_reserve.h"
#include "frontend/health/admin.h"
#include "frontend/net/server.h"
#include "proto/base/cpus.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/version.h"
#include "proto/rpc/transport/socket.h"
#include "storage/directory/nodes.h"
#include "storage/node/archive/node_archive.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/node.h"

#define ARCHIVE_RETRY_MS 30000
#define FULL_POLL_MS 1000
#define BUSY_CPUS_MAX 8         /* Several nodes share a larger machine, and each node has only one writer thread. */
#define BUSY_PERCENT_DEFAULT 25 /* The default of the key storage.busy_percent. */
#define BUSY_READ_BYTES_A_CPU (UINT64_C(32) << 20)
#define BUSY_WRITE_BYTES_A_CPU (UINT64_C(4) << 20)
#define READERS_A_CPU 4
#define READERS_MIN 16
#define READERS_MAX 64 /* a container may have few of its machine's CPUs, and little memory */
#define ADMIN_FIBERS_MAX 64
#define ADMIN_TIMEOUT_MS 10000
#define ADMIN_OUT_BYTES_HIGH (1024 * 1024)

METRIC_GAUGE(metric_backup_age_max, "pillarbox_backup_age_max_seconds",
             "Value of storage.backup_age_max. 0 means that no backups are expected.");

/* cluster.host, or else this machine's name. Nodes that listen on loopback all share one machine, and need no name. */
static const char *host_find(const struct config *c, char room[DIR_NODE_ADDRESS_BYTES_MAX + 1])
{
    if (c->cluster_host[0] != '\0' || !rpc_url_is_tcp(c->cluster_peer_listen) ||
        open_ports_loopback(c->cluster_peer_listen)) {
        return c->cluster_host;
    }
    const bool usable = gethostname(room, DIR_NODE_ADDRESS_BYTES_MAX + 1) == 0 && dir_node_address_check(room) == OK &&
                        strcmp(room, "localhost") != 0;
    return usable ? room : "";
}

enum err storage_tls(const struct config *c, struct storage *s, struct buf *why)
{
    if (c->data_dir[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "data_dir is empty: a storage node needs a data directory");
    }
    TRY(config_check_storage(c, why));
    TRY(open_ports_storage(c, why));
    TRY(cluster_certificates_open(&s->certificates, c, true, why));
    s->rpc_tls = s->certificates.to_callers;
    s->peer_tls = s->certificates.to_nodes;
    return OK;
}

/* After a crash the store's log is replayed, which needs room on the disk. On a full disk the start waits for room.
 * ERR_SHUTDOWN: a signal came meanwhile. */
static enum err node_start_when_space(const struct node_config *cfg, struct node **out, struct buf *why)
{
    bool said = false;
    enum err e;
    notify_status("opening the store", slice_str(cfg->data_dir));
    start_reserve_release(cfg->data_dir);
    while ((e = node_start(cfg, out, why)) == ERR_FULL) {
        if (!said) {
            log_warn("storage.full", "not enough disk space to open the store; retrying until space is available",
                     LOG_SLICE("why", buf_slice(why)));
            notify_status("waiting for free disk space", buf_slice(why));
            said = true;
        }
        buf_reset(why);
        if (signals_stop_wait(FULL_POLL_MS)) {
            return ERR_SHUTDOWN;
        }
    }
    return e;
}

/* A reader waits for each page that is not in memory, so there are many more than CPUs. */
static uint32_t readers_of(const struct config *c)
{
    if (c->storage_readers != 0) {
        return (uint32_t)c->storage_readers;
    }
    return u32_min(u32_max(READERS_A_CPU * cpus_usable(), READERS_MIN), READERS_MAX);
}

static struct busy_limits busy_limits_of(const struct config *c)
{
    const uint64_t percent = c->storage_busy_percent * u32_min(cpus_usable(), BUSY_CPUS_MAX);
    return (struct busy_limits){.search_us_per_s = percent * 1000000 / 100,
                                .read_bytes_per_s = percent * BUSY_READ_BYTES_A_CPU / 100,
                                .write_bytes_per_s = percent * BUSY_WRITE_BYTES_A_CPU / 100,
                                .reduced_percent =
                                    (uint32_t)u64_minus(100, c->storage_busy_percent * 100 / BUSY_PERCENT_DEFAULT)};
}

static enum err storage_archive_open(const struct config *c, struct storage *s, struct buf *why)
{
    if (c->archive_url[0] == '\0' && c->archive_second_url[0] == '\0') {
        return OK;
    }
    s->archive = mem_alloc(sizeof(*s->archive));
    TRY_ALLOC(s->archive);
    *s->archive = (struct node_archive){.times = {.after_ms = c->archive_after_ms,
                                                  .settle_ms = c->archive_settle_ms,
                                                  .keep_ms = c->archive_keep_ms,
                                                  .interval_ms = c->archive_interval_ms,
                                                  .scrub_interval_ms = c->archive_scrub_interval_ms,
                                                  .bytes_per_s = c->archive_bytes_per_s},
                                        .cache_bytes = c->archive_cache_bytes};
    TRY(archive_keys_open(c, ARCHIVE_RETRY_MS, &s->archive->buckets, why));
    return archive_keys_open(c, 0, &s->archive->clients_buckets, why);
}

static enum err storage_node_start(const struct config *c, struct node_config cfg, struct storage *s, struct buf *why)
{
    struct node *n;
    (void)files_limit_raise(); /* a node of a large cluster has some connections with each of hundreds */
    TRY(storage_archive_open(c, s, why));
    cfg.archive = s->archive;
    TRY(transfer_service_open(c->data_dir, &s->transfers));
    cfg.transfers = (struct node_transfers){s->transfers, transfer_service_take};
    TRY(node_start_when_space(&cfg, &n, why));
    server_config_note(c);
    metric_set(&metric_backup_age_max, (int64_t)(c->storage_backup_age_max_ms / 1000));
    __atomic_store_n(&s->node, n, __ATOMIC_RELEASE);
    TRY(zone_watch_start(c, n, &s->zone_watch));
    TRY(proof_watch_start(c, n, &s->proof_watch));
    return scale_watch_start(c, n, &s->scale_watch);
}

static struct mx_config mx_config_of(const struct config *c)
{
    return (struct mx_config){.hosts = c->cluster_mx_hosts,
                              .user_recipients_hour = (uint32_t)c->limits_mx_user_recipients_hour,
                              .recipients_hour = (uint32_t)c->limits_mx_recipients_hour,
                              .forwards_hour = (uint32_t)c->limits_mx_forwards_hour};
}

enum err storage_start(const struct config *c, bool in_process, struct storage *s, struct buf *why)
{
    char rpc_copy[1024], pub_copy[1024];
    const char *rpc[STORAGE_URLS_MAX + 1];
    const char *pub[STORAGE_URLS_MAX + 1];
    size_t n_rpc = storage_urls_split(c->storage_listen, rpc_copy, sizeof(rpc_copy), rpc);
    size_t n_pub = storage_urls_split(c->storage_publish, pub_copy, sizeof(pub_copy), pub);
    if (in_process) {
        rpc[n_rpc++] = INPROC_RPC_URL;
        pub[n_pub++] = INPROC_PUB_URL;
    }
    struct cluster_addresses self;
    TRY(cluster_addresses(c, &self));
    char host[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    struct node_config cfg = {
        .data_dir = c->data_dir,
        .shards = (uint32_t)c->storage_shards,
        .rpc_urls = rpc,
        .n_rpc_urls = n_rpc,
        .pub_urls = pub,
        .n_pub_urls = n_pub,
        .readers = readers_of(c),
        .busy = busy_limits_of(c),
        .map_bytes = c->storage_map_bytes,
        .reserve_bytes = c->storage_reserve_bytes,
        .undelete_retention_ms = c->storage_undelete_ms,
        .warnings = {.quota_percent = (uint8_t)c->quota_warn_percent,
                     .full_percent = (uint8_t)c->quota_full_percent,
                     .holds = c->limits_tell_user},
        .history_ms = c->relay_history_ms,
        .history_bytes = c->relay_history_bytes,
        .usage_interval_ms = c->usage_interval_ms,
        .autoexpunge = {c->storage_autoexpunge_interval_ms, c->storage_autoexpunge_rate},
        .audit_ms = c->audit_retention_ms,
        .audit_bytes = c->audit_bytes,
        .copy_bytes_per_s = c->storage_copy_bytes_per_s,
        .scrub_bytes_per_s = c->storage_scrub_bytes_per_s,
        .scrub_interval_ms = c->storage_scrub_interval_ms,
        .log_ms = c->storage_log_ms,
        .log_bytes = c->storage_log_bytes,
        .log_entries = c->storage_log_entries,
        .sole_log_bytes = c->storage_sole_log_bytes,
        .text_index = c->storage_text_index,
        .checkpoint_ms = c->storage_checkpoint_ms,
        .flush_delay_ms = (uint32_t)c->storage_flush_delay_ms,
        .dedupe_ms = c->storage_dedupe_ms,
        .lease_drift_percent = (uint32_t)c->read_lease_drift_percent,
        .peer_address = self.peer,
        .rpc_address = self.rpc,
        .events_address = self.events,
        .zone = c->cluster_zone,
        .host = host_find(c, host),
        .zone_follows = zone_watch_is_wanted(c),
        .replace_after_ms = c->cluster_replace_after_ms,
        .first_replicas = (uint32_t)(c->cluster_first_replicas[0] - '0'),
        .level_max = (uint8_t)c->cluster_level_max,
        .is_copy = c->cluster_copy,
        .peer_listen = c->cluster_peer_listen,
        .frontend_here = in_process,
        .self_started = cluster_starts_by_itself(c),
        .pods = relay_pods_of(c),
        .mx_sockets = c->storage_mx_sockets,
        .relay_sockets = c->storage_relay_sockets,
        .api_socket = c->storage_api_socket,
        .mx = mx_config_of(c),
        .rpc_tls = s->rpc_tls,
        .peer_tls = s->peer_tls,
    };
    return storage_node_start(c, cfg, s, why);
}

static void storage_node_stop(struct storage *s)
{
    proof_watch_stop(s->proof_watch);
    s->proof_watch = NULL;
    zone_watch_stop(s->zone_watch);
    s->zone_watch = NULL;
    scale_watch_stop(s->scale_watch);
    s->scale_watch = NULL;
    transfer_service_stop(s->transfers);
    if (s->node != NULL) {
        node_stop(s->node);
        s->node = NULL;
    }
    transfer_service_close(s->transfers);
    s->transfers = NULL;
    if (s->archive != NULL) {
        archive_buckets_close(&s->archive->buckets);
        archive_buckets_close(&s->archive->clients_buckets);
        mem_free(s->archive);
        s->archive = NULL;
    }
}

void storage_stop(struct storage *s)
{
    storage_node_stop(s);
    cluster_certificates_close(&s->certificates);
}

/* --- /metrics and the probes of a node without frontends --- */

struct storage_role {
    const struct config *config;
    struct storage storage;
    struct join *join; /* atomic; NULL unless cluster.start is auto or restore */
    struct server *server;
    struct admin_config admin;
};

static bool role_storage_serves(void *user)
{
    const struct storage_role *r = user;
    const struct node *n = __atomic_load_n(&r->storage.node, __ATOMIC_ACQUIRE);
    return n != NULL && node_serves(n) && (r->join == NULL || join_belongs(r->join));
}

/* Shards may lack leaders for reasons that no file repairs, and restarts would harm the others. */
static enum fallback_state role_storage_state(struct storage_role *r)
{
    struct node *n = r->storage.node;
    uint32_t members = 0;
    uint32_t down = 0;
    if (role_storage_serves(r)) {
        return FALLBACK_SERVES;
    }
    for (struct node_table_row row = {.id = {0}}; node_table_next(node_members(n), &row);) {
        members += row.claimed && !row.removed;
        down += row.claimed && !row.removed && node_sees_down(n, row.id);
    }
    if ((down > 0 && 2 * down >= members) || (r->join != NULL && !join_belongs(r->join))) {
        return FALLBACK_CUT_OFF;
    }
    return FALLBACK_WAITS;
}

static bool role_storage_must_restart(void *user)
{
    struct storage_role *r = user;
    fallback_watch(r->config, role_storage_state(r));
    return fallback_is_due() || (r->join != NULL && join_must_restart(r->join));
}

static bool role_storage_ready(void *user, struct buf *why)
{
    const struct storage_role *r = user;
    const struct node *n = __atomic_load_n(&r->storage.node, __ATOMIC_ACQUIRE);
    if (n == NULL) {
        (void)!buf_append_str(why, "this node is opening its store or waiting to join a cluster\n"); /* a courtesy */
        return false;
    }
    return !fallback_explain(why) && node_ready(n, why) && (r->join == NULL || join_belongs(r->join));
}

static void role_storage_notes(void *user, struct buf *out)
{
    const struct storage_role *r = user;
    const struct node *n = __atomic_load_n(&r->storage.node, __ATOMIC_ACQUIRE);
    const struct join *j = __atomic_load_n(&r->join, __ATOMIC_ACQUIRE);
    if (j != NULL) {
        join_notes(j, out);
    }
    scale_watch_notes(__atomic_load_n(&r->storage.scale_watch, __ATOMIC_ACQUIRE), out);
    if (n != NULL) {
        node_notes(n, out);
    }
}

static enum err admin_start(const struct config *c, struct storage_role *r, struct buf *why)
{
    enum io_backend io;
    if (c->storage_admin[0] == '\0') {
        return OK;
    }
    TRY(loop_backend_decide(IO_BACKEND_EPOLL, &io, why));
    r->admin = (struct admin_config){.ready = role_storage_ready, .notes = role_storage_notes, .user = r};
    struct listener_config listener = {
        .address = c->storage_admin, .proto = &admin_server.proto, .user = &r->admin, .operators = true};
    struct server_config cfg = {.backend = io,
                                .threads = 1,
                                .fibers_max = ADMIN_FIBERS_MAX,
                                .handshake_ms = ADMIN_TIMEOUT_MS,
                                .write_stall_ms = ADMIN_TIMEOUT_MS,
                                .out_bytes_high = ADMIN_OUT_BYTES_HIGH};
    return server_start(&cfg, &listener, 1, &r->server, why);
}

static void role_stop(struct storage_role *r)
{
    if (r->server != NULL) {
        server_drain(r->server, 0);
        server_stop(r->server);
    }
    if (r->join != NULL) {
        join_watch_end(r->join);
    }
    storage_node_stop(&r->storage);
    join_close(r->join); /* it needs the store closed, and the certificates open */
    storage_stop(&r->storage);
}

static enum err role_start_by_itself(const struct config *c, struct storage_role *r, struct buf *why)
{
    struct join *j;
    TRY(join_open(c, r->storage.rpc_tls, &j, why));
    __atomic_store_n(&r->join, j, __ATOMIC_RELEASE);
    TRY(join_wait(j, why));
    TRY(storage_start(c, false, &r->storage, why));
    return join_watch(j);
}

/* ERR_SHUTDOWN: a signal came before the role served. */
static enum err role_start(const struct config *c, struct storage_role *r, struct buf *why)
{
    TRY(admin_start(c, r, why));
    TRY(storage_tls(c, &r->storage, why));
    if (cluster_starts_by_itself(c)) {
        return role_start_by_itself(c, r, why);
    }
    if (cluster_must_wait(c)) {
        TRY(cluster_wait(c, r->storage.rpc_tls, why));
    }
    return storage_start(c, false, &r->storage, why);
}

static enum err role_run(struct service *s)
{
    const struct config *c = s->config;
    struct storage_role r = {.config = c};
    SCOPED_BUF(why, 4096);
    enum err e = role_start(c, &r, &why);
    if (e != OK && e != ERR_SHUTDOWN) {
        role_stop(&r);
        service_failed(c, PORTS_STORAGE, &why, e);
        log_error("storage.start", "the storage node could not start", LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
        return e;
    }
    if (e == OK) {
        log_info("storage.ready", "the storage node is ready", LOG_STR("data_dir", c->data_dir),
                 LOG_STR("listen", c->storage_listen), LOG_STR("version", PB_VERSION));
        s->data_dir = c->data_dir;
        s->user = &r;
        s->ready = role_storage_serves;
        s->must_restart = role_storage_must_restart;
        s->config_check = config_check_frontend;
        service_run(s);
    }
    log_info("storage.stop", "stopping");
    role_stop(&r);
    return e;
}

int role_storage(struct service *s)
{
    const struct config *c = s->config;
    if (c->storage_listen[0] == '\0' || c->storage_publish[0] == '\0') {
        log_error(
            "storage.config", "storage.listen or storage.publish is empty: no frontend could use this node",
            LOG_STR("remedy", "--set storage.listen=tcp://127.0.0.1:2100 --set storage.publish=tcp://127.0.0.1:2101"));
        const struct slice why = slice_str("storage.listen or storage.publish is empty");
        notify_status("could not start", why);
        fallback_failed(why);
        return 1;
    }
    enum err e = role_run(s);
    if (e != OK && e != ERR_SHUTDOWN) {
        return 1;
    }
    log_info("storage.stopped", "stopped");
    return 0;
}
