/* Handles a group that has failed: it starts again from the disk, or stops. */
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "replication/log/key.h"
#include "replication/volume_run.h"

void volume_fail_waiting(struct group *g, enum err status)
{
    for (struct proposal *p = group_land(g); p != NULL; p = group_land(g)) {
        volume_answer(p, ERR_UNAVAILABLE);
    }
    for (struct proposal *p = group_pop(g); p != NULL; p = group_pop(g)) {
        volume_answer(p, status);
    }
}

void volume_answer_held(struct group *g, struct group_held *h, enum err status)
{
    list_remove(&h->list);
    g->health.n_held--;
    h->proposal->done(h->proposal, status, slice_make(h + 1, status == OK ? h->result_n : 0));
    mem_free(h);
}

void volume_switched(struct volume *v, struct group *g)
{
    uint8_t prefix[5];
    key_state_prefix(g->replica, prefix);
    if (g->fsm.moved != NULL) {
        g->fsm.moved(g->fsm.ctx, prefix);
    }
    v->garbage = true;
    list_remove(&g->health.rebuild.list);
    g->health.rebuild.differs = false;
    g->health.rebuild.is_ordered = false;
    g->health.has_lost_write = false;
    g->health.cleanup_stopped = false;
    volume_reload(v, g);
}

static enum err reload_group(struct volume *v, struct group *g)
{
    SCOPED_TXN(t);
    enum err e = kv_begin(v->cfg.kv, false, &t);
    TRY(group_reload(g, t)); /* t is NULL when the store is gone: then the group only forgets */
    return e;
}

static void unlist(struct volume *v, struct group *g)
{
    list_remove(&g->active);
    list_remove(&g->batch);
    list_remove(&g->cleanup);
    list_remove(&g->submit);
    list_remove(&g->count);
    list_remove(&g->start);
    v->garbage = v->garbage || g->copy_in != NULL; /* the rows that it has written */
    copy_in_drop(g);
    copy_out_drop(g);
    volume_catch_up_forget(g, UINT64_MAX);
}

static void fail_all(struct group *g)
{
    while (!list_empty(&g->health.held)) {
        volume_answer_held(g, LIST_ENTRY(g->health.held.next, struct group_held, list), ERR_UNAVAILABLE);
    }
    volume_fail_waiting(g, ERR_UNAVAILABLE);
}

void volume_reload(struct volume *v, struct group *g)
{
    if (g->health.rebuild.differs) {
        volume_stop(v, g);
        return;
    }
    unlist(v, g);
    enum err e = reload_group(v, g);
    fail_all(g);
    if (e == OK) {
        list_push_back(&v->starting, &g->start);
    } else if (e == ERR_IO) {
        v->dead = true;
    } else {
        volume_quarantine(v, g, e);
    }
    volume_publish_health(g);
}

void volume_stop(struct volume *v, struct group *g)
{
    unlist(v, g);
    enum err ignored = group_reload(g, NULL);
    (void)ignored; /* it reads nothing */
    fail_all(g);
    g->health.rebuild.id++; /* what peers said before, this replica may have acknowledged more since */
    g->health.disputed = false;
    __atomic_store_n(&g->leader, 0, __ATOMIC_RELEASE);
    volume_publish_health(g);
}

void volume_quarantine(struct volume *v, struct group *g, enum err e)
{
    log_error(
        "replica.corrupt", "a database row is corrupt; the shard is stopped on this node until its replica is repaired",
        LOG_U64("shard", g->shard.v), LOG_U64("replica", g->replica), LOG_U64("applied", g->meta.applied), LOG_ERR(e));
    volume_stop(v, g);
    volume_want_rebuild(v, g, clock_mono_ms(v->cfg.clock));
}

void volume_abort_batch(struct volume *v)
{
    for (struct list *it = list_pop_front(&v->batch); it != NULL; it = list_pop_front(&v->batch)) {
        struct group *g = LIST_ENTRY(it, struct group, batch);
        copy_in_aborted(g);
        group_aborted(g);
    }
}
