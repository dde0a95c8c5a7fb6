#include "frontend/limits/client_limits.h"

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/mail/abuse.h"

#define MEASURE(abuse_topic, window, word)                                                                             \
    {                                                                                                                  \
        .topic = (abuse_topic), .window_ms = (window), .name = (word), .refusals = {                                   \
            .type = METRIC_TYPE_COUNTER,                                                                               \
            .name = "pillarbox_guard_limited_total",                                                                   \
            .help = "Number of times that a client was refused for exceeding a limit, by limit.",                      \
            .labels = "limit=\"" word "\""                                                                             \
        }                                                                                                              \
    }

static struct {
    enum abuse_topic topic;
    uint32_t window_ms;
    const char *name;
    struct metric refusals;
} measures[] = {
    [CLIENT_OPEN] = MEASURE(ABUSE_TOPIC_OPEN, 0, "connections"),
    [CLIENT_CONNECTS] = MEASURE(ABUSE_TOPIC_CONNECTS, COUNT_MINUTE_MS, "connections_per_minute"),
    [CLIENT_MESSAGES] = MEASURE(ABUSE_TOPIC_MESSAGES, COUNT_MINUTE_MS, "messages_per_minute"),
    [CLIENT_BAD_RECIPIENTS] = MEASURE(ABUSE_TOPIC_BAD_RECIPIENTS, COUNT_MINUTE_MS, "bad_recipients_per_minute"),
};
METRIC_LIST_COLUMN(measures, refusals);

static const char *const subject_names[] = {
    [ABUSE_ADDRESS] = "address", [ABUSE_NETWORK] = "network", [ABUSE_USER] = "user"};

struct client_limits {
    const struct client_limits_config *cfg;
    struct counters *counters;
};

/* The counts of one measure that hold for a client. */
struct meters {
    enum client_measure measure;
    size_t n;
    struct count counts[2];
    enum abuse_subject subjects[2];
};

enum err client_limits_new(const struct client_limits_config *cfg, struct counters *counters,
                           struct client_limits **out)
{
    struct client_limits *l = mem_alloc(sizeof(*l));
    TRY_ALLOC(l);
    *l = (struct client_limits){.cfg = cfg, .counters = counters};
    for (size_t i = 0; i < CLIENT_MEASURES; i++) {
        metric_register(&measures[i].refusals);
    }
    *out = l;
    return OK;
}

void client_limits_free(struct client_limits *l)
{
    mem_free(l);
}

/* --- which counts hold --- */

static void meters_add(struct meters *m, enum abuse_subject subject, struct slice name, uint64_t limit)
{
    if (limit > 0) {
        m->subjects[m->n] = subject;
        m->counts[m->n++] = (struct count){.key = abuse_key(measures[m->measure].topic, subject, name),
                                           .limit = (uint32_t)u64_min(limit, UINT32_MAX),
                                           .window_ms = measures[m->measure].window_ms};
    }
}

static struct meters meters_of_address(const struct client_limits *l, const struct client *c, enum client_measure what)
{
    struct meters m = {.measure = what};
    if (l == NULL || c->trust == CLIENT_EXEMPT) {
        return m;
    }
    uint64_t limit = l->cfg->by_address[what];
    if (c->trust == CLIENT_ALLOWLISTED) {
        meters_add(&m, ABUSE_ADDRESS, network_address_client(&c->address), limit * CLIENT_ALLOWLISTED_FACTOR);
        return m;
    }
    meters_add(&m, ABUSE_ADDRESS, network_address_client(&c->address), limit);
    meters_add(&m, ABUSE_NETWORK, network_address_network(&c->address), limit * l->cfg->network_factor);
    return m;
}

/* How much mail a user may send is not limited here (send_limits.h). */
static struct meters meters_of_user(const struct client_limits *l, struct account_id user, enum client_measure what)
{
    struct meters m = {.measure = what};
    if (l != NULL && user.v != 0 && what != CLIENT_MESSAGES) {
        meters_add(&m, ABUSE_USER, slice_make(&user.v, sizeof(user.v)),
                   what == CLIENT_OPEN ? l->cfg->user_sessions : l->cfg->by_address[what]);
    }
    return m;
}

static struct meters meters_of(const struct client_limits *l, const struct client *c, enum client_measure what)
{
    if (c->user.v != 0) {
        return meters_of_user(l, c->user, what);
    }
    return meters_of_address(l, c, what);
}

