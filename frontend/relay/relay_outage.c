#include "frontend/relay/relay_outage.h"

#include <pthread.h>

#include "proto/base/outage.h"
#include "proto/base/hash.h"

#define SITES_DOUBTFUL 2
#define SITES_CERTAIN 3

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static uint64_t unreached[SITES_CERTAIN]; /* sites, since an MX host was last reached */
static size_t n_unreached;
static uint64_t failed_site;   /* atomic; of the smarthost that has failed last */
static uint64_t failed_domain; /* atomic; the hash of the domain of that mail */

static uint64_t domain_hash(const struct relay_parcel *p)
{
    return hash_table_key(p->query.domain, strlen(p->query.domain));
}

static void smarthost_failed(const struct relay_parcel *p)
{
    __atomic_store_n(&failed_site, p->route.site, __ATOMIC_RELAXED);
    __atomic_store_n(&failed_domain, domain_hash(p), __ATOMIC_RELAXED);
    outage_note(OUTAGE_SMARTHOST);
}

/* Only a session that came as far as MAIL describes its TLS. 530 asks for a login (RFC 4954, 6). 5.7.30 concerns only
 * mail with REQUIRETLS. */
static bool is_refused(const struct relay_parcel *p)
{
    const Pb__QueueReply *reply = p->statuses.rcpts[0].reply;
    return reply != NULL && strcmp(reply->status, "5.7.30") != 0 &&
           (p->statuses.tls == NULL || strncmp(reply->text, "530", 3) == 0);
}

/* The operator may have given the domain another route. */
static void server_works(const struct relay_parcel *p)
{
    if (__atomic_load_n(&failed_site, __ATOMIC_RELAXED) == p->route.site ||
        __atomic_load_n(&failed_domain, __ATOMIC_RELAXED) == domain_hash(p)) {
        outage_end(OUTAGE_SMARTHOST);
    }
}

/* Mail for dead domains stays in the queue for days, and an outsider may choose the domain of a bounce. So only the
 * first attempts of other mail add a site. */
static void mx_unreached(const struct relay_parcel *p)
{
    bool adds = !p->query.bounce && p->query.attempt <= 1;
    (void)pthread_mutex_lock(&lock);
    for (size_t i = 0; i < n_unreached; i++) {
        adds = adds && unreached[i] != p->route.site;
    }
    if (adds && n_unreached < SITES_CERTAIN) {
        unreached[n_unreached++] = p->route.site;
    }
    if (n_unreached == SITES_CERTAIN) {
        outage_note(OUTAGE_DELIVERY);
    } else if (n_unreached == SITES_DOUBTFUL) {
        outage_note_doubtful(OUTAGE_DELIVERY, 0);
    }
    (void)pthread_mutex_unlock(&lock);
}

static void mx_reached(void)
{
    (void)pthread_mutex_lock(&lock);
    n_unreached = 0;
    outage_end(OUTAGE_DELIVERY);
    (void)pthread_mutex_unlock(&lock);
}

void relay_outage_note_attempt(const struct relay_parcel *p, enum relay_reach reach)
{
    const bool smarthost = p->route.hops[0].smarthost;
    if (!is_refused(p)) {
        server_works(p);
    } else if (smarthost) {
        smarthost_failed(p);
    }
    if (!smarthost && reach == RELAY_UNREACHED) {
        mx_unreached(p);
    } else if (!smarthost) {
        mx_reached();
    }
}

void relay_outage_note_unrouted(const struct relay_parcel *p)
{
    const bool lookup_failed = strcmp(p->route.status, "4.4.3") == 0;
    if (lookup_failed && outage_lasts(OUTAGE_DNS)) {
        outage_note(OUTAGE_RESOLVER);
    } else if (p->route.status[0] == '4' && strstr(p->route.text, "smarthost") != NULL) { /* it has no address */
        smarthost_failed(p);
    } else if (lookup_failed) {
        mx_unreached(p);
    }
}
