/* This module decides which change hints each subscriber of a storage node receives, so that a frontend hears only of
 * the accounts that its sessions watch. README.md, "Hints", describes the protocol.
 *
 * The node's heartbeat offers each subscriber a random token. The subscriber receives every hint until a request has
 * carried that token. From then on it receives only the hints of the accounts that such requests have registered.
 *
 * Guarantees: A registration never ends silently. Before it is dropped, its subscriber is sent a hint without a MODSEQ,
 * which asks it to read the account again. The node's heartbeat counts that hint like any other, so the subscriber also
 * notices if the hint is lost.
 *
 * Threads: The filter is not thread-safe. The RPC server protects it with its mutex.
 *
 * Failures: If a registration cannot be stored, its subscriber receives every hint again until it reconnects. */
#pragma once

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/rpc/transport/frame.h"

/* A subscriber is asked to renew a registration that no request has renewed for this long. */
#define HINT_FILTER_RENEW_MS (10 * 60 * 1000)
/* A registration is dropped this long after its subscriber was asked to renew it. Hints continue until then. */
#define HINT_FILTER_GRACE_MS (10 * 1000)

/* The caller owns this struct. A zeroed one receives every hint, and is offered no token. */
struct hint_subscriber {
    struct hmap_node node;
    uint64_t token;
    bool is_filtered;
    uint64_t count; /* The number of account hints that the next heartbeat reports to a filtered subscriber. */
    struct list registrations;
};

struct hint_filter {
    struct hmap subscribers;   /* By token. */
    struct hmap registrations; /* By account and token. */
    struct list current;       /* Registrations in the order in which they were last renewed. */
    struct list expiring;      /* Registrations whose subscribers have been asked to renew them, oldest first. */
    size_t registrations_max;
};

void hint_filter_init(struct hint_filter *f, size_t registrations_max);
/* Frees the filter's tables. The caller must have removed all subscribers. */
void hint_filter_fini(struct hint_filter *f);

/* Offers `token` to the zeroed subscriber `s`. If the token is 0 or in use, or memory is short, nothing is offered. */
void hint_filter_add(struct hint_filter *f, struct hint_subscriber *s, uint64_t token);
/* Drops the subscriber's registrations and its token, so that it receives every hint. */
void hint_filter_remove(struct hint_filter *f, struct hint_subscriber *s);

/* Starts filtering for the subscriber that has `token`, and registers or renews `n` accounts for it. Call it before the
 * accounts' MODSEQs are read. An unknown token is ignored. */
void hint_filter_watch(struct hint_filter *f, uint64_t token, const uint64_t *accounts, size_t n, uint64_t now_ms);
/* Returns true if `h` is to be sent to `s`, and then sets *out to the hint as `s` must receive it. Call it exactly once
 * for each published hint and subscriber. */
bool hint_filter_pass(struct hint_filter *f, struct hint_subscriber *s, const struct rpc_hint *h, struct rpc_hint *out);
/* Drops the registrations whose grace period has ended. If another one is due for renewal, returns its subscriber, and
 * sets *out to the hint that the caller must send to it. Otherwise returns NULL. */
struct hint_subscriber *hint_filter_expire(struct hint_filter *f, uint64_t now_ms, struct rpc_hint *out);
