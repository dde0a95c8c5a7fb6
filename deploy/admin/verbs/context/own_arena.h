/* Gives a verb an empty arena up to the end of a scope. What is allocated there is freed with it, and what the caller
 * has allocated stays, even if the arena is reset. */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "proto/base/scope.h"

struct verb_own_arena {
    struct verb *verb;
    struct arena callers;
};

static inline struct verb_own_arena verb_own_arena_begin(struct verb *v)
{
    const struct verb_own_arena own = {v, v->arena};
    arena_init(&v->arena, own.callers.limit_bytes);
    return own;
}

static inline void verb_own_arena_end(const struct verb_own_arena *own)
{
    arena_fini(&own->verb->arena);
    own->verb->arena = own->callers;
}

#define VERB_OWN_ARENA(v)                                                                                              \
    __attribute__((unused)) SCOPED(verb_own_arena_end) const struct verb_own_arena own_arena = verb_own_arena_begin(v)
