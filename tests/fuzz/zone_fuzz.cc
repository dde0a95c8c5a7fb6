/* Each line is the TXT record that DNS gives to the next question of `ctl domain dns --check`. The check ends after few
 * questions, and says nothing that a terminal would obey. The input is also each value of the keys public.*, and
 * what passes cannot leave its record in a zone file. */
#include <initializer_list>
#include <string>

extern "C" {
#include "deploy/admin/zone/zone_check.h"
#include "deploy/admin/zone/zone_public.h"
#include "proto/base/assert.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
}

namespace
{

struct Answers {
    struct slice all, rest;
    unsigned asked;
};

enum err look_up(void *user, const char *, enum dns_type type, struct arena *arena, struct dns_answer *out)
{
    Answers *a = static_cast<Answers *>(user);
    struct slice data = slice_str(type == DNS_A ? "four" : "sixteen.bytes.of");
    ASSERT(++a->asked < 300);
    if (type == DNS_TXT) {
        a->rest = a->rest.n > 0 ? a->rest : a->all;
        data = piece_take(&a->rest, '\n');
    }
    *out = {};
    out->records = static_cast<dns_record *>(arena_zalloc(arena, sizeof(dns_record)));
    out->records[out->n_records++].data = data;
    return OK;
}

void assert_plain(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        ASSERT(text.p[i] >= ' ' && text.p[i] < 0x7f && text.p[i] != '"' && text.p[i] != '\\');
    }
}

void public_values_parse(const std::string &text)
{
    const char *host;
    struct zone_ports ports;
    SCOPED_ARENA(arena, 1 << 20);
    SCOPED_BUF(terms, 4096);
    SCOPED_BUF(why, 4096);
    if (zone_ports_parse(text.c_str(), &ports, &why) != OK) {
        ASSERT(why.len > 0);
    }
    if (zone_host_parse(text.c_str(), &arena, &host) == OK) {
        assert_plain(slice_str(host));
    }
    struct zone_hosts mx = {};
    (void)!zone_mx_parse(text.c_str(), &arena, &mx, &why);
    for (size_t i = 0; i < mx.n; i++) {
        assert_plain(slice_str(mx.list[i]));
    }
    if (zone_spf_terms_parse("public.spf", text.c_str(), &terms, &why) == OK) {
        assert_plain(buf_slice(&terms));
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct zone_facts facts = {};
    public_values_parse(std::string(data, data + size));
    facts.spf_terms = "a:mail.test include:relay.test ip4:192.0.2.0/24";
    for (enum zone_purpose purpose : {ZONE_SPF, ZONE_DKIM, ZONE_DMARC, ZONE_TLS_RPT}) {
        SCOPED_ARENA(arena, 1 << 20);
        Answers answers = {slice_make(data, size), {}, 0};
        const struct zone_dns dns = {look_up, &answers, &arena};
        const struct zone_record r = {purpose, "a.b.c.test", DNS_TXT, "k=rsa; p=QUJD", 0, 0, nullptr};
        const struct zone_verdict verdict = zone_check(&dns, &facts, &r);
        for (char c : std::string(verdict.why.bytes)) {
            ASSERT(c >= ' ' && c < 0x7f);
        }
    }
    return 0;
}
