#include "proto/message/charset.h"

#include <errno.h>
#include <pthread.h>

#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define ICONV_NONE ((iconv_t)-1)
#define KEPT_MAX 64
#define STEP_BYTES 512
/* iconv gets so little at a time that its output always fits. When the output is full glibc converts the input a second
 * time, and modules that make two code points of one character have had bugs there. */
#define ICONV_STEP_BYTES 256
#define ICONV_GROWTH_MAX 12 /* TSCII makes four code points of one octet */

/* The Encoding Standard gives some charsets characters that glibc has in another one. */
struct msg_charset_extension {
    const char *name;
    const char *other;
    uint8_t jis_first; /* not 0: the other is CP932, and rows and cells of JIS X 0208 are counted from this octet */
};

static const struct msg_charset_extension extensions[] = {
    {"BIG5", "BIG5HKSCS", 0},  {"BIG5HKSCS", "BIG5", 0},         {"GB18030", "GBK", 0},
    {"EUC-JP", "CP932", 0xa1}, {"ISO-2022-JP-2", "CP932", 0x21},
};

/* 0x80..0x9f; the five unassigned ones stay controls. */
static const uint16_t cp1252_high[32] = {
    0x20ac, 0x81,   0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021, 0x2c6,  0x2030, 0x160,
    0x2039, 0x152,  0x8d,   0x17d,  0x8f,   0x90,   0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
    0x2013, 0x2014, 0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0x9d,   0x17e,  0x178,
};

uint32_t msg_charset_cp1252(uint8_t octet)
{
    if (octet >= 0x80 && octet < 0xa0) {
        return cp1252_high[octet - 0x80];
    }
    return octet;
}

static enum msg_charset_kind kind_of(const char *name)
{
    static const char *const own[] = {
        [MSG_CHARSET_UTF8] = "UTF-8", [MSG_CHARSET_ASCII] = "US-ASCII", [MSG_CHARSET_CP1252] = "CP1252"};
    enum msg_charset_kind kind = MSG_CHARSET_UTF8;
    while (kind != MSG_CHARSET_ICONV && strcmp(name, own[kind]) != 0) {
        kind++;
    }
    return kind;
}

static const struct msg_charset_extension *extension_of(const char *name)
{
    for (size_t i = 0; i < sizeof(extensions) / sizeof(extensions[0]); i++) {
        if (strcmp(name, extensions[i].name) == 0) {
            return &extensions[i];
        }
    }
    return NULL;
}

void msg_charset_open_utf8(struct msg_charset *c)
{
    *c = (struct msg_charset){.kind = MSG_CHARSET_UTF8, .name = "UTF-8", .cd = ICONV_NONE, .extension_cd = ICONV_NONE};
}

bool msg_charset_needs_iconv(struct slice label)
{
    const char *name = msg_charset_name(label);
    return name != NULL && kind_of(name) == MSG_CHARSET_ICONV;
}

/* glibc unloads a charset's module soon after its last converter is closed, and loading it again costs far more than
 * decoding a header. So one converter of each of the first charsets in use stays open. `name` is static. */
static void module_keep(const char *name)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct {
        const char *name;
        iconv_t volatile cd; /* never read, but a leak checker must find it */
    } kept[KEPT_MAX];
    size_t i = 0;
    (void)pthread_mutex_lock(&lock); /* cannot fail: not recursive, initialised */
    while (i < KEPT_MAX && kept[i].name != NULL && strcmp(kept[i].name, name) != 0) {
        i++;
    }
    if (i < KEPT_MAX && kept[i].name == NULL) {
        kept[i].name = name;
        kept[i].cd = iconv_open("UTF-8", name);
    }
    (void)pthread_mutex_unlock(&lock);
}

static enum err converter_open(const char *name, iconv_t *out)
{
    iconv_t cd = iconv_open("UTF-8", name);
    if (cd != ICONV_NONE) {
        module_keep(name);
        *out = cd;
        return OK;
    }
    /* EINVAL: this system lacks the module, as small container images do. */
    if (errno == EINVAL) {
        return ERR_CHARSET;
    }
    return ERR_NOMEM;
}

enum err msg_charset_open(struct msg_charset *c, struct slice label)
{
    const char *name = msg_charset_name(label);
    if (name == NULL) {
        return ERR_CHARSET;
    }
    struct msg_charset opened = {.kind = kind_of(name), .name = name, .cd = ICONV_NONE, .extension_cd = ICONV_NONE};
    if (opened.kind == MSG_CHARSET_ICONV) {
        TRY(converter_open(name, &opened.cd));
        opened.extension = extension_of(name);
    }
    *c = opened;
    return OK;
}

