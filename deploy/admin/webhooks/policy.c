#include "deploy/admin/webhooks/policy.h"

#include "proto/base/minmax.h"

#define PAUSE_FIRST_MS 2000
#define PAUSE_FACTOR 4
#define PAUSE_MS_MAX (4 * 60 * 60 * 1000)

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
