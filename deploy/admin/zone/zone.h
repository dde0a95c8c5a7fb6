/* The DNS records that a domain needs, made from what the cluster knows. Pure. Names are spelled as DNS has them,
 * without the final dot. */
#pragma once

#include "frontend/dns/dns_answer.h"
#include "proto/base/buf.h"
#include "proto/base/phrase.h"
#include "proto/schema/setting.pb-c.h"

#define ZONE_MX_MAX 16
#define ZONE_RECORDS_MAX 64
#define ZONE_SMTP_PORT 25
#define ZONE_HTTPS_PORT 443

enum zone_purpose {
    ZONE_ADDRESS,
    ZONE_MX,
    ZONE_SPF,
    ZONE_DKIM,
    ZONE_DMARC,
    ZONE_MTA_STS,
    ZONE_TLS_RPT,
    ZONE_AUTOCONFIG,
    ZONE_CLAIM
};

/* What mail programs look for (RFC 6186, RFC 8314, RFC 5804). */
enum zone_service {
    ZONE_SUBMISSIONS,
    ZONE_SUBMISSION,
    ZONE_IMAPS,
    ZONE_IMAP,
    ZONE_POP3S,
    ZONE_POP3,
    ZONE_SIEVE,
    ZONE_SERVICES
};

struct zone_service_info {
    const char *name; /* as in its keys: "imaps" */
    const char *label;
    uint16_t standard_port;
    uint16_t priority;
};

extern const struct zone_service_info zone_services[ZONE_SERVICES];

struct zone_facts {
    const char *domain;
    const char *claim_token; /* of a pending domain, or NULL */
    const char *host;
    const char *mx[ZONE_MX_MAX];
    size_t n_mx;
    bool mx_needs_mapping;    /* we are the MX host, and do not listen on a public port 25 */
    const char *spf_terms;    /* "a:host ip4:192.0.2.1" */
    const char *spf_unknown;  /* a smarthost that the terms do not cover, or NULL */
    bool spf_sources_unknown; /* mail leaves our machines from addresses that nobody has named */
    const Pb__DkimKeys *ring;
    int64_t now_s;
    const char *dmarc_reports; /* addresses that somebody reads, or NULL */
    const char *tls_reports;
    uint16_t ports[ZONE_SERVICES]; /* 0: not offered */
    bool standard_ports;           /* clients reach these under the standard numbers */
    bool public_ports;             /* they are those of public.ports, not of the listeners */
    const char *sts_policy;        /* NULL: nothing is served over HTTPS */
    /* The reader cannot change the server. Its texts name no key or option, and records that are none of its business
     * are missing. */
    bool for_customer;
};

struct zone_record {
    enum zone_purpose purpose;
    const char *name;
    enum dns_type type;
    const char *value; /* a text or a host. NULL: the record is left out, and the note says why */
    uint16_t preference;
    uint16_t port;
    const struct phrase *note; /* may be NULL */
};

struct zone {
    const struct zone_facts *facts;
    struct zone_record records[ZONE_RECORDS_MAX];
    size_t n;
};

/* Texts lie in the arena, or are those of the facts. ERR_CORRUPT: a DKIM key cannot be used. */
MUST_CHECK enum err zone_make(const struct zone_facts *facts, struct arena *arena, struct zone *out);
MUST_CHECK enum err zone_dkim_record(const char *domain, const Pb__DkimKey *key, struct arena *arena,
                                     struct zone_record *out);
/* The record by which a tenant proves that the domain is its own. */
MUST_CHECK enum err zone_claim_record(const char *domain, const char *token, struct arena *arena,
                                      struct zone_record *out);

const char *zone_purpose_name(enum zone_purpose purpose);
const char *zone_type_name(enum dns_type type);
