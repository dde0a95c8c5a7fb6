/* A header, an empty line, the domain that SPF has passed, one that has signed, and the answers of DNS. An author is
 * the only host that ENVELOPE finds, walks end, and texts are fit for a header field. */
#include <string>

extern "C" {
#include "frontend/verify/dmarc/dmarc.h"
#include "frontend/verify/lexical.h"
#include "proto/base/scope.h"
#include "proto/message/address.h"
#include "proto/message/message.h"
}

#include "tests/fuzz/dns_answers.hh"

namespace
{

/* Lines end in CRLF, as they do behind SMTP. */
std::string take_header(slice *io_input)
{
    std::string header;
    for (;;) {
        slice line = piece_cut(io_input, '\n');
        line.n -= line.n > 0 && line.p[line.n - 1] == '\r';
        if (line.n == 0) {
            return header;
        }
        header += std::string(line.p, line.p + line.n) + "\r\n";
    }
}

const char *domain_of(slice text, arena *memory)
{
    const char *domain;
    return lexical_domain(text, memory, &domain) == OK ? domain : "";
}

/* The domain is the author's, has been checked beside it, or is none that could be protected. */
bool is_accounted_for(const char *domain, const dmarc_result &r)
{
    bool listed = strcmp(domain, r.domain) == 0 || strchr(domain, '.') == nullptr;
    for (uint32_t i = 0; i < r.others.n; i++) {
        listed |= strcmp(domain, r.others.list[i]) == 0;
    }
    return listed;
}

void compare_with_envelope(slice header, const dmarc_result &r)
{
    static uint8_t texts[MSG_ADDRESS_TEXTS * 4096];
    slice name, value, line;
    msg_address a;
    msg_address_init(&a, texts, 4096);
    while (msg_header_next(&header, &name, &value, &line)) {
        msg_lex l = msg_lex_make(value);
        while (slice_ieq_str(name, "From") && msg_address_next(&l, &a)) {
            SCOPED_ARENA(memory, 256);
            ASSERT(a.host.n == 0 || is_accounted_for(domain_of(msg_text_slice(&a.host), &memory), r));
        }
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SCOPED_ARENA(memory, 5 * 4096);
    slice input = slice_make(data, size);
    std::string text = take_header(&input);
    slice header = slice_make(text.data(), text.size());
    verdicts v = {};
    v.spf.verdict = v.dkim.list[0].verdict = VERDICT_PASS;
    v.spf.domain = domain_of(piece_cut(&input, '\n'), &memory);
    v.dkim.list[v.dkim.n++].domain = domain_of(piece_cut(&input, '\n'), &memory);
    Answers dns(input);
    dmarc_begin(&dns, header, true, &memory, &v.dmarc);
    const dmarc_result &r = v.dmarc;
    if (!r.ambiguous) {
        compare_with_envelope(header, r);
    }
    size_t domains = 1 + r.others.n;
    dmarc_finish(&dns, &memory, &v);
    ASSERT(dns.asked <= domains * (4 + 5 * 8)); /* three records, the test for np, and five walks if they fail */
    ASSERT(r.verdict != VERDICT_TEMPERROR || slice_find(input, '!') < input.n);
    ASSERT((r.verdict == VERDICT_PASS) == (r.spf_aligned || r.dkim_aligned));
    ASSERT(is_domain_or_empty(r.domain) && is_domain_or_empty(r.record.domain));
    ASSERT(is_safe_text(r.why) && is_safe_text(r.record.rua));
    return 0;
}
