/* DNS messages (RFC 1035, 4). Pure. */
#pragma once

#include "frontend/dns/dns_answer.h"

#define DNS_QUERY_BYTES_MAX 288
#define DNS_UDP_BYTES 1232 /* fits the smallest IPv6 packet; larger answers come by TCP */

/* Besides DOMAIN_DNS, DNS takes labels of any other printable ASCII, and the macros of SPF make them: "a+b=c.example".
 */
bool dns_name_askable(struct slice name, enum dns_type type);
/* Writes the question for an askable name, and returns its length. It asks for the AD bit (RFC 6840, 5.7). */
size_t dns_packet_query(uint16_t id, const char *name, enum dns_type type, uint8_t out[DNS_QUERY_BYTES_MAX]);
/* The question for the SOA of the root zone. validated: false sets the CD bit. */
size_t dns_packet_root_query(uint16_t id, bool validated, uint8_t out[DNS_QUERY_BYTES_MAX]);

enum dns_reply { DNS_REPLY_FOREIGN, DNS_REPLY_TRUNCATED, DNS_REPLY_FAILURE, DNS_REPLY_ANSWER };

/* What a packet is to a query of dns_packet_query, by its header and its question. */
enum dns_reply dns_packet_reply(struct slice query, struct slice packet);
/* The records of the type at the end of the CNAME chain that starts at the question's name. Without records the TTL is
 * the one of RFC 2308, 5.
 *
 * ERR_UNAVAILABLE: the server reports a failure, or does not resolve for us. ERR_CORRUPT. ERR_LIMIT: too many records
 * or aliases. ERR_NOMEM. */
MUST_CHECK enum err dns_packet_parse(struct slice packet, enum dns_type type, struct arena *arena,
                                     struct dns_answer *out);
