/* What a relay may do with a parcel as its lease runs (deploy/docs/QUEUE.md). These rules keep two relays from sending
 * one parcel. They are pure, so the simulator's relays obey the same code as the real ones.
 *
 *     0            2/5           3/5             4/5          1
 *     call sent    renew         no final dot    give up      storage may hand it to another relay
 *
 * The leases of a relay whose pod is known to be dead end sooner, after QUEUE_POD_LEASE_MS without a renewal. Such a
 * pod may still run. So a relay in a pod also renews a lease that is QUEUE_POD_DOT_MS old before the final dot, and as
 * often while it waits for the reply.
 *
 * Times are milliseconds of the relay's monotonic clock. A lease counts from the moment at which the call for it was
 * sent, since nobody knows how long the answer was on its way. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define QUEUE_LEASE_RENEW_MS_MAX 3600000 /* a relay that is stuck stops renewing after this time */
#define QUEUE_UNREPORTED_MAX 64          /* results of one shard that wait for their receipt */
#define QUEUE_UNREPORTED_MS_MAX 1000
#define QUEUE_DEAD_RELAYS_MAX 256 /* in one ReadQueueTake */
#define QUEUE_DEAD_GRACE_MS 2000  /* a dead relay's last results may still be on their way */
#define QUEUE_POD_DOT_MS 10000
#define QUEUE_POD_LEASE_MS 30000
#define QUEUE_RELAY_NAME_BYTES_MAX 253 /* of QueueRelayHost.name */
#define QUEUE_POD_LABEL_BYTES_MAX 63   /* of its other fields */

struct queue_lease {
    uint64_t taken_ms; /* when the call that brought the parcel was sent */
    uint64_t asked_ms; /* when that call, or the last renewal that was taken, was sent */
    uint32_t age_ms;   /* of the lease at asked_ms */
    uint32_t lease_ms;
    bool at_dot_in_pod; /* the relay runs in a pod, and sets this when the parcel has come to its final dot */
};

/* The longest ReadQueueTake.wait_ms for leases of this length: the time that a call waits is lost to the leases that it
 * brings. */
uint32_t queue_lease_wait_ms(uint32_t lease_ms);

/* The length of a lease for a parcel of this site, from a relay that asks for lease_ms. */
uint32_t queue_lease_length_ms(uint64_t site, uint32_t lease_ms);

/* The lease of a QueueWork with this age_ms, from a ReadQueueTake that was sent at asked_ms. */
struct queue_lease queue_lease_begin(uint64_t asked_ms, uint32_t age_ms, uint32_t lease_ms);
/* A RENEW for lease_ms that was first sent at asked_ms got the receipt TAKEN. */
void queue_lease_renewed(struct queue_lease *lease, uint64_t asked_ms);
/* A RENEW got the receipt STALE: the parcel is no longer this relay's. */
void queue_lease_lost(struct queue_lease *lease);

/* Whether to send a RENEW. It stays true when the lease is over, for a parcel that still waits for the reply to its
 * final dot. */
bool queue_lease_wants_renewal(const struct queue_lease *lease, uint64_t now_ms);
/* Whether the final dot, or BDAT LAST, may be written now. A renewal can make it true again. */
bool queue_lease_allows_dot(const struct queue_lease *lease, uint64_t now_ms);
/* Whether to give up a parcel whose final dot is not sent. The reply to a dot is awaited and committed however late it
 * comes. */
bool queue_lease_is_over(const struct queue_lease *lease, uint64_t now_ms);

/* Whether a final dot may be written for a shard of which `unreported` results have no receipt, the oldest of them
 * since oldest_ms. This bounds what is sent twice when the relay dies or cannot reach storage. */
bool queue_reports_allow_dot(size_t unreported, uint64_t oldest_ms, uint64_t now_ms);

/* Whether nodes take a QueueRelayHost with these fields. */
bool queue_relay_host_fits(const char *name, const char *pod_uid, const char *pod_namespace);

/* The account's bit in QueueDeadRelay.in_doubt. Many accounts share one. */
uint64_t queue_lease_account_bit(uint64_t account);
