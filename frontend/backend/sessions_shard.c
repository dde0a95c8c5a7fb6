/* What both ways of sending a shard's sessions need. */
#include "frontend/backend/sessions_internal.h"
#include "proto/base/metrics.h"

METRIC_COUNTER(metric_updates, "pillarbox_session_reports_total", "Calls that tell storage of sessions");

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
