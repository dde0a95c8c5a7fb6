/* Reverse DNS: the name of an address in a DNSBL or in arpa, and its forward-confirmed name (FCrDNS). */
#pragma once

#include "frontend/dns/dns.h"
#include "frontend/dns/endpoint.h"

/* The address in reverse before the zone (RFC 5782, 2). Returns out. */
const char *dns_reverse_name(const struct ip *ip, struct slice zone, char out[DNS_NAME_BYTES_MAX + 1]);

/* A name of the address that leads back to it (RFC 8601, 3). Blocks for four look-ups at most. Without one `out` is "",
 * and the result is ERR_NOTFOUND, or a look-up's failure if another try may find one. */
MUST_CHECK enum err dns_fcrdns_name(struct dns *d, const struct ip *ip, char out[DNS_NAME_BYTES_MAX + 1]);
/* Sends its first question. */
void dns_fcrdns_name_prefetch(struct dns *d, const struct ip *ip);
