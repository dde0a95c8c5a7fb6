/* What a group of several servers sends: at once, or after the commit that makes it true. */
#include "proto/base/bytes.h"
#include "proto/base/log.h"
#include "proto/base/plant.h"
#include "replication/log/key.h"
#include "replication/volume_run.h"

#define BURST_BYTES_MAX ((size_t)4 << 20) /* of one AppendEntries of the library, which counts entries only */
#define LATE_HEAD_BYTES 12

/* Raft lives with a lost message, so one that finds no memory is dropped. */
enum err volume_reader(struct volume *v, struct kv_txn **out)
{
    if (v->reader == NULL) {
        TRY(kv_begin(v->cfg.kv, false, &v->reader));
    }
    *out = v->reader;
    return OK;
}

void volume_end_reader(struct volume *v)
{
    if (v->reader != NULL) {
        kv_abort(v->reader);
        v->reader = NULL;
    }
}

static void keep_late(struct group *g, struct node_id to, struct slice message)
{
    uint8_t *p;
    if (buf_reserve(&g->late, LATE_HEAD_BYTES + message.n, &p) != OK) {
        return;
    }
    put_le64(p, to.v);
    put_le32(p + 8, (uint32_t)message.n);
    memcpy(p + LATE_HEAD_BYTES, message.p, message.n);
    buf_commit(&g->late, LATE_HEAD_BYTES + message.n);
}

void volume_send_late(struct volume *v, struct group *g)
{
    struct slice rest = buf_slice(&g->late);
    while (rest.n > 0) {
        struct node_id to = {get_le64(rest.p)};
        size_t n = get_le32(rest.p + 8);
        volume_send(v, to, false, slice_sub(rest, LATE_HEAD_BYTES, LATE_HEAD_BYTES + n));
        rest = slice_sub(rest, LATE_HEAD_BYTES + n, rest.n);
    }
    buf_reset(&g->late);
    buf_shrink(&g->late);
}

/* The log has a configuration that is not on the disk: it must not be sent yet. Suppose that it takes the vote from one
 * of two voters, and that this node forgets it in a crash. Then that voter alone knows of it: it does not stand for
 * election, does not vote for a log that lacks the change, and nobody can ever lead. */
static bool has_new_change(const struct group *g)
{
    return raft_driver_change_index(g->raft) > g->meta.log_last;
}

/* Only AppendEntries of a group without a new term, vote or configuration may leave before the commit. */
static bool may_precede_commit(const struct group *g, const struct repl_message *m)
{
    return m->type == REPL_MESSAGE_APPEND && !g->hard_state && !has_new_change(g);
}

static void send_or_keep(const struct volume_step *s, const struct repl_message *m, struct slice bytes)
{
    bool early = planted(PLANT_EARLY_ACK) && m->type == REPL_MESSAGE_APPEND_RESULT;
    if (m->type != REPL_MESSAGE_APPEND_RESULT) {
        volume_defer_flush(s->v, m->to);
    }
    if (may_precede_commit(s->g, m) || early) {
        volume_send(s->v, m->to, false, bytes);
    } else {
        keep_late(s->g, m->to, bytes);
    }
}

/* An entry that the log has lost, or whose checksum is wrong though its rows' are right, needs a new replica. */
static enum err entry_head(const struct volume_step *s, struct kv_txn *t, uint64_t index, struct log_entry *out)
{
    struct group *g = s->g;
    enum err e = log_entry_get(t, g->replica, index, out, &s->v->scratch);
    const bool is_lost = e == ERR_NOTFOUND && index >= g->meta.log_first && index <= g->meta.log_last;
    if (s->v->health.store != NULL && (is_lost || (e == ERR_CORRUPT && !damage_any_repairing(volume_damage(s->v))))) {
        volume_want_rebuild(s->v, g, s->now_ms);
    }
    return e;
}

/* Reads an entry from the disk into the volume's buffers. */
static enum err stored_entry(const struct volume_step *s, uint64_t index, struct repl_entry *out)
{
    struct kv_txn *t;
    uint8_t prefix[5];
    buf_reset(&s->v->body);
    TRY(volume_reader(s->v, &t));
    TRY(entry_head(s, t, index, &out->head));
    if (out->head.body_bytes > 0) {
        key_state_prefix(s->g->replica, prefix);
        const uint16_t ordinal = repl_entry_ordinal(out->head.type);
        enum err e = repl_body_read(t, prefix, index, ordinal, 0, out->head.body_bytes, &s->v->body);
        if (e == ERR_NOTFOUND) {
            repl_body_report(t, prefix, index, ordinal);
        }
        TRY(e);
    }
    out->body = buf_slice(&s->v->body);
    return OK;
}

enum err volume_entry_at(const struct volume_step *s, uint64_t index, struct repl_entry *out)
{
    const struct group *g = s->g;
    if (g->n_pending == 0 || index < g->pending[0].entry.head.index) {
        return stored_entry(s, index, out);
    }
    uint64_t i = index - g->pending[0].entry.head.index;
    if (i >= g->n_pending) {
        return ERR_NOTFOUND;
    }
    *out = g->pending[i].entry;
    return OK;
}

