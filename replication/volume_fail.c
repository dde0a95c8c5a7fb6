/* Handles a group that has failed: it starts again from the disk, or stops. */
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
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

void volume_switched(struct volume *v, struct group *g)
{
    uint8_t prefix[5];
    key_state_prefix(g->replica, prefix);
    if (g->fsm.moved != NULL) {
        g->fsm.moved(g->fsm.ctx, prefix);
    }
    v->garbage = true;
    volume_reload(v, g);
}

static enum err reload_group(struct volume *v, struct group *g)
{
    SCOPED_TXN(t);
    enum err e = kv_begin(v->cfg.kv, false, &t);
    copy_in_drop(g);
    copy_out_drop(g);
    volume_catch_up_forget(g, UINT64_MAX);
    TRY(group_reload(g, t)); /* t is NULL when the store is gone: then the group only forgets */
    return e;
}

void volume_reload(struct volume *v, struct group *g)
{
    list_remove(&g->active);
    list_remove(&g->batch);
    list_remove(&g->cleanup);
    list_remove(&g->submit);
    list_remove(&g->count);
    v->garbage = v->garbage || g->copy_in != NULL; /* the rows that it has written */
    enum err e = reload_group(v, g);
    volume_fail_waiting(g, ERR_UNAVAILABLE);
    list_remove(&g->start);
    if (e == OK) {
        list_push_back(&v->starting, &g->start);
    } else if (e == ERR_IO) {
        v->dead = true;
    } else {
        volume_quarantine(g);
    }
}

void volume_quarantine(struct group *g)
{
    log_error("replica.corrupt", "a row is corrupt: the shard stops here; verify the volume with ctl check",
              LOG_U64("shard", g->shard.v), LOG_U64("replica", g->replica), LOG_U64("applied", g->meta.applied));
    g->state = GROUP_FAILED;
    group_publish_stopped(g);
    list_remove(&g->active);
    list_remove(&g->cleanup);
    list_remove(&g->start);
    list_remove(&g->submit);
    list_remove(&g->count);
    volume_fail_waiting(g, ERR_UNAVAILABLE);
}

void volume_abort_batch(struct volume *v)
{
    for (struct list *it = list_pop_front(&v->batch); it != NULL; it = list_pop_front(&v->batch)) {
        struct group *g = LIST_ENTRY(it, struct group, batch);
        copy_in_aborted(g);
        group_aborted(g);
    }
}
