/* Walks over all shards of accounts, some of which may not answer. */
#include <stdio.h>

#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/calls/outage.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/sending/queue.h"

#define ELECTION_POLLS 30 /* while a node is down, a shard has 6 s to elect a leader */
#define POLL_MS 200
#define WHERE_BYTES 32
#define NO_LEADER "the shard has no leader that answers"
#define SEE_STATUS " (see `pillarbox ctl cluster status`)"

/* A call also stays unanswered when only its shard has no leader. The node gives its map without one. */
static bool node_is_gone(struct verb *v)
{
    const Pb__ReadMapResult *map;
    return v->unanswered && verb_map(v, &map) != OK;
}

static bool lacks_leader(struct verb *v, enum err e)
{
    return (e == ERR_NOT_LEADER || e == ERR_UNAVAILABLE || e == ERR_TIMEOUT) && e != v->reported && v->unanswered &&
           !node_is_gone(v);
}

static const char *shard_words(struct shard_id shard, char out[WHERE_BYTES])
{
    snprintf(out, WHERE_BYTES, "in shard %u", shard.v);
    return out;
}

static enum err shard_report(struct verb *v, struct shard_id shard, enum err e)
{
    char where[WHERE_BYTES];
    if (lacks_leader(v, e)) {
        return verb_fail_on(v, e, NULL, shard_words(shard, where), CODED("queue.no_leader", NO_LEADER SEE_STATUS));
    }
    return verb_report(v, e, shard_words(shard, where));
}

enum err verb_queue_shards(struct verb *v, verb_shard_visit visit, void *user)
{
    uint32_t shards;
    enum err first = OK;
    TRY(verb_report(v, verb_shards(v, &shards), NULL));
    for (struct shard_id shard = {1}; shard.v <= shards; shard.v++) {
        v->reported = OK; /* two shards may fail alike */
        enum err e = shard_report(v, shard, visit(v, shard, user));
        if (first == OK) {
            first = e;
        }
        if (e == ERR_UNSUPPORTED || (e != OK && (node_is_gone(v) || verb_flush(v) != OK))) {
            break; /* the other shards would fare no better */
        }
    }
    return verb_fail_quietly(v, first);
}

/* --- reads that do without a shard --- */

/* Returns whether an election may still change that. */
static bool leaderless_mark(struct verb *v, const Pb__ReadMapResult *map, struct verb_queue_read *r)
{
    const bool any_down = verb_nodes_down(map) > 0;
    struct shard_id first = {0};
    r->missing[0] = any_down && map->n_leaders > 0 && map->leaders[0] == 0;
    for (uint32_t shard = 1; shard <= r->shards; shard++) {
        r->missing[shard] = any_down && shard < map->n_leaders && map->leaders[shard] == 0;
        if (r->missing[shard] && first.v == 0) {
            first.v = shard;
        }
    }
    return first.v != 0 && !verb_outage_of_majority(v, map, first);
}

static enum err leaderless_poll(struct verb *v, struct verb_queue_read *r)
{
    for (unsigned polls = 1;; polls++) {
        const Pb__ReadMapResult *map;
        arena_reset(&v->arena);
        TRY(verb_map(v, &map));
        if (!leaderless_mark(v, map, r) || polls == ELECTION_POLLS) {
            return OK;
        }
        backend_pause(POLL_MS);
    }
}

/* A call for each such shard would wait for its whole time. The maps get an arena of their own. */
static enum err leaderless_find(struct verb *v, struct verb_queue_read *r)
{
    VERB_OWN_ARENA(v);
    return leaderless_poll(v, r);
}

enum err verb_queue_read_begin(struct verb *v, struct verb_queue_read *r)
{
    TRY(verb_shards(v, &r->shards));
    r->missing = arena_calloc(&v->arena, (size_t)r->shards + 1, sizeof(*r->missing));
    TRY_ALLOC(r->missing);
    enum err e = verb_require(v, FEATURE_HANDOFF_LIST);
    r->handoffs = e == OK;
    if (e != ERR_UNSUPPORTED) {
        TRY(e);
    }
    return leaderless_find(v, r);
}

enum err verb_queue_read_shard(struct verb *v, struct shard_id shard, void *read)
{
    struct verb_queue_read *r = read;
    char where[WHERE_BYTES];
    if (!r->missing[shard.v]) {
        enum err e = r->visit(v, shard, r->user);
        if (!lacks_leader(v, e)) {
            return e;
        }
    }
    r->missing[shard.v] = true;
    r->n_missing++;
    verb_warn_on(v, shard_words(shard, where),
                 CODED("queue.shard_left_out", NO_LEADER ", so its mail is left out" SEE_STATUS));
    return OK;
}

enum err verb_queue_read_end(struct verb *v, const struct verb_queue_read *r)
{
    if (r->n_missing == 0) {
        return OK;
    }
    if (r->n_missing == r->shards) {
        verb_end(v);
        return verb_fail_quietly(v, ERR_UNAVAILABLE);
    }
    v->incomplete = true;
    return verb_end_unhealthy(v, ERR_UNAVAILABLE);
}
