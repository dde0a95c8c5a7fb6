#include "frontend/smtp/smtp_data.h"

#include <stdio.h>

#include "frontend/net/fiber.h"
#include "frontend/smtp/checks/smtp_lookup.h"
#include "frontend/smtp/message/smtp_sieve.h"
#include "frontend/smtp/message/smtp_waiting.h"
#include "frontend/smtp/session/smtp_log.h"
#include "frontend/smtp/smtp_state.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define PIECE_BYTES (16 * 1024)
#define SILENCE_MS_SHORT 60000 /* enough for a client when others need the memory */
#define WAITS_TEXT " but a copy waits for room in a full mailbox"
#define REPLY_TEXT_BYTES 500 /* RFC 5321, 4.5.3.1.5: a reply line has 512 */

static enum err data_begin(struct smtp_session *s)
{
    struct smtp_data *d = arena_zalloc(&s->arena, sizeof(*d));
    TRY_ALLOC(d);
    d->s = s;
    d->dot.policy = smtp_session_bare(s);
    d->dot.binary = s->envelope.options.binary;
    d->begin_ms = smtp_session_mono_ms(s);
    d->heard_ms = d->begin_ms;
    smtp_content_init(&d->content, s);
    smtp_content_begin(&d->content);
    s->data = d;
    conn_want_gone(s->conn, true);
    return OK;
}

/* Ends the transaction after its reply, which reads what is freed here, and passes on the reply's result. */
static enum err data_end(struct smtp_data *d, enum err result)
{
    smtp_session_reset(d->s);
    return result;
}

/* DATA has ended, or the chunk has. */
static bool is_read(const struct smtp_data *d)
{
    return smtp_dot_ended(&d->dot) || (d->dot.chunked && d->chunk.bytes == 0);
}

static enum err read_piece(struct smtp_data *d, struct buf *out)
{
    struct slice in = slice_sub(conn_peek(d->s->conn), 0, PIECE_BYTES);
    size_t used = 0;
    if (d->dot.chunked) {
        in.n = (size_t)u64_min(in.n, d->chunk.bytes);
        d->chunk.bytes -= in.n;
    }
    TRY(smtp_dot_feed(&d->dot, in, out, &used));
    conn_consume(d->s->conn, used);
    if (d->chunk.last && d->chunk.bytes == 0) {
        return smtp_dot_finish(&d->dot, out);
    }
    return OK;
}

static enum err take_piece(struct smtp_data *d, struct buf *scratch)
{
    buf_reset(scratch);
    TRY(read_piece(d, scratch));
    if (smtp_dot_refuses(&d->dot)) {
        smtp_content_refuse(&d->content, smtp_status_of_bare());
    }
    smtp_content_write(&d->content, buf_slice(scratch));
    /* A refused message is read to its end so that the client hears the reply, but not for ever. */
    bool endless = d->content.bytes > 2 * d->s->cfg->message_bytes_max + PIECE_BYTES;
    if (endless && !smtp_dot_ended(&d->dot)) {
        return ERR_LIMIT;
    }
    return OK;
}

/* Lets the client go on, and says when to look at the clock again; ERR_TIMEOUT when its time is over. */
static enum err wait_more(struct smtp_data *d)
{
    const struct smtp_server_config *cfg = d->s->cfg;
    uint64_t now_ms = smtp_session_mono_ms(d->s);
    uint64_t spent_ms = now_ms - d->begin_ms;
    uint64_t silent_ms = now_ms - d->heard_ms;
    uint64_t silence_max = cfg->data_read_ms;
    if (smtp_body_memory_low(&d->content.body)) {
        silence_max = u64_min(SILENCE_MS_SHORT, silence_max);
    }
    if (spent_ms >= cfg->data_deadline_ms || silent_ms >= silence_max) {
        return ERR_TIMEOUT;
    }
    uint64_t left_ms = u64_min(cfg->data_deadline_ms - spent_ms, silence_max - silent_ms);
    conn_set_idle_ms(d->s->conn, u64_min(left_ms, SILENCE_MS_SHORT));
    return OK;
}

static bool too_slow(const struct smtp_data *d)
{
    const struct smtp_server_config *cfg = d->s->cfg;
    uint64_t spent_ms = smtp_session_mono_ms(d->s) - d->begin_ms;
    return spent_ms > cfg->data_grace_ms && d->content.bytes < spent_ms / 1000 * cfg->data_rate_min;
}

static enum smtp_metric metric_of(const struct smtp_status *st)
{
    if (st->code < 400) {
        return SMTP_METRIC_ACCEPTED;
    }
    if (smtp_status_temporary(st)) {
        return SMTP_METRIC_DEFERRED;
    }
    return SMTP_METRIC_REFUSED;
}

