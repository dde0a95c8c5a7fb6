/* A literal begins with its length. So a short one is decoded into memory, and a long one is decoded twice: to count
 * it, and to send it. Each pass begins at the nearest mark. */
#include "frontend/imap/content/imap_binary.h"

#include "frontend/imap/content/imap_binary_marks.h"
#include "frontend/imap/content/imap_body.h"
#include "frontend/imap/session/imap_send.h"
#include "frontend/net/fiber.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define SHORT_BYTES_MAX ((uint32_t)128 * 1024)
#define MARK_BYTES ((uint32_t)32 * 1024) /* from one mark to the next */
/* When a mark is due, the decoder may hold a part of an escape or a group. It is fed so many single bytes to end it. */
#define MARK_TRIES 256

struct binary {
    struct imap_fetch_run *run;
    const struct imap_fetch_arg *arg;
    const struct imap_row *row;
    struct imap_binary_key key;
    struct msg_section_decoder decoder;
    uint32_t from; /* of this pass: the decoded bytes that are wanted, */
    uint32_t to;
    imap_chunk_fn put; /* and who gets them */
    uint32_t mark_due;
    struct buf decoded; /* of one chunk */
    struct buf kept;    /* a short literal */
    bool begun;         /* the length of a long literal has been written */
};

static struct binary binary_make(struct imap_fetch_run *run, const struct imap_fetch_arg *arg,
                                 const struct imap_row *row)
{
    struct binary b = {.run = run, .arg = arg, .row = row};
    buf_init(&b.decoded, SIZE_MAX / 4);
    buf_init(&b.kept, SIZE_MAX / 4);
    return b;
}

static void binary_fini(struct binary *b)
{
    msg_section_decoder_fini(&b->decoder);
    buf_fini(&b->decoded);
    buf_fini(&b->kept);
}

static enum err binary_find(void *ctx, const struct msg_record *record)
{
    struct binary *b = ctx;
    struct msg_range range = {0, 0};
    enum err e = imap_section_find(b->arg->section, record, &range);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    b->key = (struct imap_binary_key){.account = imap_selected_account(b->run->s)->id.v,
                                      .mailbox = b->run->view->mailbox.v,
                                      .uid = b->row->uid,
                                      .from = range.from,
                                      .end = range.from + range.length};
    return msg_section_decoder_init(&b->decoder, record, b->key.from, b->key.end);
}

/* ERR_UNSUPPORTED: an unknown transfer encoding. */
static enum err binary_open(struct binary *b)
{
    struct msg_record record;
    fiber_yield(); /* each item looks at all parts, of which there may be ten thousand */
    TRY(msg_record_decode(b->row->record, &record));
    return imap_body_use_parts(b->run, b->row->uid, &record, binary_find, b);
}

/* --- a pass --- */

static void mark_later(struct binary *b)
{
    b->mark_due = b->decoder.place.at + u32_max(MARK_BYTES, (b->key.end - b->key.from) / IMAP_BINARY_MARKS_MAX);
}

static void mark_if_due(struct binary *b)
{
    const struct msg_section_decoder *d = &b->decoder;
    if (d->place.at < b->mark_due) {
        return;
    }
    if (msg_section_decoder_resumable(d)) {
        imap_binary_marks_add(&b->key, d->place);
        mark_later(b);
    } else if (d->place.at - b->mark_due >= MARK_TRIES) {
        mark_later(b);
    }
}

static enum err pass_chunk(void *user, struct slice bytes)
{
    struct binary *b = user;
    uint32_t first = b->decoder.place.decoded;
    if (first >= b->to) {
        return OK; /* the rest of a large reply */
    }
    buf_reset(&b->decoded);
    while (bytes.n > 0) {
        size_t n = 1;
        if (b->decoder.place.at < b->mark_due) {
            n = b->mark_due - b->decoder.place.at;
            fiber_yield();
        }
        TRY(msg_section_decoder_feed(&b->decoder, slice_sub(bytes, 0, n), &b->decoded));
        mark_if_due(b);
        bytes = slice_sub(bytes, n, bytes.n);
    }
    struct slice wanted = slice_sub(buf_slice(&b->decoded), u32_max(b->from, first) - first, b->to - first);
    if (wanted.n == 0) {
        return OK;
    }
    return b->put(b, wanted);
}

static void pass_begin(struct binary *b)
{
    if (b->decoder.n_parts > 0) {
        msg_section_decoder_seek(&b->decoder, imap_binary_marks_find(&b->key, b->from));
        mark_later(b);
        return;
    }
    uint32_t skipped = u32_min(b->from, b->key.end - b->key.from); /* nothing is encoded */
    msg_section_decoder_seek(&b->decoder, (struct msg_section_place){.at = b->key.from + skipped, .decoded = skipped});
    b->mark_due = UINT32_MAX;
}

static enum err pass_read(struct binary *b, enum imap_read how)
{
    struct msg_section_place place = b->decoder.place;
    uint64_t enough = IMAP_BINARY_READ_BYTES_MIN + 2 * (uint64_t)(b->to - place.decoded);
    struct msg_range range = {place.at, (uint32_t)u64_min(b->key.end - place.at, enough)};
    return imap_body_read_chunk(b->run, b->row->uid, &range, how, pass_chunk, b);
}

