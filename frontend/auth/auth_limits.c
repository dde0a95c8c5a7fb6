#include "frontend/auth/auth_limits.h"

#include "frontend/auth/auth_known.h"
#include "proto/base/mem.h"
#include "proto/mail/abuse.h"

#define PAIR_BYTES_MAX (256 + 8)
#define COUNTS_MAX 3 /* of one attempt */

struct auth_limits {
    struct auth_limits_config cfg;
    struct counters *failures;
    struct auth_known *known;
    struct networks trusted;
};

static enum err auth_limits_parts_open(const struct auth_limits_config *cfg, struct auth_limits *l, struct buf *why)
{
    enum err e = networks_parse(cfg->trusted, &l->trusted, why);
    if (e != OK) {
        (void)!buf_append_str(why, " in auth.trusted_networks");
        return e;
    }
    l->cfg = *cfg;
    TRY(counters_new(&l->failures));
    return auth_known_open(&l->known);
}

enum err auth_limits_open(const struct auth_limits_config *cfg, struct auth_limits **out, struct buf *why)
{
    struct auth_limits *l = mem_zalloc(sizeof(*l));
    TRY_ALLOC(l);
    enum err e = auth_limits_parts_open(cfg, l, why);
    if (e != OK) {
        auth_limits_close(l);
        return e;
    }
    *out = l;
    return OK;
}

void auth_limits_close(struct auth_limits *l)
{
    if (l == NULL) {
        return;
    }
    auth_known_close(l->known);
    counters_free(l->failures);
    mem_free(l);
}

struct counters *auth_limits_counters(struct auth_limits *l)
{
    return l->failures;
}

bool auth_limits_trust(const struct auth_limits *l, const struct network_address *a)
{
    return networks_have(&l->trusted, a);
}

/* user NUL client */
static struct slice auth_limits_pair_key(const struct auth_who *w, struct slice client, uint8_t out[PAIR_BYTES_MAX])
{
    struct slice user = slice_sub(w->user, 0, PAIR_BYTES_MAX - client.n - 1);
    memcpy(out, user.p, user.n);
    out[user.n] = 0;
    memcpy(out + user.n + 1, client.p, client.n);
    return slice_make(out, user.n + 1 + client.n);
}

static struct count failures_of(enum abuse_subject subject, struct slice name, uint64_t limit)
{
    return (struct count){.key = abuse_key(ABUSE_TOPIC_BAD_LOGINS, subject, name),
                          .limit = (uint32_t)u64_min(limit, UINT32_MAX),
                          .window_ms = COUNT_MINUTE_MS};
}

/* The counts that an attempt belongs to. Returns their number. */
static size_t counts_of(struct auth_limits *l, const struct auth_who *w, uint64_t now_ms, struct count out[COUNTS_MAX])
{
    uint8_t pair[PAIR_BYTES_MAX];
    struct slice client = network_address_client(&w->address);
    if (auth_known_has(l->known, w->user, client, now_ms)) {
        out[0] = failures_of(ABUSE_OTHER, auth_limits_pair_key(w, client, pair), l->cfg.per_minute_user);
        return 1;
    }
    out[0] = failures_of(ABUSE_USER, w->user, l->cfg.per_minute_user);
    if (auth_limits_trust(l, &w->address)) {
        return 1;
    }
    out[1] = failures_of(ABUSE_ADDRESS, client, l->cfg.per_minute_ip);
    out[2] = failures_of(ABUSE_NETWORK, network_address_network(&w->address),
                         (uint64_t)l->cfg.per_minute_ip * l->cfg.network_factor);
    if (l->cfg.network_factor == 0) {
        return 2;
    }
    return 3;
}

bool auth_limits_closed(struct auth_limits *l, const struct auth_who *w, uint64_t now_ms)
{
    struct count counts[COUNTS_MAX];
    uint64_t own = w->counted ? 1 : 0;
    for (size_t i = 0, n = counts_of(l, w, now_ms, counts); i < n; i++) {
        if (counters_get(l->failures, counts[i].key, now_ms) >= counts[i].limit + own) {
            return true;
        }
    }
    return false;
}

void auth_limits_failed(struct auth_limits *l, struct auth_who *w, uint64_t now_ms)
{
    struct count counts[COUNTS_MAX];
    if (w->counted) {
        return;
    }
    w->counted = true;
    for (size_t i = 0, n = counts_of(l, w, now_ms, counts); i < n; i++) {
        counters_add(l->failures, &counts[i], now_ms);
    }
}

void auth_limits_passed(struct auth_limits *l, const struct auth_who *w, uint64_t now_ms)
{
    auth_known_add(l->known, w->user, network_address_client(&w->address), now_ms);
}
