#include "storage/mailbox/content_frame.h"

#include <pthread.h>

#include "proto/base/mem.h"

struct frame_reader {
    struct pack_decoder *decoder;
    struct buf scratch;
    struct pack_frame kept; /* raw_bytes 0: none */
    uint8_t kept_stored[PACK_FRAME_STORED_MAX];
    uint8_t kept_octets[PACK_FRAME_RAW_MAX];
};

static pthread_once_t key_once = PTHREAD_ONCE_INIT;
static pthread_key_t key;
static bool key_made;

static void frame_reader_free(void *reader)
{
    struct frame_reader *r = reader;
    pack_decoder_free(r->decoder);
    buf_fini(&r->scratch);
    mem_free(r);
}

static void key_make(void)
{
    key_made = pthread_key_create(&key, frame_reader_free) == 0;
}

static enum err frame_reader_new(struct frame_reader **out)
{
    struct frame_reader *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    buf_init(&r->scratch, PACK_FRAME_STORED_MAX);
    if (pack_decoder_new(&r->decoder) != OK || pthread_setspecific(key, r) != 0) {
        frame_reader_free(r);
        return ERR_NOMEM;
    }
    *out = r;
    return OK;
}

enum err frame_reader_of_thread(struct frame_reader **out)
{
    if (pthread_once(&key_once, key_make) != 0 || !key_made) {
        return ERR_NOMEM;
    }
    struct frame_reader *r = pthread_getspecific(key);
    if (r == NULL) {
        return frame_reader_new(out);
    }
    *out = r;
    return OK;
}

struct buf *frame_reader_room(struct frame_reader *r)
{
    buf_reset(&r->scratch);
    return &r->scratch;
}

static bool is_kept(const struct frame_reader *r, const struct pack_frame *frame, struct slice stored)
{
    return r->kept.raw_bytes == frame->raw_bytes && r->kept.coding == frame->coding &&
           slice_eq(stored, slice_make(r->kept_stored, r->kept.stored_bytes));
}

static enum err decode_and_keep(struct frame_reader *r, const struct pack_frame *frame, struct slice stored)
{
    r->kept.raw_bytes = 0;
    if (stored.n != frame->stored_bytes || stored.n > sizeof(r->kept_stored)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(pack_frame_decode(r->decoder, frame, stored, r->kept_octets));
    memcpy(r->kept_stored, stored.p, stored.n);
    r->kept = *frame;
    return OK;
}

static enum err decode_into(struct frame_reader *r, const struct pack_frame *frame, struct slice stored,
                            struct buf *out)
{
    uint8_t *octets;
    TRY(buf_reserve(out, frame->raw_bytes, &octets));
    TRY(pack_frame_decode(r->decoder, frame, stored, octets));
    buf_commit(out, frame->raw_bytes);
    return OK;
}

enum err frame_reader_read(struct frame_reader *r, const struct pack_frame *frame, struct slice stored, uint32_t offset,
                           uint32_t bytes, struct buf *out)
{
    if (!is_kept(r, frame, stored)) {
        if (bytes == frame->raw_bytes) {
            return decode_into(r, frame, stored, out);
        }
        TRY(decode_and_keep(r, frame, stored));
    }
    return buf_append(out, r->kept_octets + offset, bytes);
}
