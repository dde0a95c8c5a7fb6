/* A stub resolver with a cache. It does not validate DNSSEC: it believes the AD bit of a resolver that the operator
 * trusts. One struct dns serves all threads, and sends nothing until it is asked. */
#pragma once

#include "frontend/dns/dns_answer.h"
#include "proto/base/buf.h"

struct dns;

enum dns_trust { DNS_TRUST_LOOPBACK, DNS_TRUST_ALWAYS, DNS_TRUST_NEVER };

struct dns_config {
    const char *servers; /* "127.0.0.1:5353, ::1"; "": those of /etc/resolv.conf */
    uint64_t timeout_ms; /* of one question, over all servers and tries */
    enum dns_trust trust_ad;
    uint32_t waiting_max; /* look-ups that may wait at a time; then only the cache answers. 0: no limit */
    bool probes;          /* after a failure it finds out whether the resolver is broken, and logs that (dns_probe.h) */
};

/* Starts a thread. ERR_INVAL, ERR_IO with the reason in why. */
MUST_CHECK enum err dns_open(const struct dns_config *cfg, struct dns **out, struct buf *why);
/* Look-ups that have to wait end with ERR_SHUTDOWN, now and later. Any thread. */
void dns_stop(struct dns *d);
/* Nobody may be in dns_lookup. NULL is fine. */
void dns_close(struct dns *d);

/* Blocks the fiber, or the thread when called without one. The name is printable ASCII, without a final dot. A name
 * that does not exist is OK. The answer lies in the arena and takes DNS_ANSWER_BYTES_MAX of it at most.
 *
 * ERR_INVAL: DNS can have no such name. Worth another try later: ERR_TIMEOUT, ERR_UNAVAILABLE (the resolver failed,
 * which it also does for bogus signatures), ERR_CORRUPT, ERR_LIMIT, ERR_OVERLOAD, ERR_NOMEM, ERR_SHUTDOWN. */
MUST_CHECK enum err dns_lookup(struct dns *d, const char *name, enum dns_type type, struct arena *arena,
                               struct dns_answer *out);
/* The same for a name that a client has chosen, who thereby decides how long the answer takes. Of the places for
 * waiting look-ups one client gets half of what the others leave, and one domain a fifth. Beyond that only the cache
 * answers. client: any number that stands for it. */
MUST_CHECK enum err dns_lookup_for(struct dns *d, uint64_t client, const char *name, enum dns_type type,
                                   struct arena *arena, struct dns_answer *out);
/* Whether the resolver has refused or failed a look-up, and has never answered one, as on a host without DNS. */
bool dns_has_only_failed(const struct dns *d);
/* Sends the question and does not wait, so that several look-ups take the time of one. Does nothing while many
 * questions wait for their turn. */
void dns_prefetch(struct dns *d, const char *name, enum dns_type type);
