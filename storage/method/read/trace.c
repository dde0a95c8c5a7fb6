/* ReadTrace: the events of a message, or of an address, a page at a time. ERR_INVAL (`after`). */
#include "storage/queue/trace.h"
#include "proto/base/scope.h"
#include "storage/method/read.h"
#include "storage/queue/queue_filter.h"

#define CHECK_BYTES (2 * 1024 * 1024) /* of the history, in one call */
#define PAGE_BYTES (32 * 1024)        /* the caller merges a page of each shard */
#define SCRATCH_BYTES (1024 * 1024)

/* An event that fits by a recipient loses its other recipients. */
static bool narrow_to_address(struct arena *scratch, const char *address, Pb__TraceEvent *event)
{
    if (address[0] == '\0' || queue_filter_address(scratch, address, event->sender) ||
        queue_filter_address(scratch, address, event->tenant)) {
        return true;
    }
    for (size_t i = 0; i < event->n_recipients; i++) {
        if (queue_filter_address(scratch, address, event->recipients[i])) {
            event->recipients += i;
            event->n_recipients = 1;
            return true;
        }
    }
    return false;
}

/* Packed messages that follow each other read as one, so each event is packed as a result of its own. */
static enum err check_event(const Pb__ReadTrace *req, const struct trace_row *row, struct buf *meta)
{
    Pb__ReadTraceResult result = PB__READ_TRACE_RESULT__INIT;
    Pb__TraceEvent *event;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    TRY(trace_row_event(row, &scratch, &event));
    if ((req->id[0] != '\0' && strcmp(req->id, event->id) != 0) || !narrow_to_address(&scratch, req->address, event)) {
        return OK;
    }
    result.events = &event;
    result.n_events = 1;
    return pb_pack(&result.base, meta);
}

/* ERR_NOTFOUND at the end of the history. */
static enum err check_history(const struct store *s, const Pb__ReadTrace *req, struct buf *meta)
{
    Pb__ReadTraceResult result = PB__READ_TRACE_RESULT__INIT;
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, s, SHARD_TRACES);
    TRY(scan_open(&sc, s, &k));
    key_bytes(&k, req->after.data, req->after.len);
    TRY(scan_seek(&sc, &k, &rest, &value));
    for (uint64_t looked = 0; looked < CHECK_BYTES && meta->len < PAGE_BYTES;) {
        struct trace_row row;
        TRY(trace_row_decode(rest, value, &row));
        if (memmem(row.packed.p, row.packed.n, req->id, strlen(req->id)) != NULL) { /* saves unpacking the others */
            TRY(check_event(req, &row, meta));
        }
        looked += row.end - row.start;
        TRY(scan_next(&sc, &rest, &value));
    }
    result.next = pb_bytes(rest);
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
    return store_optional(check_history(&s, req, meta));
}

STORAGE_METHOD(trace) = {
    .method = METHOD_TRACE,
    .run = trace_run,
};
