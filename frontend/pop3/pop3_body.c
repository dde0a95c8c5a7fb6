/* RETR and TOP. A reply that needs several reads from storage is collected in the spool before its +OK, because the
 * message may be expunged while a slow client downloads it. If the spool has no room, the message streams from storage
 * in pieces, and the client's socket gives the back-pressure. RETR takes it from what was read ahead, if it is there.
 */
#include "frontend/backend/body_step.h"
#include "frontend/mail/spool/spool.h"
#include "frontend/pop3/pop3_session.h"
#include "frontend/pop3/pop3_stuff.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define READ_BYTES STAGE_CHUNK_BYTES /* so that storage decodes no frame twice */
#define READ_BYTES_TOP (16 * 1024)
#define WRITE_BYTES (16 * 1024)
#define LINE_BYTES_MAX 1000 /* RFC 5322, 2.1.1 */
#define CALL_BYTES_MAX 4096
#define SPOOL_SHARE 4        /* Downloads use the spool only while less than one part in this many is taken. */
#define COLLECT_MS_MAX 10000 /* After this time the client gets its +OK, and the rest is streamed. */

METRIC_COUNTER(metric_octets, "pillarbox_pop3_octets_total", "Bytes of messages sent by POP3 RETR and TOP.");

struct sender {
    struct pop3_session *s;
    struct pop3_stuff stuff;
    struct buf out;
    uint32_t uid;
    uint32_t octets; /* the size that LIST tells */
    uint32_t offset;
    uint32_t size;
    uint64_t email; /* Storage finds the content by this number if the message is moved meanwhile. */
    bool started;   /* +OK is due. Unless the reply is being collected, an error can then only cut the connection. */
    bool collects;  /* The reply goes into the spool, and the client has got nothing of it. */
    struct spool spool;
    uint64_t began_ms;
};

static bool is_top(const struct sender *t)
{
    return t->stuff.body_lines != POP3_LINES_ALL;
}

static enum err send_ok(struct sender *t)
{
    return conn_printf(t->s->conn, "+OK %u octets\r\n", (unsigned)t->octets);
}

static enum err send_octets(struct sender *t, struct slice octets)
{
    metric_add(&metric_octets, (int64_t)octets.n);
    return conn_write_slice(t->s->conn, octets);
}

/* Incoming mail needs the spool more, so a download must fit into a small share of it. */
static bool spool_has_room(const struct sender *t, uint64_t bytes)
{
    const struct spool_place *place = t->s->cfg->spool;
    return place != NULL && __atomic_load_n(&place->bytes, __ATOMIC_RELAXED) + bytes <= place->bytes_max / SPOOL_SHARE;
}

/* Sends +OK and what the spool has, and frees the spool. */
static enum err send_collected(struct sender *t)
{
    struct slice piece;
    SCOPED_BUF(scratch, READ_BYTES);
    t->collects = false;
    TRY(send_ok(t));
    for (uint64_t at = 0; at < spool_bytes(&t->spool); at += piece.n) {
        TRY(spool_read(&t->spool, at, &scratch, &piece));
        for (size_t i = 0; i < piece.n; i += WRITE_BYTES) {
            TRY(send_octets(t, slice_sub(piece, i, i + WRITE_BYTES)));
        }
    }
    spool_fini(&t->spool);
    return OK;
}

static enum err send_stuffed(struct sender *t)
{
    struct slice rest = buf_slice(&t->out);
    if (!t->collects) {
        return send_octets(t, rest);
    }
    const uint64_t before = spool_bytes(&t->spool);
    const bool in_time = pop3_session_mono_ms(t->s) - t->began_ms < COLLECT_MS_MAX;
    if (in_time && spool_has_room(t, rest.n) && spool_write(&t->spool, rest) == OK) {
        return OK;
    }
    rest = slice_sub(rest, (size_t)(spool_bytes(&t->spool) - before), rest.n); /* A failed write may take a part. */
    TRY(send_collected(t));
    return send_octets(t, rest);
}

static enum err send_piece(struct sender *t, struct slice piece)
{
    for (size_t at = 0; at < piece.n && !t->stuff.done; at += WRITE_BYTES) {
        buf_reset(&t->out);
        TRY(pop3_stuff_feed(&t->stuff, slice_sub(piece, at, at + WRITE_BYTES), &t->out));
        TRY(send_stuffed(t));
    }
    return OK;
}

static enum err send_start(struct sender *t)
{
    if (!t->collects) {
        TRY(send_ok(t));
    }
    t->started = true;
    if (t->out.len > 0) {
        return send_stuffed(t);
    }
    return OK;
}

static enum err send_end(struct sender *t)
{
    buf_reset(&t->out);
    TRY(pop3_stuff_finish(&t->stuff, &t->out));
    return conn_write_slice(t->s->conn, buf_slice(&t->out));
}

