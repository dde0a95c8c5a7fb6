#include "frontend/smtp/message/smtp_body.h"

#include <string.h>

#include "frontend/net/fiber.h"
#include "frontend/mail/journal/journal_rows.h"
#include "frontend/mail/spool/spool.h"
#include "frontend/smtp/checks/smtp_quota.h"
#include "frontend/smtp/message/smtp_sent.h"
#include "frontend/smtp/checks/smtp_notify.h"
#include "frontend/smtp/message/smtp_sieve.h"
#include "frontend/smtp/message/smtp_waiting.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/field.h"
#include "proto/mail/flags.h"
#include "proto/base/outage.h"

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
    outage_note(OUTAGE_MEMORY);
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
    if (s->cfg->spool != NULL && s->role == SMTP_ROLE_MX && spool_place_low(s->cfg->spool)) {
        return true;
    }
    return __atomic_load_n(&budget_used_by[s->role], __ATOMIC_RELAXED) > role_budget(s) / 2 ||
           __atomic_load_n(&budget_used, __ATOMIC_RELAXED) > s->cfg->body_budget_bytes / 2;
}

static enum err begin_upload(struct smtp_body *b)
{
    const struct smtp_envelope *e = &b->session->envelope;
    struct upload_commit_shard commit_shards[SMTP_COMMIT_SHARDS_MAX];
    for (uint32_t i = 0; i < e->n_commit_shards; i++) {
        commit_shards[i] = (struct upload_commit_shard){
            .shard = e->commit_shards[i].shard, .account = e->commit_shards[i].account, .stays = true, .insists = true};
    }
    return upload_begin(b->session->cfg->backend, commit_shards, e->n_commit_shards, e->options.size, &b->upload);
}

enum err smtp_body_begin(struct smtp_body *b, struct smtp_session *s)
{
    memset(b, 0, sizeof(*b));
    b->session = s;
    buf_init(&b->record, 2 * MESSAGE_RECORD_MAX);
    b->spools = smtp_sieve_wanted(s) || s->envelope.sent_copy;
    spooled_init(&b->spool, smtp_session_spool(s));
    TRY(body_charge(b, IDLE_BYTES));
    return begin_upload(b);
}

static uint64_t body_memory(const struct smtp_body *b)
{
    if (b->bytes == 0) {
        return IDLE_BYTES;
    }
    return IDLE_BYTES + PARSER_BYTES + b->signer_bytes + u64_min(b->bytes, PARSER_KEEPS_MAX) +
           u64_min(b->bytes, BODY_INLINE_MAX) + b->spool.header.len;
}

static enum err parse_and_upload(struct smtp_body *b, struct slice bytes)
{
    if (b->parser == NULL) {
        TRY(msg_parser_new(&msg_limits_default, &b->parser));
        b->session->envelope.adds_fields = backend_has(b->session->cfg->backend, FEATURE_DELIVERED_TO);
        b->session->envelope.fields_offset = delivery_fields_offset(bytes);
    }
    TRY(msg_parser_feed(b->parser, bytes));
    b->upload_failed = upload_write(b->upload, bytes) != OK;
    return OK;
}

enum err smtp_body_write(struct smtp_body *b, struct slice bytes)
{
    if (bytes.n == 0) {
        return OK;
    }
    b->bytes += bytes.n;
    TRY(body_charge(b, body_memory(b)));
    if (b->spools) {
        struct slice body;
        return spooled_write(&b->spool, bytes, &body);
    }
    return parse_and_upload(b, bytes);
}

enum err smtp_body_charge_memory(struct smtp_body *b, uint64_t bytes)
{
    return body_charge(b, body_memory(b) + bytes);
}

bool smtp_body_upload_failed(const struct smtp_body *b)
{
    return b->upload_failed;
}

/* Records the result in each of the commit shard's targets. */
static void call_deliver(struct smtp_body *b, uint32_t commit_shard, Pb__OpDeliver *op, struct arena *arena)
{
    const Pb__OpDeliverResult *result = NULL;
    const struct upload_request req = UPLOAD_REQUEST(deliver, *op, &result);
    Pb__Origin origin;
    SCOPED_REPLY(reply);
    smtp_send_set_origin(b->session, &origin, op);
    enum err err = upload_commit(b->upload, commit_shard, &req, arena, &reply);
    smtp_envelope_settle(&b->session->envelope, commit_shard, err, result);
}

/* A user must not be able to keep a message out of the journal by blocking its sender. */
static bool rcpt_gets_junk(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    bool junk = r->n_remotes == 0 || e->junk;
    for (uint32_t i = 0; i < r->n; i++) {
        const struct smtp_target *t = &e->targets[r->targets[i]];
        junk = junk && t->junk != PB__JUNK_CAUSE__JUNK_NONE && (t->junk != PB__JUNK_CAUSE__JUNK_BLOCKED || e->junk);
    }
    return junk;
}

static bool rcpt_is_refused(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    return e->commit_shards[r->commit_shard].status != OK || smtp_envelope_loops(e, r) ||
           (e->per_rcpt && smtp_sieve_refusal(e, r) != NULL);
}

static bool record_has_id(const struct msg_record *record)
{
    if ((record->headers_cut & MSG_FIELD_BIT(MSG_FIELD_MESSAGE_ID)) != 0) {
        return record->message_id != 0;
    }
    return journal_header_has_id(record->headers);
}

