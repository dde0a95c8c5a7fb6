/* Rate limits on wrong passwords, checked before any hash is made. There are two kinds of attempts:
 *
 * - a user from an address where this user has logged in within a week: the pair has a limit of its own. Whatever
 *   others do at the same address (a webmail, an office), or elsewhere to the same user, does not lock this one out.
 *   This process records its own logins; auth.c gets those of other frontends and of earlier runs;
 * - everything else: limits by address, by network and by user, over all attempts of this kind. Password spraying meets
 *   the first two, and brute force against one user the third.
 *
 * Addresses in trusted networks have no limit of their own, nor one of their network. Thread-safe. */
#pragma once

#include "frontend/limits/counters.h"
#include "proto/base/networks.h"

struct auth_limits;

struct auth_limits_config {
    uint32_t per_minute_ip;   /* failures */
    uint32_t per_minute_user; /* failures; also of a known pair */
    const char *trusted;      /* networks */
    uint32_t network_factor;  /* a network's limit is so many times that of an address; 0: it has none */
};

/* Who tries: the user as it was typed, in lower case. */
struct auth_who {
    struct slice user;
    struct network_address address;
    bool counted; /* this attempt has been counted as a failure: it must not refuse itself */
};

/* ERR_INVAL, ERR_LIMIT: trusted, with the reason in why. */
MUST_CHECK enum err auth_limits_open(const struct auth_limits_config *cfg, struct auth_limits **out, struct buf *why);
void auth_limits_close(struct auth_limits *l);
/* The failures, to be shared with other frontends. */
struct counters *auth_limits_counters(struct auth_limits *l);
bool auth_limits_trust(const struct auth_limits *l, const struct network_address *a);
/* Whether the failures of this minute have reached the limit. */
bool auth_limits_closed(struct auth_limits *l, const struct auth_who *w, uint64_t now_ms);
/* Once an attempt. */
void auth_limits_failed(struct auth_limits *l, struct auth_who *w, uint64_t now_ms);
void auth_limits_passed(struct auth_limits *l, const struct auth_who *w, uint64_t now_ms);
