/* How an address becomes known good and loses that again, and greylisting (RFC 6647). */
#include "frontend/abuse/guard_internal.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/message/mail_address.h"

#define RENEW_MS (UINT64_C(7) * 24 * 3600 * 1000) /* so a good sender costs one write a week */
#define PROBATION_MS COUNT_HOUR_MS                /* after a withdrawal */
#define JUNK_MIN 3                                /* in an hour, for a withdrawal */
#define NETWORK_GOOD_HOUR_MAX 256                 /* new notes, so that one network cannot use up the room for them */
#define NETWORK_ATTEMPTS_MINUTE_MAX 256
#define ADDRESS_ATTEMPTS_MINUTE_MAX 16 /* so that it leaves room for its neighbours' */
#define CLOCKS_APART_MS (10 * COUNT_MINUTE_MS)
#define NAME_BYTES_MAX 255

#define STANDING_METRIC(var, change)                                                                                   \
    METRIC_COUNTER_L(var, "pillarbox_guard_known_good_total", "Addresses that became known good, or lost that",        \
                     "change=\"" change "\"")
#define GREYLIST_METRIC(var, result)                                                                                   \
    METRIC_COUNTER_L(var, "pillarbox_guard_greylist_total", "Attempts of greylisted clients", "result=\"" result "\"")

STANDING_METRIC(metric_earned, "earned");
STANDING_METRIC(metric_lost, "lost");
GREYLIST_METRIC(metric_deferred, "deferred");
GREYLIST_METRIC(metric_passed, "passed");
GREYLIST_METRIC(metric_waived, "waived");

static uint64_t now_ms(const struct guard *g)
{
    return notes_now_ms(g->cfg.backend);
}

static uint64_t good_key(const struct network_address *a)
{
    return guard_key(GUARD_TOPIC_GOOD, GUARD_ADDRESS, network_address_client(a));
}

bool guard_known_good(struct guard *g, const struct network_address *a)
{
    struct note note;
    return notes_get(g->notes, GUARD_NOTE_GOOD, good_key(a), now_ms(g), &note) && !note.withdrawn;
}

bool guard_knows_all(const struct guard *g)
{
    return notes_current(g->notes, now_ms(g));
}

static bool sends_mostly_junk(struct guard *g, const struct network_address *a)
{
    uint32_t junk = guard_ticks(g, GUARD_TOPIC_JUNK, network_address_client(a));
    return junk >= JUNK_MIN && junk > guard_ticks(g, GUARD_TOPIC_NO_JUNK, network_address_client(a));
}

static bool may_become_good(struct guard *g, const struct network_address *a)
{
    return !sends_mostly_junk(g, a) &&
           guard_tick(g, GUARD_TOPIC_GOOD, network_address_network(a), COUNT_HOUR_MS) <= NETWORK_GOOD_HOUR_MAX;
}

/* When notes have no room, the address earns it with a later message. */
static void good_earn(struct guard *g, const struct network_address *a, const char *why)
{
    char ip[INET6_ADDRSTRLEN];
    const struct note note = {.key = good_key(a), .at_ms = now_ms(g)};
    struct note earlier = {.withdrawn = true};
    bool recent = notes_get(g->notes, GUARD_NOTE_GOOD, note.key, note.at_ms, &earlier) &&
                  note.at_ms < earlier.at_ms + (earlier.withdrawn ? PROBATION_MS : RENEW_MS);
    if (recent || !notes_have_room(g->notes, GUARD_NOTE_GOOD) || (earlier.withdrawn && !may_become_good(g, a))) {
        return;
    }
    notes_make(g->notes, GUARD_NOTE_GOOD, note);
    if (earlier.withdrawn) {
        metric_inc(&metric_earned);
        log_info("guard.good", "an address is known good", LOG_STR("ip", network_address_text(a, ip)),
                 LOG_STR("why", why));
    }
}

