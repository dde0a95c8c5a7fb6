/* The replicas of a group compare the digests of their states (group_health.h). The leader asks, and counts.
 *
 * An answer that acknowledges mail is held until a majority has the leader's digest behind its entry: a leader whose
 * state has gone wrong may have stored what the others refuse. The question also tells a follower that
 * these entries are committed, so it applies them at once.
 *
 * Once a second a round compares the whole digests of all servers. Whoever differs from a majority of the voters is
 * rebuilt, the leader too. Without a majority nothing is. */
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "replication/volume_run.h"

#define HOLD_MS 3000
#define ASK_ALL_MS 50 /* held answers that are older are asked for at all voters */
#define ROUND_MS 1000
#define IDLE_ROUND_MS 30000 /* when nothing was applied, and all agreed */
#define UNDECIDED_MAX 5     /* rounds, while not all voters answer */

struct servers {
    struct raft_server_info at[RAFT_SERVERS_MAX];
    size_t n;
    size_t voters;
};

static struct servers servers_of(const struct group *g)
{
    struct servers s = {.voters = 0};
    s.n = raft_driver_servers(g->raft, s.at);
    for (size_t i = 0; i < s.n; i++) {
        s.voters += s.at[i].role == RAFT_ROLE_VOTER;
    }
    return s;
}

static bool has_vote(const struct servers *s, struct node_id node)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->at[i].node.v == node.v) {
            return s->at[i].role == RAFT_ROLE_VOTER;
        }
    }
    return false;
}

/* --- a follower answers --- */

/* A follower that is behind answers for what it has applied. Under load a new question would replace each one before
 * all its entries are. */
static void answer_question(struct volume *v, struct group *g, struct group_question *q)
{
    const uint64_t last = u64_min(q->last, g->meta.applied);
    if (q->from.v == 0 || (last < q->last && last <= q->first)) {
        return;
    }
    struct health_message m = {.kind = HEALTH_DIGEST, .first = q->first, .index = last};
    if (group_digest_change(g, q->first, last, &m.change)) {
        m.flags |= HEALTH_HAS_CHANGE;
    }
    if (group_digest_at(g, last, &m.digest)) {
        m.flags |= HEALTH_HAS_DIGEST;
    }
    if (g->health.compared) {
        m.flags |= HEALTH_COMPARED;
    }
    volume_health_send(v, g, q->from, m);
    q->first = last;
    if (last == q->last) {
        q->from.v = 0;
    }
}

/* A log that ends with an entry of the sender's term is a part of the log of that term's leader, which has all that the
 * sender can have applied. */
static void take_question(struct volume *v, struct group *g, const struct health_message *m)
{
    struct group_question *q = &g->health.questions[m->first != m->index];
    *q = (struct group_question){.from = m->from, .first = m->first, .last = m->index};
    if (m->term == g->meta.last_term && g->cut_from == 0 && !raft_driver_leads(g->raft)) {
        g->health.told_commit = u64_max(g->health.told_commit, u64_min(m->index, g->meta.log_last));
        volume_activate(v, g);
    }
    answer_question(v, g, q);
}

static void take_majority(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    uint32_t own;
    if (!group_digest_at(g, m->index, &own) || (own != m->digest && m->node.v == g->node.v)) {
        return;
    }
    g->health.compared = own == m->digest;
    if (!g->health.compared) {
        log_error("replica.differs",
                  "the data of this node's replica differs from the data of the majority of the shard's replicas",
                  LOG_U64("shard", g->shard.v), LOG_U64("index", m->index));
        volume_count(&v->health.found, 1);
        volume_rebuild_from(v, g, m->node, now_ms);
    }
}

/* --- lost writes --- */

/* The replica takes a digest that no other one has, so the next round finds the difference. With that of its rows, it
 * and a copy of it could be a majority. */
void volume_digest_lost_write(struct volume *v, struct group *g, uint32_t rows_digest, uint64_t now_ms)
{
    const bool is_alone = group_is_alone(g);
    if (!g->health.has_lost_write || is_alone) {
        log_error("replica.lost_write",
                  "this node's replica of a shard is damaged: its database rows differ from what was written to it",
                  LOG_U64("shard", g->shard.v), LOG_U64("index", g->meta.applied));
        volume_count(&v->health.found, 1);
        g->stats.usage.digest = rows_digest + (is_alone ? 0 : row_digest_of((uint32_t)g->node.v));
        g->next_stats.usage.digest = g->stats.usage.digest;
        g->stats.due = g->next_stats.due = true;
        g->health.has_lost_write = !is_alone;
        g->health.compared = false;
        volume_cleanup(v, g);
        volume_publish_health(g);
    }
    if (is_alone) {
        return;
    }
    g->health.round.began_ms = 0;
    if (group_leads_term(g) != 0) {
        enum err ignored = volume_step_transfer(v, g, (struct node_id){0}, now_ms);
        (void)ignored; /* a round does not depend on it */
    } else if (raft_driver_leader(g->raft).v != 0) {
        const struct health_message m = {.kind = HEALTH_LOST_WRITE, .node = g->node};
        volume_health_send(v, g, raft_driver_leader(g->raft), m);
    }
}

