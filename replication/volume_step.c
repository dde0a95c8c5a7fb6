/* Stepping raft for a group of several servers: what peers sent, timeouts, proposals and persistence go in; entries and
 * hard state come out and wait for the turn's transaction (group_peers.c), messages leave now or after it
 * (ARCHITECTURE, section 6.3). */
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "replication/volume_run.h"

#define SUBMIT_MAX 256
#define UNCOMMITTED_MAX 1000 /* entries of a group; ARCHITECTURE, section 8 */
#define FLIGHT_BYTES_MAX ((size_t)8 << 20)
#define INFLIGHT_MIN 16                     /* entries on their way to a follower, however large */
#define PENDING_BYTES_MAX ((size_t)6 << 20) /* more from peers is dropped: the disk does not follow */
#define BURST_BYTES_MAX ((size_t)4 << 20)   /* of one AppendEntries of the library, which counts entries only */

/* --- updates --- */

/* Where the bytes of a step's new entries are: in a message, in waiting proposals, or in the caller's configuration. */
struct source {
    const struct repl_entry *entries;
    uint64_t first; /* index of entries[0] */
    struct repl_received *received;
    struct proposal *proposals;
    struct slice change;
};

/* The new entry at `index`, with a reference to its bytes, or a copy of a configuration. */
static enum err pending_of(const struct volume_step *s, const struct raft_driver_update *u, struct source *from,
                           uint64_t index, struct group_pending *out)
{
    memset(out, 0, sizeof(*out));
    if (u->barrier) {
        out->entry.head.type = REPL_ENTRY_BARRIER;
        out->entry.head.term = raft_driver_term(s->g->raft);
    } else if (from->entries != NULL) {
        out->entry = from->entries[index - from->first];
        out->received = from->received;
        out->received->refs++;
    } else if (from->proposals != NULL) {
        group_entry_of(from->proposals, index, raft_driver_term(s->g->raft), &out->entry);
        from->proposals = proposal_next(from->proposals);
    } else {
        out->own = mem_alloc(from->change.n);
        TRY_ALLOC(out->own);
        memcpy(out->own, from->change.p, from->change.n);
        out->entry.head.type = REPL_ENTRY_CHANGE;
        out->entry.head.term = raft_driver_term(s->g->raft);
        out->entry.head.data = slice_make(out->own, from->change.n);
    }
    out->entry.head.index = index;
    return OK;
}

static enum err take_entry(const struct volume_step *s, const struct raft_driver_update *u, struct source *from,
                           uint64_t index)
{
    struct group_pending p;
    TRY(pending_of(s, u, from, index, &p));
    enum err e = group_pending_add(s->g, &p);
    if (e != OK) {
        if (p.received != NULL) {
            group_received_unref(p.received);
        }
        mem_free(p.own);
    }
    return e;
}

static enum err take_entries(const struct volume_step *s, const struct raft_driver_update *u, struct source *from)
{
    if (u->append_first <= s->g->meta.applied) {
        return ERR_HERE(ERR_CORRUPT); /* after a start the library knows less of what is committed than the disk */
    }
    group_pending_cut(s->g, u->append_first);
    for (size_t i = 0; i < u->append_n; i++) {
        TRY(take_entry(s, u, from, u->append_first + i));
    }
    return OK;
}

/* A planted bug: entries are reported as durable before they are. */
static enum err acknowledge_early(const struct volume_step *s, const struct raft_driver_update *u)
{
    struct raft_driver_update early;
    TRY(raft_driver_persisted(s->g->raft, s->now_ms, u->append_first + u->append_n - 1, &early));
    for (size_t i = 0; i < early.n_messages; i++) {
        volume_send_wanted(s, &early.messages[i]);
    }
    return OK;
}

/* Carries out what a step asked for. Readers see a new term first, before anything that it caused is sent (reads.h
 * needs that). Entries come before messages, as AppendEntries are made of them. ERR_NOMEM: raft holds entries that are
 * nowhere else, so it has to start again. */
static enum err take_update(const struct volume_step *s, const struct raft_driver_update *u, struct source *from)
{
    s->g->hard_state = s->g->hard_state || u->hard_state;
    group_publish(s->g);
    if (u->append_first != 0) {
        TRY(take_entries(s, u, from));
    }
    for (size_t i = 0; i < u->n_messages; i++) {
        volume_catch_up_send(s, &u->messages[i]);
    }
    if (planted(PLANT_EARLY_ACK) && u->append_n > 0) {
        return acknowledge_early(s, u);
    }
    return OK;
}

