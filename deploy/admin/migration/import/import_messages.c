/* Copies bodies. The job's thread reads, parses and compresses them. Several threads then send a batch, so that its
 * requests share the node's commits.
 *
 * A node refuses them while its disk waits for the archive (ERR_BACKLOG). The job then breaks off its read, since a
 * source would not keep the connection, repeats the batch until it is stored, and reads on. */
#include <inttypes.h>

#include "deploy/admin/migration/import/attachment_share.h"
#include "deploy/admin/migration/import/customer_notes.h"
#include "deploy/admin/migration/import/import.h"
#include "deploy/admin/readers/lists.h"
#include "deploy/admin/verbs/accounts/upload.h"
#include "deploy/admin/verbs/parallel.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/pb.h"

#define BATCH_MESSAGES_MAX 256
#define BATCH_BYTES_MAX ((size_t)2 << 20)
#define SENDERS 32
#define BACKLOG_PAUSE_MS 2000
#define BACKLOG_HOURS_MAX 6

struct outgoing {
    Pb__OpImportMessage op;
    Pb__BodySource body;
    Pb__Pop3Entry pop3;
    struct slice attach;
    struct slice staged; /* the octets of a large message that has to wait */
    uint32_t uid;        /* in the source's list */
    enum err err;
    Pb__OpImportMessageResult result;
};

struct message_batch {
    struct account_job *job;
    const struct import_target *to;
    struct outgoing *list[BATCH_MESSAGES_MAX];
    size_t n;
    struct arena arena;
    enum err stopped;   /* by the cluster */
    struct uidset read; /* what the source has given */
};

static void message_batch_fini(struct message_batch *b)
{
    arena_fini(&b->arena);
    uidset_fini(&b->read);
}

bool import_pop3_entry(const struct reader_message *m, Pb__Pop3Entry *out)
{
    const struct slice uidl = slice_str(m->uidl);
    for (size_t i = 0; i < uidl.n; i++) {
        if (uidl.p[i] < '!' || uidl.p[i] > '~') {
            return false;
        }
    }
    *out = (Pb__Pop3Entry)PB__POP3_ENTRY__INIT;
    out->place = m->place;
    out->uidl = pb_bytes(uidl);
    return uidl.n > 0 && uidl.n <= POP3_UIDL_BYTES_MAX;
}

/* --- sending --- */

static enum err outgoing_send(struct verb *v, size_t i, void *user)
{
    const struct message_batch *b = user;
    struct outgoing *o = b->list[i];
    const Pb__OpImportMessageResult *reply = NULL;
    const struct verb_exchange x = {.shard = b->job->ref.shard,
                                    .account = b->job->ref.id,
                                    .call = rpc_import_message(&o->op, &reply),
                                    .attach = o->attach};
    o->err = verb_exchange(v, &x);
    if (o->err == OK) {
        o->result = *reply;
    }
    return job_error_is_of_item(o->err) ? OK : o->err;
}

static void message_refuse(struct message_batch *b, uint32_t uid, const char *why)
{
    job_problem(b->job, "%s: the message with UID %" PRIu32 " is left out: %s", b->to->folder->name, uid, why);
}

static void outgoing_count(struct message_batch *b, const struct outgoing *o)
{
    struct account_job *j = b->job;
    if (job_error_is_of_item(o->err)) {
        message_refuse(b, o->uid, err_text(o->err));
    }
    if (o->err != OK) {
        return;
    }
    if (b->to->late != NULL) {
        b->to->late->mark = u32_max(b->to->late->mark, o->op.uid + 1);
    }
    if (o->result.keywords_left_out > 0) {
        job_problem(j,
                    "%s: the message with UID %" PRIu32
                    " is imported without some keywords, because they are invalid or the folder has too many",
                    b->to->folder->name, o->uid);
    }
    if (!o->result.existed) {
        j->bytes += o->body.size;
        run_count(&j->run->counts.added, 1);
        run_count(&j->run->counts.bytes, o->body.size);
    }
}

/* After an error the batch keeps the messages that are neither stored nor left out. */
static enum err message_batch_flush(struct message_batch *b)
{
    struct account_job *j = b->job;
    enum err e = OK;
    size_t kept = 0;
    if (b->n == 1) {
        e = outgoing_send(j->verb, 0, b);
    } else if (b->n > 1) {
        e = verb_parallel(j->verb, SENDERS, b->n, outgoing_send, b);
    }
    for (size_t i = 0; i < b->n; i++) {
        outgoing_count(b, b->list[i]);
        if (b->list[i]->err != OK && !job_error_is_of_item(b->list[i]->err)) {
            b->list[kept++] = b->list[i];
        }
    }
    b->n = kept;
    if (kept == 0) {
        arena_reset(&b->arena);
    }
    arena_reset(&j->verb->arena);
    run_progress_show(j->run);
    return e;
}

