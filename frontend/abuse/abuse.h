/* Abuse control for incoming mail: the automatic allowlist, greylisting, DNSBLs and FCrDNS, and the limits of clients.
 * All frontends share this state, but no function here calls storage. Thread-safe. */
#pragma once

#include "frontend/abuse/dnsbl.h"
#include "frontend/backend/backend.h"
#include "frontend/dns/dns.h"
#include "frontend/limits/client_limits.h"

struct abuse;

struct abuse_config {
    struct backend *backend;
    struct client_limits_config limits;
    struct dns_config dns; /* opened for lists, and for greylisting of suspects */
    struct dnsbl_set lists;
    int32_t refuse_weight;
    bool greylist_suspects;
    uint64_t greylist_delay_ms;
    uint32_t tarpit_ms; /* 0: none */
};

/* The config is copied; its texts and the backend outlive the result. */
MUST_CHECK enum err abuse_new(const struct abuse_config *cfg, struct abuse **out, struct buf *why);
/* Look-ups that wait for DNS end, now and later. NULL is fine, here and for the next two. */
void abuse_stop(struct abuse *g);
void abuse_free(struct abuse *g);
struct client_limits *abuse_limits(struct abuse *g);
const struct abuse_config *abuse_config(const struct abuse *g);

/* --- the allowlist, and greylisting (allowlist.c) --- */

bool abuse_is_allowlisted(struct abuse *g, const struct network_address *a);
/* False after a start and while storage is away: a client that seems new may be known to other frontends. */
bool abuse_records_are_current(const struct abuse *g);
/* A message from this address was accepted and is no junk. If it was authenticated, the address is added to the
 * allowlist. */
void abuse_count_ham(struct abuse *g, const struct network_address *a, bool authenticated);
/* A message was junk, or refused. An address that sends mostly such mail is removed from the allowlist. */
void abuse_count_junk(struct abuse *g, const struct network_address *a);

struct abuse_greylist_attempt {
    const struct network_address *client;
    const char *sender;      /* "" = null */
    const char *recipient;   /* as it was given */
    const char *pool_domain; /* whose SPF record names the client; NULL: none does */
    const char *why;         /* the client is greylisted, for the log */
};

/* Whether the message was first tried long enough ago, from the same pool or network. Then the address is added to the
 * allowlist. */
bool abuse_greylist_passes(struct abuse *g, const struct abuse_greylist_attempt *attempt);

/* --- what DNS says of an address (reputation.c) --- */

enum abuse_reputation {
    ABUSE_REPUTATION_CLEAN,
    ABUSE_REPUTATION_DNSWL, /* its weight is below 0 */
    ABUSE_REPUTATION_NO_FCRDNS,
    ABUSE_REPUTATION_LISTED, /* below the weight for a refusal */
    ABUSE_REPUTATION_REFUSED
};

/* Sends the questions of abuse_reputation, and does not wait. */
void abuse_reputation_prefetch(struct abuse *g, const struct network_address *a);
/* Blocks the fiber. What DNS does not answer counts for the client. Only greylisting of suspects asks for a name. */
enum abuse_reputation abuse_reputation(struct abuse *g, const struct network_address *a);
/* For an allowlisted client, which does not wait for the DNSBLs. They are queried in the background, and the client is
 * removed from the allowlist if they would refuse it. */
void abuse_recheck(struct abuse *g, const struct network_address *a);
