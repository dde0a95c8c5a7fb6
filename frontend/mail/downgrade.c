#include "frontend/mail/downgrade.h"

#include "frontend/net/fiber.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/encode.h"
#include "proto/message/fold.h"
#include "proto/message/utf8.h"
#include "proto/message/walk.h"

#define PIECE_BYTES (16 * 1024)
#define ENCODED_BYTES_MAX (4 * PIECE_BYTES)
#define HEADER_BYTES_MAX (8 * 1024 * 1024) /* of the longest header, when each of its words is encoded */
#define ESCAPES_FEW 256                    /* a text with no more of them stays readable, in quoted-printable */

enum treatment {
    TEXT_PASSES,
    TEXT_IS_REPAIRED,
    TEXT_IS_MASKED, /* Its 8-bit octets become "_". */
    TEXT_WAITS      /* and so does its header */
};

struct downgrade {
    struct downgrade_config cfg;
    struct msg_walk *walk;
    enum treatment treatment;
    struct msg_encoder encoder;

    /* TEXT_WAITS */
    const struct msg_entity *entity;
    struct spool body;
    size_t column;
    bool has_8bit, has_long_line;

    /* TEXT_IS_REPAIRED: a line waits here until it is known to be good. */
    bool in_bad_line;
    size_t line_bytes;
    uint8_t line[MSG_LINE_BYTES_MAX + 2];
};

static enum err emit(const struct downgrade *d, struct slice bytes)
{
    return bytes.n == 0 ? OK : d->cfg.write(d->cfg.user, bytes);
}

static enum err emit_encoded(struct downgrade *d, struct slice bytes)
{
    SCOPED_BUF(encoded, ENCODED_BYTES_MAX);
    for (size_t at = 0; at < bytes.n; at += PIECE_BYTES) {
        buf_reset(&encoded);
        TRY(msg_encoder_feed(&d->encoder, slice_sub(bytes, at, at + PIECE_BYTES), &encoded));
        TRY(emit(d, buf_slice(&encoded)));
    }
    return OK;
}

static enum err emit_encoded_end(struct downgrade *d, bool at_delimiter)
{
    SCOPED_BUF(encoded, ENCODED_BYTES_MAX);
    TRY(at_delimiter ? msg_encoder_finish_part(&d->encoder, &encoded) : msg_encoder_finish(&d->encoder, &encoded));
    if (!at_delimiter && d->encoder.kind == MSG_ENCODE_BASE64) {
        TRY(buf_append_str(&encoded, "\r\n"));
    }
    return emit(d, buf_slice(&encoded));
}

static bool lines_are_good(struct slice lines)
{
    size_t column = 0;
    return utf8_is_ascii(lines) && !msg_has_long_line(lines, &column) && column <= MSG_LINE_BYTES_MAX;
}

/* --- headers --- */

/* Readers take the charset of the body for 8-bit text in the header that is not UTF-8. */
static const char *header_charset(const struct msg_content *c)
{
    size_t n = strspn(c->charset, "abcdefghijklmnopqrstuvwxyz0123456789-_");
    if (c->charset[n] != '\0' || strcmp(c->charset, "us-ascii") == 0 || strncmp(c->charset, "utf", 3) == 0) {
        return "unknown-8bit"; /* RFC 1428 */
    }
    return c->charset;
}

static enum err emit_header(const struct downgrade *d, const struct msg_entity *e, struct slice header)
{
    if (lines_are_good(header)) {
        return emit(d, header);
    }
    SCOPED_BUF(encoded, HEADER_BYTES_MAX);
    SCOPED_BUF(folded, HEADER_BYTES_MAX);
    if (d->cfg.utf8 && e->depth == 1) {
        TRY(msg_header_encode_long(header, header_charset(&e->content), &encoded));
    } else {
        TRY(msg_header_encode(header, header_charset(&e->content), &encoded));
    }
    TRY(msg_header_fold(buf_slice(&encoded), &folded));
    return emit(d, buf_slice(&folded));
}

static bool has_field(const struct msg_entity *e, enum msg_field field)
{
    return e->fields.value[field].p != NULL;
}

