#include "frontend/imap/session/imap_inflate.h"

#define ZLIB_CONST
#include <zlib.h>

#include "proto/base/mem.h"

/* z_stream.data_type after inflate() */
#define UNUSED_BITS 7
#define LAST_BLOCK 64
#define BLOCK_ENDED 128

static void *inflate_alloc(void *opaque, uInt count, uInt bytes)
{
    (void)opaque;
    return mem_alloc((size_t)count * bytes);
}

static void inflate_free(void *opaque, void *p)
{
    (void)opaque;
    mem_free(p);
}

/* Z_BUF_ERROR only says that there was nothing to do. */
static enum err inflate_error(int result)
{
    if (result == Z_OK || result == Z_BUF_ERROR) {
        return OK;
    }
    if (result == Z_MEM_ERROR) {
        return ERR_NOMEM;
    }
    return ERR_HERE(ERR_PROTOCOL);
}

static void stream_free(struct imap_inflater *z)
{
    if (z->stream != NULL) {
        (void)inflateEnd(z->stream); /* fails only for a stream whose init has failed */
        mem_free(z->stream);
        z->stream = NULL;
    }
}

static void history_free(struct imap_inflater *z)
{
    mem_free(z->history);
    z->history = NULL;
    z->history_bytes = 0;
}

void imap_inflater_fini(struct imap_inflater *z)
{
    stream_free(z);
    history_free(z);
}

bool imap_inflater_suspend(struct imap_inflater *z)
{
    if (z->stream == NULL) {
        return true;
    }
    if (z->tail.lost || z->more) {
        return false;
    }
    uInt bytes = 0;
    (void)inflateGetDictionary(z->stream, NULL, &bytes); /* fails only for a broken stream */
    z->history = mem_alloc(bytes);
    if (z->history == NULL) {
        return false;
    }
    (void)inflateGetDictionary(z->stream, z->history, &bytes);
    z->history_bytes = bytes;
    stream_free(z);
    return true;
}

/* A new stream begins at the end of the last block and reads the tail again, which gives no output. */
static enum err inflater_resume(struct imap_inflater *z)
{
    z_stream *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    z->stream = s;
    s->zalloc = inflate_alloc;
    s->zfree = inflate_free;
    TRY(inflate_error(inflateInit2(s, -MAX_WBITS)));
    if (z->history_bytes > 0) {
        TRY(inflate_error(inflateSetDictionary(s, z->history, z->history_bytes)));
    }
    history_free(z);
    TRY(inflate_error(inflatePrime(s, z->tail.bits, z->tail.value)));
    s->next_in = z->tail.bytes;
    s->avail_in = z->tail.n;
    s->next_out = &z->last; /* zlib wants an address, also for no bytes */
    return inflate_error(inflate(s, Z_BLOCK));
}

static void tail_add(struct imap_inflate_tail *tail, struct slice taken, bool gave_output)
{
    tail->lost = tail->lost || gave_output || taken.n > sizeof(tail->bytes) - tail->n;
    if (!tail->lost && taken.n > 0) {
        memcpy(tail->bytes + tail->n, taken.p, taken.n);
        tail->n += (uint8_t)taken.n;
    }
}

/* After the last block of a stream (Z_FINISH) another stream may follow, from the next byte on. */
static enum err block_ended(struct imap_inflater *z)
{
    int said = z->stream->data_type;
    z->tail = (struct imap_inflate_tail){.lost = false};
    if ((said & LAST_BLOCK) != 0) {
        return inflate_error(inflateReset(z->stream));
    }
    z->tail.bits = (uint8_t)(said & UNUSED_BITS);
    z->tail.value = (uint8_t)(z->last >> (8 - z->tail.bits));
    return OK;
}

/* Stops at the end of a block, of the input, or of the room for output. */
static enum err inflate_block(struct imap_inflater *z, struct buf *out)
{
    z_stream *s = z->stream;
    struct slice taken = slice_make(s->next_in, s->avail_in);
    uInt room = s->avail_out;
    int result = inflate(s, Z_BLOCK);
    buf_commit(out, room - s->avail_out);
    TRY(inflate_error(result));
    taken.n -= s->avail_in;
    if (taken.n > 0) {
        z->last = taken.p[taken.n - 1];
    }
    if ((s->data_type & BLOCK_ENDED) != 0) {
        return block_ended(z);
    }
    tail_add(&z->tail, taken, s->avail_out < room);
    return OK;
}

enum err imap_inflate(struct imap_inflater *z, struct slice in, struct buf *out, size_t *out_taken)
{
    if (z->stream == NULL) {
        TRY(inflater_resume(z));
    }
    z_stream *s = z->stream;
    in = slice_sub(in, 0, IMAP_INFLATE_IN_BYTES);
    TRY(buf_reserve(out, IMAP_INFLATE_OUT_BYTES, &s->next_out));
    s->avail_out = (uInt)IMAP_INFLATE_OUT_BYTES;
    s->next_in = in.p;
    s->avail_in = (uInt)in.n;
    do {
        TRY(inflate_block(z, out));
    } while (s->avail_in > 0 && s->avail_out > 0);
    z->more = s->avail_out == 0;
    z->empty_bytes += (uint32_t)(in.n - s->avail_in);
    if (s->avail_out < IMAP_INFLATE_OUT_BYTES) {
        z->empty_bytes = 0;
    }
    if (z->empty_bytes > IMAP_INFLATE_EMPTY_BYTES_MAX) {
        return ERR_LIMIT;
    }
    *out_taken = in.n - s->avail_in;
    return OK;
}
