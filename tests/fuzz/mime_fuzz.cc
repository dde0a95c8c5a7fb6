/* The parser of mail, and the decoder of records from disk. The first byte says how the message is split; one value
 * means that the rest is a record. */
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <initializer_list>
#include <string>

extern "C" {
#include "proto/base/scope.h"
#include "proto/message/binary.h"
#include "proto/message/canon.h"
#include "proto/message/charset.h"
#include "proto/message/cut.h"
#include "proto/message/message.h"
#include "proto/message/preview.h"
#include "proto/message/section_decoder.h"
#include "proto/message/utf8.h"
#include "proto/message/view.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

/* Touches every byte of a section, so that a sanitizer sees one that lies outside. */
uint32_t touch(slice s)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < s.n; i++) {
        sum += s.p[i];
    }
    return sum;
}

void look_at_record(slice bytes, bool ours)
{
    msg_record r;
    err e = msg_record_decode(bytes, &r);
    must(e == OK || !ours);
    if (e != OK) {
        return;
    }
    buf scratch;
    slice envelope;
    buf_init(&scratch, size_t{1} << 20);
    must(msg_record_envelope(&r, &scratch, &envelope) != ERR_LIMIT);
    (void)msg_record_lacks(&r, MSG_LACKS_BODYSTRUCTURE | MSG_LACKS_PARTS);
    buf_fini(&scratch);
    volatile uint32_t sum =
        touch(r.envelope) + touch(r.body) + touch(r.bodystructure) + touch(r.headers) + touch(r.references);
    (void)sum;
    for (uint32_t i = 0; i < r.n_parts; i++) {
        msg_part p;
        e = msg_part_at(&r, i, &p);
        must(e == OK || !ours);
        must(e != OK || uint64_t{p.body_off} + p.body_bytes <= r.size_bytes);
    }
    const uint32_t numbers[] = {1, 2, 1, 1};
    msg_part p;
    for (size_t n = 0; n <= 4; n++) {
        e = msg_part_find(&r, numbers, n, &p);
        must(!ours || e == OK || e == ERR_NOTFOUND);
    }
}

void parse(slice message, const msg_limits &limits, size_t piece, buf *out)
{
    msg_parser *p = nullptr;
    must(msg_parser_new(&limits, &p) == OK);
    for (size_t at = 0; at < message.n; at += piece) {
        must(msg_parser_feed(p, slice_sub(message, at, at + piece)) == OK);
    }
    must(msg_parser_finish(p, out) == OK);
    msg_parser_free(p);
}

// The text as it is compared.
void read_text(slice body, const msg_part &part, msg_view_kind kind, size_t piece, buf *out)
{
    msg_view view;
    msg_canon canon = {};
    buf text;
    buf_init(&text, size_t{1} << 26);
    must(msg_view_open(&view, kind, part.encoding, part.charset) == OK);
    for (size_t at = 0; at < body.n; at += piece) {
        must(msg_view_feed(&view, slice_sub(body, at, at + piece), &text) == OK);
        must(msg_canon_feed(&canon, buf_slice(&text), out) == OK);
        buf_reset(&text);
    }
    must(msg_view_finish(&view, &text) == OK);
    must(msg_canon_finish(&canon, buf_slice(&text), out) == OK);
    msg_view_close(&view);
    buf_fini(&text);
}

// Where iconv finds a mistake can depend on the pieces, so only the charsets of our own code are compared.
void view_part(slice body, const msg_part &part, size_t piece)
{
    for (msg_view_kind kind : {MSG_VIEW_FLOWED_DELSP, MSG_VIEW_HTML}) {
        buf whole;
        buf pieces;
        buf_init(&whole, size_t{1} << 26);
        buf_init(&pieces, size_t{1} << 26);
        read_text(body, part, kind, SIZE_MAX / 2, &whole);
        read_text(body, part, kind, piece, &pieces);
        must(msg_charset_needs_iconv(slice_str(part.charset)) || slice_eq(buf_slice(&whole), buf_slice(&pieces)));
        buf_fini(&whole);
        buf_fini(&pieces);
    }
}

