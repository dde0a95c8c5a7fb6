#include "frontend/mail/site_hint.h"

#include <string.h>

#include "proto/base/hash.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"

#define HINTS 16384

/* check is key ^ site, so a reader that sees the words of two different writes finds no hint. */
struct hint {
    uint64_t site, check; /* atomic */
};

static struct hint hints[HINTS];

static uint64_t hint_key(const char *originator, const char *domain)
{
    originator = mail_address_domain(originator);
    return hash_table_key(originator, strlen(originator)) * 31 + hash_table_key(domain, strlen(domain));
}

uint64_t site_hint_get(const char *originator, const char *domain)
{
    uint64_t key = hint_key(originator, domain);
    const struct hint *h = &hints[key % HINTS];
    uint64_t site = __atomic_load_n(&h->site, __ATOMIC_RELAXED);
    if (site > QUEUE_SITE_NOTICES && __atomic_load_n(&h->check, __ATOMIC_RELAXED) == (key ^ site)) {
        return site;
    }
    return queue_site_of(slice_str(domain));
}

void site_hint_set(const char *originator, const char *domain, uint64_t site)
{
    uint64_t key = hint_key(originator, domain);
    struct hint *h = &hints[key % HINTS];
    __atomic_store_n(&h->site, site, __ATOMIC_RELAXED);
    __atomic_store_n(&h->check, key ^ site, __ATOMIC_RELAXED);
}
