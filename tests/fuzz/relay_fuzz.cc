/* Any bytes as another server's reply, and as a message that leaves. Neither depends on how the bytes are cut; a
 * reply's text is one clean line of UTF-8. */
#include <cstdlib>

extern "C" {
#include "frontend/relay/limits/relay_cause.h"
#include "proto/message/utf8.h"
}

#include "tests/unit/frontend/relay/relay_wire.hh"

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void check_reply(const relay_reply &r)
{
    slice text = slice_str(r.text);
    utf8_stop stop;
    must(r.code >= 200 && r.code <= 599 && r.status[0] == r.text[0]);
    must(utf8_valid_bytes(text, &stop) == text.n);
    for (size_t i = 0; i < text.n; i++) {
        must(text.p[i] >= ' ' && text.p[i] != 0x7f);
    }
    const std::string behind = std::string(r.text) + "> shop.test";
    must(relay_cause_of(behind.c_str(), "a@shop.test", "out.test") == RELAY_CAUSE_SENDER);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    std::string input(data, data + size);
    size_t piece = size % 13 + 1;
    ParsedReply whole = parse_reply(input, size + 1);
    must(whole.summary() == parse_reply(input, piece).summary());
    if (whole.reply.complete) {
        check_reply(whole.reply);
    }
    std::string expected = stuffed_by_lines(input);
    must(stuffed(input, size + 1) == expected && stuffed(input, piece) == expected);
    return 0;
}
