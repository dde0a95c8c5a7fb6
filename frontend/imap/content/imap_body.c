/* The bytes of a section: from the record's cached header fields or from the row when they have them, otherwise by
 * ranges from storage, one reply in memory at a time; the client's socket gives the back-pressure. */
#include "frontend/imap/content/imap_body.h"

#include "frontend/backend/body_step.h"
#include "frontend/imap/content/imap_page.h"
#include "frontend/imap/session/imap_session.h"
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define CHUNK_BYTES ((uint32_t)128 * 1024)
/* Picked header fields are kept in memory up to this size. If there are more, the header block is read a second
 * time. */
#define PICKED_BYTES_MAX ((size_t)256 * 1024)
/* Bytes of a header block that are handled between two yields. */
#define PICK_STEP_BYTES ((size_t)4 * 1024)
/* After failed reads of this long, a command reads only from the archive's cache, or each message would wait. */
#define FAILED_MS_MAX 1000

static void out_label(struct imap_fetch_run *run, const struct imap_fetch_arg *arg)
{
    imap_out_slice(run->out, arg->label);
    imap_out_char(run->out, ' ');
}

static void out_nil(struct imap_fetch_run *run, const struct imap_fetch_arg *arg)
{
    out_label(run, arg);
    imap_out_str(run->out, "NIL");
}

static void out_literal_header(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, uint64_t n)
{
    out_label(run, arg);
    imap_out_char(run->out, '{');
    imap_out_u64(run->out, n);
    imap_out_str(run->out, "}\r\n");
}

static enum err body_call(struct imap_fetch_run *run, Pb__ReadBody *req, struct arena *arena, struct backend_reply *out)
{
    const struct loop *loop = conn_loop(run->s->conn);
    const uint64_t began_ms = loop_mono_ms(loop);
    if (run->last_read.mailbox == req->mailbox && run->last_read.uid == req->uid) {
        req->email = run->last_read.email;
        req->size = run->last_read.size;
    }
    const Pb__ReadBodyResult *r = NULL;
    const enum err e = imap_call(run->s, imap_view_account(run->s, run->view), rpc_body(req, &r), arena, out);
    if (e == OK) {
        run->last_read.mailbox = req->mailbox;
        run->last_read.uid = req->uid;
        run->last_read.email = r->email;
        run->last_read.size = r->size;
    }
    if (e != OK && e != ERR_EXPUNGED) {
        run->failed_ms += loop_mono_ms(loop) - began_ms;
    }
    return e;
}

bool imap_body_reserve_large(struct imap_fetch_run *run)
{
    return !backend_is_in_process(run->s->cfg->backend) && conn_reserve_large(run->s->conn);
}

/* Empty unless all of the range has come with the row. */
static struct slice range_in_row(const struct imap_row *row, uint32_t uid, struct msg_range range)
{
    if (row == NULL || row->uid != uid || range.from < row->content_offset ||
        (size_t)(range.from - row->content_offset) + range.length > row->content.n) {
        return slice_str("");
    }
    return slice_make(row->content.p + (range.from - row->content_offset), range.length);
}

static enum err chunks_give(imap_chunk_fn fn, void *user, struct slice bytes, struct msg_range *io_range)
{
    io_range->from += (uint32_t)bytes.n;
    io_range->length -= (uint32_t)bytes.n;
    for (size_t at = 0; at < bytes.n; at += CHUNK_BYTES) {
        TRY(fn(user, slice_sub(bytes, at, at + CHUNK_BYTES)));
    }
    return OK;
}

enum err imap_body_read_chunk(struct imap_fetch_run *run, uint32_t uid, struct msg_range *io_range, enum imap_read how,
                              imap_chunk_fn fn, void *user)
{
    const struct slice have = range_in_row(run->row, uid, *io_range);
    if (have.n > 0) {
        return chunks_give(fn, user, slice_sub(have, 0, CHUNK_BYTES), io_range);
    }
    Pb__ReadBody req = PB__READ_BODY__INIT;
    req.account = imap_view_account(run->s, run->view)->id.v;
    req.mailbox = run->view->mailbox.v;
    req.uid = uid;
    req.offset = io_range->from;
    const bool may_be_large = run->row != NULL && run->row->content.n <= CHUNK_BYTES; /* one at a time */
    req.large = may_be_large && io_range->length > CHUNK_BYTES && imap_body_reserve_large(run);
    req.length = body_step(io_range->from, io_range->length, req.large ? LARGE_CONTENT_MAX : CHUNK_BYTES);
    req.until_hole = how == IMAP_READ_LAZY;
    req.cached_only = how != IMAP_READ_NEXT && run->failed_ms >= FAILED_MS_MAX;
    if (how == IMAP_READ_FIRST && io_range->length > CHUNK_BYTES) {
        req.end = io_range->from + io_range->length;
    }
    SCOPED_ARENA(arena, 4096);
    SCOPED_REPLY(reply);
    TRY(body_call(run, &req, &arena, &reply));
    if (reply.attach.n == 0 || reply.attach.n > req.length) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return chunks_give(fn, user, reply.attach, io_range);
}