/* Every step ends here. Proposals that wait in vain are answered, messages that may leave are sent, and the group joins
 * the list of those with something for the disk. After an error raft starts again from the disk. */
static void step_end(const struct volume_step *s, enum err e)
{
    struct group *g = s->g;
    if (e == OK && !raft_driver_leads(g->raft) && g->n_flights > 0) {
        e = group_pending_own(g); /* they are about to be answered: their bytes are not ours any more */
    }
    if (e == ERR_CORRUPT) {
        log_error("replica.diverged", "Raft reported an inconsistent state; restarting the replica from disk",
                  LOG_U64("shard", g->shard.v), LOG_U64("replica", g->replica));
    }
    if (e != OK) {
        volume_reload(s->v, g);
        return;
    }
    if (!raft_driver_leads(g->raft)) {
        volume_fail_waiting(g, ERR_NOT_LEADER);
    }
    if (group_is_durable(g)) {
        volume_send_late(s->v, g);
    }
    if (!group_is_alone(g) && s->v->grid_ms == UINT64_MAX) {
        s->v->grid_ms = s->now_ms; /* it has timers from now on */
    }
    volume_activate(s->v, g);
}

/* --- in --- */

/* The leader's entries may begin below this follower's snapshot. What is there is committed, so both logs agree on it,
 * but the library would answer that it has no such entry. So the message is made to begin at the snapshot. ERR_CORRUPT:
 * the terms of its entries contradict the snapshot. */
