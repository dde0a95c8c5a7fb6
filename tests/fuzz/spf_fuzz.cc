/* The first line is the sender, the second the client's name for itself, and the others are the answers of DNS. The
 * check keeps to its limits, has memory enough, and gives texts that are fit for a header field. */
#include <initializer_list>

extern "C" {
#include "frontend/verify/spf/spf.h"
#include "proto/base/scope.h"
}

#include "tests/fuzz/dns_answers.hh"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SCOPED_ARENA(texts, 2 * size + 64);
    slice input = slice_make(data, size);
    spf_query q = {};
    q.sender = arena_slice_str(&texts, piece_cut(&input, '\n'));
    q.helo = arena_slice_str(&texts, piece_cut(&input, '\n'));
    q.explain = true;
    for (const char *client : {"four", "sixteen.bytes.of"}) {
        SCOPED_ARENA(memory, 1024);
        Answers dns(input);
        spf_result r;
        q.ip = ip_make(slice_str(client));
        spf_prefetch(&dns, &q);
        spf_check(&dns, &q, &memory, &r);
        ASSERT(dns.asked <= 1 + 10 * 11 + 12); /* the record, ten mx, and an explanation with the client's name */
        ASSERT(r.verdict != VERDICT_TEMPERROR || slice_find(input, '!') < input.n);
        ASSERT(is_domain_or_empty(r.domain) && is_safe_text(r.why) && is_safe_text(r.explanation));
        ASSERT(r.domain[0] != '\0' || r.verdict == VERDICT_NONE);
    }
    return 0;
}
