/* DNS lists of addresses (RFC 5782) with weights: their configuration, and what answers mean. Pure. */
#ifndef FRONTEND_ABUSE_DNS_LISTS_H
#define FRONTEND_ABUSE_DNS_LISTS_H

#include "frontend/dns/dns_answer.h"
#include "frontend/limits/networks.h"

#ifdef __cplusplus
extern "C" {
#endif

#define DNS_LISTS_MAX 16

struct dns_list {
    struct slice zone;
    uint32_t first, last; /* the answers that count */
    int32_t weight;       /* below 0: a list of good senders */
};

struct dns_lists {
    struct dns_list list[DNS_LISTS_MAX];
    size_t n;
};

/* "zone[=127.0.0.2[-127.0.0.9]][*weight], ...". The zones point into the text. ERR_INVAL, ERR_LIMIT with the reason in
 * why. */
MUST_CHECK enum err dns_lists_parse(const char *text, struct dns_lists *out, struct buf *why);

enum dns_listing {
    DNS_LISTING_NO,
    DNS_LISTING_YES,
    DNS_LISTING_ERROR /* in 127.255.255.0/24, by which lists refuse a resolver, or outside of 127.0.0.0/8 */
};

/* What the list's answer to a question for A records says. */
enum dns_listing dns_list_read(const struct dns_list *l, const struct dns_answer *answer);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_ABUSE_DNS_LISTS_H */
