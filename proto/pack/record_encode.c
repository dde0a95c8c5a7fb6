/* Writes packed records. */
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/pack/pack_internal.h"
#include "proto/pack/record_layout.h"

/* The two blocks of a record, one behind the other. */
struct blocks {
    uint8_t coding;
    const uint8_t *p;
    size_t front_bytes;
    size_t back_bytes;
};

/* Puts the sections behind the dictionary. */
static struct blocks blocks_plain(struct pack_encoder *e, struct msg_record *r)
{
    uint8_t *p = e->window + pack_record_dictionaries[PACK_DICTIONARY_NOW].n;
    size_t n = 0;
    for (enum section i = 0; i < SECTIONS; i++) {
        struct slice section = *section_of(r, i);
        memcpy(p + n, section.p, section.n);
        n += section.n;
    }
    return (struct blocks){CODING_PLAIN, p, r->envelope.n, n - r->envelope.n};
}

/* Starts a stream and returns its coding. A reader holds the dictionary and the record in one buffer, so the longest
 * records go without. */
static uint8_t lz4_begin(struct pack_encoder *e, size_t sections_bytes)
{
    if (RECORD_FIXED_BYTES + pack_record_dictionaries[PACK_DICTIONARY_NOW].n + sections_bytes > PACK_RECORD_RAW_MAX) {
        (void)LZ4_initStream(&e->lz4, sizeof(e->lz4));
        return CODING_COMPRESSED;
    }
    e->lz4 = e->lz4_loaded; /* LZ4 1.9 does not export LZ4_attach_dictionary */
    return CODING_COMPRESSED + PACK_DICTIONARY_NOW;
}

/* 0 when the block would take more than `room`. */
static size_t lz4_block(struct pack_encoder *e, const uint8_t *p, size_t n, uint8_t *out, size_t room)
{
    return (size_t)LZ4_compress_fast_continue(&e->lz4, (const char *)p, (char *)out, (int)n, (int)room, 1);
}

/* False when the blocks would be longer than the plain ones. */
static bool blocks_compress(struct pack_encoder *e, const struct blocks *plain, struct blocks *out)
{
    size_t room = plain->front_bytes + plain->back_bytes;
    *out = (struct blocks){.coding = lz4_begin(e, room), .p = e->octets};
    out->front_bytes = lz4_block(e, plain->p, plain->front_bytes, e->octets, room);
    if (out->front_bytes == 0) {
        return false;
    }
    out->back_bytes = lz4_block(e, plain->p + plain->front_bytes, plain->back_bytes, e->octets + out->front_bytes,
                                room - out->front_bytes);
    return out->back_bytes != 0;
}

/* The head and the checksums never take more than the RECORD_FIXED_BYTES of a plain record. */
static size_t head_put(struct msg_record *r, const struct blocks *b, uint8_t *out)
{
    uint64_t numbers[NUMBERS] = {
        [NUMBER_CODING] = b->coding,
        [NUMBER_FLAGS] = r->lacks | r->has_attachment * FLAG_HAS_ATTACHMENT | r->older * FLAG_OLDER,
        [NUMBER_SENT_ZONE] = zigzag_put(r->sent_zone_min),
        [NUMBER_SENT] = zigzag_put(r->sent_s),
        [NUMBER_SIZE] = r->size_bytes,
        [NUMBER_HEADER_BYTES] = r->header_bytes,
        [NUMBER_LINES] = r->lines,
        [NUMBER_HEADERS_CUT] = r->headers_cut,
        [NUMBER_PARTS] = r->n_parts,
        [NUMBER_FRONT_BYTES] = b->front_bytes,
    };
    size_t n = 0;
    for (enum section i = 0; i < SECTIONS; i++) {
        numbers[NUMBER_SECTION_BYTES + i] = section_of(r, i)->n;
    }
    for (size_t i = 0; i < NUMBERS; i++) {
        n += varint_put(out + n, numbers[i]);
    }
    return n;
}

/* The result lies in e->stored. */
static struct slice assemble(struct pack_encoder *e, struct msg_record *r, const struct blocks *b)
{
    uint8_t *head = e->stored + CHECKSUM_BYTES;
    size_t head_bytes = head_put(r, b, head);
    uint8_t *back = head + head_bytes + b->front_bytes;
    memcpy(head + head_bytes, b->p, b->front_bytes + b->back_bytes);
    uint32_t front_crc = crc32c(0, head, head_bytes + b->front_bytes);
    put_le32(e->stored, front_crc);
    put_le32(back + b->back_bytes, crc32c(front_crc, back, b->back_bytes));
    return slice_make(e->stored, (size_t)(back - e->stored) + b->back_bytes + CHECKSUM_BYTES);
}

static bool gives_sections(struct pack_encoder *e, struct slice packed, const struct blocks *plain)
{
    struct msg_record again;
    return pack_record_unpack(packed, PACK_NEED_ALL, &e->unpacked, &again) == OK &&
           memcmp(again.envelope.p, plain->p, plain->front_bytes + plain->back_bytes) == 0;
}

static struct slice record_encode(struct pack_encoder *e, struct msg_record *r)
{
    struct blocks plain = blocks_plain(e, r);
    struct blocks compressed;
    if (blocks_compress(e, &plain, &compressed)) {
        struct slice packed = assemble(e, r, &compressed);
        if (gives_sections(e, packed, &plain)) {
            return packed;
        }
    }
    return assemble(e, r, &plain);
}

enum err pack_record(struct pack_encoder *e, struct slice record, struct buf *out_packed, struct buf *out_threading)
{
    struct msg_record r;
    uint8_t *threading;
    TRY(msg_record_decode(record, &r));
    size_t threading_bytes = THREADING_FIXED_BYTES + r.references.n;
    if (record.n > PACK_RECORD_RAW_MAX || threading_bytes > (size_t)PACK_THREADING_BYTES_MAX) {
        return ERR_LIMIT;
    }
    TRY(buf_reserve(out_threading, threading_bytes, &threading));
    TRY(buf_append_slice(out_packed, record_encode(e, &r)));
    put_le64(threading, r.message_id);
    put_le64(threading + 8, r.base_subject);
    memcpy(threading + THREADING_FIXED_BYTES, r.references.p, r.references.n);
    buf_commit(out_threading, threading_bytes);
    return OK;
}