void msg_charset_close(struct msg_charset *c)
{
    if (c->cd != ICONV_NONE) {
        (void)iconv_close(c->cd);
    }
    if (c->extension_cd != ICONV_NONE) {
        (void)iconv_close(c->extension_cd);
    }
    msg_charset_open_utf8(c);
}

bool msg_charset_is(const struct msg_charset *c, struct slice label)
{
    const char *name = msg_charset_name(label);
    return name != NULL && strcmp(name, c->name) == 0;
}

static enum err put_replacement(struct buf *out)
{
    return buf_append(out, UTF8_REPLACEMENT, UTF8_REPLACEMENT_BYTES);
}

static enum err feed_cp1252(struct slice in, struct buf *out)
{
    for (size_t i = 0; i < in.n;) {
        uint8_t step[STEP_BYTES + 4];
        size_t n = 0;
        for (; i < in.n && n < STEP_BYTES; i++) {
            if (in.p[i] < 0x80) {
                step[n++] = in.p[i];
            } else {
                n += utf8_put(step + n, msg_charset_cp1252(in.p[i]));
            }
        }
        TRY(buf_append(out, step, n));
    }
    return OK;
}

/* --- UTF-8 --- */

static enum err put_not_utf8(const struct msg_charset *c, struct slice octets, struct buf *out)
{
    if (c->kind == MSG_CHARSET_ASCII) {
        return feed_cp1252(octets, out);
    }
    return put_replacement(out);
}

static enum err feed_utf8(struct msg_charset *c, struct slice in, struct buf *out)
{
    while (in.n > 0) {
        enum utf8_stop stop;
        size_t n = utf8_valid_bytes(in, &stop);
        TRY(buf_append(out, in.p, n));
        in = slice_sub(in, n, in.n);
        if (stop == UTF8_END) {
            return OK;
        }
        if (stop == UTF8_INCOMPLETE) {
            memcpy(c->carry, in.p, in.n);
            c->carry_n = in.n;
            return OK;
        }
        TRY(put_not_utf8(c, slice_sub(in, 0, 1), out));
        in = slice_sub(in, 1, in.n);
    }
    return OK;
}

/* Completes the carried character first, byte by byte. */
static enum err feed_utf8_carry(struct msg_charset *c, struct slice in, struct buf *out)
{
    uint8_t joined[8];
    while (c->carry_n > 0 && in.n > 0) {
        size_t n = c->carry_n;
        memcpy(joined, c->carry, n);
        joined[n++] = in.p[0];
        in = slice_sub(in, 1, in.n);
        c->carry_n = 0;
        TRY(feed_utf8(c, slice_make(joined, n), out));
    }
    return feed_utf8(c, in, out);
}

/* --- iconv --- */

/* Converts from the front of io_in, which has at most ICONV_STEP_BYTES. *out_errno is 0 when all is converted, and else
 * iconv's: EILSEQ or EINVAL. */
static enum err run_iconv(iconv_t cd, struct slice *io_in, struct buf *out, int *out_errno)
{
    char step[(ICONV_STEP_BYTES + 1) * ICONV_GROWTH_MAX];
    char *in = (char *)(uintptr_t)io_in->p;
    size_t in_left = io_in->n;
    char *to = step;
    size_t to_left = sizeof(step);
    *out_errno = 0;
    if (iconv(cd, &in, &in_left, &to, &to_left) == (size_t)-1) {
        *out_errno = errno;
    }
    *io_in = slice_make(in, in_left);
    return buf_append(out, step, sizeof(step) - to_left);
}

/* Writes what the converter holds back, and sets it to its first state. */
static enum err flush_iconv(iconv_t cd, struct buf *out)
{
    char step[64];
    char *to = step;
    size_t to_left = sizeof(step);
    (void)iconv(cd, NULL, NULL, &to, &to_left);
    return buf_append(out, step, sizeof(step) - to_left);
}

/* The same character in Shift_JIS. Empty: the text begins with none of JIS X 0208, nor with a half-width kana. */
static struct slice as_shift_jis(struct slice in, uint8_t first, uint8_t scratch[2])
{
    unsigned row = (unsigned)in.p[0] - first;
    if (row >= 94 && in.p[0] >= 0xa1 && in.p[0] <= 0xdf) {
        return slice_sub(in, 0, 1);
    }
    if (row >= 94 || in.n < 2 || (unsigned)in.p[1] - first >= 94) {
        return slice_sub(in, 0, 0);
    }
    unsigned trail = row % 2 * 94 + in.p[1] - first;
    scratch[0] = (uint8_t)(row / 2 + 0x81 + 0x40u * (row / 62));
    scratch[1] = (uint8_t)(trail + 0x40 + (trail >= 0x3f));
    return slice_make(scratch, 2);
}

