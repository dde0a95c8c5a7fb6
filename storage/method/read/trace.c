/* ReadTrace: the events that fit a filter, a page at a time. ERR_INVAL (`after`). */
#include "storage/queue/trace.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/method/read.h"
#include "storage/queue/queue_filter.h"
#include "storage/queue/queue_scope.h"
#include "storage/queue/trace_period.h"
#include "storage/queue/trace_user.h"

#define CHECK_BYTES (2 * 1024 * 1024) /* of the history, in one call */
#define PAGE_BYTES (32 * 1024)        /* the caller merges a page of each shard */
#define SCRATCH_BYTES (1024 * 1024)
#define DISORDER_MS (60 * 1000) /* rows are in the order of their times, but for the clocks of different leaders */

/* An event that fits by its recipients loses the others. `to` is an address or a domain. */
static bool narrow_to_recipient(struct arena *scratch, const char *to, Pb__TraceEvent *event)
{
    size_t kept = 0;
    if (queue_filter_from(scratch, to, event->account) || queue_filter_from(scratch, to, event->forwarder) ||
        queue_filter_from(scratch, to, event->named)) {
        return true;
    }
    for (size_t i = 0; i < event->n_recipients; i++) {
        if (queue_filter_from(scratch, to, event->recipients[i])) {
            event->recipients[kept++] = event->recipients[i];
        }
    }
    event->n_recipients = kept;
    return kept > 0;
}

static bool narrow_to_address(struct arena *scratch, const char *address, Pb__TraceEvent *event)
{
    return queue_filter_address(scratch, address, event->sender) ||
           queue_filter_address(scratch, address, event->header_from) ||
           queue_filter_address(scratch, address, event->originator) || narrow_to_recipient(scratch, address, event);
}

/* A domain also finds the names below it: people know shop.example, and its mail is from news.shop.example. */
static bool address_is_from(struct arena *scratch, const char *from, const char *address)
{
    char *ascii;
    if (mail_address_has_at(slice_str(from))) {
        return queue_filter_address(scratch, from, address);
    }
    if (mail_address_to_ascii(scratch, slice_str(address), &ascii) != OK) {
        return queue_filter_from(scratch, from, address);
    }
    const struct slice domain = slice_str(mail_address_domain(ascii));
    const size_t n = strlen(from);
    return domain.n >= n && slice_ieq_str(slice_sub(domain, domain.n - n, domain.n), from) &&
           (domain.n == n || domain.p[domain.n - n - 1] == '.');
}

/* An alias that forwards is responsible for the mail, but has not sent it. */
static bool event_is_from(struct arena *scratch, const char *from, const Pb__TraceEvent *event)
{
    return address_is_from(scratch, from, event->sender) || address_is_from(scratch, from, event->header_from) ||
           (strcmp(event->originator, event->forwarder) != 0 && address_is_from(scratch, from, event->originator));
}

static bool narrow_to_scope(const Pb__QueueScope *scope, Pb__TraceEvent *event)
{
    if (scope != NULL && event->journal) { /* It would show the journal's target to a customer. */
        return false;
    }
    if (scope != NULL && scope->account != 0) {
        return trace_user_narrow_event(scope, event);
    }
    return queue_scope_narrow_event(scope, event);
}

/* The scope comes first, so that no filter can test for what is hidden. */
static bool narrow_to_request(struct arena *scratch, const Pb__ReadTrace *req, Pb__TraceEvent *event)
{
    return narrow_to_scope(req->scope, event) && (req->id[0] == '\0' || strcmp(req->id, event->id) == 0) &&
           (req->message_id[0] == '\0' || strcmp(req->message_id, event->message_id) == 0) &&
           (req->from[0] == '\0' || event_is_from(scratch, req->from, event)) &&
           (req->address[0] == '\0' || narrow_to_address(scratch, req->address, event)) &&
           (req->to[0] == '\0' || narrow_to_recipient(scratch, req->to, event));
}

static bool row_has_text(const struct trace_row *row, const char *text)
{
    return memmem(row->packed.p, row->packed.n, text, strlen(text)) != NULL;
}

/* Packed messages that follow each other read as one, so each event is packed as a result of its own. */
static enum err check_event(const Pb__ReadTrace *req, const struct trace_row *row, struct buf *meta)
{
    Pb__ReadTraceResult result = PB__READ_TRACE_RESULT__INIT;
    Pb__TraceEvent *event;
    if (row->ms < req->since_ms || (req->until_ms != 0 && row->ms > req->until_ms) || !row_has_text(row, req->id) ||
        !row_has_text(row, req->message_id)) { /* saves unpacking the others */
        return OK;
    }
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    TRY(trace_row_event(row, &scratch, &event));
    if (!narrow_to_request(&scratch, req, event)) {
        return OK;
    }
    if (req->backwards) {
        event->position = row->start;
    }
    result.events = &event;
    result.n_events = 1;
    return pb_pack(&result.base, meta);
}

/* `after` is the first row of a page that goes forwards, and the row behind one that goes backwards. */
static enum err history_begin(struct scan *sc, const Pb__ReadTrace *req, struct slice *rest, struct slice *value)
{
    struct key k = sc->prefix;
    key_bytes(&k, req->after.data, req->after.len);
    if (!req->backwards) {
        return scan_seek(sc, &k, rest, value);
    }
    if (req->after.len != 0) {
        TRY(store_optional(scan_seek(sc, &k, rest, value)));
    }
    return scan_prev(sc, rest, value);
}

/* ERR_NOTFOUND at the end of the history. */
static enum err check_history(const struct store *s, const Pb__ReadTrace *req, struct buf *meta)
{
    Pb__ReadTraceResult result = PB__READ_TRACE_RESULT__INIT;
    struct key k;
    struct slice rest;
    struct slice value;
    struct trace_row row = {.start = 0};
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, s, SHARD_TRACES);
    TRY(scan_open(&sc, s, &k));
    TRY(history_begin(&sc, req, &rest, &value));
    for (uint64_t looked = 0; looked < CHECK_BYTES && meta->len < PAGE_BYTES; looked += row.end - row.start) {
        TRY(trace_row_decode(rest, value, &row));
        if (req->backwards && row.ms + DISORDER_MS < req->since_ms) {
            return ERR_NOTFOUND;
        }
        TRY(check_event(req, &row, meta));
        TRY(req->backwards ? scan_prev(&sc, &rest, &value) : scan_next(&sc, &rest, &value));
    }
    k.n = 0;
    key_u64(&k, req->backwards ? row.start : row.end);
    result.next = pb_bytes(key_slice(&k));
    return pb_pack(&result.base, meta);
}

static enum err trace_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                          struct buf *attach)
{
    const Pb__ReadTrace *req = (const Pb__ReadTrace *)request;
    struct store s = method_store(rc);
    (void)attach;
    if (req->after.len != 0 && req->after.len != sizeof(uint64_t)) {
        return ERR_INVAL;
    }
    if (req->period) {
        Pb__ReadTraceResult result = PB__READ_TRACE_RESULT__INIT;
        TRY(trace_period_get(&s, &result));
        return pb_pack(&result.base, meta);
    }
    return store_optional(check_history(&s, req, meta));
}

STORAGE_METHOD(trace) = {
    .method = METHOD_TRACE,
    .run = trace_run,
};
