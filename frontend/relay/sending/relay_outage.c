#include "frontend/relay/sending/relay_outage.h"

#include <pthread.h>

#include "proto/base/hash.h"
#include "proto/base/outage.h"

/* Sites that are not reached in a row, or messages that a smarthost refuses in a row. */
#define FAILURES_DOUBTFUL 2
#define FAILURES_CERTAIN 3
#define OF_ONE_MESSAGE ".1.1 .1.2 .1.3 .1.6 .1.10 .2.0 .2.1 .2.2 .2.3 .3.4 " /* its recipient or size (RFC 3463) */

/* The latest failure of a kind. */
struct failure {
    uint64_t site;
    uint64_t mail; /* see mail_hash */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of all below */
static uint64_t unreached[FAILURES_CERTAIN];             /* sites, since an MX host was last reached */
static size_t n_unreached;
static size_t n_refused; /* messages, since that smarthost last took one */
static struct failure last_unreached, last_refused, last_of_smarthost;

/* Of what routes are chosen by. */
static uint64_t mail_hash(const struct relay_parcel *p)
{
    return hash_table_key(p->query.domain, strlen(p->query.domain)) +
           hash_table_key(p->query.originator, strlen(p->query.originator));
}

static struct failure failure_of(const struct relay_parcel *p)
{
    return (struct failure){p->route.site, mail_hash(p)};
}

/* The operator may have given the mail another route. */
static bool failure_is_over(const struct failure *f, const struct relay_parcel *served)
{
    return f->site != 0 && (f->site == served->route.site || f->mail == mail_hash(served));
}

static void row_note(enum outage_cause cause, size_t n_failures)
{
    if (n_failures >= FAILURES_CERTAIN) {
        outage_note(cause);
    } else if (n_failures == FAILURES_DOUBTFUL) {
        outage_note_doubtful(cause, 0);
    }
}

/* Mail for dead domains stays in the queue for days, and an outsider may choose the domain of a bounce. */
static bool is_fresh(const struct relay_parcel *p)
{
    return !p->query.bounce && p->query.attempt <= 1;
}

/* --- MX hosts --- */

static void mx_unreached(const struct relay_parcel *p)
{
    bool adds = is_fresh(p);
    for (size_t i = 0; i < n_unreached; i++) {
        adds = adds && unreached[i] != p->route.site;
    }
    if (adds && n_unreached < FAILURES_CERTAIN) {
        unreached[n_unreached++] = p->route.site;
    }
    last_unreached = failure_of(p);
    row_note(OUTAGE_DELIVERY, n_unreached);
}

static void mx_reached(void)
{
    n_unreached = 0;
    last_unreached.site = 0;
    outage_end(OUTAGE_DELIVERY);
}

/* --- smarthosts --- */

static void smarthost_failed(const struct relay_parcel *p)
{
    last_of_smarthost = failure_of(p);
    outage_note(OUTAGE_SMARTHOST);
}

/* An outsider chooses the content of forwarded mail, so its refusal says nothing about the smarthost. */
static void smarthost_refused(const struct relay_parcel *p)
{
    const Pb__QueueMessage *m = p->work->message;
    if (p->query.bounce || m->sender[0] != '\0' || m->forwarder[0] != '\0') {
        return;
    }
    n_refused += is_fresh(p);
    last_refused = failure_of(p);
    if (n_refused >= FAILURES_DOUBTFUL) {
        last_of_smarthost = last_refused;
    }
    row_note(OUTAGE_SMARTHOST, n_refused);
}

static void server_works(const struct relay_parcel *p)
{
    if (failure_is_over(&last_refused, p)) {
        n_refused = 0;
        last_refused.site = 0;
    }
    if (failure_is_over(&last_of_smarthost, p)) {
        last_of_smarthost.site = 0;
        outage_end(OUTAGE_SMARTHOST);
    }
    if (failure_is_over(&last_unreached, p)) {
        mx_reached();
    }
}

/* Only a session that came as far as MAIL describes its TLS. 530 asks for a login (RFC 4954, 6). */
static void result_note(const struct relay_parcel *p)
{
    const Pb__QueueReply *reply = p->statuses.rcpts[0].reply;
    if (p->statuses.delivered) {
        server_works(p);
        return;
    }
    if (reply == NULL || (!reply->remote && reply->status[0] == '5') || !p->route.hops[0].smarthost) {
        return; /* our own refusal, as for want of REQUIRETLS, or the trouble of one domain */
    }
    if (p->statuses.tls == NULL || strncmp(reply->text, "530", 3) == 0) {
        smarthost_failed(p);
    } else if (slice_iamong(slice_sub(slice_str(reply->status), 1, SIZE_MAX), OF_ONE_MESSAGE)) {
        server_works(p);
    } else {
        smarthost_refused(p);
    }
}

void relay_outage_note_attempt(const struct relay_parcel *p, enum relay_reach reach)
{
    const bool smarthost = p->route.hops[0].smarthost;
    (void)pthread_mutex_lock(&lock);
    result_note(p);
    if (!smarthost && reach == RELAY_UNREACHED) {
        mx_unreached(p);
    } else if (!smarthost) {
        mx_reached();
    }
    (void)pthread_mutex_unlock(&lock);
}

void relay_outage_note_unrouted(const struct relay_parcel *p)
{
    const bool lookup_failed = strcmp(p->route.status, "4.4.3") == 0;
    if (lookup_failed) {
        outage_note(OUTAGE_RESOLVER);
    }
    if (lookup_failed && outage_lasts(OUTAGE_DNS)) {
        return;
    }
    (void)pthread_mutex_lock(&lock);
    if (p->route.status[0] == '4' && strstr(p->route.text, "smarthost") != NULL) { /* it has no address */
        smarthost_failed(p);
    } else if (lookup_failed) {
        mx_unreached(p);
    }
    (void)pthread_mutex_unlock(&lock);
}
