/* Control calls, between turns: leadership, configuration, status, and the copies that backups pull. */
#include <string.h>

#include "replication/volume_run.h"

static struct group *running_group(struct volume *v, struct shard_id shard)
{
    struct group *g = volume_group(v, shard);
    return g != NULL && g->state == GROUP_RUNNING ? g : NULL;
}

enum err volume_transfer(struct volume *v, struct shard_id shard, struct node_id to)
{
    struct group *g = running_group(v, shard);
    if (g == NULL) {
        return ERR_NOT_LEADER;
    }
    enum err e = volume_step_transfer(v, g, to, clock_mono_ms(v->cfg.clock));
    volume_end_reader(v);
    return e;
}

static enum err change_servers(struct volume *v, struct group *g, const struct raft_server_info *servers, size_t n)
{
    if (n == 0 || n > RAFT_SERVERS_MAX) {
        return ERR_INVAL;
    }
    buf_reset(&v->scratch);
    TRY(raft_configuration_put(servers, n, &v->scratch));
    return volume_step_change(v, g, buf_slice(&v->scratch), clock_mono_ms(v->cfg.clock));
}

enum err volume_change(struct volume *v, struct shard_id shard, const struct raft_server_info *servers, size_t n)
{
    struct group *g = running_group(v, shard);
    if (g == NULL) {
        return ERR_NOT_LEADER;
    }
    enum err e = change_servers(v, g, servers, n);
    volume_end_reader(v);
    return e;
}

enum err volume_status(struct volume *v, struct shard_id shard, struct volume_status *out)
{
    struct group *g = running_group(v, shard);
    if (g == NULL) {
        return ERR_NOTFOUND;
    }
    memset(out, 0, sizeof(*out));
    out->term = raft_driver_term(g->raft);
    out->leader = raft_driver_leader(g->raft);
    out->silent_ms = raft_driver_silent_ms(g->raft, clock_mono_ms(v->cfg.clock));
    out->serves = raft_driver_serves(g->raft);
    out->log_first = g->meta.log_first;
    out->log_last = g->meta.log_last;
    out->commit = raft_driver_commit_index(g->raft);
    out->applied = g->meta.applied;
    out->changing = raft_driver_changing(g->raft);
    out->n_servers = raft_driver_servers(g->raft, out->servers);
    for (size_t i = 0; i < out->n_servers; i++) {
        out->match[i] = raft_driver_match(g->raft, out->servers[i].node);
    }
    return OK;
}

uint64_t volume_answered_ms(struct volume *v, struct shard_id shard, struct node_id server)
{
    struct group *g = running_group(v, shard);
    return g != NULL && raft_driver_leads(g->raft) ? raft_driver_answered_ms(g->raft, server) : 0;
}

void volume_pull(struct volume *v, struct volume_pull *p)
{
    struct group *g = running_group(v, p->shard);
    if (g == NULL) {
        p->done(p, ERR_NOT_LEADER, NULL);
    } else {
        copy_out_asked(&v->copies, g, p, clock_mono_ms(v->cfg.clock));
        volume_cleanup(v, g);
    }
}

void volume_pulls_end(struct volume *v)
{
    copy_out_backups_end(&v->copies);
}

void volume_prefetch_by(struct volume *v, struct repl_prefetcher by)
{
    v->prefetcher = by;
}

void volume_before_flush(struct volume *v, void (*call)(void *ctx), void *ctx)
{
    v->before_flush = call;
    v->before_flush_ctx = ctx;
}

void volume_prefetched(struct volume *v, struct repl_prefetch *job)
{
    struct group *g = volume_group(v, job->shard);
    prefetch_end(job);
    if (g != NULL) {
        copy_in_admit(g);
        volume_activate(v, g);
        volume_cleanup(v, g);
        volume_catch_up_prefetched(g);
        if (copy_in_may_pull(g)) {
            v->grid_ms = 0;
        }
    }
}
