/* Elects the one frontend that does a job for the cluster. The lease is a setting of the directory, which its holder
 * rewrites again and again. Another frontend takes it when it has seen the same version for the lease's whole duration,
 * by its own monotonic clock. No clocks are compared. A lease belongs to one thread. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/schema/setting.pb-c.h"

struct lease {
    struct backend *backend;
    Pb__SettingKind kind; /* one whose value is a Lease */
    uint64_t duration_ms;
    uint64_t id; /* of this process */
    uint64_t held_until_ms;
    uint64_t seen_version, seen_since_ms;
};

struct lease lease_make(struct backend *b, Pb__SettingKind kind, uint64_t duration_ms);
/* Renews the lease, or takes it if it is free. Call it every lease_renew_ms. Blocks the fiber for a few seconds at
 * most, and fails as backend_call does. ERR_STALE: another frontend was quicker. */
MUST_CHECK enum err lease_renew(struct lease *l);
uint64_t lease_renew_ms(const struct lease *l);
bool lease_held(const struct lease *l);
/* Lets another frontend take it at once. Blocks as lease_renew does. */
void lease_give_up(struct lease *l);
