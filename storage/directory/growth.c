#include "storage/directory/growth.h"

#include "proto/cluster/level.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/mailbox/pb.h"

bool dir_founding_from(const Pb__Founding *m, struct dir_founding *out)
{
    if (m->n_voters % 2 == 0 || m->n_voters > DIR_VOTERS_MAX) {
        return false;
    }
    *out = (struct dir_founding){.n_voters = (uint32_t)m->n_voters, .led = m->led != 0};
    for (size_t i = 0; i < m->n_voters; i++) {
        if (m->voters[i] == 0 || (i > 0 && m->voters[i] <= m->voters[i - 1])) {
            return false;
        }
        out->voters[i] = m->voters[i];
    }
    return true;
}

bool dir_founding_has(const struct dir_founding *f, struct node_id node)
{
    for (uint32_t i = 0; i < f->n_voters; i++) {
        if (f->voters[i] == node.v) {
            return true;
        }
    }
    return false;
}

struct dir_split dir_split_from(const Pb__Split *m)
{
    return (struct dir_split){.from = {m->from}, .to = {m->to}, .first = m->first, .last = m->last, .stays = m->stays};
}

void dir_split_to(const struct dir_split *s, Pb__Split *out)
{
    pb__split__init(out);
    out->from = s->from.v;
    out->to = s->to.v;
    out->first = s->first;
    out->last = s->last;
    out->stays = s->stays;
}

uint32_t dir_splits_max(uint32_t level)
{
    if (level >= LEVEL_MANY_SPLITS) {
        return DIR_SPLITS_MAX;
    }
    return DIR_SPLITS_OLD_MAX;
}

bool dir_growth_may_split(const struct dir_growth *g, uint32_t level)
{
    return !g->stopped && g->n_splits + DIR_SPLITS_RESERVED < dir_splits_max(level);
}

bool dir_growth_splits(const struct dir_growth *g, struct shard_id shard)
{
    for (uint32_t i = 0; i < g->n_splits; i++) {
        if (g->splits[i].from.v == shard.v || g->splits[i].to.v == shard.v) {
            return true;
        }
    }
    return false;
}

bool dir_growth_is_large(const struct dir_growth *g, struct shard_id shard)
{
    const uint32_t bit = shard.v - 1;
    return bit < SHARDS_MAX && (g->large[bit / 8] >> (bit % 8) & 1) != 0;
}

void dir_growth_set_large(struct dir_growth *g, struct shard_id shard, bool large)
{
    const uint32_t bit = shard.v - 1;
    ASSERT(bit < SHARDS_MAX);
    if (large != dir_growth_is_large(g, shard)) {
        g->large[bit / 8] ^= (uint8_t)(1u << (bit % 8));
    }
}

void dir_growth_restart(struct dir_growth *g)
{
    g->wanted = 0;
    g->n_founding = 0;
    g->n_splits = 0;
    memset(g->founding, 0, sizeof(g->founding));
    memset(g->splits, 0, sizeof(g->splits));
}

/* --- as it is stored --- */

static enum err growth_from(const Pb__Growth *m, uint32_t shards, struct dir_growth *out)
{
    if (m->wanted > SHARDS_MAX || m->n_founding > DIR_FOUNDING_MAX || m->n_splits > DIR_SPLITS_MAX ||
        m->large.len > sizeof(out->large) || (m->n_founding > 0 && shards + m->n_founding > m->wanted)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->split_bytes = m->split_bytes;
    out->stopped = m->stopped != 0;
    out->wanted = m->wanted;
    for (; out->n_founding < m->n_founding; out->n_founding++) {
        const Pb__Founding *f = m->founding[out->n_founding];
        if (f->shard != shards + 1 + out->n_founding || !dir_founding_from(f, &out->founding[out->n_founding])) {
            return ERR_HERE(ERR_CORRUPT);
        }
    }
    for (; out->n_splits < m->n_splits; out->n_splits++) {
        out->splits[out->n_splits] = dir_split_from(m->splits[out->n_splits]);
    }
    if (m->large.len > 0) {
        memcpy(out->large, m->large.data, m->large.len);
    }
    return OK;
}

enum err dir_growth_unpack(struct slice packed, uint32_t shards, struct arena *a, struct dir_growth *out)
{
    ProtobufCMessage *m;
    memset(out, 0, sizeof(*out));
    if (shards > SHARDS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (packed.n == 0) {
        return OK;
    }
    TRY(pb_unpack_stored(&pb__growth__descriptor, packed, a, &m));
    return growth_from((const Pb__Growth *)(const void *)m, shards, out);
}

/* A Growth with all that it points to. */
struct growth_message {
    Pb__Growth growth;
    struct dir_growth values;
    Pb__Founding founding[DIR_FOUNDING_MAX];
    Pb__Founding *founding_list[DIR_FOUNDING_MAX];
    Pb__Split splits[DIR_SPLITS_MAX];
    Pb__Split *split_list[DIR_SPLITS_MAX];
};

static void message_fill(struct growth_message *m, uint32_t shards)
{
    struct dir_growth *g = &m->values;
    pb__growth__init(&m->growth);
    m->growth.split_bytes = g->split_bytes;
    m->growth.stopped = g->stopped != 0;
    m->growth.wanted = g->wanted;
    m->growth.n_founding = g->n_founding;
    m->growth.founding = m->founding_list;
    for (uint32_t i = 0; i < g->n_founding; i++) {
        Pb__Founding *f = m->founding_list[i] = &m->founding[i];
        pb__founding__init(f);
        f->shard = shards + 1 + i;
        f->n_voters = g->founding[i].n_voters;
        f->voters = g->founding[i].voters;
        f->led = g->founding[i].led != 0;
    }
    m->growth.n_splits = g->n_splits;
    m->growth.splits = m->split_list;
    for (uint32_t i = 0; i < g->n_splits; i++) {
        m->split_list[i] = &m->splits[i];
        dir_split_to(&g->splits[i], &m->splits[i]);
    }
    m->growth.large = (ProtobufCBinaryData){.len = sizeof(g->large), .data = g->large};
    while (m->growth.large.len > 0 && g->large[m->growth.large.len - 1] == 0) {
        m->growth.large.len--;
    }
}

enum err dir_growth_pack(const struct dir_growth *g, uint32_t shards, struct arena *a, struct slice *out)
{
    struct growth_message m = {.values = *g};
    message_fill(&m, shards);
    const size_t n = pb__growth__get_packed_size(&m.growth);
    uint8_t *p = arena_alloc(a, n + 1);
    TRY_ALLOC(p);
    *out = slice_make(p, pb__growth__pack(&m.growth, p));
    return OK;
}
