/* DNSBLs and DNSWLs of addresses (RFC 5782, also called RBLs) with weights: parses their configuration and interprets
 * their answers. Pure. */
#pragma once

#include "frontend/dns/dns_answer.h"
#include "proto/base/networks.h"

#define DNSBL_SET_MAX 16

struct dnsbl {
    struct slice zone;
    uint32_t first, last; /* the answers that count */
    int32_t weight;       /* below 0: a list of good senders */
};

struct dnsbl_set {
    struct dnsbl list[DNSBL_SET_MAX];
    size_t n;
};

/* "zone[=127.0.0.2[-127.0.0.9]][*weight], ...". The zones point into the text. ERR_INVAL, ERR_LIMIT with the reason in
 * why. */
MUST_CHECK enum err dnsbl_set_parse(const char *text, struct dnsbl_set *out, struct buf *why);

enum dnsbl_listing {
    DNSBL_LISTING_NO,
    DNSBL_LISTING_YES,
    DNSBL_LISTING_ERROR /* in 127.255.255.0/24, by which lists refuse a resolver, or outside of 127.0.0.0/8 */
};

/* What the list's answer to a question for A records says. */
enum dnsbl_listing dnsbl_read(const struct dnsbl *l, const struct dns_answer *answer);
