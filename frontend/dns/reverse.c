#include "frontend/dns/reverse.h"

#include <stdio.h>

#include "proto/base/scope.h"

#define NAMES_MAX 3 /* PTR records that are followed */

static struct slice bytes_of(const struct ip *ip)
{
    return slice_make(ip->bytes, ip->v6 ? 16 : 4);
}

const char *dns_reverse_name(const struct ip *ip, struct slice zone, char out[DNS_NAME_BYTES_MAX + 1])
{
    const size_t room = DNS_NAME_BYTES_MAX + 1;
    size_t n = 0;
    for (size_t i = bytes_of(ip).n; i-- > 0;) {
        unsigned byte = ip->bytes[i];
        if (ip->v6) {
            n += (size_t)snprintf(out + n, room - n, "%x.%x.", byte & 15, byte >> 4);
        } else {
            n += (size_t)snprintf(out + n, room - n, "%u.", byte);
        }
    }
    (void)snprintf(out + n, room - n, "%.*s", (int)zone.n, (const char *)zone.p);
    return out;
}

static const char *pointer_name(const struct ip *ip, char out[DNS_NAME_BYTES_MAX + 1])
{
    return dns_reverse_name(ip, slice_str(ip->v6 ? "ip6.arpa" : "in-addr.arpa"), out);
}

/* ERR_NOTFOUND: the name does not lead to the address. */
static enum err confirm(struct dns *d, const char *name, const struct ip *ip)
{
    struct dns_answer answer = {0};
    SCOPED_ARENA(arena, DNS_ANSWER_BYTES_MAX);
    enum err e = dns_lookup_for(d, ip_client(ip), name, ip->v6 ? DNS_AAAA : DNS_A, &arena, &answer);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    for (size_t i = 0; i < answer.n_records; i++) {
        if (slice_eq(answer.records[i].data, bytes_of(ip))) {
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err dns_fcrdns_name(struct dns *d, const struct ip *ip, char out[DNS_NAME_BYTES_MAX + 1])
{
    char pointer[DNS_NAME_BYTES_MAX + 1];
    struct dns_answer names;
    enum err result = ERR_NOTFOUND;
    SCOPED_ARENA(arena, DNS_ANSWER_BYTES_MAX);
    out[0] = '\0';
    TRY(dns_lookup_for(d, ip_client(ip), pointer_name(ip, pointer), DNS_PTR, &arena, &names));
    for (size_t i = 0; i < names.n_records && i < NAMES_MAX; i++) {
        const char *name = (const char *)names.records[i].data.p;
        enum err e = confirm(d, name, ip);
        if (e == OK) {
            (void)snprintf(out, DNS_NAME_BYTES_MAX + 1, "%s", name);
            return OK;
        }
        if (e != ERR_NOTFOUND) {
            result = e;
        }
    }
    return result;
}

void dns_fcrdns_name_prefetch(struct dns *d, const struct ip *ip)
{
    char pointer[DNS_NAME_BYTES_MAX + 1];
    dns_prefetch(d, pointer_name(ip, pointer), DNS_PTR);
}
