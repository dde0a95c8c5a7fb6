#include "frontend/smtp/smtp_body.h"

#include <string.h>

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/rpc/flags.h"

/* The memory that a message takes after a number of bytes. */
#define IDLE_BYTES 4096              /* session and transaction, before the first */
#define PARSER_BYTES (12 * 1024)     /* with the first */
#define PARSER_KEEPS_MAX (64 * 1024) /* of the header, as it comes */
#define REQUEST_BYTES_MAX (2 * 1024 * 1024)

/* What all messages being received by this process hold; a process pool, so it is shared by the loops. */
static uint64_t budget_used;
static uint64_t budget_used_by[SMTP_ROLE_LMTP + 1]; /* of it, by role */

static uint64_t role_budget(const struct smtp_session *s)
{
    if (s->role == SMTP_ROLE_LMTP) {
        return s->cfg->body_budget_bytes;
    }
    return s->cfg->body_budget_bytes / 2;
}

static enum err pool_take(uint64_t *pool, uint64_t bytes, uint64_t max)
{
    if (__atomic_add_fetch(pool, bytes, __ATOMIC_RELAXED) <= max) {
        return OK;
    }
    (void)__atomic_sub_fetch(pool, bytes, __ATOMIC_RELAXED);
    return ERR_OVERLOAD;
}

/* Raises what is charged for the message to so many bytes. */
static enum err body_charge(struct smtp_body *b, uint64_t bytes)
{
    struct smtp_session *s = b->session;
    if (bytes <= b->charged) {
        return OK;
    }
    uint64_t more = bytes - b->charged;
    TRY(pool_take(&budget_used_by[s->role], more, role_budget(s)));
    enum err err = pool_take(&budget_used, more, s->cfg->body_budget_bytes);
    if (err != OK) {
        (void)__atomic_sub_fetch(&budget_used_by[s->role], more, __ATOMIC_RELAXED);
        return err;
    }
    b->charged = bytes;
    return OK;
}

static void body_discharge(struct smtp_body *b)
{
    if (b->charged > 0) {
        (void)__atomic_sub_fetch(&budget_used, b->charged, __ATOMIC_RELAXED);
        (void)__atomic_sub_fetch(&budget_used_by[b->session->role], b->charged, __ATOMIC_RELAXED);
        b->charged = 0;
    }
}

bool smtp_body_memory_low(const struct smtp_body *b)
{
    const struct smtp_session *s = b->session;
    return __atomic_load_n(&budget_used_by[s->role], __ATOMIC_RELAXED) > role_budget(s) / 2 ||
           __atomic_load_n(&budget_used, __ATOMIC_RELAXED) > s->cfg->body_budget_bytes / 2;
}

static enum err begin_uploads(struct smtp_body *b)
{
    const struct smtp_server_config *cfg = b->session->cfg;
    struct smtp_envelope *e = &b->session->envelope;
    for (uint32_t i = 0; i < b->n; i++) {
        TRY(backend_upload_begin(cfg->backend, e->homes[i].shard, e->homes[i].account, e->options.size,
                                 &b->uploads[i]));
        backend_upload_for_delivery(b->uploads[i]);
    }
    return OK;
}

enum err smtp_body_begin(struct smtp_body *b, struct smtp_session *s)
{
    struct smtp_envelope *e = &s->envelope;
    memset(b, 0, sizeof(*b));
    b->session = s;
    b->n = e->n_homes;
    buf_init(&b->record, 2 * MESSAGE_RECORD_MAX);
    b->uploads = arena_calloc(&s->arena, b->n, sizeof(struct backend_upload *));
    b->failed = arena_calloc(&s->arena, b->n, sizeof(enum err));
    if (b->uploads == NULL || b->failed == NULL) {
        return ERR_NOMEM;
    }
    TRY(body_charge(b, IDLE_BYTES));
    return begin_uploads(b);
}

