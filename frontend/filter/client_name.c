#include "frontend/filter/client_name.h"

#include <stdio.h>

#include "frontend/dns/endpoint.h"
#include "proto/base/scope.h"

#define NAMES_MAX 2

static enum err reverse_name(const struct ip *ip, struct buf *out)
{
    for (size_t i = ip->v6 ? 16 : 4; i-- > 0;) {
        unsigned byte = ip->bytes[i];
        TRY(ip->v6 ? buf_printf(out, "%x.%x.", byte & 15, byte >> 4) : buf_printf(out, "%u.", byte));
    }
    TRY(buf_append_str(out, ip->v6 ? "ip6.arpa" : "in-addr.arpa"));
    return buf_append_u8(out, '\0');
}

static bool leads_to(struct dns *dns, const char *name, const struct ip *ip)
{
    struct dns_answer answer;
    SCOPED_ARENA(arena, DNS_ANSWER_BYTES_MAX);
    if (dns_lookup(dns, name, ip->v6 ? DNS_AAAA : DNS_A, &arena, &answer) != OK) {
        return false;
    }
    for (size_t i = 0; i < answer.n_records; i++) {
        if (slice_eq(answer.records[i].data, slice_make(ip->bytes, ip->v6 ? 16 : 4))) {
            return true;
        }
    }
    return false;
}

void client_name_find(struct dns *dns, const char *address, char out[DNS_NAME_BYTES_MAX + 1])
{
    struct ip ip;
    struct dns_answer names;
    SCOPED_BUF(reverse, DNS_NAME_BYTES_MAX);
    SCOPED_ARENA(arena, DNS_ANSWER_BYTES_MAX);
    out[0] = '\0';
    if (ip_parse(slice_str(address), &ip) != OK || reverse_name(&ip, &reverse) != OK ||
        dns_lookup(dns, (const char *)buf_slice(&reverse).p, DNS_PTR, &arena, &names) != OK) {
        return;
    }
    for (size_t i = 0; i < names.n_records && i < NAMES_MAX; i++) {
        const char *name = (const char *)names.records[i].data.p;
        if (leads_to(dns, name, &ip)) {
            (void)snprintf(out, DNS_NAME_BYTES_MAX + 1, "%s", name);
            return;
        }
    }
}