/* The header of a body that gets an encoding. Since it has a body, it ends with an empty line. */
static enum err emit_header_labelled(const struct downgrade *d, const char *encoding, bool is_utf8)
{
    const struct msg_entity *e = d->entity;
    size_t empty_line_bytes = e->header.n >= 2 && e->header.p[e->header.n - 2] == '\r' ? 2 : 1;
    SCOPED_BUF(header, HEADER_BYTES_MAX);
    TRY(msg_header_relabel(slice_sub(e->header, 0, e->header.n - empty_line_bytes), encoding, &header));
    if (e->is_message && !has_field(e, MSG_FIELD_MIME_VERSION)) {
        TRY(buf_append_str(&header, "MIME-Version: 1.0\r\n"));
    }
    if (is_utf8 && !has_field(e, MSG_FIELD_CONTENT_TYPE)) {
        TRY(buf_append_str(&header, "Content-Type: text/plain; charset=utf-8\r\n"));
    }
    if (!has_field(e, MSG_FIELD_CONTENT_TRANSFER_ENCODING)) {
        TRY(buf_printf(&header, "Content-Transfer-Encoding: %s\r\n", encoding));
    }
    TRY(buf_append_str(&header, "\r\n"));
    return emit_header(d, e, buf_slice(&header));
}

/* --- bodies without an encoding --- */

struct survey {
    uint64_t escapes; /* octets that take three in quoted-printable */
    bool is_utf8;
};

static enum err body_survey(const struct spool *body, struct survey *out)
{
    struct survey s = {.is_utf8 = true};
    struct slice piece = slice_make(NULL, 0);
    SCOPED_BUF(scratch, PIECE_BYTES);
    for (uint64_t at = 0; at < spool_bytes(body); at += piece.n) {
        TRY(spool_read(body, at, &scratch, &piece));
        for (size_t i = 0; i < piece.n; i++) {
            s.escapes += piece.p[i] >= 0x7f || piece.p[i] == '=' || (piece.p[i] < ' ' && !msg_is_space(piece.p[i]));
        }
        /* The characters that are cut by the two ends of a piece are not looked at. */
        size_t first = 0;
        while (at > 0 && first < size_min(3, piece.n) && (piece.p[first] & 0xc0) == 0x80) {
            first++;
        }
        enum utf8_stop stop = UTF8_END;
        (void)utf8_valid_bytes(slice_sub(piece, first, piece.n), &stop);
        s.is_utf8 = s.is_utf8 && stop != UTF8_INVALID;
        fiber_yield();
    }
    *out = s;
    return OK;
}

/* A text takes the shorter form. Other types take base64, in which no server changes their line ends. */
static enum err encoding_begin(struct downgrade *d)
{
    struct survey s;
    TRY(body_survey(&d->body, &s));
    bool printable = d->entity->content.is_text && (s.escapes <= ESCAPES_FEW || 6 * s.escapes <= spool_bytes(&d->body));
    d->encoder = (struct msg_encoder){.kind = printable ? MSG_ENCODE_QUOTED_PRINTABLE : MSG_ENCODE_BASE64};
    return emit_header_labelled(d, printable ? "quoted-printable" : "base64", d->has_8bit && s.is_utf8);
}

static enum err waiting_end(struct downgrade *d, bool at_delimiter)
{
    bool encodes = d->has_8bit || d->has_long_line || d->column > MSG_LINE_BYTES_MAX;
    struct slice piece = slice_make(NULL, 0);
    SCOPED_BUF(scratch, 4 * PIECE_BYTES);
    TRY(encodes ? encoding_begin(d) : emit_header(d, d->entity, d->entity->header));
    for (uint64_t at = 0; at < spool_bytes(&d->body); at += piece.n) {
        TRY(spool_read(&d->body, at, &scratch, &piece));
        TRY(encodes ? emit_encoded(d, piece) : emit(d, piece));
        fiber_yield();
    }
    spool_fini(&d->body);
    return encodes ? emit_encoded_end(d, at_delimiter) : OK;
}

