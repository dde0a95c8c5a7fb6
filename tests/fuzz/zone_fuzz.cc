/* Each line is the TXT record that DNS gives to the next question of `ctl domain dns --check`. The check ends after few
 * questions, and says nothing that a terminal would obey. */
#include <initializer_list>

#include "deploy/program/zone/zone_check.h"
#include "proto/base/assert.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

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

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct zone_facts facts = {};
    facts.spf_terms = "a:mail.test include:relay.test ip4:192.0.2.0/24";
    for (enum zone_purpose purpose : {ZONE_SPF, ZONE_DKIM, ZONE_DMARC, ZONE_TLS_RPT}) {
        SCOPED_ARENA(arena, 1 << 20);
        Answers answers = {slice_make(data, size), {}, 0};
        const struct zone_dns dns = {look_up, &answers, &arena};
        const struct zone_record r = {purpose, "a.b.c.test", DNS_TXT, "k=rsa; p=QUJD", 0, 0, nullptr};
        for (char c : zone_check(&dns, &facts, &r).why) {
            ASSERT(c == 0 || (c >= ' ' && c < 0x7f));
        }
    }
    return 0;
}
