#include "proto/cluster/figures.h"

#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/calendar.h"
#include "proto/base/metrics_find.h"
#include "proto/base/metrics_top.h"
#include "proto/base/minmax.h"
#include "proto/base/version.h"

#define CERTIFICATE_WARNING_S_MAX (UINT64_C(14) * DAY_S)
#define CERTIFICATE_CRITICAL_S_MAX (UINT64_C(2) * DAY_S)
#define SCRAPE_MS 15000
#define FIGURES_MAX (FIGURES_END * FIGURE_SERIES_MAX)

enum {
    OF_NODES = 1 << 0,
    OF_CLIENTS = 1 << 1, /* frontends, relays and the API */
    EVENTS = 1 << 2,     /* it counts them */
    TOP = 1 << 3,        /* it is one of metrics_top.h */
};

static const struct source {
    const char *metric;
    unsigned traits;
    const char *labels;
} sources[FIGURES_END] = {
    [FIGURE_LEADER_LOSSES] = {"pillarbox_leader_losses_total", OF_NODES | EVENTS, NULL},
    [FIGURE_NODES_DOWN] = {"pillarbox_nodes_down", OF_NODES, NULL},
    [FIGURE_AILING] = {"pillarbox_node_ailing", OF_NODES, NULL},
    [FIGURE_SHARING_HOST] = {"pillarbox_shards_sharing_host", OF_NODES, NULL},
    [FIGURE_BALANCE_BLOCKED] = {"pillarbox_balance_blocked", OF_NODES, NULL},
    [FIGURE_CLUSTER_USED_BYTES] = {"pillarbox_cluster_used_bytes", OF_NODES, NULL},
    [FIGURE_CLUSTER_CAPACITY_BYTES] = {"pillarbox_cluster_capacity_bytes", OF_NODES, NULL},
    [FIGURE_SCALED_AWAY] = {"pillarbox_nodes_scaled_away", OF_NODES, NULL},
    [FIGURE_KUBERNETES_UP] = {"pillarbox_kubernetes_api_up", OF_NODES, NULL},
    [FIGURE_BACKUP_S] = {"pillarbox_backup_last_success_timestamp_seconds", OF_NODES, NULL},
    [FIGURE_BACKUP_AGE_MAX_S] = {"pillarbox_backup_age_max_seconds", OF_NODES, NULL},
    [FIGURE_ARCHIVE_BUCKETS] = {"pillarbox_archive_buckets", OF_NODES, NULL},
    [FIGURE_ARCHIVE_UNREACHABLE] = {"pillarbox_archive_unreachable", OF_NODES, NULL},
    [FIGURE_ARCHIVE_UNCLAIMED] = {"pillarbox_archive_unclaimed", OF_NODES, NULL},
    [FIGURE_IS_COPY] = {"pillarbox_cluster_copy", OF_NODES, NULL},
    [FIGURE_BACKUP_IN_DOUBT] = {"pillarbox_backup_owner_in_doubt", OF_NODES, NULL},
    [FIGURE_ARCHIVE_IN_DOUBT] = {"pillarbox_archive_owner_in_doubt", OF_NODES, NULL},
    [FIGURE_ARCHIVE_WRONG_BUCKETS] = {"pillarbox_archive_wrong_buckets", OF_NODES, NULL},
    [FIGURE_ARCHIVE_MESSAGES] = {"pillarbox_archive_messages", OF_NODES, NULL},
    [FIGURE_ARCHIVE_SINGLE] = {"pillarbox_archive_single_packs", OF_NODES, NULL},
    [FIGURE_ARCHIVE_LOST] = {"pillarbox_archive_lost_packs", OF_NODES, NULL},
    [FIGURE_ARCHIVE_COLD] = {"pillarbox_archive_cold_objects_total", OF_NODES, NULL},
    [FIGURE_ARCHIVE_FAILURES] = {"pillarbox_archive_failures_total", OF_NODES | EVENTS, NULL},
    [FIGURE_ARCHIVE_READ_FAILURES] = {"pillarbox_archive_read_failures_total", OF_NODES | EVENTS, NULL},
    [FIGURE_FREE_BYTES] = {"pillarbox_store_free_bytes", OF_NODES, NULL},
    [FIGURE_USED_BYTES] = {"pillarbox_store_used_bytes", OF_NODES, NULL},
    [FIGURE_RESERVE_BYTES] = {"pillarbox_store_reserve_bytes", OF_NODES, NULL},
    [FIGURE_FULL] = {"pillarbox_store_full", OF_NODES, NULL},
    [FIGURE_DAMAGE_FOUND] = {"pillarbox_damage_found", OF_NODES | EVENTS, NULL},
    [FIGURE_DAMAGE_UNREPAIRED] = {"pillarbox_damage_unrepaired", OF_NODES, NULL},
    [FIGURE_REPLICAS_DAMAGED] = {"pillarbox_replicas_unsound", OF_NODES, "health=\"damaged\""},
    [FIGURE_REPLICAS_DISPUTED] = {"pillarbox_replicas_unsound", OF_NODES, "health=\"disputed\""},
    [FIGURE_SCRUB_AGE_S] = {"pillarbox_scrub_age_seconds", OF_NODES, NULL},
    [FIGURE_SCRUB_INTERVAL_S] = {"pillarbox_scrub_interval_seconds", OF_NODES, NULL},
    [FIGURE_QUEUE_MESSAGES] = {"pillarbox_queue_messages", OF_NODES, NULL},
    [FIGURE_QUEUE_RELAYS] = {"pillarbox_queue_relays", OF_NODES, NULL},
    [FIGURE_QUEUE_UNSERVED] = {"pillarbox_queue_unserved_parcels", OF_NODES, NULL},
    [FIGURE_QUEUE_STOPPED] = {"pillarbox_queue_stopped_shards", OF_NODES, NULL},
    [FIGURE_QUEUE_UNDELIVERABLE] = {"pillarbox_queue_undeliverable", OF_NODES, NULL},
    [FIGURE_QUEUE_HELD] = {"pillarbox_queue_held_parcels", OF_NODES, NULL},
    [FIGURE_HANDOFF_AGE_S] = {"pillarbox_handoffs_oldest_seconds", OF_NODES, "state=\"handoff\""},
    [FIGURE_HANDOFFS_REFUSED] = {"pillarbox_handoffs_total", OF_NODES | EVENTS, "result=\"refused\""},
    [FIGURE_CLUSTER_CERTIFICATE_S] = {"pillarbox_cluster_certificate_expiry_timestamp_seconds",
                                      OF_NODES | OF_CLIENTS | TOP, NULL},
    [FIGURE_CERTIFICATE_S] = {"pillarbox_tls_certificate_expiry_timestamp_seconds", OF_CLIENTS | TOP, NULL},
    [FIGURE_CERTIFICATE_LIFETIME_S] = {"pillarbox_tls_certificate_lifetime_seconds", OF_CLIENTS | TOP, NULL},
    [FIGURE_CLUSTER_CERTIFICATE_LIFETIME_S] = {"pillarbox_cluster_certificate_lifetime_seconds",
                                               OF_NODES | OF_CLIENTS | TOP, NULL},
    [FIGURE_CERTIFICATE_MISSING] = {"pillarbox_tls_certificate_missing", OF_CLIENTS | TOP, NULL},
    [FIGURE_CERTIFICATE_START_S] = {"pillarbox_tls_certificate_start_timestamp_seconds", OF_CLIENTS | TOP, NULL},
    [FIGURE_CLUSTER_CERTIFICATE_START_S] = {"pillarbox_cluster_certificate_start_timestamp_seconds",
                                            OF_NODES | OF_CLIENTS | TOP, NULL},
    [FIGURE_STORAGE_UNAVAILABLE] = {"pillarbox_backend_unavailable_total", OF_CLIENTS | EVENTS, NULL},
    [FIGURE_OUTAGE_S] = {"pillarbox_outage_seconds", OF_CLIENTS | TOP, NULL},
    [FIGURE_UNREACHED_SHARDS] = {"pillarbox_backend_unreached_shards", OF_CLIENTS | TOP, NULL},
    [FIGURE_LOGINS_FAILED] = {"pillarbox_auth_external_failures_total", OF_CLIENTS | EVENTS, NULL},
    [FIGURE_LOGINS_DEGRADED] = {"pillarbox_auth_external_degraded_total", OF_CLIENTS | EVENTS, NULL},
    [FIGURE_ZONE_SHARDS_AT_RISK] = {"pillarbox_zone_shards_at_risk", OF_NODES | TOP, NULL},
    [FIGURE_HOST_SHARDS_AT_RISK] = {"pillarbox_host_shards_at_risk", OF_NODES | TOP, NULL},
    [FIGURE_ZONES_REDUNDANT] = {"pillarbox_cluster_redundant", OF_NODES, "over=\"zones\""},
    [FIGURE_HOSTS_REDUNDANT] = {"pillarbox_cluster_redundant", OF_NODES, "over=\"hosts\""},
    [FIGURE_STOP_DELAYED] = {"pillarbox_node_stop_delayed", OF_NODES, NULL},
    [FIGURE_CONFIG_FALLBACK] = {"pillarbox_config_fallback", OF_NODES, NULL},
    [FIGURE_WEBHOOKS_FAILING] = {"pillarbox_webhooks_failing", OF_NODES, NULL},
    [FIGURE_OPERATOR_REFUSED] = {"pillarbox_rpc_operator_refused_total", OF_NODES | EVENTS, NULL},
    [FIGURE_CONFINED] = {"pillarbox_confined", OF_NODES | OF_CLIENTS, NULL},
    [FIGURE_TOKEN_SUSPENDED] = {"pillarbox_api_token_suspended_total", OF_CLIENTS | EVENTS, NULL},
};

