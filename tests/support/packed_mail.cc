#include "tests/support/packed_mail.hh"

namespace packed_mail
{

struct slice view(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

Buffer::Buffer()
{
    buf_init(&b, SIZE_MAX / 2);
}

Buffer::~Buffer()
{
    buf_fini(&b);
}

std::string Buffer::str() const
{
    return std::string(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
}

void succeeds(enum err e)
{
    ASSERT(e == OK);
}

struct pack_encoder *encoder()
{
    static const std::shared_ptr<struct pack_encoder> one = [] {
        struct pack_encoder *e = nullptr;
        succeeds(pack_encoder_new(&e));
        return std::shared_ptr<struct pack_encoder>(e, pack_encoder_free);
    }();
    return one.get();
}

std::string blob(const std::string &octets)
{
    Buffer out;
    succeeds(pack_blob_encode(encoder(), view(octets), &out.b));
    return out.str();
}

Form::Form(const std::string &octets, const std::string &plain_record, uint32_t bits)
    : packed(octets.empty() ? bits & ~PACKED_BODY : bits), record(plain_record),
      attachment((packed & PACKED_BODY) != 0 ? blob(octets) : octets)
{
    if ((packed & PACKED_RECORD) != 0) {
        Buffer stored;
        Buffer hashes;
        succeeds(pack_record(encoder(), view(plain_record), &stored.b, &hashes.b));
        record = stored.str();
        threading = hashes.str();
    }
}

std::string Form::record_as_read() const
{
    Buffer scratch;
    Buffer out;
    if ((packed & PACKED_RECORD) == 0) {
        return record;
    }
    succeeds(pack_record_expand(view(record), &scratch.b, &out.b));
    return out.str();
}

enum err chunk_apply(const struct repl_fsm &fsm, struct kv_txn *t, const uint8_t prefix[5],
                     const struct body_piece &piece, const std::string &bytes)
{
    const uint32_t n = static_cast<uint32_t>(bytes.size());
    const uint64_t index = piece.staged << 32 | piece.offset;
    uint64_t have = 0;
    TRY(repl_body_bytes(t, prefix, piece.staged, 0, &have));
    bool adds = piece.offset == have && n > 0;
    TRY(fsm.staged(fsm.ctx, t, piece.staged, adds ? repl_piece_span(n, piece.raw_bytes) : 0));
    if (!adds) {
        return OK;
    }
    TRY(body_write(t, get_be32(prefix), index, REPL_ORDINAL_PIECE, 0, view(bytes)));
    return body_piece_store(t, get_be32(prefix), index, &piece, n);
}

} // namespace packed_mail