// As BINARY sends a range: each piece into an empty buffer. Behind each piece the decoder forgets all but its place, if
// it says that it can.
std::string decoded_section(slice message, const msg_record &r, uint32_t from, uint32_t end, size_t piece)
{
    SCOPED(msg_section_decoder_fini) msg_section_decoder d = {};
    std::string all;
    err e = msg_section_decoder_init(&d, &r, from, end);
    must(e == OK || e == ERR_UNSUPPORTED);
    for (size_t at = from; e == OK && at < end; at += piece) {
        SCOPED_BUF(out, size_t{1} << 26);
        must(msg_section_decoder_feed(&d, slice_sub(message, at, std::min<size_t>(at + piece, end)), &out) == OK);
        all.append(reinterpret_cast<const char *>(buf_slice(&out).p), out.len);
        must(d.place.decoded == all.size());
        if (msg_section_decoder_resumable(&d)) {
            msg_section_decoder_seek(&d, d.place);
        }
    }
    return all;
}

void decode_section(slice message, const msg_record &r, uint32_t from, uint32_t bytes, size_t piece)
{
    must(decoded_section(message, r, from, from + bytes, SIZE_MAX / 2) ==
         decoded_section(message, r, from, from + bytes, piece));
}

// As APPEND stores a binary literal.
std::string without_binary(slice message, size_t piece)
{
    SCOPED_BUF(out, size_t{1} << 26);
    msg_binary *b;
    err e = OK;
    must(msg_binary_new(&b) == OK);
    for (size_t at = 0; e == OK && at < message.n; at += piece) {
        e = msg_binary_feed(b, slice_sub(message, at, at + piece), &out);
    }
    e = e == OK ? msg_binary_finish(b, &out) : e;
    msg_binary_free(b);
    return e == OK ? std::string(reinterpret_cast<const char *>(buf_slice(&out).p), out.len) : err_name(e);
}

err read_message(void *message, uint32_t offset, uint32_t bytes, buf *out)
{
    slice range = slice_sub(*static_cast<slice *>(message), offset, size_t{offset} + bytes);
    must(range.n == bytes);
    return buf_append_slice(out, range);
}

void decode_message(slice message, const msg_record &r, size_t piece)
{
    decode_section(message, r, 0, r.size_bytes, piece);
    must(without_binary(message, SIZE_MAX / 2) == without_binary(message, piece));
    msg_preview preview;
    utf8_stop stop;
    must(msg_preview_make(&r, read_message, &message, &preview) == OK);
    must(utf8_valid_bytes(slice_make(preview.utf8, preview.bytes), &stop) == preview.bytes);
}

void decode_parts(slice message, slice record, size_t piece)
{
    msg_record r;
    must(msg_record_decode(record, &r) == OK);
    decode_message(message, r, piece);
    for (uint32_t i = 0; i < r.n_parts && i < 4; i++) {
        msg_part part;
        must(msg_part_at(&r, i, &part) == OK);
        view_part(slice_sub(message, part.body_off, size_t{part.body_off} + part.body_bytes), part, piece);
        decode_section(message, r, part.header_off, part.header_bytes, piece);
        decode_section(message, r, part.body_off, part.body_bytes, piece);
        buf out;
        buf_init(&out, size_t{1} << 26);
        slice header = slice_sub(message, part.header_off, size_t{part.header_off} + part.header_bytes);
        must(msg_header_decode(header, &out) == OK);
        must(msg_cut_header(header, header.n / 2).n <= header.n / 2);
        must(msg_param_text(header, "filename", &out) == OK);
        buf_fini(&out);
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    slice rest = slice_make(data + 1, size - 1);
    if (data[0] == 0) {
        look_at_record(rest, false);
        return 0;
    }
    buf whole;
    buf pieces;
    buf_init(&whole, size_t{1} << 26);
    buf_init(&pieces, size_t{1} << 20);
    parse(rest, msg_limits_whole, SIZE_MAX / 2, &whole);
    look_at_record(buf_slice(&whole), true);
    buf_reset(&whole);
    parse(rest, msg_limits_default, SIZE_MAX / 2, &whole);
    parse(rest, msg_limits_default, data[0], &pieces);
    must(slice_eq(buf_slice(&whole), buf_slice(&pieces)));
    must(whole.len <= msg_limits_default.record_bytes_max);
    look_at_record(buf_slice(&whole), true);
    decode_parts(rest, buf_slice(&whole), data[0]);
    buf_fini(&whole);
    buf_fini(&pieces);
    return 0;
}
