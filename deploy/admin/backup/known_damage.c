#include "deploy/admin/backup/known_damage.h"

#include <stdlib.h>

#include "deploy/admin/verbs/calls/map_facts.h"
#include "replication/volume_health.h"

#define DAMAGE_MAX (4 * VOLUME_DAMAGE_MAX)

static enum err damage_alloc(struct verb *v, size_t n, struct known_damage *out)
{
    *out = (struct known_damage){.list = arena_calloc(&v->arena, n + 1, sizeof(Pb__Damage *)),
                                 .nodes = arena_calloc(&v->arena, n + 1, sizeof(uint64_t))};
    if (out->list == NULL || out->nodes == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

/* A node with an older program knows of no damage. */
static void node_ask(struct verb *v, uint64_t node, struct known_damage *io)
{
    Pb__Damage **list;
    size_t n = 0;
    const enum err e = verb_damage_list(v, node, &list, &n);
    if (e != OK && e != ERR_UNSUPPORTED) {
        io->silent = node;
    }
    for (size_t i = 0; i < n && io->n < DAMAGE_MAX; i++) {
        io->list[io->n] = list[i];
        io->nodes[io->n++] = node;
    }
}

enum err known_damage_find(struct verb *v, struct known_damage *out)
{
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    TRY(damage_alloc(v, DAMAGE_MAX, out));
    node_ask(v, map->node, out); /* the first node may not have entered itself into the table yet */
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        if (row->node != map->node && verb_node_is_member(row) && !verb_node_is_down(map, row)) {
            node_ask(v, row->node, out);
        }
    }
    return OK;
}

enum err known_damage_of_shard(struct verb *v, const struct known_damage *all, struct shard_id shard,
                               struct known_damage *out)
{
    TRY(damage_alloc(v, all->n, out));
    for (size_t i = 0; i < all->n; i++) {
        if (all->list[i]->has_shard && all->list[i]->shard == shard.v) {
            out->list[out->n] = all->list[i];
            out->nodes[out->n++] = all->nodes[i];
        }
    }
    return OK;
}

/* --- lines --- */

static int line_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void lines_sort(struct known_damage_lines *lines)
{
    size_t n = 0;
    qsort(lines->at, lines->n, sizeof(*lines->at), line_compare);
    for (size_t i = 0; i < lines->n; i++) {
        if (n == 0 || strcmp(lines->at[n - 1], lines->at[i]) != 0) {
            lines->at[n++] = lines->at[i];
        }
    }
    lines->n = n;
}

static enum err nameless_add(struct verb *v, const Pb__Damage *d, uint64_t node, struct known_damage_lines *io)
{
    const char *line;
    if (d->has_shard) {
        line = arena_printf(&v->arena, "something of shard %u that has no name", d->shard);
    } else {
        line = arena_printf(&v->arena, "a row of node %llu itself", (unsigned long long)node);
    }
    TRY_ALLOC(line);
    io->at[io->n++] = line;
    return OK;
}

enum err known_damage_lines(struct verb *v, const struct known_damage *d, struct known_damage_lines *out)
{
    Pb__DamageName **names = NULL;
    size_t n = 0;
    (void)!verb_damage_names(v, d->list, d->n, &names, &n); /* what is left without a name gets a line too */
    bool *named = arena_calloc(&v->arena, d->n + 1, sizeof(*named));
    *out = (struct known_damage_lines){.at = arena_calloc(&v->arena, n + d->n + 1, sizeof(const char *))};
    if (named == NULL || out->at == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        named[names[i]->damage] = true;
        out->at[out->n++] = verb_damage_text(&v->arena, names[i]);
    }
    for (size_t i = 0; i < d->n; i++) {
        if (!named[i]) {
            TRY(nameless_add(v, d->list[i], d->nodes[i], out));
        }
    }
    lines_sort(out);
    return OK;
}

bool known_damage_lines_have(const struct known_damage_lines *lines, const char *line)
{
    return bsearch(&line, lines->at, lines->n, sizeof(*lines->at), line_compare) != NULL;
}
