#include "frontend/relay/notices/relay_notify.h"

#include "frontend/relay/notices/relay_notice.h"
#include "frontend/relay/notices/relay_warning.h"
#include "frontend/relay/sending/relay_scheduler.h"
#include "proto/base/log.h"

static bool share_dsn(const Pb__QueueWork *a, const Pb__QueueWork *b)
{
    bool same_reader =
        a->parcel->for_owner == b->parcel->for_owner && (!a->parcel->for_owner || a->parcel->owner == b->parcel->owner);
    return a->shard == b->shard && a->ref->account == b->ref->account && a->ref->email == b->ref->email &&
           same_reader && a->parcel->privacy == b->parcel->privacy;
}

static enum err relay_notify_deliver_dsn(struct relay_parcel *const *group, size_t n)
{
    const struct relay_config *config = &group[0]->relay->config;
    const Pb__QueueWork *notices[RELAY_NOTICES_MAX];
    if (relay_scheduler_must_release(group[0])) {
        return ERR_SHUTDOWN;
    }
    if ((group[0]->work->message->flags & QUEUE_FLAG_WARNING) != 0) {
        return relay_warning_deliver(config, group[0]->work);
    }
    for (size_t i = 0; i < n; i++) {
        notices[i] = group[i]->work;
    }
    return relay_notice_deliver(config, notices, n);
}

static void end_notice(struct relay_parcel *p, enum err e)
{
    if (e == OK || e == ERR_STALE) {
        relay_scheduler_settled(p);
    } else if (e == ERR_SHUTDOWN) {
        relay_scheduler_release(p, 0);
    } else if (e == ERR_NOTFOUND || e == ERR_PERM) {
        const char *status = e == ERR_PERM ? "5.7.1" : "5.1.1"; /* storage looks for another reader after the second */
        relay_status_set_all(&p->statuses, status, "no mailbox takes the notice", "", false);
        relay_scheduler_finish(p);
    } else {
        log_info("relay.notice_waits", "a delivery status notification cannot be delivered now",
                 LOG_STR("id", p->work->message->id), LOG_ERR(e));
        const char *status =
            e == ERR_UNAVAILABLE || e == ERR_TIMEOUT ? "4.3.0" : "4.2.0"; /* the first is retried soon */
        relay_status_set_all(&p->statuses, status, err_text(e), "", false);
        relay_scheduler_finish(p);
    }
}

void relay_notify(struct list *job)
{
    struct relay_parcel *group[RELAY_NOTICES_MAX] = {LIST_ENTRY(job, struct relay_parcel, node)};
    size_t n = 1;
    relay_parcel_dequeue(group[0]);
    LIST_FOREACH_SAFE (it, &group[0]->relay->notifying.jobs) {
        struct relay_parcel *p = LIST_ENTRY(it, struct relay_parcel, node);
        if (n < RELAY_NOTICES_MAX && share_dsn(p->work, group[0]->work)) {
            relay_parcel_dequeue(p);
            group[n++] = p;
        }
    }
    enum err e = relay_notify_deliver_dsn(group, n);
    for (size_t i = 0; i < n; i++) {
        if ((e == ERR_STALE || e == ERR_LIMIT) && n > 1) { /* some are still ours, or they are too many for one */
            end_notice(group[i], relay_notify_deliver_dsn(&group[i], 1));
        } else {
            end_notice(group[i], e);
        }
    }
}
