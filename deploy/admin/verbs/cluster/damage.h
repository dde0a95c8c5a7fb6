/* The damage in the nodes' stores: asks a node about it, gives orders, and finds out whose mail it concerns. Results
 * lie in the arena. */
#pragma once

#include "deploy/admin/verbs/cluster/nodes.h"
#include "proto/schema/damage.pb-c.h"

/* Sends the request to that node; 0: to the one that ctl talks to. `out` may be NULL. ERR_UNSUPPORTED: its program is
 * older. */
MUST_CHECK enum err verb_scrub(struct verb *v, uint64_t node, const Pb__ReadScrub *req, Pb__ReadScrubResult **out);
/* The same with a line in the audit log. */
MUST_CHECK enum err verb_scrub_order(struct verb *v, uint64_t node, const Pb__ReadScrub *req, const char *what,
                                     Pb__ReadScrubResult **out);
/* Says why a node has not done its part. Returns e, which may be OK. */
enum err verb_scrub_report(struct verb *v, uint64_t node, enum err e);

/* All that is not repaired on the node. */
MUST_CHECK enum err verb_damage_list(struct verb *v, uint64_t node, Pb__Damage ***out, size_t *out_n);
/* What belongs to that damage, by its shards' leaders. Each name's `damage` is a position in `damage`. Some damage has
 * no name, and some has many. After an error the names that were found so far are set too. */
MUST_CHECK enum err verb_damage_names(struct verb *v, Pb__Damage *const *damage, size_t n, Pb__DamageName ***out,
                                      size_t *out_n);
/* For a line: `alice@example.com, folder INBOX, UID 7`. "?" without memory. */
const char *verb_damage_text(struct arena *arena, const Pb__DamageName *name);

/* "repairing", "rebuilding", "damaged" or "disputed". NULL: it is sound. */
const char *verb_health_name(Pb__ReplicaHealth health);

/* The replies of the nodes that have told the cluster of damage. */
struct verb_unsound {
    Pb__ReadScrubResult **nodes;
    size_t n;
};
/* A node that does not answer is left out. */
MUST_CHECK enum err verb_unsound_find(struct verb *v, struct verb_unsound *out);
Pb__ReplicaHealth verb_unsound_health(const struct verb_unsound *u, uint64_t node, uint32_t shard);
