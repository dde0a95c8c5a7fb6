/* Each shard gives its events in order. They are merged by time, with one page of each shard in memory. */
#include "deploy/admin/verbs/sending/trace.h"
#include "proto/base/scope.h"

struct source {
    struct shard_id shard;
    struct arena arena;              /* of the page */
    const Pb__ReadTraceResult *page; /* NULL: the shard has no more events */
    size_t at;
};

struct merge {
    Pb__ReadTrace req;
    struct source *sources;
    size_t n_sources;
};

static enum err source_read_page(struct verb *v, Pb__ReadTrace req, struct source *s)
{
    const Pb__ReadTraceResult *page = NULL;
    struct arena arena;
    if (s->page != NULL) {
        req.after = s->page->next;
    }
    arena_init(&arena, v->arena.limit_bytes);
    const struct verb_exchange x = {.shard = s->shard, .call = rpc_trace(&req, &page), .arena = &arena};
    enum err e = verb_exchange(v, &x);
    arena_fini(&s->arena);
    s->arena = arena;
    s->page = page;
    s->at = 0;
    return e;
}

/* Reads on until the source has an event, or has ended. */
static enum err source_refill(struct verb *v, const struct merge *m, struct source *s)
{
    while (s->at == s->page->n_events) {
        if (s->page->next.len == 0) {
            s->page = NULL;
            break;
        }
        TRY(source_read_page(v, m->req, s));
    }
    return OK;
}

static enum err source_open(struct verb *v, struct shard_id shard, void *user)
{
    struct merge *m = user;
    if (m->sources == NULL) {
        m->sources = arena_calloc(&v->arena, (size_t)v->shards + 1, sizeof(*m->sources));
    }
    TRY_ALLOC(m->sources);
    struct source *s = &m->sources[m->n_sources++];
    s->shard = shard;
    TRY(source_read_page(v, m->req, s));
    return source_refill(v, m, s);
}

static struct source *earliest_source(const struct merge *m)
{
    struct source *first = NULL;
    for (size_t i = 0; i < m->n_sources; i++) {
        struct source *s = &m->sources[i];
        if (s->page != NULL && (first == NULL || s->page->events[s->at]->ms < first->page->events[first->at]->ms)) {
            first = s;
        }
    }
    return first;
}

static void merge_fini(struct merge *m)
{
    for (size_t i = 0; i < m->n_sources; i++) {
        arena_fini(&m->sources[i].arena);
    }
}

enum err verb_trace_shards(struct verb *v, struct verb_queue_read *read)
{
    enum err first = OK;
    TRY(verb_report(v, verb_queue_read_begin(v, read), NULL));
    if (verb_require(v, FEATURE_TRACE) == OK) {
        first = verb_report(v, read->visit(v, (struct shard_id){0}, read->user), "in the directory");
    }
    TRY(verb_queue_shards(v, verb_queue_read_shard, read));
    return verb_fail_quietly(v, first);
}

enum err verb_trace_all(struct verb *v, const Pb__ReadTrace *req, size_t *out_n)
{
    SCOPED(merge_fini) struct merge m = {.req = *req};
    size_t n = 0;
    struct verb_queue_read read = {.visit = source_open, .user = &m};
    const enum err opened = verb_trace_shards(v, &read);
    for (struct source *s = earliest_source(&m); s != NULL; s = earliest_source(&m), n++) {
        TRY(verb_trace_give(v, s->page->events[s->at++], s->shard));
        TRY(source_refill(v, &m, s));
    }
    verb_end(v);
    *out_n = n;
    TRY(opened);
    return verb_queue_read_end(v, &read);
}
