/* Each shard gives its events in order. They are merged by time, with one page of each shard in memory. */
#include <stdio.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/ctl/ctl_text.h"
#include "deploy/program/local_time.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define ID_WIDTH 16
#define KIND_WIDTH 12
#define DETAILS_BYTES_MAX (1024 * 1024)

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

static enum err part_append(struct buf *out, const char *before, const char *text)
{
    if (text[0] == '\0') {
        return OK;
    }
    return buf_printf(out, "%s%s", before, text);
}

/* Who sent it to whom, and what came of it, as a sentence. */
static enum err event_describe(const void *of, struct buf *out)
{
    const Pb__TraceEvent *event = of;
    char reply[VERB_QUEUE_REPLY_BYTES];
    char due[32] = "";
    TRY(buf_append_str(out, verb_queue_sender(event->sender)));
    TRY(part_append(out, " by ", event->tenant));
    for (size_t i = 0; i < event->n_recipients; i++) {
        TRY(part_append(out, i == 0 ? " -> " : ", ", event->recipients[i]));
    }
    if (event->due_ms != 0) {
        local_time_format((int64_t)(event->due_ms / 1000), due);
    }
    TRY(part_append(out, "; ", verb_queue_reply(event->reply, reply)));
    TRY(part_append(out, "; ", event->reason));
    TRY(part_append(out, "; tls: ", event->tls));
    return part_append(out, "; next attempt ", due);
}

static void event_line(const Pb__TraceEvent *event, const char *details)
{
    verb_queue_time(event->ms);
    fputs("  ", stdout);
    ctl_text_padded(event->id, ID_WIDTH);
    ctl_text_padded(kind_name(event->kind), KIND_WIDTH);
    ctl_text(details);
    putchar('\n');
}

static enum err event_print(struct verb *v, const Pb__TraceEvent *event, struct shard_id shard)
{
    SCOPED_ARENA(arena, DETAILS_BYTES_MAX);
    const Pb__QueueReply *reply = verb_queue_reply_or_empty(event->reply);
    const char *user = event->tenant[0] != '\0' ? event->tenant : event->sender;
    const char *details = verb_text_of(&arena, event_describe, event);
    if (details == NULL) {
        return ERR_NOMEM;
    }
    if (ctl_out_form(v) == CTL_LINES) {
        event_line(event, details);
        return OK;
    }
    CTL_ROW(
        v, {CTL_TIME_MS("time", event->ms)}, {CTL_TEXT("id", event->id)}, {CTL_TEXT("event", kind_name(event->kind))},
        {CTL_TEXT("details", details), .only = CTL_TABLE}, {CTL_NUMBER("shard", shard.v), .only = CTL_JSON},
        {CTL_TEXT("from", event->sender), .only = CTL_JSON}, {CTL_TEXT("user", user), .only = CTL_JSON},
        {CTL_TEXTS("to", event->recipients, event->n_recipients), .only = CTL_JSON},
        {CTL_TEXT("host", reply->host), .only = CTL_JSON}, {CTL_TEXT("status", reply->status), .only = CTL_JSON},
        {CTL_TEXT("reply", reply->text), .only = CTL_JSON}, {CTL_TEXT("tls", event->tls), .only = CTL_JSON},
        {CTL_TEXT("reason", event->reason), .only = CTL_JSON}, {CTL_TIME_MS("due", event->due_ms), .only = CTL_JSON});
    return OK;
}

/* --- merging --- */

static enum err source_read_page(struct verb *v, Pb__ReadTrace req, struct source *s)
{
    ProtobufCMessage *page = NULL;
    struct arena callers = v->arena;
    if (s->page != NULL) {
        req.after = s->page->next;
    }
    arena_init(&v->arena, callers.limit_bytes);
    enum err e = verb_call(v, s->shard, (struct account_id){0}, METHOD_TRACE, &req.base, &page);
    arena_fini(&s->arena);
    s->arena = v->arena;
    v->arena = callers;
    s->page = (const Pb__ReadTraceResult *)(const void *)page;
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
        m->sources = arena_calloc(&v->arena, v->shards, sizeof(*m->sources));
    }
    if (m->sources == NULL) {
        return ERR_NOMEM;
    }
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

static enum err merge_print(struct verb *v, struct merge *m)
{
    ctl_out_list(v, NULL);
    for (struct source *s = earliest_source(m); s != NULL; s = earliest_source(m)) {
        TRY(event_print(v, s->page->events[s->at++], s->shard));
        m->n_events++;
        TRY(source_refill(v, m, s));
    }
    ctl_out_end(v);
    return OK;
}

static int trace_run(struct verb *v, int argc, char **argv)
{
    struct merge m = {.req = PB__READ_TRACE__INIT};
    if (argc != 1 || argv[0][0] == '\0' || argv[0][0] == '-') {
        return CTL_USAGE;
    }
    if (mail_address_has_at(slice_str(argv[0]))) {
        m.req.address = argv[0];
    } else {
        m.req.id = argv[0];
    }
    int status = verb_queue_shards(v, "trace", source_open, &m);
    enum err e = merge_print(v, &m);
    for (size_t i = 0; i < m.n_sources; i++) {
        arena_fini(&m.sources[i].arena);
    }
    if (e != OK) {
        return old_fail("trace", argv[0], e);
    }
    if (status == 0 && m.n_events == 0) {
        return old_missing("trace", argv[0], ERR_NOTFOUND,
                           "the history has mail for other servers only, within relay.history and relay.history_size; "
                           "the log has all mail");
    }
    return status;
}

VERB(trace) = {
    .name = "trace",
    .old_args = "(ID | ADDRESS) [--json]",
    .help = "follow a message, or all mail from and to an address, from its acceptance to each remote reply and DSN",
    .old_run = trace_run,
};
