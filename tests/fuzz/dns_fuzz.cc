/* DNS answers: any bytes are refused, or give records within the promised memory. MX records give a reason, or host
 * names that are safe to use. */
#include <cstdlib>
#include <initializer_list>

extern "C" {
#include "frontend/dns/dns_packet.h"
#include "frontend/route/route_mx.h"
#include "frontend/route/sts_policy.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void use_as_mx(dns_answer *answer)
{
    SCOPED_ARENA(memory, 16384);
    route_mx mx;
    must(route_mx_from_answer("a.test", answer, "own.test", &memory, &mx) == OK);
    must((mx.n_hosts == 0) == (mx.refusal.status != nullptr));
    for (size_t i = 0; i < mx.n_hosts; i++) {
        must(domain_name_valid(slice_str(mx.hosts[i].name), DOMAIN_DNS) && strcmp(mx.hosts[i].name, "own.test") != 0);
        must(i == 0 || mx.hosts[i - 1].preference <= mx.hosts[i].preference);
    }
}

void parse_as(slice packet, dns_type type)
{
    SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
    dns_answer answer;
    err e = dns_packet_parse(packet, type, &memory, &answer);
    must(e != ERR_NOMEM);
    if (e != OK) {
        return;
    }
    for (size_t i = 0; i < answer.n_records; i++) {
        slice data = answer.records[i].data;
        must(data.p[data.n] == 0 && (type != DNS_A || data.n == 4) && (type != DNS_AAAA || data.n == 16));
    }
    must(sts_announced_id(&answer).n <= STS_ID_BYTES_MAX);
    (void)sts_report_addresses(&answer);
    use_as_mx(&answer);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t query[DNS_QUERY_BYTES_MAX];
    size_t n = dns_packet_query(0, "a.test", DNS_TXT, query);
    must(dns_packet_reply(slice_make(query, n), slice_make(data, size)) == DNS_REPLY_FOREIGN || size >= 24);
    for (dns_type type : {DNS_A, DNS_CNAME, DNS_MX, DNS_TXT, DNS_AAAA, DNS_SRV, DNS_TLSA}) {
        parse_as(slice_sub(slice_make(data, size), 0, UINT16_MAX), type);
    }
    return 0;
}
