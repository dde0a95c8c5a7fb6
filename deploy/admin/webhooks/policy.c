#include "deploy/admin/webhooks/policy.h"

#include "proto/base/minmax.h"

#define PAUSE_FIRST_MS 2000
#define PAUSE_FACTOR 4
#define PAUSE_MS_MAX (4 * 60 * 60 * 1000)
#define OVERLOAD_DOUBLINGS_MAX 7 /* 256 seconds */
#define JITTER_PARTS 10

bool webhook_may_reach(const struct networks *allowed, const struct ip *ip, bool tls)
{
    const struct sockaddr_storage socket_address = ip_socket_address(ip, 0);
    const struct network_address address = network_address_of(&socket_address);
    return (tls && ip_is_public(ip)) || networks_have(allowed, &address);
}

uint32_t webhook_retry_ms(uint32_t attempts, uint64_t total_ms)
{
    uint64_t paused_ms = 0;
    uint32_t pause_ms = PAUSE_FIRST_MS;
    for (uint32_t i = 1; i < attempts && paused_ms < total_ms; i++) {
        paused_ms += pause_ms;
        pause_ms = u32_min(pause_ms * PAUSE_FACTOR, PAUSE_MS_MAX);
    }
    return paused_ms < total_ms ? pause_ms : 0;
}

bool webhook_is_overloaded(uint32_t status)
{
    return status == 429 || status == 502 || status == 503 || status == 504;
}

uint32_t webhook_pause_ms(uint32_t pauses, uint64_t retry_after_ms)
{
    if (retry_after_ms != 0) {
        return (uint32_t)u64_min(retry_after_ms, PAUSE_MS_MAX);
    }
    return (uint32_t)PAUSE_FIRST_MS << u32_min(pauses, OVERLOAD_DOUBLINGS_MAX);
}

uint32_t webhook_jitter_ms(uint32_t pause_ms, uint64_t random)
{
    return pause_ms + (uint32_t)(random % (pause_ms / JITTER_PARTS + 1));
}
