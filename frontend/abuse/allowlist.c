/* The automatic allowlist, which operators see as "known good", and greylisting (RFC 6647). */
#include "frontend/abuse/abuse_internal.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/message/mail_address.h"

#define RENEW_MS (UINT64_C(7) * 24 * 3600 * 1000) /* so a good sender costs one write a week */
#define PROBATION_MS COUNT_HOUR_MS                /* after a withdrawal */
#define JUNK_MIN 3                                /* in an hour, for a withdrawal */
#define NETWORK_ALLOWLISTED_HOUR_MAX 256          /* new records, so that one network cannot use up the room for them */
#define NETWORK_ATTEMPTS_MINUTE_MAX 256
#define ADDRESS_ATTEMPTS_MINUTE_MAX 16 /* so that it leaves room for its neighbours' */
#define CLOCKS_APART_MS (10 * COUNT_MINUTE_MS)
#define NAME_BYTES_MAX 255

#define ALLOWLIST_METRIC(var, change)                                                                                  \
    METRIC_COUNTER_L(var, "pillarbox_guard_known_good_total",                                                          \
                     "Number of client addresses added to or removed from the automatic allowlist.",                   \
                     "change=\"" change "\"")
#define GREYLIST_METRIC(var, result)                                                                                   \
    METRIC_COUNTER_L(var, "pillarbox_guard_greylist_total",                                                            \
                     "Number of delivery attempts by greylisted clients, by result.", "result=\"" result "\"")

ALLOWLIST_METRIC(metric_added, "earned");
ALLOWLIST_METRIC(metric_removed, "lost");
GREYLIST_METRIC(metric_deferred, "deferred");
GREYLIST_METRIC(metric_passed, "passed");
GREYLIST_METRIC(metric_waived, "waived");

static uint64_t allowlist_key(const struct network_address *a)
{
    return abuse_key(ABUSE_TOPIC_ALLOWLIST, ABUSE_ADDRESS, network_address_client(a));
}

bool abuse_is_allowlisted(struct abuse *g, const struct network_address *a)
{
    struct client_record record;
    return client_records_get(g->records, CLIENT_RECORD_ALLOWLIST, allowlist_key(a), backend_wall_ms(g->cfg.backend),
                              &record) &&
           !record.withdrawn;
}

bool abuse_records_are_current(const struct abuse *g)
{
    return client_records_current(g->records, backend_wall_ms(g->cfg.backend));
}

static bool sends_mostly_junk(struct abuse *g, const struct network_address *a)
{
    uint32_t junk = abuse_event_count(g, ABUSE_TOPIC_JUNK, network_address_client(a));
    return junk >= JUNK_MIN && junk > abuse_event_count(g, ABUSE_TOPIC_NO_JUNK, network_address_client(a));
}

static bool may_be_allowlisted(struct abuse *g, const struct network_address *a)
{
    return !sends_mostly_junk(g, a) && abuse_count_event(g, ABUSE_TOPIC_ALLOWLIST, network_address_network(a),
                                                         COUNT_HOUR_MS) <= NETWORK_ALLOWLISTED_HOUR_MAX;
}

/* If the table of records is full, a later message adds the address. */
static void allowlist_add(struct abuse *g, const struct network_address *a, const char *why)
{
    char ip[INET6_ADDRSTRLEN];
    const struct client_record record = {.key = allowlist_key(a), .at_ms = backend_wall_ms(g->cfg.backend)};
    struct client_record earlier = {.withdrawn = true};
    bool recent = client_records_get(g->records, CLIENT_RECORD_ALLOWLIST, record.key, record.at_ms, &earlier) &&
                  record.at_ms < earlier.at_ms + (earlier.withdrawn ? PROBATION_MS : RENEW_MS);
    if (recent || !client_records_have_room(g->records, CLIENT_RECORD_ALLOWLIST) ||
        (earlier.withdrawn && !may_be_allowlisted(g, a))) {
        return;
    }
    client_records_make(g->records, CLIENT_RECORD_ALLOWLIST, record);
    if (earlier.withdrawn) {
        metric_inc(&metric_added);
        log_info("guard.good", "a client address was added to the automatic allowlist",
                 LOG_STR("ip", network_address_text(a, ip)), LOG_STR("why", why));
    }
}

void abuse_allowlist_remove(struct abuse *g, const struct network_address *a, const char *why)
{
    char ip[INET6_ADDRSTRLEN];
    if (abuse_is_allowlisted(g, a)) {
        client_records_make(g->records, CLIENT_RECORD_ALLOWLIST,
                            (struct client_record){
                                .key = allowlist_key(a), .at_ms = backend_wall_ms(g->cfg.backend), .withdrawn = true});
        metric_inc(&metric_removed);
        log_info("guard.good_lost", "a client address was removed from the automatic allowlist",
                 LOG_STR("ip", network_address_text(a, ip)), LOG_STR("why", why));
    }
}

