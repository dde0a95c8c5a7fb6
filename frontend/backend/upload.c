#include "frontend/backend/upload.h"

#include "frontend/backend/backend_internal.h"
#include "frontend/backend/chunk_window.h"
#include "frontend/backend/packing.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/pack/blob.h"
#include "proto/pack/record.h"

#define ARENA_BYTES 4096
#define RESERVE_SLACK (128u * 1024) /* room for trace headers, and for a SIZE= that was a guess */

METRIC_COUNTER(metric_octets, "pillarbox_upload_octets_total",
               "Uncompressed bytes of mail sent to storage, counted once per shard.");
METRIC_COUNTER(metric_bytes, "pillarbox_upload_sent_bytes_total",
               "Bytes of mail sent to storage, after compression and including metadata.");

enum form { FORM_OPEN, FORM_PLAIN, FORM_PACKED };

struct commit_shard {
    struct upload_commit_shard at;
    uint64_t staged_index; /* 0: nothing is staged, or a request has used it */
    struct chunk_window window;
    enum err failed;
};

struct upload {
    struct backend *backend;
    uint64_t reserve;  /* octets to reserve when it must be staged */
    uint64_t expected; /* size_hint; 0: unknown */
    uint64_t sent;     /* octets of the chunks so far */
    enum form form;    /* open until something is sent; packed may become plain later, but plain stays */
    /* What is not sent yet. While a piece is on its way its blob stands here instead of its octets, so that an upload
     * never holds both. */
    struct buf pending;
    uint32_t piece_octets; /* of the piece that is on its way: a chunk, or the attachment */
    uint32_t piece_bytes;  /* that it takes at the front of `pending` */
    struct slice record;
    struct buf packed_record;
    struct buf threading;
    Pb__BodySource source;
    uint32_t n_commit_shards;
    struct commit_shard commit_shards[];
};

void upload_metrics_register(void)
{
    metric_register(&metric_octets);
    metric_register(&metric_bytes);
}

enum err upload_begin(struct backend *b, const struct upload_commit_shard *commit_shards, uint32_t n_commit_shards,
                      uint64_t size_hint, struct upload **out)
{
    struct upload *u = mem_zalloc(sizeof(*u) + n_commit_shards * sizeof(u->commit_shards[0]));
    TRY_ALLOC(u);
    u->backend = b;
    /* Twice the size, since lines that a client ends in LF get a CR, and binary parts become base64. */
    u->reserve = 2 * (size_hint == 0 ? b->cfg.upload_bytes_max : size_hint) + RESERVE_SLACK;
    u->reserve = size_min(u->reserve, STAGE_BODY_BYTES_MAX);
    u->expected = size_min(size_hint, u->reserve);
    buf_init(&u->pending, 2 * BODY_INLINE_MAX);
    buf_init(&u->packed_record, PACK_RECORD_RAW_MAX);
    buf_init(&u->threading, PACK_THREADING_BYTES_MAX);
    for (; u->n_commit_shards < n_commit_shards; u->n_commit_shards++) {
        u->commit_shards[u->n_commit_shards].at = commit_shards[u->n_commit_shards];
        chunk_window_init(&u->commit_shards[u->n_commit_shards].window, b);
    }
    *out = u;
    return OK;
}

/* --- the form of a piece --- */

/* Puts `front` in the place of the piece, and takes its memory. */
static enum err piece_replace(struct upload *u, struct buf *front)
{
    size_t bytes = front->len;
    TRY(buf_append_slice(front, slice_sub(buf_slice(&u->pending), u->piece_bytes, u->pending.len)));
    struct buf old = u->pending;
    u->pending = *front;
    *front = old;
    u->piece_bytes = (uint32_t)bytes;
    return OK;
}

static struct slice piece_of(const struct upload *u)
{
    return slice_sub(buf_slice(&u->pending), 0, u->piece_bytes);
}

/* Makes the next piece of so many pending octets. */
static enum err piece_make(struct upload *u, size_t octets)
{
    struct pack_encoder *encoder;
    u->piece_octets = u->piece_bytes = (uint32_t)octets;
    if (u->form == FORM_OPEN) {
        u->form = packing_allowed(u->backend) ? FORM_PACKED : FORM_PLAIN;
    }
    if (u->form == FORM_PLAIN) {
        return OK;
    }
    SCOPED_BUF(blob, u->pending.limit_bytes);
    TRY(packing_encoder(&encoder));
    TRY(pack_blob_encode(encoder, piece_of(u), &blob));
    return piece_replace(u, &blob);
}

/* A leader has refused the packed form: it has not heard of the new level yet, or its cluster was restored from a
 * backup of a lower one. The rest of this mail goes plain. */
static enum err form_plain(struct upload *u)
{
    if (u->piece_bytes > 0) {
        SCOPED_BUF(octets, u->pending.limit_bytes);
        TRY(packing_undo(piece_of(u), &octets));
        TRY(piece_replace(u, &octets));
    }
    u->form = FORM_PLAIN;
    return OK;
}

