#include "deploy/admin/verbs/sending/trace.h"
#include "proto/base/minmax.h"
#include "storage/queue/queue_scope.h"

static const struct verb_cell queue_history_fields[] = {
    {"since", CELL_TIME_MS,
     "Time since which the delivery history that `trace` searches is complete. Earlier mail may be missing. Null if "
     "nothing has been recorded yet."},
    {"refusals_since", CELL_TIME_MS,
     "Time since which the history of refused mail that `trace` searches is complete. Refusals are stored separately "
     "from other mail, and earlier refusals may be missing."},
    {"header_from_since", CELL_TIME_MS,
     "Time since which `trace` can find mail by its From header field. Such a search may miss earlier mail."},
    {NULL},
};

/* Of all shards, as in ReadTraceResult. */
struct period {
    uint64_t oldest_ms;
    uint64_t dropped_ms;
    uint64_t refusals_dropped_ms;
    uint64_t older_ms;
};

static enum err period_take_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadTraceResult *r = page;
    struct period *p = user;
    uint64_t *dropped_ms = shard.v == 0 ? &p->refusals_dropped_ms : &p->dropped_ms;
    (void)v;
    *dropped_ms = u64_max(*dropped_ms, r->dropped_ms);
    p->older_ms = u64_max(p->older_ms, r->older_ms);
    if (r->oldest_ms != 0 && (p->oldest_ms == 0 || r->oldest_ms < p->oldest_ms)) {
        p->oldest_ms = r->oldest_ms;
    }
    return OK;
}

static enum err period_take_shard(struct verb *v, struct shard_id shard, void *user)
{
    Pb__ReadTrace req = PB__READ_TRACE__INIT;
    req.period = true;
    return verb_queue_events(v, shard, &req, period_take_page, user);
}

/* A customer sees no mail from before it had its first domain. A user sees none from before its own domain was the
 * tenant's, and none that was recorded without users' ids. */
static uint64_t scope_since_ms(const Pb__QueueScope *scope, const struct period *p)
{
    uint64_t since_ms = UINT64_MAX;
    for (size_t i = 0; scope != NULL && i < scope->n_domains; i++) {
        if (scope->account == 0 || queue_scope_has_address(scope, scope->user, scope->domains[i]->since_ms)) {
            since_ms = u64_min(since_ms, scope->domains[i]->since_ms);
        }
    }
    if (since_ms == UINT64_MAX) {
        return 0;
    }
    return scope->account != 0 ? u64_max(since_ms, p->older_ms) : since_ms;
}

static enum err queue_history_run(struct verb *v)
{
    struct period p = {.oldest_ms = 0};
    struct verb_queue_read read = {.visit = period_take_shard, .user = &p};
    Pb__QueueScope *scope;
    TRY(verb_require(v, FEATURE_TRACE_USERS));
    TRY(verb_queue_scope(v, &scope));
    TRY(verb_trace_shards(v, &read));
    const uint64_t since_ms = u64_max(p.dropped_ms != 0 ? p.dropped_ms : p.oldest_ms, scope_since_ms(scope, &p));
    VERB_FIELDS(v, {"since", .number = since_ms},
                {"refusals_since", .number = u64_max(since_ms, p.refusals_dropped_ms)},
                {"header_from_since", .number = u64_max(since_ms, p.older_ms)});
    return verb_queue_read_end(v, &read);
}

VERB(queue_history) = {
    .name = "queue history",
    .group = GROUP_RUNNING,
    .help = "show the period for which `trace` has a delivery history",
    .fields = queue_history_fields,
    .forms = FORMS_ALL,
    .run = queue_history_run,
    .route = "GET /v1/trace/period",
    .role = ROLE_USER,
    .traits = VERB_PARTIAL,
};