void abuse_count_ham(struct abuse *g, const struct network_address *a, bool authenticated)
{
    abuse_count_event(g, ABUSE_TOPIC_NO_JUNK, network_address_client(a), COUNT_HOUR_MS);
    if (authenticated) {
        allowlist_add(g, a, "authenticated mail");
    }
}

void abuse_count_junk(struct abuse *g, const struct network_address *a)
{
    abuse_count_event(g, ABUSE_TOPIC_JUNK, network_address_client(a), COUNT_HOUR_MS);
    if (sends_mostly_junk(g, a)) {
        abuse_allowlist_remove(g, a, "junk");
    }
}

/* --- greylisting --- */

static size_t name_put(uint8_t *out, struct slice name)
{
    size_t n = size_min(name.n, NAME_BYTES_MAX);
    for (size_t i = 0; i < n; i++) {
        out[i] = ascii_lower(name.p[i]);
    }
    out[n] = 0;
    return n + 1;
}

/* Of the sender only the domain counts: some servers give each attempt another local part. */
static uint64_t attempt_key(const struct abuse_greylist_attempt *t)
{
    uint8_t text[3 * (NAME_BYTES_MAX + 1)];
    size_t n = name_put(text, slice_str(t->sender + mail_address_split_str(t->sender).local.n)); /* "@domain" */
    n += name_put(text + n, slice_str(t->recipient));
    if (t->pool_domain != NULL) {
        n += name_put(text + n, slice_str(t->pool_domain));
        return abuse_key(ABUSE_TOPIC_GREYLIST, ABUSE_OTHER, slice_make(text, n));
    }
    struct slice network = network_address_network(t->client);
    memcpy(text + n, network.p, network.n);
    return abuse_key(ABUSE_TOPIC_GREYLIST, ABUSE_NETWORK, slice_make(text, n + network.n));
}

static bool attempt_defer(const struct abuse_greylist_attempt *t, uint64_t left_ms)
{
    char ip[INET6_ADDRSTRLEN];
    metric_inc(&metric_deferred);
    log_info("guard.greylisted", "a client was greylisted and must try again later",
             LOG_STR("ip", network_address_text(t->client, ip)), LOG_STR("from", t->sender),
             LOG_STR("to", t->recipient), LOG_STR("why", t->why), LOG_U64("left_ms", left_ms));
    return false;
}

static bool attempt_has_room(struct abuse *g, const struct network_address *a)
{
    return abuse_count_event(g, ABUSE_TOPIC_GREYLIST, network_address_client(a), COUNT_MINUTE_MS) <=
               ADDRESS_ATTEMPTS_MINUTE_MAX &&
           abuse_count_event(g, ABUSE_TOPIC_GREYLIST, network_address_network(a), COUNT_MINUTE_MS) <=
               NETWORK_ATTEMPTS_MINUTE_MAX;
}

/* Without storage this may be the retry of what another frontend has deferred, so it passes. */
static bool attempt_first(struct abuse *g, const struct abuse_greylist_attempt *t, struct client_record record)
{
    if (!abuse_records_are_current(g)) {
        metric_inc(&metric_waived);
        return true;
    }
    if (attempt_has_room(g, t->client)) {
        client_records_make(g->records, CLIENT_RECORD_GREYLIST, record);
    }
    return attempt_defer(t, g->cfg.greylist_delay_ms);
}

bool abuse_greylist_passes(struct abuse *g, const struct abuse_greylist_attempt *attempt)
{
    const struct client_record record = {.key = attempt_key(attempt), .at_ms = backend_wall_ms(g->cfg.backend)};
    struct client_record first;
    if (abuse_is_allowlisted(g, attempt->client)) { /* since its session began */
        return true;
    }
    if (!client_records_get(g->records, CLIENT_RECORD_GREYLIST, record.key, record.at_ms, &first)) {
        return attempt_first(g, attempt, record);
    }
    if (first.at_ms > record.at_ms + CLOCKS_APART_MS) { /* storage's times never go back, even when its clock does */
        metric_inc(&metric_waived);
        return true;
    }
    if (record.at_ms < first.at_ms + g->cfg.greylist_delay_ms) {
        return attempt_defer(attempt, first.at_ms + g->cfg.greylist_delay_ms - record.at_ms);
    }
    metric_inc(&metric_passed);
    allowlist_add(g, attempt->client, "greylisting passed");
    return true;
}
