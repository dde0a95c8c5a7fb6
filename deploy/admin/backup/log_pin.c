#include "deploy/admin/backup/log_pin.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/parallel.h"
#include "proto/base/clock.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/schema/backup_read.pb-c.h"
#include "storage/directory/nodes.h"

#define PIN_MS 60000
#define RENEW_MS 5000
#define CALL_MS 2000
#define RETRY_MS 100
#define THREADS 32

/* The likeliest cause of a trimmed log comes first. */
enum lapse { LAPSE_OLDER, LAPSE_SPACE, LAPSE_SILENT, LAPSES };

struct log_pin {
    struct verb verb; /* a copy for the thread */
    struct job job;
    uint64_t run;
    uint32_t pin_ms;
    size_t n_nodes;
    uint64_t nodes[DIR_NODES_LIVE_MAX]; /* those that are up */
    uint64_t lapsed[LAPSES];            /* atomic: a node that did not keep its logs for this reason; 0: none */
};

static void lapse_record(struct log_pin *h, enum lapse lapse, uint64_t node)
{
    __atomic_store_n(&h->lapsed[lapse], node, __ATOMIC_RELAXED);
}

/* Without a map the nodes of the last one are asked. */
static void nodes_find(struct log_pin *h)
{
    const Pb__ReadMapResult *map;
    arena_reset(&h->verb.arena);
    if (verb_map(&h->verb, &map) != OK) {
        return;
    }
    h->nodes[0] = map->node; /* the first node may not have entered itself into the table yet */
    h->n_nodes = 1;
    for (size_t i = 0; i < map->n_nodes && h->n_nodes < DIR_NODES_LIVE_MAX; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        if (row->removed || row->claim.len == 0 || row->node == map->node) {
            continue;
        }
        const char *state = verb_node_state(map, row);
        if (strcmp(state, "down") == 0 || strcmp(state, "away") == 0) {
            lapse_record(h, LAPSE_SILENT, row->node);
        } else {
            h->nodes[h->n_nodes++] = row->node;
        }
    }
}

static enum err node_call(struct verb *v, struct log_pin *h, uint64_t node)
{
    Pb__ReadBackupHold message = PB__READ_BACKUP_HOLD__INIT;
    const Pb__ReadBackupHoldResult *result = NULL;
    const struct backend_request req = {
        .call = rpc_backup_hold(&message, &result), .timeout_ms = CALL_MS, .once = true, .caller = v};
    SCOPED_REPLY(reply);
    message.node = node;
    message.run = h->run;
    message.pin_ms = h->pin_ms;
    TRY(backend_call(v->backend, &req, &v->arena, &reply));
    if (result->short_of_space) {
        lapse_record(h, LAPSE_SPACE, node);
    }
    return OK;
}

/* The node that passes the call on may have to connect first. */
static enum err log_pin_node_ask(struct verb *v, size_t i, void *user)
{
    struct log_pin *h = user;
    const uint64_t until_ms = clock_mono_ms(clock_system()) + CALL_MS;
    enum err e = node_call(v, h, h->nodes[i]);
    while (e != OK && e != ERR_UNSUPPORTED && h->pin_ms > 0 && clock_mono_ms(clock_system()) < until_ms) {
        backend_pause(RETRY_MS);
        e = node_call(v, h, h->nodes[i]);
    }
    if (e != OK) {
        lapse_record(h, e == ERR_UNSUPPORTED ? LAPSE_OLDER : LAPSE_SILENT, h->nodes[i]);
    }
    return OK;
}

static enum err nodes_ask(struct log_pin *h)
{
    if (h->n_nodes == 0) {
        return OK;
    }
    return verb_parallel(&h->verb, THREADS, h->n_nodes, log_pin_node_ask, h);
}

static void pin_renew(void *arg)
{
    struct log_pin *h = arg;
    while (job_sleep(&h->job, RENEW_MS) == OK) {
        nodes_find(h);
        (void)!nodes_ask(h); /* the pin outlasts several rounds */
    }
}

static enum err pin_begin(struct log_pin *h)
{
    TRY(verb_audit_new(&h->verb, &h->verb.audit));
    nodes_find(h);
    TRY(nodes_ask(h));
    return job_start(&h->job, "pb-hold", pin_renew, h);
}

enum err log_pin_open(const struct verb *v, struct log_pin **out)
{
    struct log_pin *h = mem_zalloc(sizeof(*h));
    TRY_ALLOC(h);
    h->verb = *v;
    h->verb.audit = NULL;
    arena_init(&h->verb.arena, v->arena.limit_bytes);
    h->run = rng_u64(rng_system());
    h->pin_ms = PIN_MS;
    enum err e = pin_begin(h);
    if (e != OK) {
        log_pin_close(&h);
        return e;
    }
    *out = h;
    return OK;
}

void log_pin_close(struct log_pin **io)
{
    struct log_pin *h = *io;
    if (h == NULL) {
        return;
    }
    job_stop(&h->job);
    h->pin_ms = 0;
    (void)!nodes_ask(h); /* else it ends by itself */
    verb_audit_free(h->verb.audit);
    arena_fini(&h->verb.arena);
    mem_free(h);
}

bool log_pin_is_known(const struct log_pin *h)
{
    return __atomic_load_n(&h->lapsed[LAPSE_OLDER], __ATOMIC_RELAXED) == 0;
}

const char *log_pin_explain(const struct log_pin *h, struct arena *arena)
{
    static const char *const texts[LAPSES] = {
        [LAPSE_OLDER] = "or the node that ctl talks to runs an older version, which does not keep its replication logs "
                        "for a backup. Upgrade that node, or raise storage.sole_log (on a single node) or "
                        "storage.log_size, storage.log_entries or storage.log_retention (in a cluster)",
        [LAPSE_SPACE] = "has too little disk space to keep its logs during the backup; free some space",
        [LAPSE_SILENT] = "could not be asked to keep its logs during the backup; see `pillarbox ctl cluster status`",
    };
    for (size_t i = 0; i < LAPSES; i++) {
        const unsigned long long node = __atomic_load_n(&h->lapsed[i], __ATOMIC_RELAXED);
        const char *text = node == 0 ? NULL : arena_printf(arena, "Node %llu %s", node, texts[i]);
        if (text != NULL) {
            return text;
        }
    }
    return "A new replica may have become the shard's leader while the other replicas were down, or a disk was short "
           "of space";
}
