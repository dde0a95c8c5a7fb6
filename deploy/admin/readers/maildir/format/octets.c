#include "deploy/admin/readers/maildir/format/octets.h"

#define ZLIB_CONST
#include <bzlib.h>
#include <lz4.h>
#include <zlib.h>
#include <zstd.h>

#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define CHUNK_BYTES (32 * 1024)
#define GZIP_WINDOW (16 + MAX_WBITS)
#define LZ4_MAGIC "Dovecot-LZ4\x0d\x2a\x9b\xc5"
#define LZ4_BLOCK_BYTES_MAX (1024 * 1024) /* as in Dovecot */

/* --- each decoder takes one stream from the front of its input --- */

static void gzip_end(z_stream *z)
{
    (void)inflateEnd(z);
}

static enum err decode_gzip(struct slice *in, struct buf *out)
{
    SCOPED(gzip_end) z_stream z = {.next_in = in->p, .avail_in = (uInt)in->n};
    if (inflateInit2(&z, GZIP_WINDOW) != Z_OK) {
        return ERR_NOMEM;
    }
    for (int status = Z_OK; status != Z_STREAM_END;) {
        uint8_t chunk[CHUNK_BYTES];
        z.next_out = chunk;
        z.avail_out = sizeof(chunk);
        status = inflate(&z, Z_NO_FLUSH);
        if (status != Z_OK && status != Z_STREAM_END) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(buf_append(out, chunk, sizeof(chunk) - z.avail_out));
    }
    *in = slice_make(z.next_in, z.avail_in);
    return OK;
}

struct slice octets_gzip_start(struct slice start, uint8_t *out, size_t cap)
{
    SCOPED(gzip_end) z_stream z = {.next_in = start.p, .avail_in = (uInt)start.n, .avail_out = (uInt)cap};
    z.next_out = out;
    if (inflateInit2(&z, GZIP_WINDOW) == Z_OK) {
        (void)inflate(&z, Z_SYNC_FLUSH);
    }
    return slice_make(out, cap - z.avail_out);
}

static void bzip2_end(bz_stream *z)
{
    (void)BZ2_bzDecompressEnd(z);
}

static enum err decode_bzip2(struct slice *in, struct buf *out)
{
    SCOPED(bzip2_end) bz_stream z = {.next_in = (char *)in->p, .avail_in = (unsigned)in->n};
    if (BZ2_bzDecompressInit(&z, 0, 0) != BZ_OK) {
        return ERR_NOMEM;
    }
    for (int status = BZ_OK; status != BZ_STREAM_END;) {
        char chunk[CHUNK_BYTES];
        z.next_out = chunk;
        z.avail_out = sizeof(chunk);
        status = BZ2_bzDecompress(&z);
        const bool goes_on = status == BZ_OK && (z.avail_in > 0 || z.avail_out == 0);
        if (!goes_on && status != BZ_STREAM_END) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(buf_append(out, chunk, sizeof(chunk) - z.avail_out));
    }
    *in = slice_make(z.next_in, z.avail_in);
    return OK;
}

static void zstd_end(ZSTD_DCtx **z)
{
    (void)ZSTD_freeDCtx(*z);
}

static enum err decode_zstd(struct slice *in, struct buf *out)
{
    SCOPED(zstd_end) ZSTD_DCtx *z = ZSTD_createDCtx();
    TRY_ALLOC(z);
    ZSTD_inBuffer from = {in->p, in->n, 0};
    for (size_t more = 1; more > 0;) {
        uint8_t chunk[CHUNK_BYTES];
        ZSTD_outBuffer to = {chunk, sizeof(chunk), 0};
        more = ZSTD_decompressStream(z, &to, &from);
        if (ZSTD_isError(more) || (more > 0 && from.pos == from.size && to.pos < to.size)) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(buf_append(out, chunk, to.pos));
    }
    *in = slice_sub(*in, from.pos, in->n);
    return OK;
}

static uint32_t take_be32(struct reader *r)
{
    const struct slice bytes = reader_bytes(r, 4);
    return r->failed ? 0 : get_be32(bytes.p);
}

