/* What the cluster knows of clients, and how much they may do. No function here calls storage. Thread-safe. */
#ifndef FRONTEND_ABUSE_GUARD_H
#define FRONTEND_ABUSE_GUARD_H

#include "frontend/abuse/dns_lists.h"
#include "frontend/backend/backend.h"
#include "frontend/dns/dns.h"
#include "frontend/limits/client_limits.h"

#ifdef __cplusplus
extern "C" {
#endif

struct guard;

struct guard_config {
    struct backend *backend;
    struct client_limits_config limits;
    struct dns_config dns; /* opened for lists, and for greylisting of suspects */
    struct dns_lists lists;
    int32_t refuse_weight;
    bool greylist_suspects;
    uint64_t greylist_delay_ms;
    uint32_t tarpit_ms; /* 0: none */
};

/* The config is copied; its texts and the backend outlive the guard. */
MUST_CHECK enum err guard_open(const struct guard_config *cfg, struct guard **out, struct buf *why);
/* Look-ups that wait for DNS end, now and later. NULL is fine, here and for the next two. */
void guard_stop(struct guard *g);
void guard_close(struct guard *g);
struct client_limits *guard_limits(struct guard *g);
const struct guard_config *guard_config(const struct guard *g);

/* --- known good, and greylisting (standing.c) --- */

bool guard_known_good(struct guard *g, const struct network_address *a);
/* False after a start and while storage is away: a client that seems new may be known to other frontends. */
bool guard_knows_all(const struct guard *g);
/* A message from this address was accepted and is no junk. If it was authenticated, the address becomes known good. */
void guard_saw_good(struct guard *g, const struct network_address *a, bool authenticated);
/* A message was junk, or refused. An address that sends mostly such mail is not known good any more. */
void guard_saw_junk(struct guard *g, const struct network_address *a);

struct guard_attempt {
    const struct network_address *client;
    const char *sender;      /* "" = null */
    const char *recipient;   /* as it was given */
    const char *pool_domain; /* whose SPF record names the client; NULL: none does */
    const char *why;         /* the client is greylisted, for the log */
};

/* Whether the message was first tried long enough ago, from the same pool or network. Then the address becomes known
 * good. */
bool guard_greylist_passes(struct guard *g, const struct guard_attempt *attempt);

/* --- what DNS says of an address (reputation.c) --- */

enum guard_reputation {
    GUARD_REPUTATION_CLEAN,
    GUARD_REPUTATION_VOUCHED, /* its weight is below 0 */
    GUARD_REPUTATION_NAMELESS,
    GUARD_REPUTATION_LISTED, /* below the weight for a refusal */
    GUARD_REPUTATION_REFUSED
};

/* Sends the questions of guard_reputation, and does not wait. */
void guard_reputation_prefetch(struct guard *g, const struct network_address *a);
/* Blocks the fiber. What DNS does not answer counts for the client. Only greylisting of suspects asks for a name. */
enum guard_reputation guard_reputation(struct guard *g, const struct network_address *a);
/* For a known good client, which does not wait for the lists: they are asked in the background, and it loses its
 * standing if they would refuse it. */
void guard_recheck(struct guard *g, const struct network_address *a);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_ABUSE_GUARD_H */
