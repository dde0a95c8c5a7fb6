#include "proto/mail/queue.h"

#include "proto/base/bytes.h"
#include "proto/base/hash.h"

uint64_t queue_site_of(struct slice name)
{
    uint64_t site = hash_stable(name.p, name.n);
    if (site <= QUEUE_SITE_NOTICES) {
        return QUEUE_SITE_NOTICES + 1;
    }
    return site;
}

bool queue_site_is_remote_accounts(uint64_t site)
{
    return site == queue_site_of(slice_str(QUEUE_SITE_REMOTE_NAME));
}

bool queue_site_is_local(uint64_t site)
{
    return site == QUEUE_SITE_NOTICES || site == queue_site_of(slice_str(QUEUE_SITE_LOCAL_NAME)) ||
           queue_site_is_remote_accounts(site);
}

/* Rendezvous hashing: each relay draws a number for the site, and the highest wins. */
uint64_t queue_site_owner(uint64_t site, const uint64_t *relays, size_t n_relays)
{
    uint64_t owner = 0;
    uint64_t highest = 0;
    for (size_t i = 0; i < n_relays; i++) {
        uint8_t pair[16];
        put_le64(pair, site);
        put_le64(pair + 8, relays[i]);
        uint64_t draw = hash_stable(pair, sizeof(pair));
        if (draw >= highest) {
            highest = draw;
            owner = relays[i];
        }
    }
    return owner;
}

uint64_t queue_member_of(const char *address)
{
    uint8_t folded[512];
    size_t n = 0;
    for (; n < sizeof(folded) && address[n] != '\0'; n++) {
        folded[n] = ascii_lower((uint8_t)address[n]);
    }
    return hash_stable(folded, n);
}