/* r: whose reply it is; NULL: everybody's. */
static void record_outcome(struct smtp_data *d, const struct smtp_rcpt *r, const struct smtp_status *st)
{
    struct smtp_log_message m = {.message_id = smtp_head_id(&d->content.head),
                                 .head = &d->content.head,
                                 .size = d->content.bytes,
                                 .begin_ms = d->begin_ms};
    smtp_metric_add(d->s->role, metric_of(st), 1);
    smtp_log_reply(d->s, &m, r, st);
}

/* An LMTP reply speaks of one recipient's mailboxes, so it says "stored" only if they are known to have their copies.
 */
static void stored_text(const struct smtp_envelope *e, const struct smtp_rcpt *r, bool waits,
                        char out[REPLY_TEXT_BYTES])
{
    bool on_its_way = false;
    for (uint32_t i = 0; r != NULL && i < r->n; i++) {
        const struct smtp_target *t = &e->targets[r->targets[i]];
        waits = waits || t->waits;
        on_its_way = on_its_way || t->handed_off || t->queued;
    }
    (void)snprintf(out, REPLY_TEXT_BYTES, "%s, id %s%s", waits || on_its_way ? "accepted" : "stored", e->id,
                   waits ? WAITS_TEXT : "");
}

static void make_printable(char *text)
{
    for (char *c = text; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~') {
            *c = '?';
        }
    }
}

/* Only a user hears what the queue does with the message. */
static void accepted_text(const struct smtp_session *s, const struct smtp_rcpt *r, char out[REPLY_TEXT_BYTES])
{
    const struct smtp_envelope *e = &s->envelope;
    const bool waits = smtp_waiting_any(s);
    if (e->user == NULL || (e->n_remotes == 0 && e->options.release_ms == 0)) {
        stored_text(e, r, waits, out);
    } else if (e->held == NULL) {
        (void)snprintf(out, REPLY_TEXT_BYTES, "queued, id %s%s", e->id, waits ? WAITS_TEXT : "");
    } else {
        (void)snprintf(out, REPLY_TEXT_BYTES, "queued, id %s but held: %s", e->id, e->held);
    }
    make_printable(out);
}

static struct smtp_status status_of_hold(const struct smtp_envelope *e)
{
    char *text = arena_printf(e->arena, "your mail to other users is on hold: %.400s", e->held);
    if (text == NULL) {
        return smtp_status_of(ERR_NOMEM, false);
    }
    make_printable(text);
    return (struct smtp_status){450, "4.7.1", text};
}

static enum err reply_one(struct smtp_data *d, const struct smtp_rcpt *r, struct smtp_status st)
{
    char text[REPLY_TEXT_BYTES];
    record_outcome(d, r, &st);
    if (st.code == 250) {
        smtp_reply_forget_errors(d->s);
        accepted_text(d->s, r, text);
        st.text = text;
    }
    return smtp_reply_status(d->s, st);
}

/* The status for one recipient, or for all with NULL. whole: a refusal of the whole message, or 250. */
static struct smtp_status status_for(const struct smtp_data *d, const struct smtp_rcpt *r, struct smtp_status whole)
{
    const struct smtp_envelope *e = &d->s->envelope;
    if (whole.code != 250) {
        return whole;
    }
    if (smtp_envelope_loops(e, r)) {
        return smtp_status_of_loop();
    }
    enum err err = r == NULL ? smtp_envelope_status(e) : smtp_envelope_rcpt_status(e, r);
    if (err == OK && smtp_sieve_refusal(e, r) != NULL) {
        return (struct smtp_status){550, "5.7.1", smtp_sieve_refusal(e, r)};
    }
    if (err == ERR_NOTFOUND && (smtp_lookup_is_unknown(d->s, r) || smtp_envelope_reached(e, r))) {
        return smtp_status_of_unknown(); /* another try would double the copies that were stored */
    }
    if (err == ERR_QUOTA && e->options.release_ms > (uint64_t)(smtp_session_wall_s(d->s) + 1) * 1000) {
        return (struct smtp_status){552, "5.7.16", "you have too much mail scheduled for later"}; /* RFC 4865 */
    }
    if (e->refused_for_hold) {
        return status_of_hold(e);
    }
    if (err == ERR_THROTTLED && d->s->cfg->submit.of_mx) {
        return (struct smtp_status){451, "4.7.0", "too much mail is being passed on, try again later"};
    }
    if (err == ERR_PERM) { /* storage denies this process a right, which is not the sender's fault */
        err = ERR_UNSUPPORTED;
    }
    if (err == ERR_THROTTLED && e->n_remotes + e->n_counted > 0) {
        return (struct smtp_status){452, "4.3.1", "too much of your mail is waiting to leave, try again later"};
    }
    return smtp_status_of(err, d->s->cfg->quota_permanent);
}