/* --- certificates --- */

uint64_t figures_certificate_warning_s(uint64_t lifetime_s)
{
    if (lifetime_s == 0) {
        return CERTIFICATE_WARNING_S_MAX;
    }
    return u64_min(CERTIFICATE_WARNING_S_MAX, lifetime_s / 4);
}

uint64_t figures_certificate_critical_s(uint64_t lifetime_s)
{
    if (lifetime_s == 0) {
        return CERTIFICATE_CRITICAL_S_MAX;
    }
    return u64_min(CERTIFICATE_CRITICAL_S_MAX, lifetime_s / 10);
}

/* --- events --- */

struct rises {
    int64_t value;
    size_t n;
    uint64_t at_ms[FIGURE_RISES_MAX]; /* the latest first */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct rises rises[FIGURES_END];

static void rise_note(struct rises *r, uint64_t mono_ms)
{
    if (r->n == 0 || r->at_ms[0] / SCRAPE_MS != mono_ms / SCRAPE_MS) {
        r->n = size_min(r->n + 1, FIGURE_RISES_MAX);
        memmove(&r->at_ms[1], &r->at_ms[0], (r->n - 1) * sizeof(r->at_ms[0]));
    }
    r->at_ms[0] = mono_ms;
}

void figures_sample(uint64_t mono_ms)
{
    (void)pthread_mutex_lock(&lock);
    for (size_t id = 1; id < FIGURES_END; id++) {
        const struct source *s = &sources[id];
        int64_t value = 0;
        if ((s->traits & EVENTS) != 0 && metrics_find(s->metric, s->labels, &value) && value > rises[id].value) {
            rises[id].value = value;
            rise_note(&rises[id], mono_ms);
        }
    }
    (void)pthread_mutex_unlock(&lock);
}

/* --- describing --- */

/* A figure with the memory that it points to. */
struct figure_room {
    Pb__Figure figure;
    char label[METRIC_TOP_NAME_BYTES];
    uint32_t rises_s[FIGURE_RISES_MAX];
};

static enum err figure_add(Pb__Process *p, uint32_t id, struct arena *arena, struct figure_room **out)
{
    struct figure_room *room = arena_zalloc(arena, sizeof(*room));
    TRY_ALLOC(room);
    pb__figure__init(&room->figure);
    room->figure.id = id;
    room->figure.label = room->label;
    room->figure.rises_s = room->rises_s;
    p->figures[p->n_figures++] = &room->figure;
    *out = room;
    return OK;
}

static enum err top_add(Pb__Process *p, uint32_t id, struct arena *arena)
{
    char label[METRIC_TOP_NAME_BYTES];
    uint64_t value = 0;
    for (size_t i = 0; i < FIGURE_SERIES_MAX && metric_top_find(sources[id].metric, i, label, &value); i++) {
        struct figure_room *room;
        TRY(figure_add(p, id, arena, &room));
        memcpy(room->label, label, sizeof(label));
        room->figure.value = (int64_t)value;
    }
    return OK;
}

static enum err series_add(Pb__Process *p, uint32_t id, uint64_t mono_ms, struct arena *arena)
{
    struct figure_room *room;
    int64_t value = 0;
    if (!metrics_find(sources[id].metric, sources[id].labels, &value)) {
        return OK;
    }
    TRY(figure_add(p, id, arena, &room));
    room->figure.value = value;
    (void)pthread_mutex_lock(&lock);
    room->figure.n_rises_s = rises[id].n;
    for (size_t i = 0; i < rises[id].n; i++) {
        room->rises_s[i] = (uint32_t)(u64_minus(mono_ms, rises[id].at_ms[i]) / 1000);
    }
    (void)pthread_mutex_unlock(&lock);
    return OK;
}

/* A storage node always uses epoll, even if a frontend in the same process uses io_uring. */
static const char *io_backend_name(Pb__Process__Role role)
{
    int64_t used = 0;
    if (role != PB__PROCESS__ROLE__STORAGE && metrics_find("pillarbox_io_backend", "backend=\"io_uring\"", &used) &&
        used != 0) {
        return "io_uring";
    }
    return "epoll";
}

enum err figures_describe(uint64_t mono_ms, struct arena *arena, Pb__Process *io)
{
    const unsigned own = io->role == PB__PROCESS__ROLE__STORAGE ? OF_NODES : OF_CLIENTS;
    io->name = arena_zalloc(arena, HOST_NAME_MAX + 1);
    io->version = arena_strdup(arena, PB_VERSION);
    io->io_backend = arena_strdup(arena, io_backend_name(io->role));
    io->figures = arena_calloc(arena, FIGURES_MAX, sizeof(Pb__Figure *));
    if (io->name == NULL || io->version == NULL || io->io_backend == NULL || io->figures == NULL) {
        return ERR_NOMEM;
    }
    (void)gethostname(io->name, HOST_NAME_MAX); /* stays empty */
    io->pod = getenv("KUBERNETES_SERVICE_HOST") != NULL;
    io->n_figures = 0;
    figures_sample(mono_ms);
    for (uint32_t id = 1; id < FIGURES_END; id++) {
        if ((sources[id].traits & own) != 0) {
            TRY((sources[id].traits & TOP) != 0 ? top_add(io, id, arena) : series_add(io, id, mono_ms, arena));
        }
    }
    return OK;
}
