/* What peers sent, to the library. It carries out the receiver's rules of the Raft paper (Figure 2); here is what has
 * to happen around them. Quotes are from the paper. */
#include "proto/base/assert.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "replication/raft/raft_driver_internal.h"

static void raft_entry_of(const struct repl_entry *e, struct raft_entry *out)
{
    memset(out, 0, sizeof(*out));
    out->term = e->head.term;
    out->type = e->head.type == REPL_ENTRY_CHUNK ? RAFT_COMMAND : (enum raft_entry_type)e->head.type;
    out->batch = raft_no_bytes;
    if (e->head.type == REPL_ENTRY_CHANGE) {
        out->buf.base = (void *)(uintptr_t)e->head.data.p;
        out->buf.len = e->head.data.n;
    }
}

static enum err fill_message(const struct repl_message *m, struct raft_message *out)
{
    switch (m->type) {
    case REPL_MESSAGE_APPEND:
        out->type = RAFT_APPEND_ENTRIES;
        out->append_entries.term = m->term;
        out->append_entries.prev_log_index = m->index;
        out->append_entries.prev_log_term = m->index_term;
        out->append_entries.leader_commit = m->commit;
        out->append_entries.n_entries = (unsigned)m->n_entries;
        return OK;
    case REPL_MESSAGE_APPEND_RESULT:
        out->type = RAFT_APPEND_ENTRIES_RESULT;
        out->append_entries_result.version = 2;
        out->append_entries_result.term = m->term;
        out->append_entries_result.rejected = m->rejected;
        out->append_entries_result.last_log_index = m->index;
        return OK;
    case REPL_MESSAGE_VOTE:
        out->type = RAFT_REQUEST_VOTE;
        out->request_vote.version = 2;
        out->request_vote.term = m->term;
        out->request_vote.candidate_id = m->from.v;
        out->request_vote.last_log_index = m->index;
        out->request_vote.last_log_term = m->index_term;
        out->request_vote.pre_vote = m->pre_vote;
        out->request_vote.disrupt_leader = m->disrupt;
        return OK;
    case REPL_MESSAGE_VOTE_RESULT:
        out->type = RAFT_REQUEST_VOTE_RESULT;
        out->request_vote_result.version = 2;
        out->request_vote_result.term = m->term;
        out->request_vote_result.vote_granted = m->granted;
        out->request_vote_result.pre_vote = m->pre_vote;
        return OK;
    case REPL_MESSAGE_SNAPSHOT: {
        struct raft_buffer conf = {.base = (void *)(uintptr_t)m->configuration.p, .len = m->configuration.n};
        out->type = RAFT_INSTALL_SNAPSHOT;
        out->install_snapshot.term = m->term;
        out->install_snapshot.last_index = m->index;
        out->install_snapshot.last_term = m->index_term;
        out->install_snapshot.conf_index = m->configuration_index;
        return raft_error(raft_configuration_decode(&conf, &out->install_snapshot.conf)); /* the library's then */
    }
    case REPL_MESSAGE_TIMEOUT_NOW:
        out->type = RAFT_TIMEOUT_NOW;
        out->timeout_now.term = m->term;
        out->timeout_now.last_log_index = m->index;
        out->timeout_now.last_log_term = m->index_term;
        return OK;
    case REPL_MESSAGE_COPY_PULL:
    case REPL_MESSAGE_COPY_ROWS:
    case REPL_MESSAGE_HEALTH:
        break; /* not raft's */
    }
    return ERR_HERE(ERR_CORRUPT);
}

/* What lend_vote changed, for take_back_vote. A standby is made a voter in its place. A server that is in no
 * configuration is shown one with itself alone, and `own` keeps the real one meanwhile. */
struct lent_vote {
    struct raft_server *standby; /* NULL: it is none */
    struct raft_configuration own;
    struct raft_configuration alone;
    struct raft_server self;
};

static struct raft_server *own_server(struct raft_driver *d)
{
    for (unsigned i = 0; i < d->raft.configuration.n; i++) {
        if (d->raft.configuration.servers[i].id == d->node) {
            return &d->raft.configuration.servers[i];
        }
    }
    return NULL;
}

/* Makes this server a voter for the step that looks at a request for its vote. The library denies the vote of a server
 * that is none in its own configuration, but it may be one in the candidate's: when a group grows from one voter to
 * two, nobody could ever be elected. That also holds for a server that has heard of no configuration at all. It does no
 * harm, since a candidate counts the votes of its own configuration only. */
