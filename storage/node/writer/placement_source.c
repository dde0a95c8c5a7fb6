#include "storage/node/writer/placement_source.h"

/* The tables may change between two reads. The nodes are read last, so that a pin or plan never names a node that seems
 * removed because it is new. */
bool placement_source_refresh(struct placement_source *s, struct node_table *from)
{
    const uint64_t generation = node_table_generation(from);
    if (s->table.nodes != NULL && generation == s->generation) {
        return false;
    }
    s->generation = generation;
    s->settings = node_table_cluster(from);
    node_table_pins(from, s->pins);
    node_table_plans(from, s->plans, &s->standbys);
    s->table = (struct placement_table){.nodes = s->nodes,
                                        .replicas = s->settings.replicas,
                                        .pins = s->pins,
                                        .plans = s->settings.level >= LEVEL_PLANS ? s->plans : NULL,
                                        .standbys = &s->standbys};
    for (struct node_table_row row = {.id = {0}}; s->table.n < DIR_NODES_ROWS_MAX && node_table_next(from, &row);) {
        s->table.highest = row.id;
        if (row.claimed && !row.removed) {
            s->nodes[s->table.n++] = placement_node_of(&row);
        }
    }
    return true;
}