static enum err waiting_write(struct downgrade *d, struct slice bytes)
{
    d->has_8bit = d->has_8bit || !utf8_is_ascii(bytes);
    d->has_long_line = d->has_long_line || msg_has_long_line(bytes, &d->column);
    return spool_write(&d->body, bytes);
}

/* --- text that is repaired --- */

static enum err line_end(struct downgrade *d)
{
    struct slice line = slice_make(d->line, d->line_bytes);
    d->line_bytes = 0;
    return lines_are_good(line) ? emit(d, line) : emit_encoded(d, line);
}

/* Takes the rest of a line off the front, or as much of it as has come. */
static enum err line_take(struct downgrade *d, struct slice *io_bytes)
{
    struct slice piece = slice_sub(*io_bytes, 0, slice_find(*io_bytes, '\n') + 1);
    bool ends = piece.p[piece.n - 1] == '\n';
    *io_bytes = slice_sub(*io_bytes, piece.n, io_bytes->n);
    if (d->in_bad_line || piece.n > sizeof(d->line) - d->line_bytes) {
        TRY(emit_encoded(d, slice_make(d->line, d->line_bytes)));
        d->line_bytes = 0;
        d->in_bad_line = !ends;
        return emit_encoded(d, piece);
    }
    memcpy(d->line + d->line_bytes, piece.p, piece.n);
    d->line_bytes += piece.n;
    return ends ? line_end(d) : OK;
}

/* Usually all whole lines are good, and pass in one piece. */
static enum err repaired_write(struct downgrade *d, struct slice bytes)
{
    if (d->in_bad_line || d->line_bytes > 0) {
        TRY(line_take(d, &bytes));
    }
    const uint8_t *last_lf = memrchr(bytes.p, '\n', bytes.n);
    struct slice lines = slice_sub(bytes, 0, last_lf == NULL ? 0 : (size_t)(last_lf + 1 - bytes.p));
    if (lines_are_good(lines)) {
        TRY(emit(d, lines));
        bytes = slice_sub(bytes, lines.n, bytes.n);
    }
    while (bytes.n > 0) {
        TRY(line_take(d, &bytes));
    }
    return OK;
}

/* What is no body of a leaf is repaired as if it were quoted-printable: nobody reads it. */
static void repair_begin(struct downgrade *d, enum msg_encoding encoding)
{
    d->treatment = TEXT_IS_REPAIRED;
    d->in_bad_line = false;
    d->encoder =
        (struct msg_encoder){.kind = encoding == MSG_ENC_BASE64 ? MSG_REPAIR_BASE64 : MSG_REPAIR_QUOTED_PRINTABLE};
}

/* --- uuencode --- */

static bool is_uuencoded(const struct msg_entity *e)
{
    struct msg_lex l = msg_lex_make(e->fields.value[MSG_FIELD_CONTENT_TRANSFER_ENCODING]);
    msg_lex_skip_cfws(&l);
    struct slice name = msg_lex_token(&l);
    name = slice_sub(name, slice_istarts_with(name, "x-") ? 2 : 0, name.n);
    return slice_ieq_str(name, "uuencode") || slice_ieq_str(name, "uue");
}

/* The encoded file is ASCII. Only the name in its "begin" line can have 8-bit octets, and uuencode cannot escape them.
 */
static enum err masked_write(const struct downgrade *d, struct slice bytes)
{
    uint8_t masked[1024];
    for (size_t at = 0; at < bytes.n; at += sizeof(masked)) {
        const size_t n = size_min(sizeof(masked), bytes.n - at);
        for (size_t i = 0; i < n; i++) {
            masked[i] = bytes.p[at + i] < 0x80 ? bytes.p[at + i] : '_';
        }
        TRY(emit(d, slice_make(masked, n)));
    }
    return OK;
}

/* --- the walk --- */

static enum err text_end(struct downgrade *d, bool at_delimiter)
{
    if (d->treatment == TEXT_WAITS) {
        return waiting_end(d, at_delimiter);
    }
    if (d->treatment == TEXT_IS_REPAIRED && !at_delimiter) { /* the last line may lack its end */
        TRY(line_end(d));
        return emit_encoded_end(d, false);
    }
    return OK;
}