/* LMTP may need several commits. Archivers drop a second message with the same Message-ID, so the first commit that
 * succeeds queues the copy, with the recipients of all commits. */
static enum err journal_pack(struct smtp_body *b, uint32_t commit_shard, const struct submit_content *outgoing,
                             struct arena *arena, ProtobufCBinaryData *out)
{
    struct smtp_envelope *e = &b->session->envelope;
    struct msg_record record;
    if (e->journals.n_copies == 0) {
        return OK;
    }
    TRY(msg_record_decode(buf_slice(&b->record), &record));
    const bool refused = e->journals.n_lines > 0 && smtp_sieve_refusal(e, NULL) != NULL;
    for (uint32_t i = 0; i < e->journals.n_lines; i++) {
        struct journal_line *line = &e->journals.lines[i];
        const struct smtp_rcpt *r = &e->rcpts[line->rcpt];
        line->junk = rcpt_gets_junk(e, r);
        line->refused = refused || rcpt_is_refused(e, r);
        line->elsewhere = r->commit_shard != commit_shard;
    }
    const struct journal_message message = {.id = e->id,
                                            .skip = outgoing->skip,
                                            .flags = e->options.flags,
                                            .unproven_authors = e->unproven_authors,
                                            .signatures = buf_slice(&outgoing->signatures),
                                            .has_message_id = record_has_id(&record)};
    return journal_rows_pack(&e->journals, message, arena, out);
}

static enum err deliver_commit_shard(struct smtp_body *b, uint32_t commit_shard, const struct submit_content *outgoing,
                                     struct arena *arena)
{
    struct smtp_envelope *e = &b->session->envelope;
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    TRY(e->commit_shards[commit_shard].status); /* its scripts could not be run */
    TRY(upload_status(b->upload, commit_shard));
    TRY(smtp_envelope_fill(e, commit_shard, arena, &op));
    TRY(smtp_notify_add_failures(b->session, commit_shard, arena, &op));
    TRY(journal_pack(b, commit_shard, outgoing, arena, &op.journal));
    if (smtp_send_needed(e, commit_shard)) {
        return smtp_send_commit(b->session, b->upload, commit_shard, &op, outgoing, arena);
    }
    if (op.n_recipients + op.n_handoffs > 0) { /* a loop may have left nothing */
        call_deliver(b, commit_shard, &op, arena);
    }
    return OK;
}

static enum err smtp_body_upload_spooled(struct smtp_body *b)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    for (uint64_t at = 0; !b->upload_failed && at < spooled_bytes(&b->spool); at += piece.n) {
        TRY(spooled_read(&b->spool, at, &scratch, &piece));
        TRY(parse_and_upload(b, piece));
        fiber_yield();
    }
    return OK;
}

enum err smtp_body_end_header(struct smtp_body *b)
{
    if (!b->spools || b->session->envelope.sent_bcc.n > 0 || smtp_sieve_wanted(b->session)) {
        return OK;
    }
    TRY(smtp_body_upload_spooled(b));
    spooled_fini(&b->spool);
    spooled_init(&b->spool, smtp_session_spool(b->session));
    b->spools = false;
    return OK;
}

static enum err body_finish(struct smtp_body *b)
{
    TRY(smtp_body_upload_spooled(b));
    TRY(msg_parser_finish(b->parser, &b->record));
    b->upload_failed = upload_finish(b->upload, buf_slice(&b->record)) != OK; /* each commit shard has its own reason */
    return OK;
}

/* A DELIVER also succeeds if all its recipients have refused the message, each for another reason. */
static bool commit_was_accepted(const struct smtp_envelope *e, uint32_t commit_shard)
{
    bool accepted = e->commit_shards[commit_shard].queued;
    for (uint32_t i = 0; i < e->n_targets && !accepted; i++) {
        accepted = e->targets[i].commit_shard == commit_shard && e->targets[i].status == OK;
    }
    return accepted;
}

void smtp_body_deliver(struct smtp_body *b, const struct submit_content *outgoing)
{
    smtp_notify_prove(b->session, outgoing->verdicts);
    if (smtp_sieve_wanted(b->session) && !smtp_sieve_run(b->session, &b->spool, outgoing)) {
        return;
    }
    enum err err = body_finish(b);
    for (uint32_t i = 0; i < b->session->envelope.n_commit_shards; i++) {
        SCOPED_ARENA(arena, REQUEST_BYTES_MAX);
        enum err shard_err = err;
        if (shard_err == OK) {
            shard_err = deliver_commit_shard(b, i, outgoing, &arena);
        }
        if (shard_err != OK) {
            smtp_envelope_settle(&b->session->envelope, i, shard_err, NULL);
        } else if (commit_was_accepted(&b->session->envelope, i)) {
            journal_rows_committed(&b->session->envelope.journals);
        }
    }
    smtp_sieve_end(b->session);
    smtp_sent_store_with_bcc(b->session, &b->spool);
    smtp_waiting_notify(b->session);
    smtp_quota_remember(&b->session->envelope);
}

void smtp_body_fini(struct smtp_body *b)
{
    upload_free(b->upload);
    b->upload = NULL;
    msg_parser_free(b->parser);
    b->parser = NULL;
    buf_fini(&b->record);
    if (b->spools) {
        spooled_fini(&b->spool);
    }
    body_discharge(b);
}