static enum err use_reply(struct sender *t, const Pb__ReadBodyResult *r, const struct backend_reply *reply)
{
    if (t->offset < r->size && reply->attach.n == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    t->size = r->size;
    t->email = r->email;
    const bool first = t->offset == 0;
    t->offset += (uint32_t)reply->attach.n;
    if (first && is_top(t)) { /* +OK waits, since only this piece tells whether an archived part is needed */
        return pop3_stuff_feed(&t->stuff, reply->attach, &t->out);
    }
    if (!t->started) {
        t->collects = t->offset < t->size && spool_has_room(t, is_top(t) ? 0 : t->size);
        TRY(send_start(t));
    }
    return send_piece(t, reply->attach);
}

/* ReadBody.end: how far the message must be readable before +OK. */
static uint32_t needed_end(const struct sender *t)
{
    if (t->started || t->stuff.body_lines == 0 || (is_top(t) && t->offset == 0)) {
        return 0;
    }
    if (!t->stuff.body) {
        return UINT32_MAX;
    }
    return (uint32_t)u64_min(t->offset + u64_min(t->stuff.body_lines, t->size) * LINE_BYTES_MAX, t->size);
}

static enum err send_next(struct sender *t, uint32_t bytes)
{
    struct pop3_session *s = t->s;
    SCOPED_REPLY(reply);
    Pb__ReadBody req = PB__READ_BODY__INIT;
    const Pb__ReadBodyResult *result;
    req.account = s->account.id.v;
    req.mailbox = s->drop.mailbox;
    req.uid = t->uid;
    req.email = t->email;
    req.size = t->size;
    req.offset = t->offset;
    req.length = bytes;
    if (!is_top(t) && t->octets > bytes && !backend_is_in_process(s->cfg->backend) && conn_reserve_large(s->conn)) {
        req.large = true;
        req.length = body_step(t->offset, u32_max(bytes, (uint32_t)u64_minus(t->octets, t->offset)), LARGE_CONTENT_MAX);
    }
    req.end = needed_end(t);
    req.until_hole = is_top(t);
    SCOPED_ARENA(arena, CALL_BYTES_MAX);
    TRY(backend_account_call(s->cfg->backend, &s->account, rpc_body(&req, &result), slice_make(NULL, 0), &arena,
                             &reply));
    return use_reply(t, result, &reply);
}

static enum err send_all(struct sender *t, uint32_t bytes)
{
    do {
        TRY(send_next(t, bytes));
    } while (t->offset < t->size && !t->stuff.done);
    if (!t->started) {
        TRY(send_start(t));
    }
    if (t->collects) {
        TRY(send_collected(t));
    }
    return send_end(t);
}

static enum err send_whole(struct sender *t, struct slice message)
{
    t->size = (uint32_t)message.n;
    TRY(send_start(t));
    TRY(send_piece(t, message));
    return send_end(t);
}

static enum err send_found(struct sender *t, uint32_t index)
{
    bool found = false;
    struct slice message;
    TRY(pop3_readahead_get(t->s, index, &found, &message));
    if (!found) {
        return send_all(t, READ_BYTES);
    }
    return send_whole(t, message);
}

static enum err send_retr(struct sender *t, uint32_t index)
{
    enum err err = send_found(t, index);
    pop3_readahead_pause(t->s);
    t->s->drop.retrieved[index] |= err == OK;
    return err;
}

static enum err send_conclude(const struct sender *t, enum err err)
{
    struct pop3_session *s = t->s;
    if (err == OK && !t->stuff.done && s->drop.unsent.n > 0) { /* the client has all of it */
        return uidset_remove_range(&s->drop.unsent, t->uid, t->uid);
    }
    if (err == OK || (t->started && !t->collects)) {
        return err;
    }
    if (err != ERR_EXPUNGED && uidset_add(&s->drop.unsent, t->uid) != OK) {
        return pop3_reply_close(s, err);
    }
    return pop3_reply_err(s, err);
}

enum err pop3_body_send(struct pop3_session *s, uint32_t index, uint64_t body_lines)
{
    struct sender t = {.s = s, .uid = s->drop.uids[index], .octets = s->drop.sizes[index]};
    enum err err = conn_reserve(s->conn, CONN_DOWNLOAD);
    if (err != OK) {
        return pop3_reply_close(s, err); /* a DELE may be pipelined behind it */
    }
    t.began_ms = pop3_session_mono_ms(s);
    spool_init(&t.spool, s->cfg->spool);
    pop3_stuff_init(&t.stuff, body_lines);
    buf_init(&t.out, POP3_STUFF_OUT_BYTES(WRITE_BYTES));
    if (body_lines == POP3_LINES_ALL) {
        err = send_retr(&t, index);
    } else {
        err = send_all(&t, READ_BYTES_TOP);
    }
    buf_fini(&t.out);
    spool_fini(&t.spool);
    conn_release(s->conn);
    return send_conclude(&t, err);
}
