/* Marks a replica as unsound: for the rebuild, and for other threads. */
#include "replication/volume_run.h"

void volume_publish_health(struct group *g)
{
    enum volume_replica_health health = VOLUME_REPLICA_SOUND;
    if (g->state == GROUP_FAILED) {
        health = g->copy_in != NULL ? VOLUME_REPLICA_REBUILDING : VOLUME_REPLICA_DAMAGED;
    } else if (g->health.disputed) {
        health = VOLUME_REPLICA_DISPUTED;
    } else if (!list_empty(&g->health.rebuild.list)) {
        health = VOLUME_REPLICA_DAMAGED;
    } else if (g->health.has_lost_write) {
        health = VOLUME_REPLICA_REPAIRING;
    }
    __atomic_store_n(&g->health.published, (unsigned)health, __ATOMIC_RELEASE);
    __atomic_store_n(&g->health.is_stopped, g->state == GROUP_FAILED, __ATOMIC_RELEASE);
}

void volume_want_rebuild(struct volume *v, struct group *g, uint64_t now_ms)
{
    struct group_rebuild *r = &g->health.rebuild;
    if (v->health.store == NULL || !list_empty(&r->list)) {
        return;
    }
    r->source.v = 0;
    r->differs = false;
    r->since_ms = r->due_ms = now_ms;
    list_push_back(&v->health.rebuilding, &r->list);
    volume_publish_health(g);
}
