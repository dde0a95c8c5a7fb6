#include "deploy/program/verbs/level.h"

#include <time.h>

#include "proto/base/rng.h"
#include "proto/rpc/level.h"

#define TRIES 400
#define PAUSE_MS 25

uint32_t verb_level_of(const Pb__ReadMapResult *map)
{
    return map->cluster == NULL || map->cluster->level == 0 ? LEVEL_FIRST : map->cluster->level;
}

/* Pauses if the level is about to be there, or a shard's leader is about to learn of it. False: it is not. */
static bool level_pause(struct verb *v, uint32_t level)
{
    const Pb__ReadMapResult *map;
    if (verb_map(v, &map) != OK || map->level < level) {
        return false;
    }
    if (map->n_nodes > 1 && verb_level_of(map) > LEVEL_FIRST && verb_level_of(map) < level) {
        return false;
    }
    nanosleep(&(struct timespec){.tv_nsec = PAUSE_MS * 1000000L}, NULL);
    return true;
}

enum err verb_level_write(struct verb *v, uint32_t level, const struct verb_exchange *x)
{
    /* One id for all tries: the leader before the one that refuses may have done it, and its answer was lost. */
    struct u128 id = rng_u128(rng_system());
    struct verb_exchange same = *x;
    same.request_id = &id;
    for (int i = 0; i < TRIES; i++) {
        enum err e = verb_exchange(v, &same);
        if (e != ERR_UNSUPPORTED || !level_pause(v, level)) {
            return e;
        }
    }
    return ERR_UNSUPPORTED;
}

enum err verb_level_await(struct verb *v, uint32_t level)
{
    for (int i = 0; i < TRIES; i++) {
        const Pb__ReadMapResult *map;
        TRY(verb_map(v, &map));
        if (verb_level_of(map) >= level) {
            return OK;
        }
        if (!level_pause(v, level)) {
            break;
        }
    }
    return ERR_UNSUPPORTED;
}
