#include "storage/node/jobs/balancer/load_sender.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/volume_counted.h"
#include "storage/mailbox/pb.h"
#include "storage/node/balance/load_stats.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/node_rpc.h"
#include "storage/node/local/index_share.h"
#include "storage/node/writer/store_metrics.h"

#define ARENA_BYTES ((size_t)16 << 20)
#define CALL_MS 1500
#define PAGE_SHARDS 1024 /* so many fit into a frame, whatever their groups */

static const struct shard_id load_sender_directory = {0};

struct window {
    uint64_t term;     /* in which the shard was led when the window began; 0: it was not */
    uint32_t counter;  /* then */
    uint32_t requests; /* of the window before, as in ShardLoad */
};

struct draft {
    struct arena arena;
    Pb__ReadLoadReport load_stats;
};

struct load_sender {
    struct worker by;
    struct writer *writer;
    const uint32_t *requests;
    struct draft drafts[2];
    struct draft *sent; /* one of them */
    uint64_t sent_ms;
    uint64_t sent_term; /* of the directory; 0: the last statistics may not have arrived */
    uint64_t window_ms; /* when the window began */
    struct window windows[SHARDS_MAX + 1];
};

enum err load_sender_new(const struct worker *by, struct writer *writer, const uint32_t *requests,
                         struct load_sender **out)
{
    struct load_sender *l = mem_sparse(1, sizeof(*l));
    TRY_ALLOC(l);
    l->by = *by;
    l->writer = writer;
    l->requests = requests;
    l->sent = &l->drafts[0];
    arena_init(&l->drafts[0].arena, ARENA_BYTES);
    arena_init(&l->drafts[1].arena, ARENA_BYTES);
    *out = l;
    return OK;
}

void load_sender_free(struct load_sender *l)
{
    if (l != NULL) {
        arena_fini(&l->drafts[0].arena);
        arena_fini(&l->drafts[1].arena);
        mem_sparse_free(l);
    }
}

/* --- what to say --- */

static void window_rotate(struct load_sender *l, uint64_t now_ms)
{
    for (uint32_t i = 1; i < node_n_shards(l->by.node); i++) {
        struct window *w = &l->windows[i];
        const uint32_t counter = __atomic_load_n(&l->requests[i], __ATOMIC_RELAXED);
        uint64_t term;
        if (!volume_leads(l->by.node->volume, (struct shard_id){i}, &term)) {
            continue;
        }
        const uint64_t rate = (uint64_t)(uint32_t)(counter - w->counter) * 60000 / (now_ms - l->window_ms);
        *w = (struct window){term, counter, w->term == term ? (uint32_t)u64_min(rate + 1, UINT32_MAX) : 0};
    }
    l->window_ms = now_ms;
}

static void store_describe(const struct node_common *n, Pb__ReadLoadReport *out)
{
    struct kv_stat stat;
    struct volume_stats stats;
    kv_stat(n->kv, &stat);
    volume_stats(n->volume, &stats);
    out->node = n->self.v;
    out->used_bytes = stat.used_bytes;
    out->free_bytes = store_free_bytes(&stat, index_share_disk_left(n));
    out->log_bytes = u64_min(stats.log_bytes, stat.used_bytes);
    out->reserve_bytes = n->reserve_bytes;
}

static enum err draft_make(const struct load_sender *l, struct draft *d)
{
    const struct node_common *n = l->by.node;
    const uint32_t n_shards = node_n_shards(n);
    Pb__ReadLoadReport *r = &d->load_stats;
    arena_reset(&d->arena);
    pb__read_load_report__init(r);
    store_describe(n, r);
    r->shards = arena_alloc(&d->arena, n_shards * sizeof(*r->shards));
    TRY_ALLOC(r->shards);
    for (struct shard_id s = {0}; s.v < n_shards; s.v++) {
        struct volume_status st;
        bool settled;
        if (!writer_group(l->writer, s, &st, &settled)) {
            continue;
        }
        const uint32_t requests = l->windows[s.v].term == st.term ? l->windows[s.v].requests : 0;
        const bool counted = volume_replica_counted(n->volume, s);
        Pb__ShardLoad *load = load_stats_shard(&d->arena, s, &st, volume_replica_bytes(n->volume, s), requests);
        TRY_ALLOC(load);
        load->counting = !counted;
        r->shards[r->n_shards++] = load;
    }
    return OK;
}

/* --- saying it --- */

static enum err page_send(const struct load_sender *l, struct node_id to, const Pb__ReadLoadReport *page)
{
    const struct cluster *c = l->by.cluster;
    SCOPED_BUF(meta, RPC_FRAME_BYTES_MAX);
    TRY(pb_pack(&page->base, &meta));
    struct rpc_call call = {.head = {.method = METHOD_LOAD_REPORT,
                                     .shard = load_sender_directory,
                                     .request_id = rng_u128(c->node->rng),
                                     .issue_ms = conditions_wall_ms(c->conditions),
                                     .budget_ms = CALL_MS},
                            .meta = buf_slice(&meta),
                            .timeout_ms = CALL_MS};
    enum err e = node_rpc_call(c->rpc, to, &call);
    rpc_reply_fini(&call.reply);
    return e;
}

static enum err sender_load_stats_send(const struct load_sender *l, struct node_id to,
                                       const Pb__ReadLoadReport *load_stats)
{
    Pb__ReadLoadReport page = *load_stats;
    size_t at = 0;
    do {
        page.shards = load_stats->shards + at;
        page.n_shards = size_min(load_stats->n_shards - at, PAGE_SHARDS);
        TRY(page_send(l, to, &page));
        at += page.n_shards;
    } while (at < load_stats->n_shards);
    return OK;
}

const Pb__ReadLoadReport *load_sender_tick(struct load_sender *l)
{
    const struct node_common *n = l->by.node;
    const uint64_t now_ms = clock_mono_ms(n->clock);
    struct draft *fresh = &l->drafts[l->sent == &l->drafts[0]];
    uint64_t term = 0;
    if (now_ms - l->window_ms >= LOAD_STATS_WINDOW_MS) {
        window_rotate(l, now_ms);
    }
    const bool here = volume_leads(n->volume, load_sender_directory, &term);
    struct node_id to = n->self;
    if (!here) {
        to = leaders_get(l->by.cluster->leaders, load_sender_directory, &term);
    }
    if (to.v == 0 || (to.v == n->self.v && !here) || draft_make(l, fresh) != OK) {
        return NULL;
    }
    if (term == l->sent_term && term != 0 &&
        !load_stats_is_due(&l->sent->load_stats, &fresh->load_stats, now_ms - l->sent_ms)) {
        return NULL;
    }
    l->sent = fresh;
    l->sent_ms = now_ms;
    l->sent_term = term;
    if (here) {
        return &fresh->load_stats;
    }
    if (sender_load_stats_send(l, to, &fresh->load_stats) != OK) {
        l->sent_term = 0;
    }
    return NULL;
}
