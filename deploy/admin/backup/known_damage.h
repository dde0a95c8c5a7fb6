/* The damage that the nodes know of, for backups and restores. Results lie in the verb's arena. */
#pragma once

#include "deploy/admin/verbs/cluster/damage.h"

struct known_damage {
    Pb__Damage **list; /* what several nodes have is in it several times */
    uint64_t *nodes;   /* whose each is */
    size_t n;
    uint64_t silent; /* a node that is up and has not answered; 0: none */
};

/* Asks all nodes that are up. */
MUST_CHECK enum err known_damage_find(struct verb *v, struct known_damage *out);
/* The part that is in this shard. */
MUST_CHECK enum err known_damage_of_shard(struct verb *v, const struct known_damage *all, struct shard_id shard,
                                          struct known_damage *out);

/* Texts that are safe to print, sorted, each once. */
struct known_damage_lines {
    const char **at;
    size_t n;
};
/* One line for each message, folder or account that the damage concerns, and one for each shard with damage that has no
 * name. */
MUST_CHECK enum err known_damage_lines(struct verb *v, const struct known_damage *d, struct known_damage_lines *out);
bool known_damage_lines_have(const struct known_damage_lines *lines, const char *line);