static enum err begin_message(const struct volume_step *s, const struct repl_message *m)
{
    buf_reset(&s->v->message);
    return repl_message_put(m, &s->v->message);
}

/* An APPEND that is being cut into messages. `m` begins the one in the volume's buffer. */
struct appends {
    struct repl_message m;
    size_t in_message; /* entries of the message that is not sent yet */
    size_t bytes;      /* of all entries */
};

static void send_message(const struct volume_step *s, struct appends *a)
{
    const struct slice bytes = buf_slice(&s->v->message);
    const bool is_new = a->in_message > 0 && a->m.index >= a->m.commit;
    if (!is_new || !may_precede_commit(s->g, &a->m) || !volume_defer(s, a->m.to, bytes)) {
        send_or_keep(s, &a->m, bytes);
    }
    if (a->in_message > 0) {
        a->m.index += a->in_message;
        a->m.index_term = s->v->message_term;
    }
    a->in_message = 0;
}

/* Adds up to `left` entries, and sends the message each time that it is full. A configuration change begins one. */
static enum err add_entries(const struct volume_step *s, struct appends *a, size_t left, size_t bytes_max)
{
    struct volume *v = s->v;
    TRY(begin_message(s, &a->m));
    for (; left > 0 && a->bytes < bytes_max; left--) {
        struct repl_entry entry;
        TRY(volume_entry_at(s, a->m.index + a->in_message + 1, &entry));
        size_t bytes = repl_message_entry_bytes(&entry);
        bool full = v->message.len + bytes > REPL_MESSAGE_BYTES_MAX || a->in_message == REPL_MESSAGE_ENTRIES_MAX ||
                    entry.head.type == REPL_ENTRY_CHANGE;
        if (a->in_message > 0 && full) {
            send_message(s, a);
            TRY(begin_message(s, &a->m));
        }
        TRY(repl_message_put_entry(&v->message, 0, &entry));
        v->message_term = entry.head.term;
        a->in_message++;
        a->bytes += bytes;
    }
    return OK;
}

static void log_if_corrupt(const struct volume_step *s, enum err e)
{
    if (e == ERR_CORRUPT && s->v->health.store == NULL) { /* else the repair says so, once */
        log_error("replica.log", "a Raft log entry that must be sent to another replica is corrupt",
                  LOG_U64("shard", s->g->shard.v), LOG_ERR(e));
    }
}

size_t volume_send_entries(const struct volume_step *s, struct repl_message *io, size_t bytes_max)
{
    struct appends a = {.m = *io};
    a.m.shard = s->g->shard;
    a.m.from = s->g->node;
    a.m.n_entries = 0;
    a.m.full = volume_refuses_growth(s->v, s->g, s->now_ms);
    a.m.sent_ms = s->g->limits.lease_drift_percent != 0 ? s->now_ms : 0; /* or earlier than it is sent */
    enum err e = add_entries(s, &a, io->n_entries, bytes_max);
    if (e == OK || a.in_message > 0) {
        send_message(s, &a); /* after an error: the entries that were there */
    }
    log_if_corrupt(s, e);
    io->n_entries -= a.m.index - io->index;
    io->index = a.m.index;
    io->index_term = a.m.index_term;
    return a.bytes;
}

static enum err send_plain(const struct volume_step *s, const struct repl_message *m)
{
    TRY(begin_message(s, m));
    send_or_keep(s, m, buf_slice(&s->v->message));
    return OK;
}

static enum err send_snapshot(const struct volume_step *s, const struct repl_message *wanted)
{
    struct repl_message m = *wanted;
    struct repl_key k = key_index(s->g->replica, 'C', m.configuration_index);
    struct log_change change;
    struct kv_txn *t;
    struct slice row;
    TRY(volume_reader(s->v, &t));
    TRY(kv_get(t, repl_key_slice(&k), &row));
    TRY(log_configuration_decode(repl_key_slice(&k), row, &change));
    m.configuration = change.configuration;
    return send_plain(s, &m);
}

static enum err send_by_type(const struct volume_step *s, struct repl_message *m)
{
    switch (m->type) {
    case REPL_MESSAGE_APPEND:
        volume_send_entries(s, m, BURST_BYTES_MAX);
        return OK;
    case REPL_MESSAGE_SNAPSHOT:
        return send_snapshot(s, m);
    case REPL_MESSAGE_COPY_PULL:
    case REPL_MESSAGE_COPY_ROWS:
    case REPL_MESSAGE_HEALTH:
        return OK; /* not raft's */
    case REPL_MESSAGE_APPEND_RESULT:
        m->full = volume_floor_is_near(s->v);
        break;
    case REPL_MESSAGE_VOTE:
    case REPL_MESSAGE_VOTE_RESULT:
    case REPL_MESSAGE_TIMEOUT_NOW:
        break;
    }
    return send_plain(s, m);
}

void volume_send_wanted(const struct volume_step *s, const struct repl_message *wanted)
{
    struct repl_message m = *wanted;
    m.shard = s->g->shard;
    m.from = s->g->node;
    log_if_corrupt(s, send_by_type(s, &m));
}
