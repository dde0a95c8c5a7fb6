#include "frontend/imap/session/imap_deflate.h"

#include <pthread.h>
#define ZLIB_CONST
#include <zlib.h>

#include "proto/base/mem.h"

#define MEMORY_LEVEL 8
#define FLUSH_BYTES 16 /* of the empty block of Z_SYNC_FLUSH, which deflateBound does not count */

static pthread_once_t key_once = PTHREAD_ONCE_INIT;
static pthread_key_t key;
static bool key_made;

static void deflater_free(void *stream)
{
    (void)deflateEnd(stream); /* complains that the stream has no end, and frees it */
    mem_free(stream);
}

static void deflater_key_make(void)
{
    key_made = pthread_key_create(&key, deflater_free) == 0;
}

static enum err deflater_new(z_stream **out)
{
    z_stream *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    if (deflateInit2(s, Z_BEST_SPEED, Z_DEFLATED, -MAX_WBITS, MEMORY_LEVEL, Z_DEFAULT_STRATEGY) != Z_OK ||
        pthread_setspecific(key, s) != 0) {
        deflater_free(s);
        return ERR_NOMEM;
    }
    *out = s;
    return OK;
}

static enum err deflater_of_thread(z_stream **out)
{
    if (pthread_once(&key_once, deflater_key_make) != 0 || !key_made) {
        return ERR_NOMEM;
    }
    z_stream *s = pthread_getspecific(key);
    if (s == NULL) {
        return deflater_new(out);
    }
    (void)deflateReset(s); /* fails only for a broken stream */
    *out = s;
    return OK;
}

enum err imap_deflate(struct slice plain, struct buf *out)
{
    z_stream *s;
    TRY(deflater_of_thread(&s));
    size_t room = deflateBound(s, plain.n) + FLUSH_BYTES;
    TRY(buf_reserve(out, room, &s->next_out));
    s->avail_out = (uInt)room;
    s->next_in = plain.p;
    s->avail_in = (uInt)plain.n;
    if (deflate(s, Z_SYNC_FLUSH) != Z_OK || s->avail_out == 0) {
        return ERR_LIMIT;
    }
    buf_commit(out, room - s->avail_out);
    return OK;
}