static enum err on_header(void *user, struct msg_entity *e)
{
    struct downgrade *d = user;
    struct msg_content *c = &e->content;
    bool is_signed = c->kind == MSG_PART_MULTIPART && slice_ieq_str(c->subtype, "signed");
    bool signs_header = e->depth == 1 && has_field(e, MSG_FIELD_DKIM_SIGNATURE);
    if ((d->cfg.keep_signed && (is_signed || signs_header)) || e->depth > msg_limits_default.depth_max) {
        c->kind = MSG_PART_LEAF;
        d->treatment = TEXT_PASSES;
        return signs_header ? emit(d, e->header) : emit_header(d, e, e->header);
    }
    if (c->kind == MSG_PART_MESSAGE && slice_ieq_str(c->subtype, "global")) {
        c->kind = MSG_PART_LEAF; /* its addresses have no 7-bit form, and it may be encoded (RFC 6532, 3.7) */
    }
    if (c->kind != MSG_PART_LEAF || c->encoding == MSG_ENC_BASE64 || c->encoding == MSG_ENC_QP) {
        repair_begin(d, c->encoding);
        return emit_header(d, e, e->header);
    }
    if (c->encoding == MSG_ENC_OTHER && is_uuencoded(e)) { /* Readers undo only one encoding. */
        d->treatment = d->cfg.keep_signed ? TEXT_PASSES : TEXT_IS_MASKED;
        return emit_header(d, e, e->header);
    }
    d->treatment = TEXT_WAITS;
    d->entity = e;
    d->column = 0;
    d->has_8bit = d->has_long_line = false;
    return OK;
}

static enum err on_long_header(void *user, struct slice beginning)
{
    struct downgrade *d = user;
    d->treatment = TEXT_PASSES;
    return emit(d, beginning);
}

static enum err on_text(void *user, struct slice bytes)
{
    struct downgrade *d = user;
    if (d->treatment == TEXT_PASSES) {
        return emit(d, bytes);
    }
    if (d->treatment == TEXT_IS_MASKED) {
        return masked_write(d, bytes);
    }
    return d->treatment == TEXT_WAITS ? waiting_write(d, bytes) : repaired_write(d, bytes);
}

static enum err on_delimiter(void *user, struct slice line)
{
    struct downgrade *d = user;
    TRY(text_end(d, true));
    repair_begin(d, MSG_ENC_QP);
    return emit(d, line);
}

enum err downgrade_new(const struct downgrade_config *cfg, struct downgrade **out)
{
    static const struct msg_walk_handler handler = {on_header, on_long_header, on_text, on_delimiter};
    struct downgrade *d = mem_zalloc(sizeof(*d));
    if (d == NULL || msg_walk_new(&handler, d, &d->walk) != OK) {
        mem_free(d);
        return ERR_NOMEM;
    }
    d->cfg = *cfg;
    spool_init(&d->body, cfg->place);
    *out = d;
    return OK;
}

void downgrade_free(struct downgrade *d)
{
    if (d != NULL) {
        spool_fini(&d->body);
        msg_walk_free(d->walk);
        mem_free(d);
    }
}

size_t downgrade_memory(const struct downgrade *d)
{
    return sizeof(*d) + msg_walk_memory(d->walk) + d->body.memory.cap;
}

enum err downgrade_feed(struct downgrade *d, struct slice in)
{
    return msg_walk_feed(d->walk, in);
}

enum err downgrade_finish(struct downgrade *d)
{
    TRY(msg_walk_finish(d->walk));
    return text_end(d, false);
}

static void downgrade_drop(struct downgrade **d)
{
    downgrade_free(*d);
}

enum err downgrade_whole(const struct downgrade_config *cfg, struct slice message)
{
    SCOPED(downgrade_drop) struct downgrade *d = NULL;
    TRY(downgrade_new(cfg, &d));
    TRY(downgrade_feed(d, message));
    return downgrade_finish(d);
}
