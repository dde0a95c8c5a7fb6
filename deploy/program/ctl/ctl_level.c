#include "deploy/program/ctl/ctl_level.h"

#include <time.h>

#include "proto/base/rng.h"
#include "proto/rpc/level.h"

#define TRIES 400
#define PAUSE_MS 25

uint32_t ctl_level_of(const Pb__ReadMapResult *map)
{
    return map->cluster == NULL || map->cluster->level == 0 ? LEVEL_FIRST : map->cluster->level;
}

/* Pauses if the level is about to be there, or a shard's leader is about to learn of it. False: it is not. */
static bool level_pause(struct ctl *c, uint32_t level)
{
    const Pb__ReadMapResult *map;
    if (ctl_map(c, &map) != OK || map->level < level) {
        return false;
    }
    if (map->n_nodes > 1 && ctl_level_of(map) > LEVEL_FIRST && ctl_level_of(map) < level) {
        return false;
    }
    nanosleep(&(struct timespec){.tv_nsec = PAUSE_MS * 1000000L}, NULL);
    return true;
}

enum err ctl_level_write(struct ctl *c, uint32_t level, const struct ctl_exchange *x)
{
    /* One id for all tries: the leader before the one that refuses may have done it, and its answer was lost. */
    struct u128 id = rng_u128(rng_system());
    struct ctl_exchange same = *x;
    same.request_id = &id;
    for (int i = 0; i < TRIES; i++) {
        enum err e = ctl_exchange(c, &same);
        if (e != ERR_UNSUPPORTED || !level_pause(c, level)) {
            return e;
        }
    }
    return ERR_UNSUPPORTED;
}

enum err ctl_level_await(struct ctl *c, uint32_t level)
{
    for (int i = 0; i < TRIES; i++) {
        const Pb__ReadMapResult *map;
        TRY(ctl_map(c, &map));
        if (ctl_level_of(map) >= level) {
            return OK;
        }
        if (!level_pause(c, level)) {
            break;
        }
    }
    return ERR_UNSUPPORTED;
}