/* LMTP: one reply a recipient in the order of RCPT (RFC 2033, 4.2), SMTP: one. */
static enum err reply_all(struct smtp_data *d, struct smtp_status whole)
{
    struct smtp_envelope *e = &d->s->envelope;
    if (!e->per_rcpt) {
        return reply_one(d, NULL, status_for(d, NULL, whole));
    }
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        TRY(reply_one(d, &e->rcpts[i], status_for(d, &e->rcpts[i], whole)));
    }
    return OK;
}

static enum err data_deliver(struct smtp_data *d)
{
    smtp_metric_add(d->s->role, SMTP_METRIC_BYTES, d->content.bytes);
    smtp_content_commit(&d->content);
    return reply_all(d, d->content.verdict);
}

/* The end of the content never came: the message is not accepted, and the client may be gone. */
static enum err data_abandon(struct smtp_data *d, enum err why)
{
    struct smtp_status st = {421, "4.4.2", "timeout while receiving the message"};
    smtp_metric_add(d->s->role, SMTP_METRIC_BYTES, d->content.bytes);
    if (why == ERR_LIMIT) {
        st = smtp_status_of(ERR_LIMIT, false);
    } else if (why == ERR_SHUTDOWN && conn_ended(d->s->conn)) {
        st = (struct smtp_status){421, "4.7.0", "this login has ended, log in again"};
    } else if (why == ERR_SHUTDOWN) {
        st = smtp_status_of(ERR_SHUTDOWN, false);
    } else if (why == ERR_CLOSED) {
        st = (struct smtp_status){421, "4.4.2", "connection lost while receiving the message"};
    } else if (why != ERR_TIMEOUT) {
        st = smtp_status_of(why, false);
    }
    record_outcome(d, NULL, &st);
    if (why == ERR_CLOSED) {
        return why;
    }
    return smtp_reply_close(d->s, st.code, st.enhanced, st.text);
}

/* Takes the content that has arrived. */
static enum err take_input(struct smtp_data *d)
{
    SCOPED_BUF(scratch, SMTP_DOT_OUT_BYTES(PIECE_BYTES) + SMTP_DOT_OUT_BYTES(2));
    d->heard_ms = smtp_session_mono_ms(d->s);
    do {
        TRY(take_piece(d, &scratch));
        if (d->content.head.state != SMTP_HEAD_BODY) { /* a header costs far more than a body */
            fiber_yield();
        }
    } while (!is_read(d) && conn_peek(d->s->conn).n > 0);
    if (smtp_dot_ended(&d->dot)) {
        return OK;
    }
    if (too_slow(d)) {
        return ERR_TIMEOUT;
    }
    return wait_more(d);
}

static enum err data_take(struct smtp_session *s, bool *out_more)
{
    struct smtp_data *d = s->data;
    enum err err = take_input(d);
    *out_more = is_read(d);
    if (err != OK) {
        return data_end(d, data_abandon(d, err));
    }
    if (!*out_more) {
        return OK;
    }
    if (smtp_dot_ended(&d->dot)) {
        return data_end(d, data_deliver(d));
    }
    /* A refusal waits for the last chunk, since clients send chunks ahead and each would be one more error. */
    s->take_input = NULL;
    return smtp_reply(s, 250, "2.0.0", "chunk received");
}

enum err smtp_data_tick(struct smtp_session *s)
{
    enum err err = wait_more(s->data);
    if (err != OK) {
        return data_end(s->data, data_abandon(s->data, err));
    }
    return OK;
}

void smtp_data_gone(struct smtp_session *s)
{
    (void)!data_end(s->data, data_abandon(s->data, conn_draining(s->conn) ? ERR_SHUTDOWN : ERR_CLOSED));
}

enum err smtp_data_refuse_unaddressed(struct smtp_session *s)
{
    return smtp_reply(s, s->role == SMTP_ROLE_LMTP ? 503 : 554, "5.5.1", "no valid recipients");
}

enum err smtp_data_run(struct smtp_session *s)
{
    if (data_begin(s) != OK) {
        return smtp_reply_status(s, smtp_status_of(ERR_NOMEM, false));
    }
    if (smtp_content_refused(&s->data->content)) {
        return data_end(s->data, reply_one(s->data, NULL, s->data->content.verdict));
    }
    TRY(smtp_data_tick(s));
    s->take_input = data_take;
    return conn_write_str(s->conn, "354 end data with <CR><LF>.<CR><LF>\r\n");
}

enum err smtp_data_chunk(struct smtp_session *s, struct smtp_chunk chunk)
{
    bool more = false;
    if (s->data == NULL && data_begin(s) != OK) {
        return smtp_reply_close(s, 421, "4.3.0", "temporarily unavailable, try again later");
    }
    TRY(smtp_session_enter(s, SMTP_STATE_CHUNKS));
    s->data->dot.chunked = true;
    s->data->dot.policy = smtp_session_bare_in_chunks(s);
    s->data->chunk = chunk;
    s->take_input = data_take;
    return data_take(s, &more); /* an empty chunk has ended already */
}