static void lend_vote(struct raft_driver *d, const struct repl_message *m, uint64_t now_ms, struct lent_vote *lent)
{
    struct raft_server *self = own_server(d);
    memset(lent, 0, sizeof(*lent));
    if (m->type != REPL_MESSAGE_VOTE || (self != NULL && self->role != RAFT_STANDBY)) {
        return;
    }
    raft_forget_silent_leader(d, now_ms);
    if (self != NULL) {
        lent->standby = self;
        self->role = RAFT_VOTER;
        return;
    }
    lent->self = (struct raft_server){.id = d->node, .role = RAFT_VOTER};
    lent->alone = (struct raft_configuration){.servers = &lent->self, .n = 1};
    lent->own = d->raft.configuration;
    d->raft.configuration = lent->alone;
}

static void take_back_vote(struct raft_driver *d, const struct lent_vote *lent)
{
    if (lent->standby != NULL) {
        lent->standby->role = RAFT_STANDBY;
    } else if (lent->alone.n > 0) {
        d->raft.configuration = lent->own;
    }
}

/* A second leader of the term that this one leads. "At most one leader can be elected in a given term", so the library
 * only asserts it. The assertion is compiled out, and a follower's fields would be written over the leader's. */
static bool is_second_leader(const struct raft_driver *d, const struct repl_message *m)
{
    return (m->type == REPL_MESSAGE_APPEND || m->type == REPL_MESSAGE_SNAPSHOT) && d->raft.state == RAFT_LEADER &&
           m->term == d->raft.current_term;
}

/* An answer to a request for votes that comes when this server is no candidate any more. The library reads the
 * candidate's fields before it looks at the state. In a leader or follower they are something else, and a late answer
 * to a pre-vote, whose term is the next one, would end a leadership. */
static bool is_late_vote(const struct raft_driver *d, const struct repl_message *m)
{
    return m->type == REPL_MESSAGE_VOTE_RESULT && d->raft.state != RAFT_CANDIDATE;
}

/* A vote needs a log "at least as up-to-date as receiver's log". This server may have thrown away a log that reached
 * further than the candidate's (volume_replica_empty), and votes as if it still had it: a voter that lags two
 * configurations behind may ask with a log that lacks what was committed with this server's help. */
static bool is_below_floor(const struct raft_driver *d, const struct repl_message *m)
{
    return m->type == REPL_MESSAGE_VOTE &&
           (m->index_term < d->floor_term || (m->index_term == d->floor_term && m->index < d->floor_index));
}

/* While it installs a snapshot the library ignores another one, and forgets to free its configuration. One of an
 * earlier term it has refused and freed. */
static void free_ignored(const struct raft_driver *d, bool was_installing, struct raft_message *message)
{
    if (was_installing && message->type == RAFT_INSTALL_SNAPSHOT &&
        message->install_snapshot.term >= d->raft.current_term) {
        raft_configuration_close(&message->install_snapshot.conf);
    }
}

/* "Reply false if term < currentTerm": the library does, and leaves the index of that answer unset. What happened to
 * lie on its stack would travel, and might not even decode. */
static void clear_unset(struct raft_driver *d, const struct repl_message *m, const struct raft_driver_update *u)
{
    if ((m->type != REPL_MESSAGE_APPEND && m->type != REPL_MESSAGE_SNAPSHOT) || m->term >= d->raft.current_term) {
        return;
    }
    for (size_t i = 0; i < u->n_messages; i++) {
        d->messages[i].index = 0;
    }
}

static struct raft_answer *answer_of(struct raft_driver *d, struct node_id from)
{
    struct raft_answer *oldest = &d->answers[0];
    for (size_t i = 0; i < RAFT_SERVERS_MAX; i++) {
        if (d->answers[i].from == from.v) {
            return &d->answers[i];
        }
        if (d->answers[i].at_ms < oldest->at_ms) {
            oldest = &d->answers[i];
        }
    }
    return oldest;
}

/* Remembers the answer in the place of the sender's last one, or of the oldest. */
static void record_answer(struct raft_driver *d, const struct repl_message *m, uint64_t now_ms)
{
    if (m->type != REPL_MESSAGE_APPEND_RESULT || m->term != d->raft.current_term) {
        return;
    }
    struct raft_answer *a = answer_of(d, m->from);
    uint64_t sent_ms = 0;
    if (m->sent_ms <= now_ms) { /* else no message of ours can be meant */
        sent_ms = m->sent_ms;
    }
    if (a->from == m->from.v) {
        sent_ms = u64_max(sent_ms, a->sent_ms);
    }
    *a = (struct raft_answer){m->from.v, now_ms, sent_ms, m->full};
}