/* --- using them --- */

static void meters_raise(struct client_limits *l, struct meters m)
{
    for (size_t i = 0; i < m.n; i++) {
        counters_add(l->counters, &m.counts[i], clock_mono_ms(clock_system()));
    }
}

static void meters_lower(struct client_limits *l, struct meters m)
{
    for (size_t i = 0; i < m.n; i++) {
        counters_lower(l->counters, m.counts[i].key);
    }
}

/* One line a minute for each count, however many clients it refuses. */
static void refusal_log(struct client_limits *l, const struct client *c, const struct meters *m, size_t i)
{
    char ip[INET6_ADDRSTRLEN];
    const struct count lines = {
        .key = abuse_key(ABUSE_TOPIC_LOGGED, ABUSE_OTHER, slice_make(&m->counts[i].key, sizeof(m->counts[i].key))),
        .window_ms = COUNT_MINUTE_MS};
    metric_inc(&measures[m->measure].refusals);
    if (counters_add(l->counters, &lines, clock_mono_ms(clock_system())) == 1) {
        log_info("guard.limited", "a client has exceeded an abuse protection limit",
                 LOG_STR("ip", network_address_text(&c->address, ip)), LOG_U64("account", c->user.v),
                 LOG_STR("limit", measures[m->measure].name), LOG_STR("by", subject_names[m->subjects[i]]),
                 LOG_U64("max", m->counts[i].limit));
    }
}

static bool meters_refuse(struct client_limits *l, const struct client *c, struct meters m)
{
    for (size_t i = 0; i < m.n; i++) {
        if (counters_get(l->counters, m.counts[i].key, clock_mono_ms(clock_system())) >= m.counts[i].limit) {
            refusal_log(l, c, &m, i);
            return true;
        }
    }
    return false;
}

static bool is_exempt(const struct client_limits *l, const struct network_address *a)
{
    for (size_t i = 0; l != NULL && i < CLIENT_EXEMPT_LISTS; i++) {
        if (networks_have(&l->cfg->exempt[i], a)) {
            return true;
        }
    }
    return false;
}

bool client_enter(struct client_limits *l, struct client *c, const struct sockaddr_storage *peer,
                  enum client_trust trust)
{
    *c = (struct client){.address = network_address_of(peer)};
    c->trust = peer->ss_family == AF_UNSPEC || is_exempt(l, &c->address) ? CLIENT_EXEMPT : trust;
    const struct meters open = meters_of_address(l, c, CLIENT_OPEN);
    const struct meters connects = meters_of_address(l, c, CLIENT_CONNECTS);
    if (meters_refuse(l, c, open) || meters_refuse(l, c, connects)) {
        return false;
    }
    meters_raise(l, open);
    meters_raise(l, connects);
    c->entered = true;
    return true;
}

void client_leave(struct client_limits *l, struct client *c)
{
    client_logout(l, c);
    if (c->entered) {
        meters_lower(l, meters_of_address(l, c, CLIENT_OPEN));
        c->entered = false;
    }
}

enum err client_login(struct client_limits *l, struct client *c, struct account_id user)
{
    const struct meters sessions = meters_of_user(l, user, CLIENT_OPEN);
    client_logout(l, c);
    c->user = user;
    if (meters_refuse(l, c, sessions)) {
        c->user.v = 0;
        return ERR_LIMIT;
    }
    meters_raise(l, sessions);
    return OK;
}

void client_logout(struct client_limits *l, struct client *c)
{
    meters_lower(l, meters_of_user(l, c->user, CLIENT_OPEN));
    c->user.v = 0;
}

void client_count(struct client_limits *l, const struct client *c, enum client_measure m)
{
    meters_raise(l, meters_of(l, c, m));
}

bool client_refused(struct client_limits *l, const struct client *c, enum client_measure m)
{
    return meters_refuse(l, c, meters_of(l, c, m));
}

bool client_near_limit(struct client_limits *l, const struct client *c, enum client_measure m)
{
    const struct meters all = meters_of(l, c, m);
    for (size_t i = 0; i < all.n; i++) {
        if ((uint64_t)counters_get(l->counters, all.counts[i].key, clock_mono_ms(clock_system())) * 2 >=
            all.counts[i].limit) {
            return true;
        }
    }
    return false;
}
