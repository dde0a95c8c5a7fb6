#include "frontend/relay/relay_id.h"

#include "frontend/relay/state/relay_parcel.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

#define WHY_BYTES 1024

void relay_id_warn_no_lock(const struct relay_config *config, const struct buf *why)
{
    log_warn("relay.no_lock",
             "this relay has no lock file; if the relay crashes, the mail that it has taken from the queue will wait "
             "until relay.lease expires",
             LOG_STR("dir", config->lock_dir), LOG_SLICE("why", buf_slice(why)));
}

void relay_id_take(struct relay *r, const struct relay_lock_dir *dir)
{
    SCOPED_BUF(why, WHY_BYTES);
    r->id = rng_u64(rng_system()) | 1;
    if (relay_lock_take(&r->lock, dir, r->id, &why) != OK) {
        relay_id_warn_no_lock(&r->config, &why);
    } else if (r->config.lock_dir_in_store) {
        relay_lock_flush(&r->lock);
    }
}

void relay_id_change(struct relay *r, uint64_t node)
{
    log_warn("relay.named_dead",
             "a frontend has reported this relay (outgoing SMTP client) as dead, although it is still running. The "
             "relay abandons the deliveries that it has taken from the queue (`parcels` is their number), and "
             "continues under a new id",
             LOG_U64("node", node), LOG_STR("dir", r->config.lock_dir), LOG_U64("parcels", r->n_parcels));
    LIST_FOREACH (it, &r->parcels) {
        struct relay_parcel *p = LIST_ENTRY(it, struct relay_parcel, of_relay);
        queue_lease_lost(&p->lease);
        p->in_doubt = false; /* its notes go with the old file */
        p->lock_slot = 0;
    }
    relay_lock_release(&r->lock, false);
    relay_id_take(r, r->lock.dir);
}