static bool form_refused(const struct upload *u, enum err e)
{
    return e == ERR_UNSUPPORTED && u->form == FORM_PACKED;
}

static void piece_count(const struct upload *u, size_t record_bytes)
{
    metric_add(&metric_octets, u->piece_octets);
    metric_add(&metric_bytes, (int64_t)(u->piece_bytes + record_bytes));
}

/* --- staging at one commit shard --- */

static struct backend_request commit_shard_request(const struct commit_shard *h, struct method_call call)
{
    return (struct backend_request){.shard = h->at.shard,
                                    .account = h->at.account,
                                    .actor = h->at.actor,
                                    .call = call,
                                    .pinned = h->staged_index != 0 || h->at.pinned};
}

/* ERR_LIMIT means here that storage has no room for one more upload now: the size of this one has been checked. */
static enum err limit_is_full(enum err e)
{
    if (e == ERR_LIMIT) {
        return ERR_FULL;
    }
    return e;
}

static enum err stage_begin(const struct upload *u, struct commit_shard *h)
{
    Pb__OpStageBegin op = PB__OP_STAGE_BEGIN__INIT;
    const Pb__OpStageBeginResult *begun;
    struct backend_request req = commit_shard_request(h, rpc_stage_begin(&op, &begun));
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_REPLY(reply);
    op.account = h->at.account.v;
    op.size = (uint32_t)u->reserve;
    op.expected = (uint32_t)u->expected;
    op.away = h->at.stays;
    op.replaces = h->at.replaces;
    if (h->at.actor != NULL) {
        op.mailbox = (char *)(uintptr_t)h->at.mailbox;
    }
    TRY(limit_is_full(backend_call(u->backend, &req, &arena, &reply)));
    h->at.shard = reply.shard; /* where the account lives by now */
    h->staged_index = begun->staged_index;
    return OK;
}

static enum err chunk_error_of(enum err e)
{
    if (e == ERR_NOTFOUND || e == ERR_STALE) {
        return ERR_UNAVAILABLE; /* a reservation that has ended (it is an hour old) is no missing mailbox */
    }
    return limit_is_full(e);
}

/* The first chunk begins the staging. */
static enum err stage_chunk(const struct upload *u, struct commit_shard *h)
{
    if (h->staged_index == 0) {
        TRY(stage_begin(u, h));
    }
    Pb__OpStageChunk op = PB__OP_STAGE_CHUNK__INIT;
    struct backend_request req = commit_shard_request(h, rpc_stage_chunk(&op));
    op.account = h->at.account.v;
    op.staged_index = h->staged_index;
    op.offset = (uint32_t)u->sent;
    op.raw_bytes = u->form == FORM_PACKED ? u->piece_octets : 0;
    req.attach = piece_of(u);
    req.for_append = h->at.for_append;
    TRY(chunk_error_of(chunk_window_send(&h->window, &req)));
    piece_count(u, 0);
    return OK;
}

static enum err abort_call(struct backend *b, const struct commit_shard *h)
{
    Pb__OpStageAbort op = PB__OP_STAGE_ABORT__INIT;
    struct backend_request req = commit_shard_request(h, rpc_stage_abort(&op));
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_REPLY(reply);
    op.account = h->at.account.v;
    op.staged_index = h->staged_index;
    req.actor = NULL; /* the upload also ends for a guest who has lost its rights */
    return backend_call(b, &req, &arena, &reply);
}

static void stage_abort(const struct upload *u, struct commit_shard *h)
{
    chunk_window_wait(&h->window);
    if (h->staged_index != 0) {
        (void)!abort_call(u->backend, h); /* if it fails, storage purges the reservation when it expires */
        h->staged_index = 0;
    }
}

void upload_abort_staged(struct backend *b, const struct upload_commit_shard *at, const uint64_t *staged, size_t n)
{
    enum err e = OK;
    for (size_t i = 0; i < n && e == OK; i++) {
        if (staged[i] != 0) { /* 0: staging it has failed */
            e = abort_call(b, &(struct commit_shard){.at = *at, .staged_index = staged[i]});
        }
    }
}

/* --- all commit shards --- */

/* Takes OK, which changes nothing. */
static void commit_shard_fail(const struct upload *u, struct commit_shard *h, enum err e)
{
    if (e != OK && h->failed == OK) {
        h->failed = e;
        stage_abort(u, h);
    }
}

/* Fails all commit shards with e. Takes OK, too. Returns OK if a commit shard is left. */
static enum err commit_shards_fail(struct upload *u, enum err e)
{
    enum err left = ERR_INVAL;
    for (uint32_t i = 0; i < u->n_commit_shards; i++) {
        commit_shard_fail(u, &u->commit_shards[i], e);
        if (left != OK) {
            left = u->commit_shards[i].failed;
        }
    }
    return left;
}