/* It is no LZ4 frame: the magic, be32 largest block, and then be32 length and block, repeated. */
static enum err decode_lz4(struct slice *in, struct buf *out)
{
    struct reader r = reader_make(*in);
    const bool valid = slice_eq_str(reader_bytes(&r, strlen(LZ4_MAGIC)), LZ4_MAGIC);
    const uint32_t block_bytes = take_be32(&r);
    if (!valid || block_bytes == 0 || block_bytes > LZ4_BLOCK_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    SCOPED_BUF(room, LZ4_BLOCK_BYTES_MAX);
    uint8_t *to;
    TRY(buf_reserve(&room, block_bytes, &to));
    while (reader_left(&r) > 0) {
        const struct slice block = reader_bytes(&r, take_be32(&r));
        if (block.n == 0) {
            return ERR_HERE(ERR_CORRUPT);
        }
        const int n = LZ4_decompress_safe((const char *)block.p, (char *)to, (int)block.n, (int)block_bytes);
        if (n < 0) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(buf_append(out, to, (size_t)n));
    }
    in->n = 0;
    return OK;
}

/* --- formats --- */

struct file_format {
    const char *magic;
    const char *name;
    enum err (*decode)(struct slice *in, struct buf *out); /* NULL: only Dovecot can */
    const char *at_4;                                      /* more magic, from the fifth byte */
};

static const struct file_format file_formats[] = {
    {"\x1f\x8b", "compressed with gzip", decode_gzip},
    {"\x28\xb5\x2f\xfd", "compressed with zstd", decode_zstd},
    {"BZh", "compressed with bzip2", decode_bzip2, "1AY&SY"},
    {"Dovecot-LZ4\x0d\x2a", "compressed with LZ4", decode_lz4},
    {"\xfd\x37zXZ", "compressed with xz"},
    {"CRYPTED", "encrypted"},
    {NULL},
};

static bool has_magic(struct slice file, size_t at, const char *magic)
{
    return slice_eq_str(slice_sub(file, at, at + slice_str(magic).n), magic);
}

static const struct file_format *file_format_of(struct slice file)
{
    for (const struct file_format *f = file_formats; f->magic != NULL; f++) {
        if (has_magic(file, 0, f->magic) && has_magic(file, 4, f->at_4)) {
            return f;
        }
    }
    return NULL;
}

/* --- line ends --- */

/* The place of the next LF without a CR, or text.n. */
static size_t next_bare_lf(struct slice text, size_t from)
{
    while (from < text.n) {
        const uint8_t *lf = memchr(text.p + from, '\n', text.n - from);
        if (lf == NULL) {
            break;
        }
        if (lf == text.p || lf[-1] != '\r') {
            return (size_t)(lf - text.p);
        }
        from = (size_t)(lf - text.p) + 1;
    }
    return text.n;
}

size_t octets_bare_lfs(struct slice text)
{
    size_t n = 0;
    for (size_t at = next_bare_lf(text, 0); at < text.n; at = next_bare_lf(text, at + 1)) {
        n++;
    }
    return n;
}

static enum err end_lines_with_crlf(struct slice text, struct buf *room, struct slice *out)
{
    const size_t bytes = text.n + octets_bare_lfs(text);
    if (bytes == text.n) {
        *out = text;
        return OK;
    }
    uint8_t *to;
    TRY(buf_reserve(room, bytes, &to));
    *out = slice_make(to, bytes);
    size_t from = 0;
    for (size_t at = next_bare_lf(text, 0); at < text.n; at = next_bare_lf(text, at + 1)) {
        to = mempcpy(to, text.p + from, at - from);
        *to++ = '\r';
        from = at;
    }
    memcpy(to, text.p + from, text.n - from);
    return OK;
}

/* --- a file --- */

void octets_init(struct octets *o, size_t bytes_max)
{
    buf_init(&o->plain, bytes_max);
    buf_init(&o->crlf, bytes_max);
}

void octets_fini(struct octets *o)
{
    buf_fini(&o->plain);
    buf_fini(&o->crlf);
}

static enum err decode_file(struct octets *o, const struct file_format *format, struct slice file, struct slice *out)
{
    buf_reset(&o->plain);
    if (format == NULL) {
        return end_lines_with_crlf(file, &o->crlf, out);
    }
    while (file.n > 0) {
        TRY(format->decode(&file, &o->plain));
    }
    return end_lines_with_crlf(buf_slice(&o->plain), &o->crlf, out);
}

enum err octets_decode(struct octets *o, struct slice file, struct slice *out, struct buf *why)
{
    const struct file_format *format = file_format_of(file);
    if (format != NULL && format->decode == NULL) {
        return EXPLAIN(
            why, ERR_UNSUPPORTED,
            "the file is %s, so it can only be read by --imap (an option of `source add`), through the old IMAP server",
            format->name);
    }
    const enum err e = decode_file(o, format, file, out);
    if (e == ERR_CORRUPT && format != NULL) {
        return EXPLAIN(why, e, "the file is %s, but is damaged or truncated", format->name);
    }
    if (e == ERR_LIMIT) {
        return EXPLAIN(why, e, "the message has more than %zu bytes", o->plain.limit_bytes);
    }
    if (e != OK) {
        return EXPLAIN(why, e, "%s", err_text(e));
    }
    return OK;
}
