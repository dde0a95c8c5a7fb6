/* The syntax of SPF records (RFC 7208, 12). Pure; slices point into the text that was given. */
#pragma once

#include "frontend/dns/endpoint.h"
#include "frontend/verify/verdict.h"

/* RFC 7208, 4.6.4. */
#define SPF_LOOKUPS_MAX 10     /* terms that ask DNS, in all records together */
#define SPF_VOID_LOOKUPS_MAX 2 /* of them, those that find no record */
#define SPF_HOSTS_MAX 10       /* of one mx or ptr */

enum spf_kind {
    SPF_ALL,
    SPF_IP4,
    SPF_IP6,
    SPF_A,
    SPF_MX,
    SPF_INCLUDE,
    SPF_EXISTS,
    SPF_PTR,
    SPF_REDIRECT,
    SPF_EXP,
    SPF_OTHER_MODIFIER
};

struct spf_term {
    enum spf_kind kind;
    enum verdict qualifier; /* what a match means */
    struct slice domain;    /* with its macros, without a final dot. Empty: that of the record */
    struct ip address;      /* of ip4 and ip6 */
    uint8_t bits4, bits6;
};

/* ERR_INVAL. */
MUST_CHECK enum err spf_term_parse(struct slice text, struct spf_term *out);
bool spf_term_has_macro(const struct spf_term *t);
/* The term's prefix length for one family of addresses. */
unsigned spf_term_bits(const struct spf_term *t, bool v6);
/* Whether the client lies in the network that the term's prefix length makes of the address. */
bool spf_term_covers(const struct spf_term *t, const struct ip *address, const struct ip *client);

/* Whether a TXT record says that it is SPF. */
bool spf_is_record(struct slice text);

/* Gives a record's mechanisms in their order. The other fields are complete once spf_reader_next has said false. */
struct spf_reader {
    struct slice rest;
    struct slice redirect, exp; /* empty: the record has none */
    bool failed;                /* the record is malformed */
};

struct spf_reader spf_reader_make(struct slice record);
bool spf_reader_next(struct spf_reader *r, struct spf_term *out);
