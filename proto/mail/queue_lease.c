#include "proto/mail/queue_lease.h"

#include <string.h>

#include "proto/mail/queue.h"

#define RENEW_FIFTHS 2
#define LAST_DOT_FIFTHS 3
#define OVER_FIFTHS 4
#define WAITS_PER_LEASE 15
#define WAIT_MS_MAX 20000

static bool has_run(const struct queue_lease *lease, uint64_t fifths, uint64_t now_ms)
{
    return now_ms + lease->age_ms >= lease->asked_ms + lease->lease_ms * fifths / 5;
}

static bool is_too_old_for_pod(const struct queue_lease *lease, uint64_t now_ms)
{
    return lease->at_dot_in_pod && now_ms + lease->age_ms >= lease->asked_ms + QUEUE_POD_DOT_MS;
}

uint32_t queue_lease_wait_ms(uint32_t lease_ms)
{
    if (lease_ms / WAITS_PER_LEASE > WAIT_MS_MAX) {
        return WAIT_MS_MAX;
    }
    return lease_ms / WAITS_PER_LEASE;
}

uint32_t queue_lease_length_ms(uint64_t site, uint32_t lease_ms)
{
    if (lease_ms > QUEUE_REMOTE_LEASE_MS_MAX && queue_site_is_remote_accounts(site)) {
        return QUEUE_REMOTE_LEASE_MS_MAX;
    }
    return lease_ms;
}

struct queue_lease queue_lease_begin(uint64_t asked_ms, uint32_t age_ms, uint32_t lease_ms)
{
    return (struct queue_lease){.taken_ms = asked_ms, .asked_ms = asked_ms, .age_ms = age_ms, .lease_ms = lease_ms};
}

void queue_lease_renewed(struct queue_lease *lease, uint64_t asked_ms)
{
    if (asked_ms >= lease->asked_ms) {
        lease->asked_ms = asked_ms;
        lease->age_ms = 0;
    }
}

void queue_lease_lost(struct queue_lease *lease)
{
    lease->lease_ms = 0;
}

bool queue_lease_wants_renewal(const struct queue_lease *lease, uint64_t now_ms)
{
    return lease->lease_ms > 0 && (has_run(lease, RENEW_FIFTHS, now_ms) || is_too_old_for_pod(lease, now_ms)) &&
           now_ms < lease->taken_ms + QUEUE_LEASE_RENEW_MS_MAX;
}

bool queue_lease_allows_dot(const struct queue_lease *lease, uint64_t now_ms)
{
    return !has_run(lease, LAST_DOT_FIFTHS, now_ms) && !is_too_old_for_pod(lease, now_ms);
}

bool queue_lease_is_over(const struct queue_lease *lease, uint64_t now_ms)
{
    return has_run(lease, OVER_FIFTHS, now_ms);
}

bool queue_reports_allow_dot(size_t unreported, uint64_t oldest_ms, uint64_t now_ms)
{
    return unreported == 0 || (unreported < QUEUE_UNREPORTED_MAX && now_ms <= oldest_ms + QUEUE_UNREPORTED_MS_MAX);
}

bool queue_relay_host_fits(const char *name, const char *pod_uid, const char *pod_namespace)
{
    return strlen(name) <= QUEUE_RELAY_NAME_BYTES_MAX && strlen(pod_uid) <= QUEUE_POD_LABEL_BYTES_MAX &&
           strlen(pod_namespace) <= QUEUE_POD_LABEL_BYTES_MAX;
}

uint64_t queue_lease_account_bit(uint64_t account)
{
    return UINT64_C(1) << (account * UINT64_C(0x9e3779b97f4a7c15) >> 58);
}
