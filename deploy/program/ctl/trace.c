/* Each shard gives its events in order. They are merged by time, with one page of each shard in memory. */
#include <stdio.h>

#include "deploy/program/ctl_input.h"
#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_out.h"
#include "deploy/program/ctl_queue.h"

#define ID_WIDTH 16
#define KIND_WIDTH 12

struct source {
    struct shard_id shard;
    struct arena arena;              /* of the page */
    const Pb__ReadTraceResult *page; /* NULL: the shard has no more events */
    size_t at;
};

struct merge {
    Pb__ReadTrace req;
    bool json;
    struct source *sources;
    size_t n_sources;
    size_t n_events;
};

/* --- output --- */

static const char *kind_name(Pb__TraceEvent__Kind kind)
{
    static const char *const names[] = {"accepted", "delivered",    "deferred",        "failed",  "expired",
                                        "held",     "released",     "retried",         "dropped", "bounced",
                                        "dsn",      "account-held", "account-released"};
    return (size_t)kind < sizeof(names) / sizeof(names[0]) ? names[kind] : "unknown";
}

static void event_json(const Pb__TraceEvent *event, struct shard_id shard)
{
    printf("{\"event\":\"%s\",\"shard\":%u", kind_name(event->kind), shard.v);
    ctl_queue_time_json("time", event->ms);
    ctl_json_field("id", event->id);
    ctl_json_field("from", event->sender);
    ctl_json_field("user", event->tenant[0] != '\0' ? event->tenant : event->sender);
    fputs(",\"to\":[", stdout);
    for (size_t i = 0; i < event->n_recipients; i++) {
        if (i > 0) {
            putchar(',');
        }
        ctl_json_string(event->recipients[i]);
    }
    putchar(']');
    ctl_queue_reply_json(event->reply);
    ctl_json_field("tls", event->tls);
    ctl_json_field("reason", event->reason);
    ctl_queue_time_json("due", event->due_ms);
    putchar('}');
}

static void put_after(const char *before, const char *text)
{
    if (text[0] != '\0') {
        fputs(before, stdout);
        ctl_text(text);
    }
}

static void event_line(const Pb__TraceEvent *event)
{
    ctl_queue_time(event->ms);
    fputs("  ", stdout);
    ctl_cell(event->id, ID_WIDTH);
    ctl_cell(kind_name(event->kind), KIND_WIDTH);
    ctl_text(ctl_queue_sender(event->sender));
    put_after(" by ", event->tenant);
    for (size_t i = 0; i < event->n_recipients; i++) {
        put_after(i == 0 ? " -> " : ", ", event->recipients[i]);
    }
    if (event->reply != NULL) {
        fputs("; ", stdout);
        ctl_queue_reply(event->reply);
    }
    put_after("; ", event->reason);
    put_after("; tls: ", event->tls);
    if (event->due_ms != 0) {
        fputs("; next attempt ", stdout);
        ctl_queue_time(event->due_ms);
    }
    putchar('\n');
}

/* --- merging --- */

static enum err source_read_page(struct ctl *c, Pb__ReadTrace req, struct source *s)
{
    ProtobufCMessage *page = NULL;
    struct arena callers = c->arena;
    if (s->page != NULL) {
        req.after = s->page->next;
    }
    arena_init(&c->arena, callers.limit_bytes);
    enum err e = ctl_call(c, s->shard, (struct account_id){0}, METHOD_TRACE, &req.base, &page);
    arena_fini(&s->arena);
    s->arena = c->arena;
    c->arena = callers;
    s->page = (const Pb__ReadTraceResult *)(const void *)page;
    s->at = 0;
    return e;
}

/* Reads on until the source has an event, or has ended. */
static enum err source_refill(struct ctl *c, const struct merge *m, struct source *s)
{
    while (s->at == s->page->n_events) {
        if (s->page->next.len == 0) {
            s->page = NULL;
            break;
        }
        TRY(source_read_page(c, m->req, s));
    }
    return OK;
}

static enum err source_open(struct ctl *c, struct shard_id shard, void *user)
{
    struct merge *m = user;
    if (m->sources == NULL) {
        m->sources = arena_calloc(&c->arena, c->shards, sizeof(*m->sources));
    }
    if (m->sources == NULL) {
        return ERR_NOMEM;
    }
    struct source *s = &m->sources[m->n_sources++];
    s->shard = shard;
    TRY(source_read_page(c, m->req, s));
    return source_refill(c, m, s);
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

static enum err merge_print(struct ctl *c, struct merge *m)
{
    for (struct source *s = earliest_source(m); s != NULL; s = earliest_source(m)) {
        const Pb__TraceEvent *event = s->page->events[s->at++];
        ctl_json_next(m->json, m->n_events++);
        if (m->json) {
            event_json(event, s->shard);
        } else {
            event_line(event);
        }
        TRY(source_refill(c, m, s));
    }
    return OK;
}

static int trace_run(struct ctl *c, int argc, char **argv)
{
    struct merge m = {.req = PB__READ_TRACE__INIT, .json = ctl_out_form(c) == CTL_JSON};
    if (argc != 1 || argv[0][0] == '\0' || argv[0][0] == '-') {
        return CTL_USAGE;
    }
    if (strchr(argv[0], '@') != NULL) {
        m.req.address = argv[0];
    } else {
        m.req.id = argv[0];
    }
    int status = ctl_queue_shards(c, "trace", source_open, &m);
    enum err e = merge_print(c, &m);
    ctl_json_end(m.json, m.n_events);
    for (size_t i = 0; i < m.n_sources; i++) {
        arena_fini(&m.sources[i].arena);
    }
    if (e != OK) {
        return ctl_fail("trace", argv[0], e);
    }
    if (status == 0 && m.n_events == 0) {
        return ctl_missing("trace", argv[0], ERR_NOTFOUND,
                           "the history has mail for other servers only, within relay.history and relay.history_size; "
                           "the log has all mail");
    }
    return status;
}

CTL_CMD(trace) = {
    .name = "trace",
    .args = "(ID | ADDRESS) [--json]",
    .help = "follow a message, or all mail from and to an address, from its acceptance to each remote reply and DSN",
    .run = trace_run,
};
