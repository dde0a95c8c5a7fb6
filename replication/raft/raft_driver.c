#include "replication/raft/raft_driver.h"

#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "replication/raft/lease.h"
#include "replication/raft/raft_driver_internal.h"

/* A follower that needs a second snapshot, because the log's head passed it or the copy broke off, says so by rejecting
 * heartbeats; the library ignores that when it has compacted since, until this time (30 s by itself). Offering the
 * snapshot again to one that still installs does no harm. */
#define INSTALL_ELECTIONS 2
#define START_APPLIED_MAX 64 /* applied entries that the library is given one by one */

enum err raft_driver_new(const struct raft_driver_config *cfg, struct raft_driver **out)
{
    char address[RAFT_ADDRESS_BYTES_MAX];
    ASSERT(cfg->node.v != 0);
    raft_heap_use();
    struct raft_driver *d = mem_zalloc(sizeof(*d));
    TRY_ALLOC(d);
    raft_address_put(address, cfg->node.v);
    if (raft_init(&d->raft, NULL, NULL, cfg->node.v, address) != 0) {
        mem_free(d);
        return ERR_NOMEM;
    }
    d->node = cfg->node.v;
    raft_seed(&d->raft, cfg->seed);
    raft_set_pre_vote(&d->raft, true);
    raft_set_election_timeout(&d->raft, cfg->election_ms);
    raft_set_heartbeat_timeout(&d->raft, cfg->heartbeat_ms);
    raft_set_install_snapshot_timeout(&d->raft, INSTALL_ELECTIONS * cfg->election_ms);
    d->lease_ms = lease_length_ms(cfg->election_ms, cfg->lease_drift_percent);
    *out = d;
    return OK;
}

void raft_driver_free(struct raft_driver *d)
{
    if (d != NULL) {
        raft_close(&d->raft, NULL);
        mem_free(d->messages);
        mem_free(d);
    }
}

/* --- start --- */

/* One block: the entries, then the bytes of their configurations. */
struct start_block {
    struct raft_entry *entries;
    uint8_t *base;
    size_t bytes;
};

static enum err start_block_alloc(const struct raft_start *s, size_t n, struct start_block *out)
{
    size_t bytes = n * sizeof(struct raft_entry) + 1; /* + 1: the shared, empty batch */
    for (size_t i = 0; i < s->n_changes; i++) {
        bytes += s->changes[i].configuration.n;
    }
    out->base = mem_zalloc(bytes);
    TRY_ALLOC(out->base);
    out->entries = (struct raft_entry *)(void *)out->base;
    out->bytes = bytes;
    return OK;
}

static void start_block_fill(const struct raft_start *s, size_t n, const struct start_block *b)
{
    uint8_t *at = b->base + n * sizeof(struct raft_entry);
    uint8_t *batch = at++;
    size_t range = 0;
    for (size_t i = 0; i < n; i++) {
        uint64_t index = s->log_first + i;
        while (range + 1 < s->n_ranges && s->ranges[range + 1].first <= index) {
            range++;
        }
        b->entries[i].term = s->ranges[range].term;
        b->entries[i].type = RAFT_COMMAND;
        b->entries[i].batch = batch;
    }
    for (size_t i = 0; i < s->n_changes; i++) {
        struct slice conf = s->changes[i].configuration;
        struct raft_entry *entry = &b->entries[s->changes[i].index - s->log_first];
        memcpy(at, conf.p, conf.n);
        entry->type = RAFT_CHANGE;
        entry->buf.base = at;
        entry->buf.len = conf.n;
        at += conf.n;
    }
}

static void check_start(const struct raft_start *s)
{
    ASSERT(s->log_first >= 1 && s->log_first <= s->snapshot_index + 1 && s->log_last + 1 >= s->log_first);
    ASSERT(s->log_last >= s->snapshot_index && s->applied <= s->log_last);
    ASSERT(s->log_last < s->log_first || (s->n_ranges > 0 && s->ranges[0].first <= s->log_first));
    ASSERT(s->snapshot_index != 0 || s->log_last == 0 || (s->n_changes > 0 && s->changes[0].index == 1));
    for (size_t i = 0; i < s->n_changes; i++) {
        ASSERT(s->changes[i].index >= s->log_first && s->changes[i].index <= s->log_last);
    }
}

/* The library takes the log's last configuration as uncommitted until it is told. */
static enum err settle_configuration(struct raft_driver *d, const struct raft_start *s)
{
    if (s->n_changes == 0) {
        return OK;
    }
    const struct log_change *last = &s->changes[s->n_changes - 1];
    if (last->index > s->applied || d->raft.configuration_uncommitted_index != last->index) {
        return OK;
    }
    return raft_driver_configuration_applied(d, s->now_ms, last->index, last->configuration);
}

static enum err start_step(struct raft_driver *d, const struct raft_start *s, struct raft_snapshot_metadata *metadata,
                           struct raft_driver_update *out)
{
    size_t n = (size_t)(s->log_last + 1 - s->log_first);
    struct raft_event event = {.type = RAFT_START, .time = s->now_ms};
    struct start_block block;
    enum err e = start_block_alloc(s, n, &block);
    if (e != OK) {
        raft_configuration_close(&metadata->configuration);
        return e;
    }
    start_block_fill(s, n, &block);
    event.start.metadata = s->snapshot_index != 0 ? metadata : NULL;
    event.start.term = s->term;
    event.start.voted_for = s->vote;
    event.start.start_index = s->log_first;
    event.start.entries = n == 0 ? NULL : block.entries;
    event.start.n_entries = (unsigned)n;
    raft_heap_lend(block.base, block.bytes);
    e = raft_driver_step(d, &event, out);
    raft_heap_lend(NULL, 0);
    mem_free(block.base);
    return e;
}

