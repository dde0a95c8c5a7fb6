#include "storage/node/writer/hints.h"

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/method/proxy_table.h"

#define HEARTBEAT_MS 1000
#define LOOK_MS 100 /* for new leaderships; a node of a cluster has a turn as often */
/* Hints within a gap leave together, so that a watcher is woken, and reads, once for all of them. The first hint after
 * a pause goes at once. The gap grows with the hints that left last, since a long one saves little where few come. */
#define GAP_MS_PER_HINT 2
#define GAP_MS_MAX 5
#define QUIET_MS (RPC_HINT_QUIET_S * 1000)

METRIC_GAUGE(metric_led, "pillarbox_shards_led",
             "Number of shards that this node leads, including the directory shard.");

struct hinted {
    uint64_t seq;
    uint64_t sent_ms;  /* when the last hint went out */
    uint64_t led_term; /* The term in which this node led the shard at the last check, or 0. */
};

struct hints {
    const struct node_common *node;
    struct shards *shards;
    void (*leads)(void *ctx, struct shard_id shard);
    void *ctx;
    uint64_t epoch;
    uint64_t heartbeat_seq;
    uint64_t heartbeat_ms;
    uint64_t look_ms; /* when it last looked for new leaderships */
    uint64_t sent_ms; /* the last time that changes were told */
    uint64_t gap_ms;  /* until the next time */
    int64_t led;      /* shards, when leadership was last looked at */
    struct hinted at[];
};

enum err hints_new(const struct node_common *n, struct shards *shards, void (*leads)(void *ctx, struct shard_id shard),
                   void *ctx, struct hints **out)
{
    struct hints *h = mem_sparse(1, sizeof(*h) + (SHARDS_MAX + 1) * sizeof(h->at[0]));
    TRY_ALLOC(h);
    h->node = n;
    h->shards = shards;
    h->leads = leads;
    h->ctx = ctx;
    h->epoch = rng_u64(n->rng);
    *out = h;
    return OK;
}

void hints_free(struct hints *h)
{
    mem_sparse_free(h);
}

static struct rpc_hint hint_make(const struct hints *h, struct shard_id shard, uint64_t seq)
{
    return (struct rpc_hint){.shard = shard, .epoch = h->epoch, .seq = seq};
}

/* Publishes the events of one shard's committed entries. */
static void events_publish(struct hints *h, struct rpc_server *to, struct shard_id shard, uint64_t now_ms,
                           const struct storage_event *events, size_t n)
{
    struct hinted *s = &h->at[shard.v];
    uint64_t term;
    if (n == 0 || !volume_leads(h->node->volume, shard, &term)) { /* only the leader publishes */
        return;
    }
    for (size_t i = 0; i < n; i++) {
        struct rpc_hint hint = hint_make(h, shard, ++s->seq);
        hint.account = events[i].account;
        hint.mailbox = events[i].mailbox;
        hint.modseq = events[i].modseq;
        hint.change = events[i].change;
        h->heartbeat_seq++;
        rpc_server_publish(to, &hint);
    }
    s->sent_ms = now_ms;
}

/* Finds the shards that this node leads in a new term. Their previous leader may have left hints unsent and handoffs
 * undelivered, and the frontends have registered their accounts there. So a new epoch makes every frontend reread and
 * register the accounts that it watches, and the callback `leads` resumes the handoffs. */
static void leadership_check(struct hints *h)
{
    int64_t led = 0;
    bool more = false;
    for (uint32_t i = 0; i < node_n_shards(h->node); i++) {
        uint64_t term;
        bool leads = volume_leads(h->node->volume, (struct shard_id){i}, &term);
        if (leads) {
            proxy_table_lead(h->node->proxies, (struct shard_id){i}, term, clock_mono_ms(h->node->clock));
        }
        if (leads && term != h->at[i].led_term) {
            more = true;
            h->leads(h->ctx, (struct shard_id){i});
        }
        h->at[i].led_term = leads ? term : 0;
        led += leads;
    }
    if (led != h->led) {
        log_info("shards.led", "the number of shards that this node leads has changed", LOG_U64("leads", (uint64_t)led),
                 LOG_U64("before", (uint64_t)h->led), LOG_U64("of", node_n_shards(h->node)));
        h->led = led;
    }
    if (more) {
        h->epoch = rng_u64(h->node->rng);
    }
    metric_set(&metric_led, led);
}

/* After a failover the new epoch must not wait for the next heartbeat. */
static bool has_new_leadership(struct hints *h, uint64_t now_ms)
{
    if (now_ms - h->look_ms < LOOK_MS) {
        return false;
    }
    h->look_ms = now_ms;
    for (uint32_t i = 0; i < node_n_shards(h->node); i++) {
        uint64_t term;
        if (volume_leads(h->node->volume, (struct shard_id){i}, &term) && term != h->at[i].led_term) {
            return true;
        }
    }
    return false;
}

/* Repeats the latest hint of each shard that changed lately, then the node's own: a subscriber that missed one learns
 * it within a second. */
static void heartbeats_publish(struct hints *h, struct rpc_server *to, uint64_t now_ms)
{
    for (uint32_t i = 0; i < node_n_shards(h->node); i++) {
        const struct hinted *s = &h->at[i];
        if (s->seq > 0 && now_ms - s->sent_ms < QUIET_MS) {
            struct rpc_hint hint = hint_make(h, (struct shard_id){i}, s->seq);
            rpc_server_publish(to, &hint);
        }
    }
    struct rpc_hint all = hint_make(h, (struct shard_id){RPC_HINT_SHARD_ALL}, h->heartbeat_seq);
    rpc_server_publish(to, &all);
    h->heartbeat_ms = now_ms;
}

static void changes_publish(struct hints *h, struct rpc_server *to, uint64_t now_ms)
{
    struct shard_id shard;
    const struct storage_event *events;
    size_t n;
    if (!shards_have_events(h->shards) || now_ms - h->sent_ms < h->gap_ms) {
        return;
    }
    const uint64_t seq_before = h->heartbeat_seq;
    while (shards_take_events(h->shards, &shard, &events, &n)) {
        events_publish(h, to, shard, now_ms, events, n);
    }
    h->sent_ms = now_ms;
    h->gap_ms = u64_min((h->heartbeat_seq - seq_before) * GAP_MS_PER_HINT, GAP_MS_MAX);
}

void hints_publish(struct hints *h, struct rpc_server *to, uint64_t now_ms)
{
    changes_publish(h, to, now_ms);
    if (now_ms - h->heartbeat_ms >= HEARTBEAT_MS || has_new_leadership(h, now_ms)) {
        leadership_check(h);
        heartbeats_publish(h, to, now_ms);
    }
}

uint64_t hints_wait_ms(const struct hints *h, uint64_t now_ms)
{
    if (shards_have_events(h->shards)) {
        return u64_minus(h->gap_ms, now_ms - h->sent_ms);
    }
    return u64_minus(HEARTBEAT_MS, now_ms - h->heartbeat_ms);
}
