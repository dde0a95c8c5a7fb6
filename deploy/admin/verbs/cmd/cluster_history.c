#include <inttypes.h>

#include "deploy/admin/verbs/cluster/nodes.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"
#include "storage/method/activity.h"

#define ANSWER_ARENA_BYTES (4 * 1024 * 1024)

static const struct verb_cell sample_cells[] = {
    {"time", CELL_TIME_MS, "Start time of the sampling interval."},
    {"delivered", CELL_NUMBER,
     "Number of messages delivered to local mailboxes in the interval, counted once per recipient."},
    {"sent", CELL_NUMBER,
     "Number of messages accepted by other mail servers in the interval, counted once per recipient."},
    {"writes", CELL_NUMBER, "Number of write requests of any kind in the interval."},
    {"reads", CELL_NUMBER, "Number of read requests to the shards that store accounts in the interval."},
    {"write_p50_us", CELL_NUMBER,
     "Median time from the arrival of a write at the shard's leader to its commit, in microseconds. 0 if there were no "
     "writes."},
    {"write_p99_us", CELL_NUMBER,
     "99th percentile of the time from the arrival of a write at the shard's leader to its commit, in microseconds."},
    {"read_p50_us", CELL_NUMBER, "Median time to answer a read request, in microseconds. 0 if there were no reads."},
    {"read_p99_us", CELL_NUMBER, "99th percentile of the time to answer a read request, in microseconds."},
    {NULL},
};

static const struct verb_cell cluster_history_node_cells[] = {
    {"node", CELL_NUMBER, "Id of the storage node."},
    {"answered", CELL_BOOL, "Whether the node answered. If false, the cluster's totals do not include this node."},
    {"samples", CELL_LIST,
     "Traffic and latency of this node alone, with one entry per sampling interval. Empty if the node did not answer.",
     sample_cells, .only = FORM_JSON},
    {NULL},
};

static const struct verb_cell cluster_history_fields[] = {
    {"nodes", CELL_LIST, "Storage nodes of the cluster, each with its own traffic and latency figures.",
     cluster_history_node_cells},
    {"samples", CELL_LIST,
     "Traffic and latency of the whole cluster, with one entry per sampling interval, oldest first. The last interval "
     "is still in progress.",
     sample_cells},
    {"step_ms", CELL_NUMBER, "Length of a sampling interval, in milliseconds."},
    {NULL},
};

struct step_sums {
    uint64_t delivered;
    uint64_t sent;
    uint64_t writes[ACTIVITY_BUCKETS];
    uint64_t reads[ACTIVITY_BUCKETS];
};

struct hour {
    uint64_t first_ms; /* 0: no node has answered */
    struct step_sums steps[ACTIVITY_STEPS];
};

static void hour_add(struct hour *h, const Pb__ReadHistoryResult *answer)
{
    for (size_t i = 0; i < answer->n_samples; i++) {
        const Pb__HistorySample *sample = answer->samples[i];
        const uint64_t at = (sample->ms - h->first_ms) / ACTIVITY_STEP_MS;
        if (at >= ACTIVITY_STEPS || sample->n_writes != ACTIVITY_BUCKETS || sample->n_reads != ACTIVITY_BUCKETS) {
            continue;
        }
        h->steps[at].delivered += sample->delivered;
        h->steps[at].sent += sample->sent;
        for (size_t k = 0; k < ACTIVITY_BUCKETS; k++) {
            h->steps[at].writes[k] += sample->writes[k];
            h->steps[at].reads[k] += sample->reads[k];
        }
    }
}

static uint64_t buckets_sum(const uint64_t buckets[ACTIVITY_BUCKETS])
{
    uint64_t n = 0;
    for (size_t i = 0; i < ACTIVITY_BUCKETS; i++) {
        n += buckets[i];
    }
    return n;
}

/* Interpolates within the bucket, as Prometheus does. */
static uint64_t percentile_us(const uint64_t buckets[ACTIVITY_BUCKETS], unsigned percent)
{
    double rank = (double)buckets_sum(buckets) * percent / 100;
    double low_us = 0;
    for (size_t i = 0; i < ACTIVITY_BUCKETS; i++) {
        const double high_us = (double)((uint64_t)ACTIVITY_BUCKET_US_MIN << i);
        if (buckets[i] > 0 && rank <= (double)buckets[i]) {
            return (uint64_t)(low_us + (high_us - low_us) * rank / (double)buckets[i]);
        }
        rank -= (double)buckets[i];
        low_us = high_us;
    }
    return 0;
}

static void hour_rows(struct verb *v, const void *of)
{
    const struct hour *h = of;
    for (size_t i = 0; i < ACTIVITY_STEPS && h->first_ms != 0; i++) {
        const struct step_sums *s = &h->steps[i];
        VERB_ROW(v, {"time", .number = h->first_ms + i * ACTIVITY_STEP_MS}, {"delivered", .number = s->delivered},
                 {"sent", .number = s->sent}, {"writes", .number = buckets_sum(s->writes)},
                 {"reads", .number = buckets_sum(s->reads)}, {"write_p50_us", .number = percentile_us(s->writes, 50)},
                 {"write_p99_us", .number = percentile_us(s->writes, 99)},
                 {"read_p50_us", .number = percentile_us(s->reads, 50)},
                 {"read_p99_us", .number = percentile_us(s->reads, 99)});
    }
}

/* The first node that answers says which minute it is. One that does not costs two seconds at most. */
static void node_give(struct verb *v, struct backend *b, struct verb_node node, struct hour *cluster)
{
    Pb__ReadHistory req = PB__READ_HISTORY__INIT;
    const Pb__ReadHistoryResult *answer = NULL;
    struct hour own = {.first_ms = 0};
    SCOPED_ARENA(arena, ANSWER_ARENA_BYTES);
    req.node = node.id;
    if (!node.down && backend_query(b, (struct shard_id){0}, rpc_history(&req, &answer), &arena) == OK) {
        if (cluster->first_ms == 0) {
            cluster->first_ms = (answer->now_ms / ACTIVITY_STEP_MS - (ACTIVITY_STEPS - 1)) * ACTIVITY_STEP_MS;
        }
        own.first_ms = cluster->first_ms;
        hour_add(&own, answer);
        hour_add(cluster, answer);
    } else {
        verb_warn(v,
                  CODED("cluster.traffic_missing node",
                        "node %" PRIu64
                        " has not answered, or runs an older version, so its traffic is missing from the totals"),
                  node.id);
    }
    VERB_ROW(v, {"node", .number = node.id}, {"answered", .flag = own.first_ms != 0},
             {"samples", .rows = hour_rows, .of = &own});
}

static enum err cluster_history_run(struct verb *v)
{
    struct verb_node_list nodes;
    struct hour cluster = {.first_ms = 0};
    struct backend *b;
    TRY(verb_node_list(v, &nodes));
    TRY(verb_backend(v, &b));
    verb_list(v, "nodes");
    for (size_t i = 0; i < nodes.n; i++) {
        node_give(v, b, nodes.at[i], &cluster);
    }
    verb_list(v, "samples");
    hour_rows(v, &cluster);
    VERB_FIELDS(v, {"step_ms", .number = ACTIVITY_STEP_MS});
    return OK;
}

VERB(cluster_history) = {
    .name = "cluster history",
    .group = GROUP_RUNNING,
    .help = "show the mail volume and the request latency for each minute of the last hour",
    .fields = cluster_history_fields,
    .forms = FORMS_ALL,
    .run = cluster_history_run,
    .route = "GET /v1/cluster/history",
};