/* `fn` gets the range chunk by chunk, never an empty one. */
static enum err read_range(struct imap_fetch_run *run, uint32_t uid, struct msg_range range, imap_chunk_fn fn,
                           void *user)
{
    for (enum imap_read how = IMAP_READ_FIRST; range.length > 0; how = IMAP_READ_NEXT) {
        TRY(imap_body_read_chunk(run, uid, &range, how, fn, user));
    }
    return OK;
}

struct stream {
    struct imap_fetch_run *run;
    const struct imap_fetch_arg *arg;
    uint32_t total;
    bool begun;
};

/* The first chunk goes out with the literal's length. */
static enum err stream_chunk(void *user, struct slice bytes)
{
    struct stream *st = user;
    if (!st->begun) {
        out_literal_header(st->run, st->arg, st->total);
        st->begun = true;
    }
    imap_out_slice(st->run->out, bytes);
    return st->run->out->err;
}

void imap_body_end_early(struct imap_fetch_run *run, const struct imap_row *row, enum err e)
{
    if (e != OK && run->out->err == OK) {
        log_warn("imap.body", "a message's content could not be read completely; closing the connection",
                 LOG_STR("user", run->s->account.name), LOG_STR("ip", conn_peer_ip(run->s->conn)),
                 LOG_U64("uid", row->uid), LOG_ERR(e));
        run->out->err = ERR_CLOSED;
        run->failed = e;
    }
}

void imap_body_failed(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const char *value, enum err e)
{
    if (e == ERR_EXPUNGED || e == ERR_NOTFOUND) {
        out_label(run, arg);
        imap_out_str(run->out, value);
        run->expunged = true;
        return;
    }
    run->unreadable = true;
    if (run->failed == OK) {
        run->failed = e;
    }
}

static void stream_range(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row,
                         struct msg_range range)
{
    struct stream st = {.run = run, .arg = arg, .total = range.length};
    if (range.length == 0) {
        out_label(run, arg);
        imap_out_str(run->out, "\"\"");
        return;
    }
    enum err e = read_range(run, row->uid, range, stream_chunk, &st);
    if (st.begun) {
        imap_body_end_early(run, row, e);
        return;
    }
    if (e != OK && run->out->err == OK) {
        imap_body_failed(run, arg, "NIL", e);
    }
}

static void out_selected(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, struct slice text)
{
    struct msg_range range = imap_section_clip(arg->section, (struct msg_range){0, (uint32_t)text.n});
    out_literal_header(run, arg, range.length);
    imap_out_slice(run->out, slice_sub(text, range.from, range.from + range.length));
}

struct picking {
    struct imap_fetch_run *run;
    struct msg_pick pick;
    msg_pick_fn put;
    struct buf text; /* what was picked, as far as it is kept */
    uint32_t total;
    struct msg_range left; /* the partial's, in the second reading */
};

static enum err pick_chunk(void *user, struct slice bytes)
{
    struct picking *p = user;
    for (size_t at = 0; at < bytes.n; at += PICK_STEP_BYTES) {
        TRY(msg_pick_feed(&p->pick, slice_sub(bytes, at, at + PICK_STEP_BYTES), p->put, p));
        fiber_yield();
    }
    return OK;
}

static enum err count_picked(void *ctx, struct slice bytes)
{
    struct picking *p = ctx;
    p->total += (uint32_t)bytes.n;
    if (p->total <= PICKED_BYTES_MAX) {
        return buf_append_slice(&p->text, bytes);
    }
    return OK;
}

static enum err send_picked(void *ctx, struct slice bytes)
{
    struct picking *p = ctx;
    size_t skip = size_min(p->left.from, bytes.n);
    struct slice s = slice_sub(bytes, skip, skip + p->left.length);
    p->left.from -= (uint32_t)skip;
    p->left.length -= (uint32_t)s.n;
    imap_out_slice(p->run->out, s);
    return p->run->out->err;
}

static enum err pick_all(struct picking *p, const struct imap_section *sec, uint32_t uid, struct msg_range range,
                         msg_pick_fn put)
{
    p->put = put;
    msg_pick_init(&p->pick, sec->names, sec->n_names, sec->kind == IMAP_SECTION_FIELDS_NOT);
    TRY(read_range(p->run, uid, range, pick_chunk, p));
    return msg_pick_finish(&p->pick, put, p);
}

static void free_picking(struct picking *p)
{
    buf_fini(&p->text);
}

enum err imap_body_count_fields(struct imap_fetch_run *run, const struct imap_section *sec, uint32_t uid,
                                struct msg_range block, uint32_t *out_bytes)
{
    SCOPED(free_picking) struct picking p = {.run = run};
    buf_init(&p.text, PICKED_BYTES_MAX);
    TRY(pick_all(&p, sec, uid, block, count_picked));
    *out_bytes = p.total;
    return OK;
}

