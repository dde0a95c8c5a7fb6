#include "frontend/relay/client/relay_body.h"

#include "frontend/mail/downgrade.h"
#include "frontend/relay/client/relay_stuff.h"
#include "proto/base/scope.h"
#include "proto/message/fold.h"

#define FLUSH_BYTES (64u << 10)
#define EARLY_REPLY_MS 100

static enum err write_to_session(void *session, struct slice bytes)
{
    return relay_session_write(session, bytes);
}

/* The message passes the downgrade, if there is one, and then dot-stuffing. */
struct transfer {
    struct relay_session *session;
    const struct relay_delivery *delivery;
    struct downgrade *downgrade;
    struct relay_stuff stuff;
    size_t unflushed_bytes; /* of the downgrade's */
    enum err session_error; /* of the last write from the downgrade */
    enum err chunk_error;   /* of the last write from relay_hooks.read_body */
    size_t column;
    bool has_long_line; /* among what has left unchanged */
};

static void transfer_fini(struct transfer *t)
{
    downgrade_free(t->downgrade);
}

static enum err check_server_listens(struct relay_session *session)
{
    if (!dial_quiet(session->dial)) {
        return relay_session_fail(session, "4.4.2", "the server did not wait for the end of the message");
    }
    return OK;
}

static enum err transfer_flush(struct transfer *t)
{
    t->unflushed_bytes = 0;
    TRY(relay_session_flush(t->session, "the message"));
    return check_server_listens(t->session);
}

/* A MIME part that has waited in the downgrade comes all at once. */
static enum err write_downgraded(void *user, struct slice bytes)
{
    struct transfer *t = user;
    t->unflushed_bytes += bytes.n;
    t->session_error = relay_stuff_write(&t->stuff, bytes);
    if (t->session_error == OK && t->unflushed_bytes >= FLUSH_BYTES) {
        t->session_error = transfer_flush(t);
    }
    return t->session_error;
}

static enum err explain_downgrade(struct transfer *t, enum err e)
{
    if (e != OK && t->session_error == OK) {
        return relay_session_fail(t->session, "4.3.0", "the message cannot be converted: %s", err_text(e));
    }
    return e;
}

static enum err transfer_write(struct transfer *t, struct slice bytes)
{
    if (t->downgrade != NULL) {
        return explain_downgrade(t, downgrade_feed(t->downgrade, bytes));
    }
    t->has_long_line = t->has_long_line || msg_has_long_line(bytes, &t->column);
    return relay_stuff_write(&t->stuff, bytes);
}

static enum err write_chunk(void *user, struct slice bytes)
{
    struct transfer *t = user;
    t->chunk_error = transfer_write(t, bytes);
    return t->chunk_error;
}

static enum err copy_chunk(struct transfer *t, uint32_t *io_offset)
{
    enum err e = t->delivery->hooks->read_body(t->delivery->user, io_offset, write_chunk, t);
    if (e != OK && t->chunk_error == OK) {
        return relay_session_fail(t->session, "4.3.0", "the message cannot be read from the queue: %s", err_text(e));
    }
    return e;
}

/* A small message stays unflushed, and leaves in one write with its dot. */
static enum err write_content(struct transfer *t)
{
    const struct relay_message *m = &t->delivery->message;
    TRY(transfer_write(t, slice_make(m->info->prefix.data, m->info->prefix.len)));
    if (m->body.n == m->body_bytes) {
        return transfer_write(t, m->body);
    }
    for (uint32_t offset = 0; offset < m->body_bytes;) {
        TRY(copy_chunk(t, &offset));
        TRY(transfer_flush(t));
    }
    return OK;
}

static enum err write_content_downgraded(struct transfer *t, bool utf8)
{
    const struct relay_delivery *d = t->delivery;
    if (d->hooks->write_downgraded != NULL) {
        const enum err e = d->hooks->write_downgraded(d->user, utf8, write_downgraded, t);
        if (e != ERR_UNSUPPORTED || t->session_error != OK) {
            return explain_downgrade(t, e);
        }
    }
    const struct downgrade_config config = {
        .write = write_downgraded, .user = t, .place = t->session->config->spool, .utf8 = utf8};
    TRY(explain_downgrade(t, downgrade_new(&config, &t->downgrade)));
    TRY(write_content(t));
    return explain_downgrade(t, downgrade_finish(t->downgrade));
}

static enum err write_message(struct transfer *t, const struct relay_envelope *envelope)
{
    TRY(envelope->downgrade ? write_content_downgraded(t, envelope->utf8) : write_content(t));
    if (!t->delivery->hooks->await_dot(t->delivery->user)) {
        return relay_session_fail(t->session, "4.3.0", "the attempt was given up before the end of the message");
    }
    TRY(check_server_listens(t->session));
    TRY(relay_stuff_end(&t->stuff));
    t->session->stage = RELAY_DOT_SENT;
    return relay_session_flush(t->session, "the message");
}

/* A server may refuse a message in its middle, and hang up. The session is over in any case. */
static enum err read_early_refusal(struct relay_session *session)
{
    if (dial_quiet(session->dial)) {
        return ERR_UNAVAILABLE;
    }
    TRY(relay_session_read(session, "the message", EARLY_REPLY_MS));
    session->awaits_command = false;
    if (session->reply.code < 400) {
        return relay_session_refused(session);
    }
    return OK;
}

/* Unless the server says yes or no, it may have the message. The stage then stays RELAY_DOT_SENT, so that the next
 * server does not get another copy at once (RFC 1047). */
static enum err send_message(struct transfer *t, const struct relay_envelope *envelope)
{
    struct relay_session *session = t->session;
    if (write_message(t, envelope) != OK) {
        return read_early_refusal(session);
    }
    enum err e = relay_session_read(session, "the end of the message", 2 * session->config->timeout_ms);
    if (!session->reply.complete) {
        return e;
    }
    if (session->reply.code / 100 == 3) {
        return relay_session_refused(session);
    }
    t->session->stage = RELAY_SENDING;
    return e;
}

/* No server tells beforehand whether it takes long lines, and their replies have no common form. */
enum err relay_body_send(struct relay_session *session, const struct relay_delivery *d,
                         const struct relay_envelope *envelope)
{
    SCOPED(transfer_fini)
    struct transfer t = {.session = session, .delivery = d, .stuff = {.write = write_to_session, .user = session}};
    enum err e = send_message(&t, envelope);
    if (e == OK && t.has_long_line && session->reply.code >= 500) {
        d->statuses->long_lines_refused = true;
        session->stage = RELAY_SENDING;
        return ERR_STALE;
    }
    return e;
}