static enum err skip_compacted(const struct group *g, struct repl_message *m, const struct repl_entry **entries)
{
    uint64_t base = g->meta.snapshot_index;
    if (m->type != REPL_MESSAGE_APPEND || m->index >= base) {
        return OK;
    }
    uint64_t skip = u64_min(base - m->index, m->n_entries);
    *entries += skip;
    m->n_entries -= skip;
    m->index = base;
    m->index_term = g->meta.snapshot_term;
    if (m->n_entries > 0 && (*entries)[0].head.term < m->index_term) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

/* The library keeps one uncommitted configuration only. A leader proposes a change only when the one before is
 * committed, so a second change tells a follower that the first one is committed. This holds when the message is not
 * stale and the logs agree up to the change. */
static enum err commit_earlier_change(const struct volume_step *s, const struct repl_message *m,
                                      const struct repl_entry *entries)
{
    struct repl_entry earlier;
    if (m->n_entries == 0 || entries[0].head.type != REPL_ENTRY_CHANGE || !raft_driver_changing(s->g->raft) ||
        m->term < raft_driver_term(s->g->raft)) {
        return OK;
    }
    uint64_t index = raft_driver_change_index(s->g->raft);
    if (index >= m->index + 1) {
        return OK; /* the same one again, or one that it replaces */
    }
    enum err e = volume_entry_at(s, m->index, &earlier);
    if (e == ERR_NOTFOUND || (e == OK && earlier.head.term != m->index_term)) {
        return OK; /* raft refuses the message */
    }
    if (e != OK) {
        return e;
    }
    TRY(volume_entry_at(s, index, &earlier));
    return raft_driver_configuration_applied(s->g->raft, s->now_ms, index, earlier.head.data);
}

/* *out_wants_copy: the sender offers a snapshot, and raft accepts it. */
static enum err step_received(const struct volume_step *s, const struct repl_message *m,
                              const struct repl_entry *entries, struct repl_received *received, bool *out_wants_copy)
{
    struct source from = {.entries = entries, .first = m->index + 1, .received = received};
    struct raft_driver_update u;
    TRY(commit_earlier_change(s, m, entries));
    if (m->type == REPL_MESSAGE_APPEND_RESULT) {
        volume_defer_acknowledged(s->v, s->g, m);
    }
    TRY(raft_driver_receive(s->g->raft, s->now_ms, m, entries, &u));
    TRY(take_update(s, &u, &from));
    if (m->type == REPL_MESSAGE_APPEND_RESULT) {
        volume_catch_up_answered(s->g, m->from);
    }
    *out_wants_copy = u.snapshot;
    return OK;
}

static void begin_copy(struct volume *v, struct group *g, struct node_id from, uint64_t now_ms)
{
    v->garbage = true; /* the rows of an earlier one */
    v->space_at_ms = 0;
    if (copy_in_begin(&v->copies.host, g, from, now_ms) != OK) {
        volume_reload(v, g);
    }
}

static void follow_copy(struct volume *v, struct group *g, enum copy_in_outcome outcome, uint64_t now_ms)
{
    if (outcome == COPY_IN_LOST) {
        begin_copy(v, g, copy_in_source(g), now_ms);
    } else if (outcome == COPY_IN_FAILED) {
        volume_reload(v, g);
    }
}

static void receive_copy(struct volume *v, struct group *g, const struct repl_message *m,
                         struct repl_received *received, uint64_t now_ms)
{
    uint32_t partial = g->partial;
    follow_copy(v, g, copy_in_received(g, m, received, now_ms), now_ms);
    v->garbage = v->garbage || g->partial != partial;
    volume_activate(v, g);
}

void volume_step_received(struct volume *v, struct group *g, const struct repl_message *message,
                          struct repl_received *received, uint64_t now_ms)
{
    const struct volume_step s = {.v = v, .g = g, .now_ms = now_ms};
    struct repl_entry all[REPL_MESSAGE_ENTRIES_MAX];
    const struct repl_entry *entries = all;
    struct repl_message m = *message;
    struct slice rest = m.entries;
    bool wants_copy = false;
    if (m.type == REPL_MESSAGE_COPY_PULL) {
        copy_out_pulled(&v->copies, g, &m, now_ms);
        return;
    }
    if (m.type == REPL_MESSAGE_COPY_ROWS) {
        receive_copy(v, g, &m, received, now_ms);
        return;
    }
    if (m.n_entries > 0 && g->pending_bytes > PENDING_BYTES_MAX) {
        return;
    }
    for (size_t i = 0; i < m.n_entries; i++) {
        repl_message_entry(&rest, &all[i]);
        all[i].head.index = m.index + 1 + i;
    }
    if (skip_compacted(g, &m, &entries) != OK) {
        return;
    }
    step_end(&s, step_received(&s, &m, entries, received, &wants_copy));
    if (wants_copy) {
        begin_copy(v, g, m.from, now_ms);
    }
}

/* Bytes on their way to a follower are bounded by what its entries weigh. */
static void bound_inflight(struct group *g)
{
    uint64_t entries = g->meta.log_last + 1 - g->meta.log_first;
    uint64_t average = entries == 0 ? 0 : g->meta.log_bytes / entries;
    uint64_t max = u64_max(BURST_BYTES_MAX / (average + 256), INFLIGHT_MIN);
    raft_driver_inflight_max(g->raft, (unsigned)u64_min(max, UNCOMMITTED_MAX));
}

static bool asks_for_votes(const struct raft_driver_update *u)
{
    return u->n_messages > 0 && u->messages[0].type == REPL_MESSAGE_VOTE;
}

static enum err step_timeout(const struct volume_step *s)
{
    struct source none = {0};
    struct raft_driver_update u;
    TRY(raft_driver_timeout(s->g->raft, s->now_ms, &u));
    volume_count(&s->v->stats.elections, asks_for_votes(&u));
    return take_update(s, &u, &none);
}

void volume_step_timeout(struct volume *v, struct group *g, uint64_t now_ms)
{
    const struct volume_step s = {.v = v, .g = g, .now_ms = now_ms};
    copy_out_tick(g, now_ms);
    follow_copy(v, g, copy_in_tick(&v->copies.host, g, now_ms), now_ms);
    if (g->state != GROUP_RUNNING || now_ms < raft_driver_deadline_ms(g->raft)) {
        return;
    }
    bound_inflight(g);
    step_end(&s, step_timeout(&s));
    if (g->state == GROUP_RUNNING && !group_is_alone(g) && g->waiting.first != NULL) {
        volume_step_submit(v, g, now_ms); /* a transfer that held them back may have failed */
    }
}

/* How many of the waiting proposals raft may get now. */
static size_t submittable(const struct group *g)
{
    uint64_t uncommitted = raft_driver_last_index(g->raft) - raft_driver_commit_index(g->raft) + g->health.n_held;
    size_t bytes = g->flight_bytes;
    size_t n = 0;
    const struct proposal *p = g->waiting.first;
    for (; p != NULL && n < SUBMIT_MAX && uncommitted + n < UNCOMMITTED_MAX; n++, p = proposal_next(p)) {
        bytes += group_cost(p);
        if (bytes > FLIGHT_BYTES_MAX && n + g->n_flights > 0) {
            break;
        }
    }
    return n;
}

static enum err submit_waiting(const struct volume_step *s)
{
    struct group *g = s->g;
    for (size_t n = submittable(g); n > 0; n = submittable(g)) {
        struct source from = {.proposals = g->waiting.first};
        struct raft_driver_update u;
        uint64_t first = raft_driver_last_index(g->raft) + 1;
        TRY(raft_driver_submit(g->raft, s->now_ms, n, &u));
        enum err e = take_update(s, &u, &from);
        group_fly(g, first, n); /* also after an error: raft has them */
        if (e != OK) {
            return e;
        }
    }
    return OK;
}

void volume_step_submit(struct volume *v, struct group *g, uint64_t now_ms)
{
    const struct volume_step s = {.v = v, .g = g, .now_ms = now_ms};
    enum err e = submit_waiting(&s);
    /* While leadership is handed over nothing may be submitted: later proposals wait, and step_end answers all of them
     * once leadership is gone. */
    step_end(&s, e == ERR_NOT_LEADER ? OK : e);
}

static enum err submit_change(const struct volume_step *s, struct slice configuration, bool too_early)
{
    struct source from = {.change = configuration};
    struct raft_driver_update u;
    if (too_early) {
        TRY(raft_driver_barrier(s->g->raft, s->now_ms, &u));
    } else {
        TRY(raft_driver_change(s->g->raft, s->now_ms, configuration, &u));
    }
    return take_update(s, &u, &from);
}

enum err volume_step_change(struct volume *v, struct group *g, struct slice configuration, uint64_t now_ms)
{
    const struct volume_step s = {.v = v, .g = g, .now_ms = now_ms};
    bool too_early = raft_driver_wants_barrier(g->raft);
    enum err e = submit_change(&s, configuration, too_early);
    if (e == ERR_NOT_LEADER || e == ERR_LOCKED) {
        return e; /* nothing has changed */
    }
    step_end(&s, e);
    if (e != OK) {
        return e;
    }
    return too_early ? ERR_LOCKED : OK;
}

static enum err submit_transfer(const struct volume_step *s, struct node_id to)
{
    struct source none = {0};
    struct raft_driver_update u;
    TRY(raft_driver_transfer(s->g->raft, s->now_ms, to, &u));
    return take_update(s, &u, &none);
}

/* The library's follower takes over only if its log ends where the leader's does. It may end later, with entries of a
 * deposed leader, until an entry of this term replaces them. */
static enum err end_log_in_own_term(const struct volume_step *s)
{
    if (!raft_driver_wants_barrier(s->g->raft)) {
        return OK;
    }
    enum err e = submit_change(s, slice_make("", 0), true);
    if (e != ERR_NOT_LEADER) {
        step_end(s, e);
    }
    return e;
}

enum err volume_step_transfer(struct volume *v, struct group *g, struct node_id to, uint64_t now_ms)
{
    const struct volume_step s = {.v = v, .g = g, .now_ms = now_ms};
    TRY(end_log_in_own_term(&s));
    enum err e = submit_transfer(&s, to);
    if (e == ERR_NOT_LEADER || e == ERR_NOTFOUND) {
        return e; /* nothing has changed */
    }
    step_end(&s, e);
    return e;
}

void volume_step_started(struct volume *v, struct group *g, const struct raft_driver_update *u, uint64_t now_ms)
{
    const struct volume_step s = {.v = v, .g = g, .now_ms = now_ms};
    struct source none = {0};
    step_end(&s, take_update(&s, u, &none));
}

/* Tells raft what the transaction made durable, and which configuration it applied. */
static enum err notify_committed(const struct volume_step *s, bool appended)
{
    struct group *g = s->g;
    if (appended && g->copy_in == NULL) { /* during a copy raft has forgotten this log already */
        struct source none = {0};
        struct raft_driver_update u;
        TRY(raft_driver_persisted(g->raft, s->now_ms, g->meta.log_last, &u));
        TRY(take_update(s, &u, &none));
    }
    if (g->change_index == 0) {
        return OK;
    }
    uint64_t index = g->change_index;
    g->change_index = 0;
    return raft_driver_configuration_applied(g->raft, s->now_ms, index, buf_slice(&g->change));
}

/* The transaction is durable. What it held may be reported, and what waited for it may leave. */
void volume_step_committed(struct volume *v, struct group *g, uint64_t now_ms)
{
    const struct volume_step s = {.v = v, .g = g, .now_ms = now_ms};
    bool appended = g->written > 0 && !planted(PLANT_EARLY_ACK);
    if (copy_in_written(&v->copies.host, g, now_ms)) {
        volume_switched(v, g);
        return;
    }
    if (volume_copy_is_refused(v, g)) {
        volume_reload(v, g);
        return;
    }
    if (appended && g->copy_in == NULL) {
        volume_drop_partial(v, g); /* it catches up from the log */
    }
    if (g->wrote_state) {
        group_peers_written(g);
    }
    enum err e = notify_committed(&s, appended);
    group_publish(g);
    step_end(&s, e);
}