/* Whether the log has an entry of the current term already. */
static void find_own_term(struct raft_driver *d, const struct raft_start *s)
{
    if (s->n_ranges > 0 && s->ranges[s->n_ranges - 1].term == s->term && s->log_last >= s->log_first) {
        d->own_term = s->term;
        d->own_first = s->ranges[s->n_ranges - 1].first;
    }
}

static enum err start_library(struct raft_driver *d, const struct raft_start *s, struct raft_driver_update *out)
{
    struct raft_snapshot_metadata metadata = {.index = s->snapshot_index, .term = s->snapshot_term};
    if (s->snapshot_index != 0) {
        struct raft_buffer conf = {.base = (void *)(uintptr_t)s->configuration.p, .len = s->configuration.n};
        /* becomes the library's in raft_step() */
        TRY(raft_error(raft_configuration_decode(&conf, &metadata.configuration)));
        metadata.configuration_index = s->configuration_index;
    }
    return start_step(d, s, &metadata, out);
}

/* The start as it would be if the log were trimmed up to `index`. */
static struct raft_start start_after(const struct raft_start *whole, uint64_t index)
{
    struct raft_start s = *whole;
    for (; s.n_ranges > 1 && s.ranges[1].first <= index; s.n_ranges--) {
        s.ranges++;
    }
    for (; s.n_changes > 0 && s.changes->index <= index; s.n_changes--, s.changes++) {
        s.configuration_index = s.changes->index;
        s.configuration = s.changes->configuration;
    }
    s.snapshot_index = index;
    s.snapshot_term = s.ranges->term;
    s.log_first = index + 1;
    return s;
}

/* Puts the log's head, up to the library's snapshot, in front of its trail: a ring with the last index of each term. */
static enum err prepend_trail(struct raft *r, const struct raft_start *s)
{
    struct raft_trail *trail = &r->trail;
    const struct raft_trail tail = *trail;
    unsigned size = (unsigned)s->n_ranges + tail.size + 1;
    void *records = raft_calloc(size, sizeof(*trail->records));
    TRY_ALLOC(records);
    *trail = (struct raft_trail){.records = records,
                                 .size = size,
                                 .offset = s->log_first - 1,
                                 .snapshot = {.index = s->snapshot_index, .term = s->snapshot_term}};
    for (size_t i = 0; i + 1 < s->n_ranges && s->ranges[i].term < tail.records[tail.front].term; i++) {
        if (s->ranges[i + 1].first > s->log_first) {
            trail->records[trail->back].index = s->ranges[i + 1].first - 1;
            trail->records[trail->back++].term = s->ranges[i].term;
        }
    }
    for (unsigned i = tail.front; i != tail.back; i = (i + 1) % tail.size) {
        trail->records[trail->back++] = tail.records[i];
    }
    raft_free(tail.records);
    r->configuration_last_snapshot_index = s->configuration_index;
    return OK;
}

/* The library wants a struct for each entry of the log, though it keeps only their terms. So it starts on the log's
 * end, and gets the terms of the rest afterwards. */
static enum err start_on_log(struct raft_driver *d, const struct raft_start *s, struct raft_driver_update *out)
{
    if (s->applied <= s->snapshot_index + START_APPLIED_MAX) {
        return start_library(d, s, out);
    }
    const struct raft_start end = start_after(s, s->applied - START_APPLIED_MAX);
    TRY(start_library(d, &end, out));
    return prepend_trail(&d->raft, s);
}

enum err raft_driver_start(struct raft_driver *d, const struct raft_start *s, struct raft_driver_update *out)
{
    check_start(s);
    find_own_term(d, s);
    d->floor_index = s->floor_index;
    d->floor_term = s->floor_term;
    raft_lease_started(d, s);
    TRY(start_on_log(d, s, out));
    return settle_configuration(d, s);
}

/* --- a single server --- */

static enum err submit_entries(struct raft_driver *d, uint64_t now_ms, uint64_t first, size_t n)
{
    struct raft_driver_update update;
    TRY(raft_driver_submit(d, now_ms, n, &update));
    ASSERT(update.append_first == first && update.append_n == n && update.n_messages == 0);
    return OK;
}

enum err raft_driver_append(struct raft_driver *d, uint64_t now_ms, uint64_t first, size_t n)
{
    struct raft_driver_update update;
    ASSERT(n > 0 && first == raft_last_index(&d->raft) + 1);
    ASSERT(raft_driver_is_sole(d));
    for (size_t done = 0; done < n;) {
        size_t take = u64_min(n - done, RAFT_SUBMIT_ENTRIES_MAX);
        TRY(submit_entries(d, now_ms, first + done, take));
        done += take;
    }
    TRY(raft_driver_persisted(d, now_ms, first + n - 1, &update));
    ASSERT(update.n_messages == 0 && raft_commit_index(&d->raft) == first + n - 1);
    return OK;
}

enum err raft_driver_compact(struct raft_driver *d, uint64_t now_ms, uint64_t snapshot_index, uint64_t snapshot_term,
                             uint64_t configuration_index)
{
    struct raft_driver_update update;
    struct raft_event event = {.type = RAFT_SNAPSHOT, .time = now_ms};
    ASSERT(snapshot_index > d->raft.trail.snapshot.index && snapshot_index < raft_last_index(&d->raft));
    /* The library has this configuration already; an empty one is ignored and costs no allocation. */
    ASSERT(configuration_index <= d->raft.configuration_committed_index);
    event.snapshot.metadata.index = snapshot_index;
    event.snapshot.metadata.term = snapshot_term;
    event.snapshot.metadata.configuration_index = configuration_index;
    event.snapshot.trailing = 0;
    return raft_driver_step(d, &event, &update);
}