static enum err chunk_send(struct upload *u)
{
    for (uint32_t i = 0; i < u->n_commit_shards; i++) {
        if (u->commit_shards[i].window.refuses_packed) {
            u->form = FORM_PLAIN;
        }
    }
    TRY(piece_make(u, size_min(u->pending.len, STAGE_CHUNK_BYTES)));
    for (uint32_t i = 0; i < u->n_commit_shards; i++) {
        if (u->commit_shards[i].failed == OK) {
            commit_shard_fail(u, &u->commit_shards[i], stage_chunk(u, &u->commit_shards[i]));
        }
    }
    u->sent += u->piece_octets;
    buf_consume(&u->pending, u->piece_bytes);
    u->piece_octets = u->piece_bytes = 0;
    return commit_shards_fail(u, OK);
}

static enum err octets_take(struct upload *u, struct slice octets)
{
    if (u->sent + u->pending.len + octets.n > u->reserve) {
        return ERR_LIMIT;
    }
    while (octets.n > 0) {
        if (u->pending.len == BODY_INLINE_MAX) { /* and there is more, so it cannot be attached */
            TRY(chunk_send(u));
        }
        size_t n = size_min(octets.n, BODY_INLINE_MAX - u->pending.len);
        TRY(buf_append(&u->pending, octets.p, n));
        octets = slice_sub(octets, n, octets.n);
    }
    return OK;
}

enum err upload_write(struct upload *u, struct slice octets)
{
    TRY(commit_shards_fail(u, OK));
    return commit_shards_fail(u, octets_take(u, octets));
}

static enum err mail_end(struct upload *u)
{
    struct pack_encoder *encoder;
    while (u->sent > 0 && u->pending.len > 0) {
        TRY(chunk_send(u));
    }
    for (uint32_t i = 0; i < u->n_commit_shards; i++) {
        struct commit_shard *h = &u->commit_shards[i];
        chunk_window_wait(&h->window);
        commit_shard_fail(u, h, chunk_error_of(ERR_RECEIVED(h->window.failed)));
    }
    if (u->pending.len > 0) {
        TRY(piece_make(u, u->pending.len));
    }
    if (u->form != FORM_PACKED) {
        return OK;
    }
    TRY(packing_encoder(&encoder));
    return pack_record(encoder, u->record, &u->packed_record, &u->threading);
}

enum err upload_finish(struct upload *u, struct slice record)
{
    TRY(commit_shards_fail(u, OK));
    u->record = record;
    return commit_shards_fail(u, mail_end(u));
}

enum err upload_status(const struct upload *u, uint32_t commit_shard)
{
    return u->commit_shards[commit_shard].failed;
}

/* --- the request --- */

static ProtobufCBinaryData field_of(struct slice s)
{
    return (ProtobufCBinaryData){.len = s.n, .data = (uint8_t *)(uintptr_t)s.p};
}

static void request_fill(struct upload *u, const struct commit_shard *h, const struct upload_request *req)
{
    pb__body_source__init(&u->source);
    u->source.staged_index = h->staged_index;
    u->source.size = (uint32_t)(u->sent + u->piece_octets);
    *req->body = &u->source;
    if (u->form != FORM_PACKED) {
        *req->record = field_of(u->record);
        *req->threading = field_of(slice_str(""));
        *req->packed = PB__PACKED__PACKED_NONE;
        return;
    }
    *req->record = field_of(buf_slice(&u->packed_record));
    *req->threading = field_of(buf_slice(&u->threading));
    *req->packed = PB__PACKED__PACKED_RECORD | (u->piece_bytes > 0 ? PB__PACKED__PACKED_BODY : 0);
}

static enum err request_call(struct upload *u, const struct commit_shard *h, const struct upload_request *req,
                             const struct u128 *id, struct arena *arena, struct backend_reply *out)
{
    struct backend_request call = commit_shard_request(h, req->call);
    call.pinned = call.pinned || h->at.stays;
    call.attach = piece_of(u);
    call.request_id = id;
    call.insists = h->at.insists;
    request_fill(u, h, req);
    return backend_call(u->backend, &call, arena, out);
}

/* Both forms go with one request id: an earlier leader may have stored the packed one, and its answer was lost. */
enum err upload_commit(struct upload *u, uint32_t commit_shard, const struct upload_request *req, struct arena *arena,
                       struct backend_reply *out)
{
    struct commit_shard *h = &u->commit_shards[commit_shard];
    struct u128 id = req->id != NULL ? *req->id : rng_u128(rng_system());
    memset(out, 0, sizeof(*out));
    TRY(h->failed);
    enum err e = request_call(u, h, req, &id, arena, out);
    if (form_refused(u, e)) {
        backend_reply_fini(out);
        TRY(form_plain(u));
        e = request_call(u, h, req, &id, arena, out);
    }
    TRY(e);
    h->staged_index = 0;
    piece_count(u, req->record->len + req->threading->len);
    return OK;
}

void upload_free(struct upload *u)
{
    if (u == NULL) {
        return;
    }
    for (uint32_t i = 0; i < u->n_commit_shards; i++) {
        stage_abort(u, &u->commit_shards[i]);
    }
    buf_fini(&u->pending);
    buf_fini(&u->packed_record);
    buf_fini(&u->threading);
    mem_free(u);
}