static void take_lost_write(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    if (m->node.v != g->node.v) {
        g->health.round.complete = false;
    } else if (g->counted) {
        volume_digest_lost_write(v, g, g->stats.usage.digest, now_ms);
    }
}

/* --- held answers --- */

static struct group_held *oldest_held(const struct group *g)
{
    return LIST_ENTRY(g->health.held.next, struct group_held, list);
}

bool volume_digest_hold(struct volume *v, struct group *g, struct proposal *p, const struct group_slot *slot,
                        uint64_t now_ms)
{
    const struct slice result = buf_slice(&slot->result);
    const size_t needed = g->view.n_voters / 2;
    if (!p->grows || p->is_provisional || p->staged_index != 0 || slot->status != OK ||
        !volume_health_is_enabled(&v->health) || g->view.n_voters == 1 || planted(PLANT_ANSWER_UNCONFIRMED)) {
        return false;
    }
    struct group_held *h = needed > 0 ? mem_alloc(sizeof(*h) + result.n) : NULL;
    if (h == NULL) {
        volume_answer(p, ERR_UNAVAILABLE);
        return true;
    }
    *h = (struct group_held){.proposal = p, .until_ms = now_ms + HOLD_MS, .result_n = result.n, .needed = needed};
    if (result.n > 0) {
        memcpy(h + 1, result.p, result.n);
    }
    list_push_back(&g->health.held, &h->list);
    g->health.n_held++;
    return true;
}

/* At first only as many voters are asked as have to confirm, of those that have the entries. */
static void ask_for_held(struct volume *v, struct group *g, bool all)
{
    const struct servers s = servers_of(g);
    const struct health_message ask = {
        .kind = HEALTH_DIGEST_ASK, .first = oldest_held(g)->proposal->index - 1, .index = g->meta.applied};
    size_t left = s.voters / 2;
    for (size_t i = 0; i < s.n && (all || left > 0); i++) {
        const struct node_id node = s.at[i].node;
        if (node.v != g->node.v && s.at[i].role == RAFT_ROLE_VOTER &&
            (all || raft_driver_match(g->raft, node) >= ask.index)) {
            volume_health_send(v, g, node, ask);
            left--;
        }
    }
}

static bool add_confirmation(struct group_held *h, struct node_id node)
{
    for (size_t i = 0; i < h->n_confirmed; i++) {
        if (h->confirmed[i] == node.v) {
            return false;
        }
    }
    h->confirmed[h->n_confirmed++] = node.v;
    return h->n_confirmed == h->needed;
}

/* A repeated request changes nothing anywhere, whatever became of the first one. So the change counts only while a
 * digest is still being added up. */
static bool is_alike(const struct group *g, const struct health_message *m)
{
    uint32_t own;
    if (health_has(m, HEALTH_HAS_DIGEST) && group_digest_at(g, m->index, &own)) {
        return own == m->digest;
    }
    return health_has(m, HEALTH_HAS_CHANGE) && group_digest_change(g, m->first, m->index, &own) && own == m->change;
}

static void take_confirmation(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    if (!is_alike(g, m)) {
        return; /* the next round decides */
    }
    LIST_FOREACH_SAFE (it, &g->health.held) {
        struct group_held *h = LIST_ENTRY(it, struct group_held, list);
        if (h->proposal->index > m->first && h->proposal->index <= m->index && add_confirmation(h, m->from)) {
            volume_answer_held(g, h, OK);
        }
    }
    if (g->waiting.first != NULL && !group_is_alone(g)) {
        volume_step_submit(v, g, now_ms); /* held answers count as uncommitted entries */
    }
}

static void held_tick(struct volume *v, struct group *g, uint64_t now_ms)
{
    while (g->health.n_held > 0 && now_ms >= oldest_held(g)->until_ms) {
        volume_answer_held(g, oldest_held(g), ERR_UNAVAILABLE);
    }
    if (g->health.n_held > 0 && now_ms + HOLD_MS >= oldest_held(g)->until_ms + ASK_ALL_MS) {
        ask_for_held(v, g, true);
    }
}

void volume_digest_committed(struct volume *v, struct group *g, bool has_held)
{
    answer_question(v, g, &g->health.questions[0]);
    answer_question(v, g, &g->health.questions[1]);
    if (has_held) {
        ask_for_held(v, g, false);
    }
}

/* --- rounds --- */

static void set_disputed(struct group *g, bool disputed)
{
    if (disputed == g->health.disputed) {
        return;
    }
    if (disputed) {
        log_error("replica.disputed",
                  "the data of the shard's replicas differs and no majority agrees, so no replica is overwritten",
                  LOG_U64("shard", g->shard.v), LOG_U64("index", g->health.round.index));
    }
    g->health.disputed = disputed;
    volume_publish_health(g);
}

/* Voters that have answered with this digest. */
static size_t votes_for(const struct group_round *r, const struct servers *s, uint32_t digest)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n; i++) {
        n += r->answers[i].digest == digest && has_vote(s, r->answers[i].node);
    }
    return n;
}

