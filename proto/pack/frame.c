/* One frame of a blob: one block, or the two of a split frame, and then the crc32c of the octets. */
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/pack/pack_internal.h"

/* le16 offset of the run, le16 lines, u8 groups of a line, u8 coding of the text, u8 coding of the data, le16 stored
 * bytes of the text. The text and the data follow. */
#define SPLIT_HEAD_BYTES 9

/* The text is all that lies before and behind the run. */
struct split {
    struct base64_run run;
    struct pack_block text;
    struct pack_block data;
};

static bool split_parse(struct slice payload, size_t raw_bytes, struct split *out)
{
    struct reader in = reader_make(payload);
    out->run.off = reader_le16(&in);
    out->run.lines = reader_le16(&in);
    out->run.groups = reader_u8(&in);
    out->text.coding = reader_u8(&in);
    out->data.coding = reader_u8(&in);
    out->text.stored = reader_bytes(&in, reader_le16(&in));
    out->data.stored = reader_bytes(&in, reader_left(&in));
    return !in.failed && out->run.off + base64_run_octets(&out->run) <= raw_bytes;
}

static void split_head_put(const struct split *s, uint8_t out[SPLIT_HEAD_BYTES])
{
    put_le16(out, (uint16_t)s->run.off);
    put_le16(out + 2, (uint16_t)s->run.lines);
    out[4] = (uint8_t)s->run.groups;
    out[5] = s->text.coding;
    out[6] = s->data.coding;
    put_le16(out + 7, (uint16_t)s->text.stored.n);
}

static bool split_decode(struct pack_decoder *d, struct slice payload, uint8_t *out, size_t raw_bytes)
{
    struct split s;
    if (!split_parse(payload, raw_bytes, &s)) {
        return false;
    }
    size_t run_octets = base64_run_octets(&s.run);
    size_t text_bytes = raw_bytes - run_octets;
    if (!pack_block_decode(d, s.text, out, text_bytes) ||
        !pack_block_decode(d, s.data, d->data, base64_run_data_bytes(&s.run))) {
        return false;
    }
    memmove(out + s.run.off + run_octets, out + s.run.off, text_bytes - s.run.off);
    base64_run_put(&d->base64, &s.run, d->data, out + s.run.off);
    return true;
}

static bool payload_decode(struct pack_decoder *d, struct pack_block payload, uint8_t *out, size_t raw_bytes)
{
    if (payload.coding == CODING_SPLIT) {
        return split_decode(d, payload.stored, out, raw_bytes);
    }
    return pack_block_decode(d, payload, out, raw_bytes);
}

enum err pack_frame_decode(struct pack_decoder *d, const struct pack_frame *frame, struct slice stored, uint8_t *out)
{
    if (stored.n != frame->stored_bytes) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct pack_block payload = {frame->coding, {stored.p, stored.n - CHECKSUM_BYTES}};
    if (!payload_decode(d, payload, out, frame->raw_bytes) ||
        crc32c(0, out, frame->raw_bytes) != get_le32(stored.p + payload.stored.n)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

/* e->octets has the data of the run. The result is shorter than the octets, as a run has over 200 bytes more than its
 * data. */
static struct pack_block split_encode(struct pack_encoder *e, struct slice octets, const struct base64_run *run)
{
    struct split s = {.run = *run};
    struct slice data = slice_make(e->octets, base64_run_data_bytes(run));
    struct slice behind = slice_sub(octets, run->off + base64_run_octets(run), octets.n);
    uint8_t *text = e->octets + data.n;
    memcpy(text, octets.p, run->off);
    memcpy(text + run->off, behind.p, behind.n);
    s.text = pack_block_encode(e, slice_make(text, run->off + behind.n), e->stored + SPLIT_HEAD_BYTES);
    s.data = pack_block_encode(e, data, e->stored + SPLIT_HEAD_BYTES + s.text.stored.n);
    split_head_put(&s, e->stored);
    return (struct pack_block){CODING_SPLIT, {e->stored, SPLIT_HEAD_BYTES + s.text.stored.n + s.data.stored.n}};
}

static struct pack_block payload_encode(struct pack_encoder *e, struct slice octets)
{
    struct base64_run run;
    if (base64_run_take(&e->decoder->base64, octets, &run, e->octets)) {
        return split_encode(e, octets, &run);
    }
    return pack_block_encode(e, octets, e->stored);
}

/* A fault in an encoder must not become lost mail. */
static bool gives_octets(struct pack_encoder *e, struct pack_block payload, struct slice octets)
{
    return payload_decode(e->decoder, payload, e->octets, octets.n) && memcmp(e->octets, octets.p, octets.n) == 0;
}

enum err pack_frame_encode(struct pack_encoder *e, struct slice octets, struct pack_frame *out_frame, struct buf *out)
{
    ASSERT(octets.n >= 1 && octets.n <= PACK_FRAME_RAW_MAX);
    struct pack_block payload = payload_encode(e, octets);
    if (!pack_pays(octets.n, payload.stored.n) || !gives_octets(e, payload, octets)) {
        payload = (struct pack_block){CODING_PLAIN, octets};
    }
    uint32_t n = (uint32_t)payload.stored.n + CHECKSUM_BYTES;
    uint8_t *p;
    TRY(buf_reserve(out, n, &p));
    memcpy(p, payload.stored.p, payload.stored.n);
    put_le32(p + payload.stored.n, crc32c(0, octets.p, octets.n));
    buf_commit(out, n);
    *out_frame = (struct pack_frame){.raw_bytes = (uint32_t)octets.n, .stored_bytes = n, .coding = payload.coding};
    return OK;
}
