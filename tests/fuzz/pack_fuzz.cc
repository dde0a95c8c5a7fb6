/* Any bytes as a blob, a packed reply, a packed record, delivery fields, and a mail that must survive compression. */
#include <cstdlib>

extern "C" {
#include "proto/base/bytes.h"
#include "proto/message/delivery_fields.h"
#include "proto/message/record.h"
#include "proto/pack/blob.h"
#include "proto/pack/packed_reply.h"
#include "proto/pack/record.h"
}

#include "tests/unit/proto/pack/forge.hh"

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

struct Buf {
    buf b;
    explicit Buf(size_t limit_bytes)
    {
        buf_init(&b, limit_bytes);
    }
    ~Buf()
    {
        buf_fini(&b);
    }
};

pack_encoder *encoder;
pack_decoder *decoder;

void as_blob(slice bytes)
{
    pack_blob b;
    if (pack_blob_parse(slice_sub(bytes, 0, PACK_BLOB_HEAD_MAX), bytes.n, &b) != OK) {
        return;
    }
    must(b.raw_bytes <= PACK_BLOB_RAW_MAX && bytes.n <= PACK_BLOB_STORED_MAX);
    for (uint32_t i = 0; i < b.n_frames; i++) {
        const pack_frame &f = b.frames[i];
        std::vector<uint8_t> out(f.raw_bytes);
        err e = pack_frame_decode(decoder, &f, slice_make(bytes.p + f.stored_off, f.stored_bytes), out.data());
        must(e == OK || e == ERR_CORRUPT);
    }
}

/* The input has the unpacked size, the lengths of the two lists, the lists, and the attachment. */
void as_packed_reply(slice bytes)
{
    reader in = reader_make(bytes);
    std::vector<uint8_t> out(reader_le16(&in) + 1);
    const size_t frames_bytes = reader_u8(&in);
    const size_t moves_bytes = reader_u8(&in);
    packed_attachment packed;
    packed.frames = reader_bytes(&in, frames_bytes);
    packed.moves = reader_bytes(&in, moves_bytes);
    packed.bytes = reader_bytes(&in, reader_left(&in));
    const err e = packed_reply_unpack(decoder, &packed, out.data(), out.size());
    must(e == OK || e == ERR_CORRUPT);
}

/* What unpacks has passed the check that apply makes, and expands to a plain record. */
void as_record(slice bytes)
{
    Buf scratch(PACK_RECORD_RAW_MAX);
    Buf plain(PACK_RECORD_RAW_MAX);
    msg_record r;
    size_t raw_bytes;
    for (pack_need need : {PACK_NEED_NUMBERS, PACK_NEED_ENVELOPE, PACK_NEED_HEADERS}) {
        err e = pack_record_unpack(bytes, need, &scratch.b, &r);
        must(e == OK || e == ERR_CORRUPT);
    }
    if (pack_record_expand(bytes, &scratch.b, &plain.b) == OK) {
        must(pack_record_check(bytes, &r, &raw_bytes) == OK && raw_bytes == plain.b.len);
        must(msg_record_decode(buf_slice(&plain.b), &r) == OK);
    }
}

void as_body(slice octets)
{
    Buf blob(PACK_BLOB_STORED_MAX);
    Buf again(octets.n);
    must(pack_blob_encode(encoder, octets, &blob.b) == OK);
    must(pack_blob_decode(decoder, buf_slice(&blob.b), &again.b) == OK && slice_eq(buf_slice(&again.b), octets));
}

void as_delivery_fields(slice bytes)
{
    delivery_fields f;
    uint8_t text[DELIVERY_FIELDS_BYTES_MAX];
    must(delivery_fields_offset(bytes) <= bytes.n && delivery_fields_scan(bytes) <= bytes.n);
    if (delivery_fields_parse(bytes, UINT32_MAX, &f)) {
        must(slice_eq(delivery_fields_stored(&f), slice_sub(bytes, 0, delivery_fields_stored(&f).n)));
        must(delivery_fields_format(&f, text).n <= sizeof(text));
    }
}

void as_mail(slice octets)
{
    Buf record(PACK_RECORD_RAW_MAX), packed(PACK_RECORD_RAW_MAX), threading(PACK_THREADING_BYTES_MAX);
    Buf scratch(PACK_RECORD_RAW_MAX), again(PACK_RECORD_RAW_MAX);
    msg_parser *parser;
    msg_record r;
    must(msg_parser_new(&msg_limits_default, &parser) == OK && msg_parser_feed(parser, octets) == OK &&
         msg_parser_finish(parser, &record.b) == OK);
    msg_parser_free(parser);
    must(pack_record(encoder, buf_slice(&record.b), &packed.b, &threading.b) == OK);
    must(pack_record_unpack(buf_slice(&packed.b), PACK_NEED_ALL, &scratch.b, &r) == OK);
    must(pack_threading_parse(buf_slice(&threading.b), &r) == OK && msg_record_write(&r, &again.b) == OK);
    must(slice_eq(buf_slice(&again.b), buf_slice(&record.b)));
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (encoder == nullptr) {
        must(pack_encoder_new(&encoder) == OK && pack_decoder_new(&decoder) == OK);
    }
    slice bytes = slice_make(data, size);
    as_blob(bytes);
    as_packed_reply(bytes);
    as_delivery_fields(bytes);
    as_record(bytes);
    std::string sealed = Forged(bytes).sealed(); /* no mutation would get past the checksums */
    as_record(slice_make(sealed.data(), sealed.size()));
    if (size > 0) {
        as_body(slice_sub(bytes, 0, PACK_BLOB_RAW_MAX));
        as_mail(bytes);
    }
    return 0;
}
