/* What both ways of sending a shard's sessions need. */
#include "frontend/backend/sessions_internal.h"
#include "frontend/net/conn.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

METRIC_COUNTER(metric_updates, "pillarbox_session_reports_total",
               "Number of calls with which this process has reported its logged-in sessions to storage.");
METRIC_COUNTER(metric_ended, "pillarbox_sessions_ended_total",
               "Number of sessions ended because the password changed, the user was disabled or removed, or an "
               "operator ended them.");

void session_end(struct session *s)
{
    if (!s->ending) {
        s->ending = true;
        metric_inc(&metric_ended);
        log_info("session.ended", "a session was ended because its login is no longer valid", LOG_STR("user", s->text),
                 LOG_STR("protocol", s->protocol), LOG_STR("ip", s->address));
    }
    conn_end(s->conn);
}

void session_row_fill(Pb__SessionRow *row, struct session *s, uint64_t now_ms)
{
    pb__session_row__init(row);
    row->account = s->account.v;
    row->version = s->version;
    row->age_ms = now_ms - s->began_ms;
    row->user = s->text;
    row->protocol = (char *)(uintptr_t)s->protocol;
    row->address = (char *)(uintptr_t)s->address;
    row->tls = (char *)(uintptr_t)s->tls;
    row->master = (char *)(uintptr_t)s->grant.master_name;
    row->app_password = s->grant.app_password;
}

void sessions_count_update(void)
{
    metric_inc(&metric_updates);
}

struct shard_sessions *sessions_of(const struct session_registry *r, uint32_t shard)
{
    struct hmap_node *h = hmap_first(&r->shards, shard);
    return h == NULL ? NULL : HMAP_ENTRY(h, struct shard_sessions, node);
}

void sessions_mark_unsent(struct shard_sessions *shard)
{
    while (!list_empty(&shard->told)) {
        struct list *last = shard->told.prev;
        list_remove(last);
        list_push_front(&shard->unsent, last);
    }
    buf_reset(&shard->ended);
    shard->next = 0;
    shard->known = false;
}