/* --- preparing --- */

static enum err batch_bytes_keep(struct message_batch *b, struct slice bytes, ProtobufCBinaryData *out)
{
    if (bytes.n == 0) {
        return OK;
    }
    *out = (ProtobufCBinaryData){.len = bytes.n, .data = arena_dup(&b->arena, bytes.p, bytes.n)};
    return out->data != NULL ? OK : ERR_NOMEM;
}

/* A large body is in the shard after this, and only its request is left to send. */
static enum err outgoing_body_set(struct message_batch *b, struct slice octets, struct outgoing *o)
{
    struct account_job *j = b->job;
    const struct verb_upload_target to = {j->verb, j->ref.shard, j->ref.id, j->worker->encoder, b->to->late != NULL};
    SCOPED(verb_upload_fini) struct verb_upload upload = {0};
    Pb__OpAppend parsed = PB__OP_APPEND__INIT;
    ProtobufCBinaryData attach = {0};
    const size_t step = octets.n > BODY_INLINE_MAX ? STAGE_CHUNK_BYTES : octets.n;
    TRY(verb_upload_begin(&upload, &to, (uint32_t)octets.n));
    for (size_t at = 0; at < octets.n; at += step) {
        TRY(verb_upload_write(&upload, slice_sub(octets, at, at + step)));
    }
    TRY(verb_upload_finish(&upload, &parsed));
    TRY(batch_bytes_keep(b, pb_slice(parsed.record), &o->op.record));
    TRY(batch_bytes_keep(b, pb_slice(parsed.threading), &o->op.threading));
    TRY(batch_bytes_keep(b, upload.piece, &attach));
    o->attach = pb_slice(attach);
    o->body = upload.source;
    o->op.body = &o->body;
    o->op.packed = parsed.packed;
    o->op.line_end_bytes = parsed.line_end_bytes;
    return OK;
}

static enum err outgoing_add(struct message_batch *b, const struct reader_message *m, struct slice octets)
{
    struct outgoing *o = arena_alloc(&b->arena, sizeof(*o));
    TRY_ALLOC(o);
    *o = (struct outgoing){.op = PB__OP_IMPORT_MESSAGE__INIT, .err = ERR_SHUTDOWN /* it is not sent */};
    o->op.account = b->job->ref.id.v;
    o->op.freeze_id = b->job->freeze_id;
    o->op.mailbox = b->to->mailbox;
    o->op.late = b->to->late;
    o->uid = o->op.uid = m->uid;
    if (b->to->late != NULL) {
        o->op.uid = b->to->late_uid;
    }
    o->op.flags = m->flags;
    o->op.internal_s = m->internal_s;
    o->op.save_s = m->saved_s;
    if (b->to->late == NULL && strcmp(b->to->folder->name, "INBOX") == 0 && m->uidl != NULL) {
        if (import_pop3_entry(m, &o->pop3)) {
            o->op.pop3 = &o->pop3;
        } else {
            const bool silent = b->job->silent;
            b->job->silent = false; /* no later pass copies this message again */
            job_note(b->job,
                     "INBOX: the message with UID %" PRIu32
                     " gets a new UIDL, because its UIDL on the old server is invalid",
                     m->uid);
            b->job->silent = silent;
        }
    }
    TRY(lists_keywords_split(m->keywords, &b->arena, &o->op.keywords, &o->op.n_keywords));
    TRY(outgoing_body_set(b, octets, o));
    b->list[b->n++] = o;
    return OK;
}

/* Sends the batch, whose last message has been staged from these octets. */
static enum err staged_flush(struct message_batch *b, struct slice octets)
{
    struct outgoing *o = b->list[b->n - 1];
    ProtobufCBinaryData copy = {0};
    const enum err e = message_batch_flush(b);
    if (e == ERR_BACKLOG) {
        TRY(batch_bytes_keep(b, octets, &copy));
        o->staged = pb_slice(copy);
    }
    return e;
}

static enum err body_send(struct message_batch *b, const struct reader_body *body)
{
    TRY(size_check_body(b->to->sizes, body->message, body->octets));
    if (b->to->late != NULL && b->to->sizes->measures.len > 0) {
        return OK;
    }
    const enum err e = outgoing_add(b, body->message, body->octets);
    if (job_error_is_of_item(e)) {
        message_refuse(b, body->message->uid, err_text(e));
        return OK;
    }
    TRY(e);
    run_rate_wait(b->job->run, body->octets.n);
    /* A shard keeps few staged bodies of an account, and only for a while. */
    if (body->octets.n > BODY_INLINE_MAX) {
        return staged_flush(b, body->octets);
    }
    if (b->n == BATCH_MESSAGES_MAX || b->arena.used_bytes > BATCH_BYTES_MAX) {
        return message_batch_flush(b);
    }
    return OK;
}

