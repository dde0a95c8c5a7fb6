#include "frontend/imap/content/imap_full_record.h"

#include "frontend/imap/content/imap_full_record_pool.h"
#include "frontend/imap/session/imap_session.h"
#include "frontend/net/fiber.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define CHUNK_BYTES ((uint32_t)128 * 1024)
#define PIECE_BYTES (IMAP_OUT_BYTES / 2)
#define WAIT_STEP_MS 10
#define WAIT_STEPS_MAX 6000

/* Feeds the parser from its position on; *out_size is the message's. */
static enum err feed_chunk(struct imap_fetch_run *run, uint32_t uid, struct msg_parser *p, uint32_t *out_size)
{
    SCOPED_ARENA(arena, 4096);
    const Pb__ReadBodyResult *result = NULL;
    SCOPED_REPLY(reply);
    Pb__ReadBody req = PB__READ_BODY__INIT;
    req.account = imap_view_account(run->s, run->view)->id.v;
    req.mailbox = run->view->mailbox.v;
    req.uid = uid;
    req.offset = msg_parser_at(p);
    req.length = CHUNK_BYTES;
    TRY(imap_call(run->s, imap_view_account(run->s, run->view), rpc_body(&req, &result), &arena, &reply));
    *out_size = result->size;
    if (reply.attach.n == 0 && req.offset < *out_size) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return msg_parser_feed(p, reply.attach);
}

static void free_parser(struct msg_parser **p)
{
    msg_parser_free(*p);
}

static enum err whole_make(struct imap_fetch_run *run, const struct imap_full_record_key *key,
                           enum imap_full_record_part part)
{
    struct msg_limits limits = msg_limits_whole;
    SCOPED(free_parser) struct msg_parser *p = NULL;
    SCOPED_BUF(record, SIZE_MAX / 4);
    uint32_t size = 0;
    limits.pause = fiber_yield;
    limits.rev1 = !key->rev2;
    TRY(msg_parser_new(&limits, &p));
    do {
        TRY(feed_chunk(run, key->uid, p, &size));
    } while (msg_parser_at(p) < size && (part == IMAP_FULL_RECORD_ALL || !msg_parser_has_header(p)));
    TRY(msg_parser_finish(p, &record));
    return imap_full_record_keep(key, part, buf_slice(&record));
}

/* While this session waited, another one may have made the record. */
static enum err find_or_make(struct imap_fetch_run *run, const struct imap_full_record_key *key,
                             enum imap_full_record_part part, imap_full_record_fn fn, void *ctx)
{
    enum err e;
    for (int i = 0; i < WAIT_STEPS_MAX; i++) {
        if (imap_full_record_find(key, part, fn, ctx, &e)) {
            return e;
        }
        if (!imap_full_record_place_take(key->account)) {
            fiber_sleep(WAIT_STEP_MS);
            continue;
        }
        e = whole_make(run, key, part);
        imap_full_record_place_give(key->account);
        if (e != OK) {
            return e;
        }
    }
    return ERR_OVERLOAD;
}

enum err imap_full_record_use(struct imap_fetch_run *run, uint32_t uid, enum imap_full_record_part part,
                              imap_full_record_fn fn, void *ctx)
{
    struct imap_full_record_key key = {
        .account = imap_view_account(run->s, run->view)->id.v, .mailbox = run->view->mailbox.v, .uid = uid};
    key.rev2 = run->out->rev2;
    return find_or_make(run, &key, part, fn, ctx);
}

struct piece {
    size_t field;
    size_t off;
    uint8_t *to;
    size_t n;
    bool last;
};

static enum err copy_piece(void *ctx, const struct msg_record *whole)
{
    struct piece *p = ctx;
    struct slice text;
    memcpy(&text, (const char *)whole + p->field, sizeof(text));
    struct slice s = slice_sub(text, p->off, p->off + PIECE_BYTES);
    memcpy(p->to, s.p, s.n);
    p->n = s.n;
    p->last = p->off + s.n == text.n;
    return OK;
}

static enum imap_full_record_part part_of(size_t field)
{
    if (field == offsetof(struct msg_record, envelope)) {
        return IMAP_FULL_RECORD_ENVELOPE;
    }
    return IMAP_FULL_RECORD_ALL;
}

void imap_full_record_format(struct imap_fetch_run *run, uint32_t uid, size_t field)
{
    struct piece p = {.field = field};
    while (!p.last) {
        p.to = imap_out_room(run->out, PIECE_BYTES);
        if (p.to == NULL) {
            return;
        }
        enum err e = imap_full_record_use(run, uid, part_of(field), copy_piece, &p);
        if (e != OK) {
            log_warn("imap.whole", "a message's MIME structure could not be read completely; closing the connection",
                     LOG_STR("user", run->s->account.name), LOG_STR("ip", conn_peer_ip(run->s->conn)),
                     LOG_U64("uid", uid), LOG_ERR(e));
            run->out->err = ERR_CLOSED;
            return;
        }
        imap_out_commit(run->out, p.n);
        p.off += p.n;
    }
}

static enum err is_there(void *ctx, const struct msg_record *whole)
{
    (void)ctx;
    (void)whole;
    return OK;
}

enum err imap_full_record_prepare(struct imap_fetch_run *run, const struct imap_row *row, uint32_t columns)
{
    bool all = ((columns & FETCH_COL_BODY) != 0 && row->body.n == 0) ||
               ((columns & FETCH_COL_BODYSTRUCTURE) != 0 && row->bodystructure.n == 0);
    if (!all && ((columns & FETCH_COL_ENVELOPE) == 0 || row->envelope.n > 0)) {
        return OK;
    }
    return imap_full_record_use(run, row->uid, all ? IMAP_FULL_RECORD_ALL : IMAP_FULL_RECORD_ENVELOPE, is_there, NULL);
}
