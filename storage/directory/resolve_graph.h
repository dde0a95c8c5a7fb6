/* The resolver's bookkeeping: the addresses to visit, and the targets found with the forwards that lead to them. Each
 * call takes constant time on average. Only resolve.c uses this module. The only error is ERR_NOMEM. */
#pragma once

#include "proto/base/hmap.h"
#include "storage/directory/resolve.h"

/* An address to visit. */
struct resolve_work {
    struct slice address;
    struct slice alias;  /* The alias that named it. */
    struct slice detail; /* The detail of the address that the alias stood for, with its delimiter. */
    struct dir_account forwarder;
    uint32_t via;                      /* The forwarder's position, as in struct dir_via. 0: there is none. */
    const struct resolve_work *parent; /* The address that led here. NULL for the first. */
    bool stays;                        /* An alias domain has led here, and those lead only to our own domains. */
    bool as_asked;                     /* The address has the local part that the caller has given. */
    struct resolve_work *next;
};

struct resolve_graph {
    struct arena *arena;
    struct dir_resolved *out;
    size_t work_max;
    size_t n_work;
    struct resolve_work *first, *last;
    struct hmap seen;
};

void resolve_graph_fini(struct resolve_graph *g);

/* Appends the address, unless it was added for the same forwarder before. Beyond work_max it sets out->list. */
MUST_CHECK enum err resolve_graph_add_work(struct resolve_graph *g, const struct resolve_work *w);
/* `via` is that of the work which has found the target or the forwarder. Adding one again only records that path. */
MUST_CHECK enum err resolve_graph_add_target(struct resolve_graph *g, const struct dir_target *t, uint32_t via);
MUST_CHECK enum err resolve_graph_add_forwarder(struct resolve_graph *g, const struct dir_target *t, uint32_t via,
                                                uint32_t *out_position);
MUST_CHECK enum err resolve_graph_add_alias(struct resolve_graph *g, struct slice name, uint32_t via);
MUST_CHECK enum err resolve_graph_add_nobody(struct resolve_graph *g, struct slice address);
/* Whether the alias has been expanded on a path without forwards. */
bool resolve_graph_has_direct_alias(const struct resolve_graph *g, struct slice name);

/* Makes a target of each forwarder whose forward has reached nobody. */
MUST_CHECK enum err resolve_graph_keep_dead_ends(struct resolve_graph *g);
/* The last call: sets out->answering, and the privacy of remote targets. */
MUST_CHECK enum err resolve_graph_finish(struct resolve_graph *g);
