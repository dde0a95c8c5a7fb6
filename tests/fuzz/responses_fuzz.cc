/* The input is what an old server sends to the import. It gives the same responses when it comes in pieces, and each is
 * parsed as one of IMAP and of ManageSieve. Keywords that come out are atoms. */
#include <string>
#include <vector>

extern "C" {
#include "deploy/admin/readers/protocols/imap_response.h"
#include "deploy/admin/readers/protocols/pop3_match.h"
#include "deploy/admin/readers/protocols/sieve_client.h"
#include "frontend/imap_syntax/imap_parse.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

namespace
{

/* Vectors, so that a read behind a response is found. */
using Responses = std::vector<std::vector<uint8_t>>;

Responses responses_of(struct slice in, enum response_syntax syntax, size_t piece_bytes)
{
    Responses out;
    size_t n = 0;
    SCOPED(response_frame_fini) struct response_frame f;
    response_frame_init(&f, syntax, 1000);
    for (; in.n > 0 && response_frame_feed(&f, slice_sub(in, 0, piece_bytes), &n) == OK; in = slice_sub(in, n, in.n)) {
        ASSERT(n > 0);
        if (f.complete) {
            struct slice text = response_frame_text(&f);
            out.emplace_back(text.p, text.p + text.n);
        }
    }
    return out;
}

void parse(struct slice text)
{
    struct imap_response r;
    struct sieve_line line;
    SCOPED_ARENA(arena, 1 << 20);
    if (imap_response_parse(text, &arena, &r) == OK) {
        ASSERT(r.tag.n == 0 || r.kind == IMAP_RESPONSE_OK || r.kind == IMAP_RESPONSE_REFUSED);
        ASSERT(r.fetched.octets.n <= text.n);
        for (const char *k = r.fetched.message.keywords; k != nullptr && *k != '\0'; k++) {
            ASSERT(imap_is_atom_char((uint8_t)*k) || (*k == ' ' && imap_is_atom_char((uint8_t)k[1])));
        }
    }
    ASSERT(sieve_client_parse(text, &arena, &line) != OK || line.text.n <= text.n);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice in = slice_make(data, size);
    for (enum response_syntax syntax : {RESPONSE_IMAP, RESPONSE_MANAGESIEVE}) {
        const Responses whole = responses_of(in, syntax, size);
        ASSERT(whole == responses_of(in, syntax, 1 + size % 7));
        for (const std::vector<uint8_t> &response : whole) {
            parse(slice_make(response.data(), response.size()));
        }
    }
    ASSERT(pop3_match_digest(in) != 0);
    return 0;
}
