#include "frontend/relay/state/relay_ownership.h"

#include "proto/base/log.h"

#define UNREACHED_SITES_MAX 10
#define WITHDRAWN_MS 60000

static const uint64_t *ids_of(const struct buf *owners, size_t *out_n)
{
    *out_n = owners->len / sizeof(uint64_t);
    return (const void *)buf_slice(owners).p;
}

bool relay_ownership_is_foreign(const struct relay *r, const struct buf *owners, uint64_t site)
{
    size_t n;
    const uint64_t *ids = ids_of(owners, &n);
    return n > 0 && queue_site_owner(site, ids, n) != r->id;
}

/* A node's last relay stays in any case: the next site may answer, and senders must get their notices. */
bool relay_ownership_is_withdrawn(const struct relay *r, const struct buf *owners)
{
    size_t n;
    const uint64_t *ids = ids_of(owners, &n);
    return relay_mono_ms(r) < r->withdrawn_until_ms && (n > 1 || (n == 1 && ids[0] != r->id));
}

void relay_ownership_note_reached(struct relay *r)
{
    r->reached++;
    r->unreached_sites = 0;
    r->withdrawn_until_ms = 0;
}

void relay_ownership_note_unreached(struct relay_site *s, const char *why)
{
    struct relay *r = s->relay;
    r->unreached_sites += s->unreached_at != r->reached;
    s->unreached_at = r->reached;
    if (r->unreached_sites < UNREACHED_SITES_MAX || relay_mono_ms(r) < r->withdrawn_until_ms) {
        return;
    }
    r->withdrawn_until_ms = relay_mono_ms(r) + WITHDRAWN_MS;
    log_warn("relay.unreachable", "this relay (outgoing SMTP client) cannot reach any mail server",
             LOG_U64("sites", r->unreached_sites), LOG_STR("why", why),
             LOG_STR("remedy", "check DNS, and whether port 25 is blocked; or set relay.smarthost"));
}