/* Gives the decoded bytes [from, to) to `put`, as far as the section has them. */
static enum err pass_run(struct binary *b, uint32_t from, uint32_t to, enum imap_read how, imap_chunk_fn put)
{
    b->from = from;
    b->to = to;
    b->put = put;
    pass_begin(b);
    while (b->decoder.place.at < b->key.end && b->decoder.place.decoded < to) {
        TRY(pass_read(b, how));
        if (how == IMAP_READ_FIRST) {
            how = IMAP_READ_NEXT;
        }
    }
    return OK;
}

/* How many decoded bytes the section has below `to`. */
static enum err binary_count(struct binary *b, uint32_t to, uint32_t *out_bytes)
{
    TRY(pass_run(b, to, to, IMAP_READ_FIRST, NULL));
    *out_bytes = u32_min(b->decoder.place.decoded, to);
    return OK;
}

/* --- literals --- */

/* Bytes that stand in the message as they are, and have no NUL, go as a usual literal (RFC 3516, 4.3). */
static void literal_begin(struct binary *b, bool literal8, size_t bytes)
{
    struct imap_out *o = b->run->out;
    imap_out_slice(o, b->arg->label);
    imap_out_str(o, literal8 ? " ~{" : " {");
    imap_out_u64(o, bytes);
    imap_out_str(o, "}\r\n");
    b->begun = true;
}

static enum err put_short(void *user, struct slice bytes)
{
    struct binary *b = user;
    return buf_append_slice(&b->kept, bytes);
}

static enum err send_short(struct binary *b, uint32_t from, uint32_t to)
{
    TRY(pass_run(b, from, to, IMAP_READ_LAZY, put_short));
    struct slice bytes = buf_slice(&b->kept);
    literal_begin(b, b->decoder.n_parts > 0 || slice_find(bytes, 0) < bytes.n, bytes.n);
    imap_send_binary(b->run->s, bytes);
    return OK;
}

static enum err put_long(void *user, struct slice bytes)
{
    struct binary *b = user;
    if (!b->begun) {
        literal_begin(b, true, b->to - b->from);
    }
    imap_send_binary(b->run->s, bytes);
    return b->run->out->err;
}

static enum err send_long(struct binary *b, uint32_t from, uint32_t to)
{
    TRY(pass_run(b, from, to, IMAP_READ_FIRST, put_long));
    if (b->decoder.place.decoded < to) {
        return ERR_HERE(ERR_CORRUPT); /* fewer bytes than were counted */
    }
    return OK;
}

static enum err binary_send(struct binary *b)
{
    struct msg_range asked = imap_section_clip(b->arg->section, (struct msg_range){0, UINT32_MAX});
    uint32_t to = asked.from + asked.length;
    TRY(binary_open(b));
    if (u32_min(asked.length, b->key.end - b->key.from) <= SHORT_BYTES_MAX) {
        return send_short(b, asked.from, to);
    }
    TRY(binary_count(b, to, &to));
    if (to <= asked.from) {
        return send_short(b, to, to);
    }
    return send_long(b, asked.from, to);
}

/* --- the items --- */

static bool picks_fields(const struct imap_section *sec)
{
    return sec->kind == IMAP_SECTION_FIELDS || sec->kind == IMAP_SECTION_FIELDS_NOT;
}

/* Other errors come again when the item is written. */
bool imap_binary_answers(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    SCOPED(binary_fini) struct binary b = binary_make(run, arg, row);
    if (binary_open(&b) == ERR_UNSUPPORTED) {
        run->unknown_cte = true;
        return false;
    }
    return true;
}

void imap_binary_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    if (picks_fields(arg->section)) {
        imap_section_format(run, arg, row);
        return;
    }
    SCOPED(binary_fini) struct binary b = binary_make(run, arg, row);
    enum err e = binary_send(&b);
    if (b.begun) {
        imap_body_end_early(run, row, e);
    } else if (e != OK) {
        imap_body_failed(run, arg, "NIL", e);
    }
}

static enum err binary_size(struct binary *b, uint32_t *out_bytes)
{
    TRY(binary_open(b));
    struct msg_range range = {b->key.from, b->key.end - b->key.from};
    if (picks_fields(b->arg->section) && range.length > 0) {
        return imap_body_count_fields(b->run, b->arg->section, b->row->uid, range, out_bytes);
    }
    return binary_count(b, UINT32_MAX, out_bytes);
}

void imap_binary_format_size(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    SCOPED(binary_fini) struct binary b = binary_make(run, arg, row);
    uint32_t bytes = 0;
    enum err e = binary_size(&b, &bytes);
    if (e != OK) {
        imap_body_failed(run, arg, "0", e);
        return;
    }
    imap_out_slice(run->out, arg->label);
    imap_out_char(run->out, ' ');
    imap_out_u64(run->out, bytes);
}