void guard_withdraw(struct guard *g, const struct network_address *a, const char *why)
{
    char ip[INET6_ADDRSTRLEN];
    if (guard_known_good(g, a)) {
        notes_make(g->notes, GUARD_NOTE_GOOD, (struct note){.key = good_key(a), .at_ms = now_ms(g), .withdrawn = true});
        metric_inc(&metric_lost);
        log_info("guard.good_lost", "an address is not known good any more", LOG_STR("ip", network_address_text(a, ip)),
                 LOG_STR("why", why));
    }
}

void guard_saw_good(struct guard *g, const struct network_address *a, bool authenticated)
{
    guard_tick(g, GUARD_TOPIC_NO_JUNK, network_address_client(a), COUNT_HOUR_MS);
    if (authenticated) {
        good_earn(g, a, "authenticated mail");
    }
}

void guard_saw_junk(struct guard *g, const struct network_address *a)
{
    guard_tick(g, GUARD_TOPIC_JUNK, network_address_client(a), COUNT_HOUR_MS);
    if (sends_mostly_junk(g, a)) {
        guard_withdraw(g, a, "junk");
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
static uint64_t attempt_key(const struct guard_attempt *t)
{
    uint8_t text[3 * (NAME_BYTES_MAX + 1)];
    size_t n = name_put(text, slice_str(t->sender + mail_address_split_str(t->sender).local.n)); /* "@domain" */
    n += name_put(text + n, slice_str(t->recipient));
    if (t->pool_domain != NULL) {
        n += name_put(text + n, slice_str(t->pool_domain));
        return guard_key(GUARD_TOPIC_ATTEMPT, GUARD_OTHER, slice_make(text, n));
    }
    struct slice network = network_address_network(t->client);
    memcpy(text + n, network.p, network.n);
    return guard_key(GUARD_TOPIC_ATTEMPT, GUARD_NETWORK, slice_make(text, n + network.n));
}

static bool attempt_defer(const struct guard_attempt *t, uint64_t left_ms)
{
    char ip[INET6_ADDRSTRLEN];
    metric_inc(&metric_deferred);
    log_info("guard.greylisted", "a client has to try again", LOG_STR("ip", network_address_text(t->client, ip)),
             LOG_STR("from", t->sender), LOG_STR("to", t->recipient), LOG_STR("why", t->why),
             LOG_U64("left_ms", left_ms));
    return false;
}

static bool attempt_has_room(struct guard *g, const struct network_address *a)
{
    return guard_tick(g, GUARD_TOPIC_ATTEMPT, network_address_client(a), COUNT_MINUTE_MS) <=
               ADDRESS_ATTEMPTS_MINUTE_MAX &&
           guard_tick(g, GUARD_TOPIC_ATTEMPT, network_address_network(a), COUNT_MINUTE_MS) <=
               NETWORK_ATTEMPTS_MINUTE_MAX;
}

/* Without storage this may be the retry of what another frontend has deferred, so it passes. */
static bool attempt_first(struct guard *g, const struct guard_attempt *t, struct note note)
{
    if (!guard_knows_all(g)) {
        metric_inc(&metric_waived);
        return true;
    }
    if (attempt_has_room(g, t->client)) {
        notes_make(g->notes, GUARD_NOTE_ATTEMPT, note);
    }
    return attempt_defer(t, g->cfg.greylist_delay_ms);
}

bool guard_greylist_passes(struct guard *g, const struct guard_attempt *attempt)
{
    const struct note note = {.key = attempt_key(attempt), .at_ms = now_ms(g)};
    struct note first;
    if (guard_known_good(g, attempt->client)) { /* since its session began */
        return true;
    }
    if (!notes_get(g->notes, GUARD_NOTE_ATTEMPT, note.key, note.at_ms, &first)) {
        return attempt_first(g, attempt, note);
    }
    if (first.at_ms > note.at_ms + CLOCKS_APART_MS) { /* storage's times never go back, even when its clock does */
        metric_inc(&metric_waived);
        return true;
    }
    if (note.at_ms < first.at_ms + g->cfg.greylist_delay_ms) {
        return attempt_defer(attempt, first.at_ms + g->cfg.greylist_delay_ms - note.at_ms);
    }
    metric_inc(&metric_passed);
    good_earn(g, attempt->client, "greylisting passed");
    return true;
}