/* NULL: there is none so far. The leader's own answer is the first. */
static const struct group_answer *majority_of(const struct group_round *r, const struct servers *s)
{
    for (size_t i = 0; i < r->n; i++) {
        if (votes_for(r, s, r->answers[i].digest) > s->voters / 2 || planted(PLANT_LEADER_IS_RIGHT)) {
            return &r->answers[i];
        }
    }
    return NULL;
}

static bool has_difference(const struct group_round *r)
{
    for (size_t i = 1; i < r->n; i++) {
        if (r->answers[i].digest != r->answers[0].digest) {
            return true;
        }
    }
    return false;
}

static size_t voters_answered(const struct group_round *r, const struct servers *s)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n; i++) {
        n += has_vote(s, r->answers[i].node);
    }
    return n;
}

/* One of the majority, by chance: a copy of one that has lost a write unseen differs again. */
static struct node_id source_of(struct volume *v, const struct group_round *r, const struct group_answer *majority)
{
    size_t i = has_difference(r) ? (size_t)rng_below(v->cfg.rng, r->n) : 0;
    while (r->answers[i].digest != majority->digest) {
        i = (i + 1) % r->n;
    }
    return r->answers[i].node;
}

/* The leader hears last, since it may stop. */
static void tell_majority(struct volume *v, struct group *g, const struct group_answer *majority, uint64_t now_ms)
{
    struct group_round *r = &g->health.round;
    const struct health_message m = {
        .kind = HEALTH_MAJORITY, .index = r->index, .digest = majority->digest, .node = source_of(v, r, majority)};
    for (size_t i = r->n; i > 0; i--) {
        struct group_answer *a = &r->answers[i - 1];
        if (a->node.v == g->node.v) {
            take_majority(v, g, &m, now_ms);
        } else if (!a->is_told || a->digest != m.digest) {
            volume_health_send(v, g, a->node, m);
        }
        a->is_told = true;
    }
}

static void add_answer(struct volume *v, struct group *g, struct group_answer answer, uint64_t now_ms)
{
    struct group_round *r = &g->health.round;
    const struct servers s = servers_of(g);
    for (size_t i = 0; i < r->n; i++) {
        if (r->answers[i].node.v == answer.node.v) {
            return;
        }
    }
    if (r->n == RAFT_SERVERS_MAX) {
        return;
    }
    r->answers[r->n++] = answer;
    r->complete = r->n >= s.n && !has_difference(r);
    const struct group_answer *majority = majority_of(r, &s);
    if (majority != NULL) {
        g->health.rounds_undecided = 0;
        set_disputed(g, false);
        tell_majority(v, g, majority, now_ms);
    } else if (voters_answered(r, &s) == s.voters) {
        set_disputed(g, true);
    }
}

static void begin_round(struct volume *v, struct group *g, uint64_t now_ms)
{
    struct group_round *r = &g->health.round;
    const struct servers s = servers_of(g);
    struct group_answer own = {.node = g->node};
    if (has_difference(r) && majority_of(r, &s) == NULL && ++g->health.rounds_undecided >= UNDECIDED_MAX) {
        set_disputed(g, true);
    }
    *r = (struct group_round){.index = g->meta.applied, .began_ms = u64_max(now_ms, 1)};
    const struct health_message ask = {.kind = HEALTH_DIGEST_ASK, .first = r->index, .index = r->index};
    for (size_t i = 0; i < s.n; i++) {
        if (s.at[i].node.v != g->node.v) {
            volume_health_send(v, g, s.at[i].node, ask);
        }
    }
    if (group_digest_at(g, r->index, &own.digest)) {
        add_answer(v, g, own, now_ms);
    }
}

void volume_digest_tick(struct volume *v, struct group *g, uint64_t now_ms)
{
    struct group_round *r = &g->health.round;
    held_tick(v, g, now_ms);
    if (!volume_health_is_enabled(&v->health) || group_leads_term(g) == 0) {
        r->began_ms = 0;
        r->n = 0;
        set_disputed(g, false);
        return;
    }
    const bool is_idle = r->complete && r->index == g->meta.applied;
    if (r->began_ms == 0 || now_ms >= r->began_ms + (is_idle ? IDLE_ROUND_MS : ROUND_MS)) {
        begin_round(v, g, now_ms);
    }
}

void volume_digest_received(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    const struct group_round *r = &g->health.round;
    if (m->kind == HEALTH_DIGEST_ASK) {
        take_question(v, g, m);
    } else if (m->kind == HEALTH_MAJORITY) {
        take_majority(v, g, m, now_ms);
    } else if (m->kind == HEALTH_LOST_WRITE) {
        take_lost_write(v, g, m, now_ms);
    } else if (m->first != m->index) {
        take_confirmation(v, g, m, now_ms);
    } else if (r->began_ms != 0 && m->index == r->index && health_has(m, HEALTH_HAS_DIGEST)) {
        add_answer(v, g, (struct group_answer){m->from, m->digest, health_has(m, HEALTH_COMPARED)}, now_ms);
    }
}
