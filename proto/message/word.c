#include "proto/message/word.h"

#include "proto/base/hex.h"
#include "proto/base/scope.h"
#include "proto/message/charset.h"
#include "proto/message/cut.h"
#include "proto/message/lex.h"
#include "proto/message/message.h"
#include "proto/message/transfer.h"

#define WORD_BYTES_MAX (MSG_WORD_OCTETS_MAX - 8)

/* Adjacent words of one charset are one text: mailers cut characters in two. */
struct run {
    struct msg_charset charset;
    bool open;     /* the converter is kept from word to word: opening one is slow */
    bool in_words; /* the last thing seen was an encoded word */
};

/* Every scan stops at the next "?", so that a flood of "=?" costs no more than its length. */
bool msg_word_read(struct slice s, struct msg_word *out)
{
    if (s.n < 8 || s.p[0] != '=' || s.p[1] != '?') {
        return false;
    }
    struct slice rest = slice_sub(s, 2, s.n);
    size_t q = slice_find(rest, '?');
    if (q == 0 || q + 3 >= rest.n || rest.p[q + 2] != '?') {
        return false;
    }
    uint8_t encoding = ascii_lower(rest.p[q + 1]);
    struct slice text = slice_sub(rest, q + 3, rest.n);
    size_t end = slice_find(text, '?');
    if (end + 1 >= text.n || text.p[end + 1] != '=' || (encoding != 'q' && encoding != 'b') || end > WORD_BYTES_MAX) {
        return false;
    }
    out->charset = slice_sub(rest, 0, q);
    out->text = slice_sub(text, 0, end);
    out->is_base64 = encoding == 'b';
    out->bytes = 2 + q + 3 + end + 2;
    return true;
}

/* The "Q" encoding: as quoted-printable, with "_" for a space (RFC 2047, 4.2). */
static size_t decode_q(struct slice s, uint8_t *to)
{
    size_t n = 0;
    for (size_t i = 0; i < s.n; i++) {
        uint8_t c = s.p[i];
        int octet = -1;
        if (c == '=') {
            octet = hex_octet(s, i + 1);
        }
        if (octet >= 0) {
            c = (uint8_t)octet;
            i += 2;
        } else if (c == '_') {
            c = ' ';
        } else if (c == '\r' || c == '\n') {
            continue;
        }
        to[n++] = c;
    }
    return n;
}

static size_t decode_b(struct slice s, uint8_t *to)
{
    struct msg_base64 d = {0, 0};
    size_t n = msg_base64_feed(&d, s, to);
    return n + msg_base64_finish(&d, to + n);
}

enum err msg_word_decode(const struct msg_word *w, struct buf *out)
{
    uint8_t *to;
    TRY(buf_reserve(out, w->text.n + 4, &to));
    buf_commit(out, w->is_base64 ? decode_b(w->text, to) : decode_q(w->text, to));
    return OK;
}

static enum err run_end(struct run *r, struct buf *out)
{
    r->in_words = false;
    if (r->open) {
        return msg_charset_finish(&r->charset, out);
    }
    return OK;
}

static enum err run_open(struct run *r, struct slice charset, struct buf *out)
{
    if (r->open && msg_charset_is(&r->charset, charset)) {
        return OK;
    }
    TRY(run_end(r, out));
    if (r->open) {
        msg_charset_close(&r->charset);
        r->open = false;
    }
    enum err e = msg_charset_open(&r->charset, charset);
    if (e == ERR_CHARSET) {
        msg_charset_open_utf8(&r->charset);
    } else if (e != OK) {
        return e;
    }
    r->open = true;
    return OK;
}

static enum err put_word(struct run *r, const struct msg_word *w, struct buf *out)
{
    SCOPED_BUF(raw, MSG_WORD_OCTETS_MAX);
    TRY(run_open(r, w->charset, out));
    TRY(msg_word_decode(w, &raw));
    r->in_words = true;
    return msg_charset_feed(&r->charset, buf_slice(&raw), out);
}

static enum err put_plain(struct slice s, struct buf *out)
{
    struct msg_charset utf8;
    msg_charset_open_utf8(&utf8);
    while (s.n > 0) {
        size_t n = slice_find(s, '\n');
        struct slice line = slice_make(s.p, n);
        if (n < s.n && n > 0 && s.p[n - 1] == '\r') {
            line.n--;
        }
        TRY(msg_charset_feed(&utf8, line, out));
        s = slice_sub(s, n + 1, s.n);
    }
    return msg_charset_finish(&utf8, out);
}

static size_t spaces_at(struct slice s)
{
    size_t n = 0;
    while (n < s.n && msg_is_space(s.p[n])) {
        n++;
    }
    return n;
}

/* Plain text up to the next "=?"; white space between two encoded words is dropped (RFC 2047, 6.2). */
static size_t word_plain_bytes(struct slice s)
{
    size_t at = 1;
    while (at < s.n) {
        const uint8_t *eq = memchr(s.p + at, '=', s.n - at);
        if (eq == NULL) {
            return s.n;
        }
        at = (size_t)(eq - s.p);
        if (at + 1 < s.n && s.p[at + 1] == '?') {
            return at;
        }
        at++;
    }
    return s.n;
}

struct slice msg_cut_header(struct slice value, size_t bytes_max)
{
    for (size_t at = 0; at < bytes_max && value.n > bytes_max;) {
        struct msg_word w;
        const struct slice rest = slice_sub(value, at, value.n);
        if (!msg_word_read(rest, &w)) {
            at += word_plain_bytes(rest);
        } else if (w.bytes <= bytes_max - at) {
            at += w.bytes;
        } else {
            return slice_sub(value, 0, at);
        }
    }
    return msg_cut_text(value, bytes_max);
}

static enum err decode_next(struct run *r, struct slice *io_s, struct buf *out)
{
    struct msg_word w;
    size_t gap = r->in_words ? spaces_at(*io_s) : 0;
    if (msg_word_read(slice_sub(*io_s, gap, io_s->n), &w)) {
        *io_s = slice_sub(*io_s, gap + w.bytes, io_s->n);
        return put_word(r, &w, out);
    }
    TRY(run_end(r, out));
    size_t n = word_plain_bytes(*io_s);
    TRY(put_plain(slice_sub(*io_s, 0, n), out));
    *io_s = slice_sub(*io_s, n, io_s->n);
    return OK;
}

static enum err decode_all(struct run *r, struct slice value, struct buf *out)
{
    while (value.n > 0) {
        TRY(decode_next(r, &value, out));
    }
    return run_end(r, out);
}

enum err msg_header_decode(struct slice value, struct buf *out_utf8)
{
    struct run r = {.open = false, .in_words = false};
    size_t before = out_utf8->len;
    enum err e = decode_all(&r, value, out_utf8);
    if (r.open) {
        msg_charset_close(&r.charset);
    }
    if (e != OK) {
        buf_truncate(out_utf8, before);
    }
    return e;
}