/* Frees the upload of a home that failed. */
static void write_home(struct smtp_body *b, uint32_t home, struct slice bytes)
{
    if (b->failed[home] == OK) {
        b->failed[home] = backend_upload_write(b->uploads[home], bytes);
        if (b->failed[home] != OK) {
            backend_upload_free(b->uploads[home]);
            b->uploads[home] = NULL;
        }
    }
}

enum err smtp_body_write(struct smtp_body *b, struct slice bytes)
{
    if (bytes.n == 0) {
        return OK;
    }
    b->bytes += bytes.n;
    TRY(body_charge(b, IDLE_BYTES + PARSER_BYTES + b->signer_bytes + u64_min(b->bytes, PARSER_KEEPS_MAX) +
                           b->n * u64_min(b->bytes, STAGE_CHUNK_BYTES)));
    if (b->parser == NULL) {
        TRY(msg_parser_new(&msg_limits_default, &b->parser));
    }
    TRY(msg_parser_feed(b->parser, bytes));
    for (uint32_t i = 0; i < b->n; i++) {
        write_home(b, i, bytes);
    }
    return OK;
}

bool smtp_body_lost(const struct smtp_body *b)
{
    for (uint32_t i = 0; i < b->n; i++) {
        if (b->failed[i] == OK) {
            return false;
        }
    }
    return true;
}

/* The outcome is settled for each target. */
static void call_deliver(struct smtp_body *b, uint32_t home, const struct backend_request *req, struct arena *arena)
{
    SCOPED_REPLY(reply);
    enum err err = backend_call(b->session->cfg->backend, req, arena, &reply);
    if (err == OK) {
        backend_upload_used(b->uploads[home]);
    }
    smtp_envelope_settle(&b->session->envelope, home, err, (const Pb__OpDeliverResult *)reply.message);
}

/* The request id is made inside backend_call and kept over its retries: a copy is stored once, however often it is
 * sent. */
static enum err deliver_home(struct smtp_body *b, uint32_t home, const struct smtp_send_content *outgoing,
                             struct arena *arena)
{
    const struct smtp_envelope *e = &b->session->envelope;
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    struct backend_request req = {
        .shard = e->homes[home].shard,
        .account = e->homes[home].account,
        .method = METHOD_DELIVER,
        .message = &op.base,
        .pinned = true, /* storage hands the message on to accounts that have moved */
    };
    TRY(b->failed[home]);
    TRY(backend_upload_finish(b->uploads[home], &source, &req.attach));
    TRY(smtp_envelope_fill(e, home, arena, &op));
    op.body = &source;
    op.record.data = (uint8_t *)buf_slice(&b->record).p;
    op.record.len = b->record.len;
    if (smtp_send_needed(e, home)) {
        TRY(smtp_send_commit(b->session, home, &req, outgoing, arena));
        backend_upload_used(b->uploads[home]);
    } else if (op.n_recipients + op.n_handoffs > 0) { /* a loop may have left nothing */
        call_deliver(b, home, &req, arena);
    }
    return OK;
}

void smtp_body_deliver(struct smtp_body *b, const struct smtp_send_content *outgoing)
{
    enum err err = msg_parser_finish(b->parser, &b->record);
    for (uint32_t i = 0; i < b->n; i++) {
        SCOPED_ARENA(arena, REQUEST_BYTES_MAX);
        enum err home = err;
        if (home == OK) {
            home = deliver_home(b, i, outgoing, &arena);
        }
        if (home != OK) {
            smtp_envelope_settle(&b->session->envelope, i, home, NULL);
        }
    }
}

void smtp_body_fini(struct smtp_body *b)
{
    for (uint32_t i = 0; b->uploads != NULL && i < b->n; i++) {
        if (b->uploads[i] != NULL) {
            backend_upload_free(b->uploads[i]);
            b->uploads[i] = NULL;
        }
    }
    msg_parser_free(b->parser);
    b->parser = NULL;
    buf_fini(&b->record);
    body_discharge(b);
}
