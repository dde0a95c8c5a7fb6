#include "deploy/admin/verbs/health/ask.h"

#include <pthread.h>

#include "deploy/admin/verbs/calls/call.h"
#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/health/ask_buckets.h"
#include "deploy/admin/verbs/parallel.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/scope.h"
#include "storage/method/process_table.h"

#define FIRST_CALL_MS 4000 /* with the time to connect */
#define CALL_MS 2500
#define CALLERS 32
#define HANDOVER_MS 1000
#define ANSWER_ARENA_BYTES (16 * 1024 * 1024)

struct asking {
    struct health_survey *survey;
    pthread_mutex_t lock; /* of the arena */
    struct arena *arena;
};

static enum err page_read(struct verb *v, const Pb__ReadHealth *req, uint32_t timeout_ms, struct arena *arena,
                          Pb__ReadHealthResult **out)
{
    Pb__ReadHealthResult *page;
    const struct backend_request call = {
        .call = rpc_health(req, RPC_MUTABLE(&page)), .timeout_ms = timeout_ms, .once = true, .caller = v};
    SCOPED_REPLY(reply);
    TRY(backend_call(v->backend, &call, arena, &reply));
    if (page->self == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = page;
    return OK;
}

/* The page lies in the survey's arena. */
static enum err page_keep(struct verb *v, struct asking *a, const Pb__ReadHealth *req, Pb__ReadHealthResult **out)
{
    Pb__ReadHealthResult *page;
    ProtobufCMessage *copy = NULL;
    SCOPED_ARENA(arena, ANSWER_ARENA_BYTES);
    TRY(page_read(v, req, CALL_MS, &arena, &page));
    (void)pthread_mutex_lock(&a->lock);
    enum err e = backend_message_copy(&page->base, a->arena, &copy);
    (void)pthread_mutex_unlock(&a->lock);
    TRY(e);
    *out = (Pb__ReadHealthResult *)(void *)copy;
    return OK;
}

static enum err page_append(struct asking *a, const Pb__ReadHealthResult *page, Pb__ReadHealthResult *io)
{
    (void)pthread_mutex_lock(&a->lock);
    Pb__Process **all = arena_calloc(a->arena, io->n_processes + page->n_processes + 1, sizeof(Pb__Process *));
    (void)pthread_mutex_unlock(&a->lock);
    TRY_ALLOC(all);
    for (size_t i = 0; i < io->n_processes; i++) {
        all[i] = io->processes[i];
    }
    for (size_t i = 0; i < page->n_processes; i++) {
        all[io->n_processes++] = page->processes[i];
    }
    io->processes = all;
    io->next = page->next;
    return OK;
}

static enum err pages_read(struct verb *v, struct asking *a, struct health_node *n)
{
    Pb__ReadHealth req = PB__READ_HEALTH__INIT;
    Pb__ReadHealthResult *answer;
    req.node = n->id;
    TRY(page_keep(v, a, &req, &answer));
    while (answer->next > req.from && answer->next < PROCESS_TABLE_MAX) {
        Pb__ReadHealthResult *page;
        req.from = answer->next;
        TRY(page_keep(v, a, &req, &page));
        TRY(page_append(a, page, answer));
    }
    n->answer = answer;
    return OK;
}

/* That a node does not answer is a finding, and no failure. */
static enum err node_ask(struct verb *v, size_t i, void *user)
{
    struct asking *a = user;
    struct health_node *n = &a->survey->nodes[i];
    if (n->down) {
        return OK;
    }
    enum err e = pages_read(v, a, n);
    n->older = e == ERR_UNSUPPORTED;
    return e == ERR_NOMEM ? e : OK;
}

static enum err members_list(struct verb *v, struct health_survey *s)
{
    s->nodes = arena_calloc(&v->arena, s->map->n_nodes + 1, sizeof(*s->nodes));
    TRY_ALLOC(s->nodes);
    for (size_t i = 0; i < s->map->n_nodes; i++) {
        const Pb__NodeRow *row = s->map->nodes[i];
        if (verb_node_is_member(row)) {
            s->nodes[s->n_nodes++] =
                (struct health_node){.id = row->node, .row = row, .down = verb_node_is_down(s->map, row)};
        }
    }
    if (s->n_nodes == 0) {
        s->nodes[s->n_nodes++] = (struct health_node){.id = s->map->node};
    }
    return OK;
}

static enum err survey_take(struct verb *v, struct health_survey *s)
{
    struct asking a = {.survey = s, .lock = PTHREAD_MUTEX_INITIALIZER, .arena = &v->arena};
    *s = (struct health_survey){.map = NULL};
    TRY(verb_map(v, &s->map));
    TRY(members_list(v, s));
    v->shards = s->map->shards;
    TRY(verb_parallel(v, CALLERS, s->n_nodes, node_ask, &a));
    return health_survey_complete(s, &v->arena);
}

/* Other calls wait for 20 s. */
static enum err gateway_try(struct verb *v)
{
    const Pb__ReadHealth req = PB__READ_HEALTH__INIT;
    Pb__ReadHealthResult *page;
    SCOPED_ARENA(arena, ANSWER_ARENA_BYTES);
    TRY(verb_require(v, FEATURE_NONE));
    enum err e = page_read(v, &req, FIRST_CALL_MS, &arena, &page);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    return e;
}

/* A shard that one node hands to another has no leader for a moment. */
static bool may_be_handover(const struct health_survey *s)
{
    for (size_t i = 0; i < s->n_nodes; i++) {
        if (s->nodes[i].answer == NULL && !s->nodes[i].older) {
            return false;
        }
    }
    return s->leaderless > 0;
}

enum err health_ask(struct verb *v, struct health_survey *out)
{
    struct health_survey s = {.map = NULL};
    enum err e = gateway_try(v);
    if (e == OK) {
        e = survey_take(v, &s);
    }
    if (e == OK && may_be_handover(&s)) {
        backend_pause(HANDOVER_MS);
        e = survey_take(v, &s);
    }
    if (e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_CLOSED) {
        s = (struct health_survey){.map = NULL};
    } else if (e != OK) {
        return e;
    }
    health_ask_buckets(v, &s);
    v->unanswered = v->unanswered && s.map == NULL;
    *out = s;
    return OK;
}

enum err health_ask_processes(struct verb *v, struct health_survey *out)
{
    static const Pb__ReadMapResult empty_map = PB__READ_MAP_RESULT__INIT;
    struct health_survey s = {.map = &empty_map};
    struct asking a = {.survey = &s, .lock = PTHREAD_MUTEX_INITIALIZER, .arena = &v->arena};
    TRY(members_list(v, &s));
    TRY(pages_read(v, &a, &s.nodes[0]));
    TRY(health_survey_complete(&s, &v->arena));
    *out = s;
    return OK;
}