/* HEADER.FIELDS and its NOT from the header block. */
static enum err picked_fields(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row,
                              struct msg_range range)
{
    SCOPED(free_picking) struct picking p = {.run = run};
    buf_init(&p.text, PICKED_BYTES_MAX);
    TRY(pick_all(&p, arg->section, row->uid, range, count_picked));
    if (p.total <= PICKED_BYTES_MAX) {
        out_selected(run, arg, buf_slice(&p.text));
        return OK;
    }
    buf_fini(&p.text);
    p.left = imap_section_clip(arg->section, (struct msg_range){0, p.total});
    out_literal_header(run, arg, p.left.length);
    imap_body_end_early(run, row, pick_all(&p, arg->section, row->uid, range, send_picked));
    return OK;
}

/* The header fields that mail lists show are kept in the record. */
static enum err kept_fields(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, struct slice headers)
{
    SCOPED_BUF(picked, PICKED_BYTES_MAX);
    uint8_t *scratch;
    TRY(buf_reserve(&picked, headers.n + 4, &scratch)); /* one allocation, where growing would take four */
    TRY(msg_headers_select(headers, arg->section->names, arg->section->n_names, false, &picked));
    out_selected(run, arg, buf_slice(&picked));
    return OK;
}

/* A section, and where it lies in a message. */
struct found {
    const struct imap_section *section;
    struct msg_range range;
};

static enum err find_in_record(void *ctx, const struct msg_record *record)
{
    struct found *f = ctx;
    return imap_section_find(f->section, record, &f->range);
}

enum err imap_body_use_parts(struct imap_fetch_run *run, uint32_t uid, const struct msg_record *stored,
                             imap_full_record_fn fn, void *ctx)
{
    if (msg_record_lacks(stored, MSG_LACKS_PARTS)) {
        return imap_full_record_use(run, uid, IMAP_FULL_RECORD_ALL, fn, ctx);
    }
    return fn(ctx, stored);
}

static enum err find_section(struct imap_fetch_run *run, uint32_t uid, const struct msg_record *record, struct found *f)
{
    if (f->section->n_part > 0) {
        return imap_body_use_parts(run, uid, record, find_in_record, f);
    }
    return find_in_record(f, record);
}

static enum err format_by_record(struct imap_fetch_run *run, const struct imap_fetch_arg *arg,
                                 const struct imap_row *row)
{
    const struct imap_section *sec = arg->section;
    struct found found = {.section = sec};
    struct msg_record record;
    TRY(msg_record_decode(row->record, &record));
    if (sec->n_part == 0 && sec->kind == IMAP_SECTION_FIELDS && msg_headers_cached(&record, sec->names, sec->n_names)) {
        return kept_fields(run, arg, record.headers);
    }
    TRY(find_section(run, row->uid, &record, &found));
    if (sec->kind == IMAP_SECTION_FIELDS || sec->kind == IMAP_SECTION_FIELDS_NOT) {
        return picked_fields(run, arg, row, found.range);
    }
    stream_range(run, arg, row, imap_section_clip(sec, found.range));
    return OK;
}

enum err imap_body_read_record(struct imap_fetch_run *run, uint32_t uid, struct arena *arena,
                               struct backend_reply *out_reply, struct imap_row *out)
{
    const Pb__ReadFetchResult *r = NULL;
    struct account_ref *account = imap_view_account(run->s, run->view);
    struct imap_page page;
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    SCOPED_UIDSET(one);
    req.account = account->id.v;
    req.mailbox = run->view->mailbox.v;
    req.columns = FETCH_COL_RECORD;
    TRY(uidset_add(&one, uid));
    TRY(imap_put_uids(&one, arena, &req.uids));
    TRY(imap_call(run->s, account, rpc_fetch(&req, &r), arena, out_reply));
    if (r->rows != 1) {
        return ERR_EXPUNGED;
    }
    TRY(imap_page_init(&page, r, out_reply->attach, req.columns));
    return imap_page_row(&page, 0, out);
}

/* The page has header fields instead of records. This message's are incomplete, so its record is read here. */
static enum err format_by_read_record(struct imap_fetch_run *run, const struct imap_fetch_arg *arg,
                                      const struct imap_row *row)
{
    struct imap_row with_record;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    TRY(imap_body_read_record(run, row->uid, &arena, &reply, &with_record));
    return format_by_record(run, arg, &with_record);
}

static enum err format_section(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    if (row->record.n > 0) {
        return format_by_record(run, arg, row);
    }
    if (row->headers.n > 0) {
        return kept_fields(run, arg, row->headers);
    }
    return format_by_read_record(run, arg, row);
}

void imap_section_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    if (arg->section->n_part == 0 && arg->section->kind == IMAP_SECTION_ALL) {
        stream_range(run, arg, row, imap_section_clip(arg->section, (struct msg_range){0, row->size}));
        return;
    }
    enum err e = format_section(run, arg, row);
    if (e == ERR_NOTFOUND) { /* no such part */
        out_nil(run, arg);
    } else if (e != OK) {
        imap_body_failed(run, arg, "NIL", e);
    }
}
