/* Any bytes as what a milter sends. The packets do not depend on how the bytes are cut, a refusal is one printable
 * line, and no change of fields ends the header early. */
#include <algorithm>
#include <cstdlib>

extern "C" {
#include "frontend/filter/milter_draft.h"
#include "proto/base/scope.h"
}

#include "tests/unit/frontend/filter/milter_wire.hh"

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void check_refusal(const milter_packet &p)
{
    std::string line = milter_words(p);
    must(std::all_of(line.begin(), line.end(), [](char c) { return c >= ' ' && c <= '~'; }));
}

void follow(slice input, spooled_message *mail)
{
    milter_draft draft;
    milter_packet p;
    SCOPED_BUF(why, 1024);
    milter_draft_init(&draft, mail);
    while (milter_packet_take(&input, &p) == OK && p.reply != MILTER_INCOMPLETE) {
        if (p.reply == MILTER_REFUSE) {
            check_refusal(p);
        } else if (p.reply > MILTER_RCPT_DELETE) {
            milter_draft_change(&draft, &p);
        }
    }
    must((milter_draft_commit(&draft, &why) == OK) == (why.len == 0));
    milter_draft_fini(&draft);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    std::string input(data, data + size);
    must(milter_parse(input, size + 1) == milter_parse(input, size % 13 + 1));
    spool_place place = {nullptr, uint64_t{1} << 24, 0};
    spooled_message mail;
    slice body;
    spooled_init(&mail, &place);
    must(spooled_write(&mail, slice_str("A: 1\r\nB: 2\r\n 3\r\nA: 4\r\n\r\nbody\r\n"), &body) == OK);
    follow(slice_make(data, size), &mail);
    slice fields = buf_slice(&mail.header);
    must(("\n" + std::string(fields.p, fields.p + fields.n)).find("\n\r\n") == std::string::npos);
    spooled_fini(&mail);
    must(place.bytes == 0);
    return 0;
}
