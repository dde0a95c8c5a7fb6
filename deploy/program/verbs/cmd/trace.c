/* Each shard gives its events in order. They are merged by time, with one page of each shard in memory. */
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/verbs/verb.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define DETAILS_BYTES_MAX (1024 * 1024)

static enum err subject_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (text[0] == '-') {
        return verb_misuse(v, p->name, "it does not begin with a dash");
    }
    return verb_type_check(v, p, text, out);
}

static const struct verb_param params[] = {
    {"subject", PARAM_WORD, PARAM_SUBJECT, "a message's id, or a sender or recipient", .label = "(ID | ADDRESS)",
     .check = subject_check},
    {NULL},
};

static const struct verb_cell rows[] = {
    {"time", CELL_TIME_MS, "when it happened"},
    {"id", CELL_TEXT, "the message's id"},
    {"event", CELL_TEXT, "accepted, delivered, deferred, failed and so on"},
    {"details", CELL_TEXT, "the other cells, as a sentence", .only = FORM_TABLE},
    {"shard", CELL_NUMBER, "whose history has it", .only = FORM_JSON},
    {"from", CELL_TEXT, "the sender", .only = FORM_JSON},
    {"user", CELL_TEXT, "whose account the message is in", .only = FORM_JSON},
    {"to", CELL_TEXTS, "the recipients that it concerns", .only = FORM_JSON},
    {"host", CELL_TEXT, "of an attempt", .only = FORM_JSON},
    {"status", CELL_TEXT, "its enhanced status code", .only = FORM_JSON},
    {"reply", CELL_TEXT, "its reply", .only = FORM_JSON},
    {"tls", CELL_TEXT, "how it was encrypted", .only = FORM_JSON},
    {"reason", CELL_TEXT, "of a hold or of an operator's change", .only = FORM_JSON},
    {"due", CELL_TIME_MS, "the next attempt", .only = FORM_JSON},
    {NULL},
};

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

/* --- events --- */

static const char *kind_name(Pb__TraceEvent__Kind kind)
{
    static const char *const names[] = {"accepted", "delivered",    "deferred",        "failed",  "expired",
                                        "held",     "released",     "retried",         "dropped", "bounced",
                                        "dsn",      "account-held", "account-released"};
    return (size_t)kind < sizeof(names) / sizeof(names[0]) ? names[kind] : "unknown";
}

static enum err text_append(struct buf *out, const char *before, const char *text)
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
    TRY(text_append(out, " by ", event->tenant));
    for (size_t i = 0; i < event->n_recipients; i++) {
        TRY(text_append(out, i == 0 ? " -> " : ", ", event->recipients[i]));
    }
    if (event->due_ms != 0) {
        verb_queue_time(event->due_ms, due);
    }
    TRY(text_append(out, "; ", verb_queue_reply(event->reply, reply)));
    TRY(text_append(out, "; ", event->reason));
    TRY(text_append(out, "; tls: ", event->tls));
    return text_append(out, "; next attempt ", due);
}

static enum err event_give(struct verb *v, const Pb__TraceEvent *event, struct shard_id shard)
{
    SCOPED_ARENA(arena, DETAILS_BYTES_MAX);
    char time[32];
    const Pb__QueueReply *reply = verb_queue_reply_or_empty(event->reply);
    const char *user = event->tenant[0] != '\0' ? event->tenant : event->sender;
    const char *details = verb_text_of(&arena, event_describe, event);
    if (details == NULL) {
        return ERR_NOMEM;
    }
    if (verb_form(v) == FORM_LINES) {
        verb_say(v, "%s  %-16s  %-12s  %s", verb_queue_time(event->ms, time), verb_safe(&arena, event->id),
                 kind_name(event->kind), verb_safe(&arena, details));
    }
    VERB_ROW(v, {"time", .number = event->ms}, {"id", .text = event->id}, {"event", .text = kind_name(event->kind)},
             {"details", .text = details}, {"shard", .number = shard.v}, {"from", .text = event->sender},
             {"user", .text = user}, {"to", .texts = event->recipients, .n = event->n_recipients},
             {"host", .text = reply->host}, {"status", .text = reply->status}, {"reply", .text = reply->text},
             {"tls", .text = event->tls}, {"reason", .text = event->reason}, {"due", .number = event->due_ms});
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

static void merge_fini(struct merge *m)
{
    for (size_t i = 0; i < m->n_sources; i++) {
        arena_fini(&m->sources[i].arena);
    }
}

/* The events of the shards that answer are given in any case. */
static enum err trace_run(struct verb *v)
{
    SCOPED(merge_fini) struct merge m = {.req = PB__READ_TRACE__INIT};
    char *subject = verb_texts(v, "subject").list[0];
    if (mail_address_has_at(slice_str(subject))) {
        m.req.address = subject;
    } else {
        m.req.id = subject;
    }
    const enum err opened = verb_queue_shards(v, source_open, &m);
    for (struct source *s = earliest_source(&m); s != NULL; s = earliest_source(&m)) {
        TRY(event_give(v, s->page->events[s->at++], s->shard));
        m.n_events++;
        TRY(source_refill(v, &m, s));
    }
    verb_end(v);
    if (opened == OK && m.n_events == 0) {
        return verb_missing(v, ERR_NOTFOUND, subject,
                            "the history has mail for other servers only, within relay.history and relay.history_size; "
                            "the log has all mail");
    }
    return opened;
}

VERB(trace) = {
    .name = "trace",
    .help = "follow a message, or all mail from and to an address, from its acceptance to each remote reply and DSN",
    .params = params,
    .rows = rows,
    .forms = FORM_TABLE | FORM_JSON,
    .run = trace_run,
};
