/* What DNS says about a name. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/base/slice.h"

#define DNS_NAME_BYTES_MAX 253
#define DNS_RECORDS_MAX 512
#define DNS_ANSWER_BYTES_MAX (192 * 1024)

enum dns_type {
    DNS_HOST = 0, /* no type of DNS: addresses of both families, by /etc/hosts and the search list; never secure */
    DNS_A = 1,
    DNS_CNAME = 5,
    DNS_PTR = 12,
    DNS_MX = 15,
    DNS_TXT = 16,
    DNS_AAAA = 28,
    DNS_SRV = 33,
    DNS_TLSA = 52
};

/* Names are in lower case, without the final dot, and have '?' for each byte other than letters, digits and "-_/:". */
struct dns_record {
    /* An address of 4 or 16 bytes, a name, the strings of a TXT joined, or TLSA's association data. A NUL follows. */
    struct slice data;
    uint16_t preference;               /* MX, and the priority of SRV */
    uint16_t port;                     /* SRV */
    uint8_t usage, selector, matching; /* TLSA */
};

struct dns_answer {
    const char *name; /* at the end of the CNAME chain */
    bool no_name;     /* NXDOMAIN */
    bool secure;      /* validated by DNSSEC */
    uint32_t ttl_s;   /* what is left of it */
    struct dns_record *records;
    size_t n_records;
};

/* Gives the record a copy of the data. ERR_NOMEM. */
MUST_CHECK enum err dns_record_set(struct dns_record *r, struct slice data, struct arena *arena);
MUST_CHECK enum err dns_answer_copy(const struct dns_answer *a, struct arena *arena, struct dns_answer *out);
