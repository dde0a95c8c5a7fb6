/* A source's responses to a login. The first byte chooses protocol, TLS and password, the second the size of the
 * pieces. The pieces change nothing, and no login begins before the TLS that is required. */
extern "C" {
#include "proto/base/assert.h"
}

#include "tests/unit/frontend/source/dialogue_run.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    using namespace dialogue_test;
    static const source_protocol *const protocols[] = {&source_imap, &source_pop3, &source_managesieve, &source_imap};
    if (size < 2 || size > 2000) { /* so that the commands for all responses fit into one buffer */
        return 0;
    }
    const Wish wish = {protocols[data[0] & 3], static_cast<Pb__Source__Tls>(data[0] >> 2 & 3),
                       (data[0] & 16) != 0 ? "own" : ""};
    const std::string server(reinterpret_cast<const char *>(data) + 2, size - 2);
    const Outcome o = run(wish, server, server.size(), 1);
    ASSERT(o == run(wish, server, 0, data[1] % 32 + 1U));
    ASSERT(!o.logged_in || (o.answer.size() >= 2 && o.answer.back() == '\n'));
    if (wish.tls == PB__SOURCE__TLS__VERIFY || wish.tls == PB__SOURCE__TLS__REQUIRE) {
        const std::string clear = o.sent.substr(0, o.sent.find("<TLS>"));
        for (const char *word : {"AUTH", "LOGIN", "USER", "XCLIENT"}) {
            ASSERT(clear.find(word) == std::string::npos);
        }
    }
    return 0;
}
