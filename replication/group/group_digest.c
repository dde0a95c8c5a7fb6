/* Keeps the digest of a group's state up (group_health.h), and remembers what it was after each of the last entries. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "replication/group/group_run.h"

void group_digest_begin(struct group *g)
{
    if (g->health.store != NULL) {
        (void)kv_checked_take_change(g->health.store); /* not this group's */
    }
}

static bool is_before(struct slice key, const struct key_rest *at)
{
    return at != NULL && key.n > 0 && slice_cmp(key_without_replica(key), key_rest_slice(at)) < 0;
}

/* A write's change is known only when the next one comes: its value may be reserved, and filled later. */
void group_digest_wrote(struct group *g, struct slice key)
{
    struct group_health *h = &g->health;
    if (h->store == NULL) {
        return;
    }
    const uint32_t change = kv_checked_take_change(h->store);
    g->next_stats.changes += change;
    if (h->write_is_counted) {
        g->next_stats.usage.digest += change;
    }
    if (h->write_is_scrubbed) {
        g->next_stats.scrub_sum += change;
    }
    h->write_is_counted = g->counted || (key.n > 0 && group_counts_row(g, key));
    h->write_is_scrubbed = is_before(key, h->scrub_at);
}

void group_digest_applied(struct group *g)
{
    struct group_health *h = &g->health;
    const uint64_t index = g->next.applied;
    if (h->store == NULL) {
        return;
    }
    group_digest_wrote(g, slice_make("", 0));
    if (h->changes == NULL && g->state == GROUP_RUNNING && !group_is_alone(g)) {
        h->changes = mem_alloc(GROUP_CHANGES * sizeof(*h->changes));
    }
    if (h->changes == NULL) {
        h->changes_from = index + 1;
        return;
    }
    if (index == g->meta.applied + 1) {
        h->changes[g->meta.applied % GROUP_CHANGES] = g->stats.changes;
        h->changes_from = u64_min(h->changes_from, g->meta.applied);
    }
    h->changes[index % GROUP_CHANGES] = g->next_stats.changes;
    h->changes_from = u64_max(h->changes_from, u64_minus(index, GROUP_CHANGES - 1));
}

static bool changes_at(const struct group *g, uint64_t index, uint32_t *out)
{
    const struct group_health *h = &g->health;
    if (index == g->meta.applied) {
        *out = g->stats.changes;
        return true;
    }
    if (h->changes == NULL || index < h->changes_from || index > g->meta.applied) {
        return false;
    }
    *out = h->changes[index % GROUP_CHANGES];
    return true;
}

bool group_digest_change(const struct group *g, uint64_t first, uint64_t last, uint32_t *out)
{
    uint32_t before;
    uint32_t after;
    if (!changes_at(g, first, &before) || !changes_at(g, last, &after)) {
        return false;
    }
    *out = after - before;
    return true;
}

bool group_digest_at(const struct group *g, uint64_t index, uint32_t *out)
{
    uint32_t since;
    if (!g->counted || !group_digest_change(g, index, g->meta.applied, &since)) {
        return false;
    }
    *out = g->stats.usage.digest - since;
    return true;
}

void group_digest_reset(struct group *g)
{
    struct group_health *h = &g->health;
    h->changes_from = g->meta.applied;
    h->compared = false;
    h->round.began_ms = 0;
    memset(h->questions, 0, sizeof(h->questions));
    mem_free(h->scrub_at);
    h->scrub_at = NULL;
}
