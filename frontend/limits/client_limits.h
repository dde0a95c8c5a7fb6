/* How much a client may do, over the whole cluster (counters.h), by its address, its network and its user. What is
 * refused is not counted, so one address cannot use up the limit of its network. Nothing here blocks. Thread-safe.
 *
 * Each function takes NULL for limits that allow everything. */
#pragma once

#include "frontend/limits/counters.h"
#include "proto/base/networks.h"
#include "proto/base/id.h"

#define CLIENT_EXEMPT_LISTS 4
#define CLIENT_ALLOWLISTED_FACTOR 10

struct client_limits;

/* All but the first are counted for a minute. */
enum client_measure { CLIENT_OPEN, CLIENT_CONNECTS, CLIENT_MESSAGES, CLIENT_BAD_RECIPIENTS, CLIENT_MEASURES };

struct client_limits_config {
    uint32_t by_address[CLIENT_MEASURES]; /* 0: no limit. That of bad recipients also holds for each user */
    uint32_t network_factor;              /* a network may do so many times as much; 0: it has no limit */
    uint32_t user_sessions;               /* 0: no limit */
    struct networks exempt[CLIENT_EXEMPT_LISTS];
};

enum client_trust {
    CLIENT_UNKNOWN,
    CLIENT_ALLOWLISTED, /* may do CLIENT_ALLOWLISTED_FACTOR times as much, whatever its network does */
    CLIENT_EXEMPT       /* only its users have limits */
};

/* One connection, in its session's memory; zeroed at first. */
struct client {
    struct network_address address;
    struct account_id user; /* 0: nobody is logged in */
    enum client_trust trust;
    bool entered;
};

/* The config and the counts outlive it. */
MUST_CHECK enum err client_limits_new(const struct client_limits_config *cfg, struct counters *counters,
                                      struct client_limits **out);
void client_limits_free(struct client_limits *l);

/* A connection from this peer begins. False, and logged: it is over a limit. The trust is CLIENT_UNKNOWN or
 * CLIENT_ALLOWLISTED; an exempt network overrides it. A peer without an address, such as a balancer's health check, is
 * exempt too. */
MUST_CHECK bool client_enter(struct client_limits *l, struct client *c, const struct sockaddr_storage *peer,
                             enum client_trust trust);
/* Also for a client that has not entered. */
void client_leave(struct client_limits *l, struct client *c);
/* ERR_LIMIT, and logged: the user has too many sessions. */
MUST_CHECK enum err client_login(struct client_limits *l, struct client *c, struct account_id user);
void client_logout(struct client_limits *l, struct client *c);

/* Messages and bad recipients are counted by user when there is one, else by address and network. */
void client_count(struct client_limits *l, const struct client *c, enum client_measure m);
/* Whether a limit is reached; that is logged as a refusal. */
bool client_refused(struct client_limits *l, const struct client *c, enum client_measure m);
/* Whether half of a limit is reached. */
bool client_near_limit(struct client_limits *l, const struct client *c, enum client_measure m);