static enum err body_take(void *user, const struct reader_body *body)
{
    struct message_batch *b = user;
    TRY(uidset_add(&b->read, body->message->uid));
    if (body->err == ERR_EXPUNGED) {
        return OK;
    }
    if (body->err != OK) {
        message_refuse(b, body->message->uid, body->why);
        return OK;
    }
    if (body->octets.n == 0) {
        job_note(b->job, "%s: the message with UID %" PRIu32 " has no bytes, and is left out", b->to->folder->name,
                 body->message->uid);
        return OK;
    }
    customer_notes_take_message(b->job, body->octets);
    b->stopped = body_send(b, body);
    return b->stopped;
}

/* --- waiting for the archive --- */

/* The reservation of a large message may have expired meanwhile. */
static enum err message_batch_repeat(struct message_batch *b)
{
    const enum err e = message_batch_flush(b);
    if (e != ERR_NOTFOUND || b->list[b->n - 1]->staged.n == 0) {
        return e;
    }
    TRY(outgoing_body_set(b, b->list[b->n - 1]->staged, b->list[b->n - 1]));
    return message_batch_flush(b);
}

static void backlog_tell(struct account_job *j)
{
    if (!j->backlog_told) {
        verb_warn_on(j->run->verb, verb_safe(&j->verb->arena, j->account->name),
                     "the import is paused, because less than a quarter of a node's disk is free; waiting up to %d "
                     "hours until more mail is archived, which frees disk space",
                     BACKLOG_HOURS_MAX);
    }
    j->backlog_told = true;
}

static enum err backlog_await(struct message_batch *b)
{
    struct run *run = b->job->run;
    const uint64_t until_ms = clock_wall_ms(clock_system()) + BACKLOG_HOURS_MAX * UINT64_C(3600000);
    enum err e = ERR_BACKLOG;
    while (e == ERR_BACKLOG && !__atomic_load_n(&run->backlog_lasts, __ATOMIC_RELAXED)) {
        backlog_tell(b->job);
        backend_pause(BACKLOG_PAUSE_MS);
        e = message_batch_repeat(b);
        if (e == ERR_BACKLOG && clock_wall_ms(clock_system()) >= until_ms) {
            __atomic_store_n(&run->backlog_lasts, true, __ATOMIC_RELAXED);
        }
    }
    return e;
}

/* --- a folder's messages --- */

/* True: the cluster has stopped the read. */
static bool bodies_read(struct message_batch *b, const struct reader_message *const *wanted, size_t n)
{
    struct account_job *j = b->job;
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    b->stopped = OK;
    const enum err e = j->source->ops->bodies(j->source, b->to->folder, wanted, n, body_take, b, &why);
    if (b->stopped != OK) {
        return true;
    }
    job_fail_why(j, e, b->to->folder->name, &why); /* the source may still give other folders */
    b->stopped = message_batch_flush(b);
    return false;
}

static size_t unread_keep(const struct message_batch *b, const struct reader_message **io, size_t n)
{
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        if (!uidset_has(&b->read, io[i]->uid)) {
            io[kept++] = io[i];
        }
    }
    return kept;
}

static enum err bodies_store(struct message_batch *b, const struct reader_message *const *wanted, size_t n)
{
    SCOPED_ARENA(arena, JOB_LIST_BYTES_MAX);
    const struct reader_message **unread = arena_dup(&arena, wanted, n * sizeof(void *));
    TRY_ALLOC(unread);
    for (bool goes_on = true; goes_on && n > 0; n = unread_keep(b, unread, n)) {
        goes_on = bodies_read(b, unread, n);
        if (b->stopped != ERR_BACKLOG) {
            return b->stopped;
        }
        TRY(backlog_await(b));
    }
    return OK;
}

static void dry_run_count(struct account_job *j, const struct reader_message *const *wanted, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        run_count(&j->run->counts.added, !wanted[i]->empty);
        run_count(&j->run->counts.bytes, wanted[i]->size);
        j->uncopied_messages += !wanted[i]->empty;
        j->uncopied_bytes += wanted[i]->size;
    }
}

enum err import_messages(struct account_job *j, const struct import_target *to,
                         const struct reader_message *const *wanted, size_t n)
{
    SCOPED(message_batch_fini) struct message_batch b = {.job = j, .to = to};
    arena_init(&b.arena, JOB_LIST_BYTES_MAX);
    uidset_init(&b.read);
    if (j->run->dry_run || n == 0) {
        dry_run_count(j, wanted, n);
        attachment_share_take(j, to->folder, wanted, n);
        return OK;
    }
    return job_fail(j, bodies_store(&b, wanted, n), to->folder->name, "the folder's messages cannot be stored");
}