/* Messages that the library must not see, and requests for a vote that this server may not give. */
static bool is_dropped(const struct raft_driver *d, const struct repl_message *m, uint64_t now_ms)
{
    return is_second_leader(d, m) || is_late_vote(d, m) || raft_lease_defers(d, m, now_ms) ||
           raft_failover_yields(d, m) || (is_below_floor(d, m) && !planted(PLANT_NO_FLOOR));
}

/* The library's step, with what it is lent for it: a vote, and bytes that it may "free". Both are taken back, whatever
 * became of the step. */
static enum err step_with_loans(struct raft_driver *d, const struct repl_message *m, struct raft_event *event,
                                struct raft_driver_update *out)
{
    struct lent_vote lent;
    lend_vote(d, m, event->time, &lent);
    raft_heap_lend(raft_no_bytes, sizeof(raft_no_bytes));
    enum err e = raft_driver_step(d, event, out);
    raft_heap_lend(NULL, 0);
    take_back_vote(d, &lent);
    return e;
}

/* The message as the library wants it. copies: room for the entries; address: for the sender's. */
static enum err convert_message(const struct repl_message *m, const struct repl_entry *entries,
                                struct raft_entry *copies, char *address, struct raft_message *out)
{
    memset(out, 0, sizeof(*out));
    TRY(fill_message(m, out));
    raft_address_put(address, m->from.v);
    out->server_id = m->from.v;
    out->server_address = address;
    for (size_t i = 0; i < m->n_entries; i++) {
        raft_entry_of(&entries[i], &copies[i]);
    }
    if (m->type == REPL_MESSAGE_APPEND) {
        out->append_entries.entries = copies;
    }
    return OK;
}

/* The order of the steps follows from two rules of the paper that the library's step carries out:
 *
 *   "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to follower."
 *   "Reply false if term < currentTerm."
 *
 * So the term in force may be another one after the step. What asks "did this belong to the term that we were in?"
 * comes before it, what asks "was this taken for a message of the current term?" comes after it. */
enum err raft_driver_receive(struct raft_driver *d, uint64_t now_ms, const struct repl_message *m,
                             const struct repl_entry *entries, struct raft_driver_update *out)
{
    struct raft_entry copies[REPL_MESSAGE_ENTRIES_MAX];
    char address[RAFT_ADDRESS_BYTES_MAX];
    struct raft_message message;
    struct raft_event event = {.type = RAFT_RECEIVE, .time = now_ms, .receive.message = &message};
    ASSERT(m->n_entries <= REPL_MESSAGE_ENTRIES_MAX && (m->type == REPL_MESSAGE_APPEND || m->n_entries == 0));
    memset(out, 0, sizeof(*out));

    /* 1. Before anything is noted: a dropped message counts as never received, also for leases and timeouts. */
    if (is_dropped(d, m, now_ms)) {
        return OK;
    }

    /* 2. Before anything is noted, because it may fail. A snapshot's configuration is allocated here and freed by the
     * library's step: nothing between the two may return. */
    TRY(convert_message(m, entries, copies, address, &message));

    /* 3. Before the step: an answer says that a follower has heard this leader, in the term that the leader is in now.
     * A higher term in the answer ends this leadership, and would be the current one afterwards. */
    record_answer(d, m, now_ms);

    /* 4. Before the step, which makes our answer: that repeats when its leader sent what we heard last, and this
     * message is the last. */
    raft_lease_heard(d, m);

    /* 5. The paper's rules. Whether a snapshot is being installed is asked before, as the step may begin to. */
    bool was_installing = d->raft.snapshot.installing;
    TRY(step_with_loans(d, m, &event, out));

    /* 6. After the step, which has compared the terms: what it ignored or refused, it left behind in disorder. */
    free_ignored(d, was_installing, &message);
    clear_unset(d, m, out);

    /* 7. After the step: "election timeout elapses without receiving AppendEntries RPC from current leader". Its sender
     * is the current leader if the message has the current term, which may be new. */
    if (m->type == REPL_MESSAGE_APPEND && m->term == d->raft.current_term) {
        d->heard_ms = now_ms;
    }
    raft_failover_received(d, m, out, now_ms);
    return OK;
}