/* Converts the first character by the extension. *out_bytes: its length; 0: it is unknown there too. */
static enum err put_extended(struct msg_charset *c, struct slice in, struct buf *out, size_t *out_bytes)
{
    uint8_t scratch[2];
    struct slice character = slice_sub(in, 0, 1 + (size_t)(in.p[0] > 0x80));
    int why;
    if (c->extension->jis_first != 0) {
        character = as_shift_jis(in, c->extension->jis_first, scratch);
    }
    *out_bytes = 0;
    if (character.n == 0) {
        return OK;
    }
    if (c->extension_cd == ICONV_NONE) {
        enum err e = converter_open(c->extension->other, &c->extension_cd);
        if (e == ERR_CHARSET) {
            return OK;
        }
        TRY(e);
    }
    struct slice rest = character;
    TRY(run_iconv(c->extension_cd, &rest, out, &why));
    *out_bytes = character.n - rest.n;
    if (why != 0 && c->extension->jis_first != 0) {
        *out_bytes = character.n; /* its second octet would be taken for a first one */
        return put_replacement(out);
    }
    return flush_iconv(c->extension_cd, out);
}

static size_t unit_bytes(const struct msg_charset *c)
{
    if (strncmp(c->name, "UTF-32", 6) == 0) {
        return 4;
    }
    return 1 + (size_t)(strncmp(c->name, "UTF-16", 6) == 0);
}

/* Passes a character that the converter does not know. */
static enum err put_unknown(struct msg_charset *c, struct slice *io_in, struct buf *out)
{
    size_t n = 0;
    if (c->extension != NULL) {
        TRY(put_extended(c, *io_in, out, &n));
    }
    if (n == 0) {
        TRY(put_replacement(out));
        n = unit_bytes(c);
    }
    *io_in = slice_sub(*io_in, n, io_in->n);
    return OK;
}

static enum err feed_iconv(struct msg_charset *c, struct slice in, struct buf *out)
{
    while (in.n > 0) {
        struct slice step = slice_sub(in, 0, ICONV_STEP_BYTES);
        struct slice rest = step;
        int why;
        TRY(run_iconv(c->cd, &rest, out, &why));
        bool is_last = step.n == in.n;
        in = slice_sub(in, step.n - rest.n, in.n);
        bool incomplete = why == EINVAL && rest.n < sizeof(c->carry);
        if ((incomplete && is_last) || (in.n == 1 && why != 0 && c->extension != NULL)) {
            memcpy(c->carry, in.p, in.n);
            c->carry_n = in.n;
            return OK;
        }
        if (why != 0 && !incomplete && in.n > 0) {
            TRY(put_unknown(c, &in, out));
        }
    }
    return OK;
}

static enum err feed_iconv_carry(struct msg_charset *c, struct slice in, struct buf *out)
{
    uint8_t joined[MSG_CHARSET_CARRY_BYTES + 1];
    while (c->carry_n > 0 && in.n > 0) {
        size_t n = c->carry_n;
        memcpy(joined, c->carry, n);
        joined[n++] = in.p[0];
        in = slice_sub(in, 1, in.n);
        c->carry_n = 0;
        TRY(feed_iconv(c, slice_make(joined, n), out));
    }
    return feed_iconv(c, in, out);
}

enum err msg_charset_feed(struct msg_charset *c, struct slice in, struct buf *out)
{
    switch (c->kind) {
    case MSG_CHARSET_CP1252:
        return feed_cp1252(in, out);
    case MSG_CHARSET_ICONV:
        return feed_iconv_carry(c, in, out);
    case MSG_CHARSET_UTF8:
    case MSG_CHARSET_ASCII:
        break;
    }
    return feed_utf8_carry(c, in, out);
}

enum err msg_charset_finish(struct msg_charset *c, struct buf *out)
{
    struct slice cut = slice_make(c->carry, c->carry_n);
    c->carry_n = 0;
    if (c->kind == MSG_CHARSET_ICONV) {
        TRY(flush_iconv(c->cd, out));
    }
    if (cut.n == 0) {
        return OK;
    }
    if (c->kind == MSG_CHARSET_ICONV) {
        return put_unknown(c, &cut, out);
    }
    return put_not_utf8(c, cut, out);
}

static enum err charset_feed_all(struct msg_charset *c, struct slice in, struct buf *out)
{
    TRY(msg_charset_feed(c, in, out));
    return msg_charset_finish(c, out);
}

enum err msg_charset_to_utf8(const char *charset, struct slice in, struct buf *out_utf8)
{
    struct msg_charset c;
    size_t before = out_utf8->len;
    TRY(msg_charset_open(&c, slice_str(charset)));
    enum err e = charset_feed_all(&c, in, out_utf8);
    if (e != OK) {
        buf_truncate(out_utf8, before);
    }
    msg_charset_close(&c);
    return e;
}
