/* Gives a peer the rows that it asks for in order to repair its own, and tells it whether this replica could be copied.
 * A stopped replica does so too: it may have the last good copy of a body. */
#include "replication/copy/copy_row.h"
#include "replication/log/rows.h"
#include "replication/volume_run.h"

#define PART_BYTES ((size_t)128 * 1024)
#define PARTS_MAX 64

struct supply {
    struct volume *v;
    struct group *g;
    struct node_id to;
    uint64_t applied; /* at that node */
    struct health_message m;
    size_t parts;
};

static bool has_damaged_row(struct volume *v, const struct group *g)
{
    const struct damage *d;
    for (size_t i = 0; (d = damage_nth(volume_damage(v), i)) != NULL; i++) {
        if (d->replica == g->replica && !row_is_chunk(damage_key_slice(&d->key))) {
            return true;
        }
    }
    return false;
}

static struct health_message status_of(struct volume *v, struct group *g, const struct health_message *ask)
{
    struct health_message m = {.kind = HEALTH_ROWS, .id = ask->id, .first = ask->first, .index = g->meta.applied};
    if (g->state != GROUP_RUNNING) {
        return m;
    }
    if (g->meta.applied > 0 && g->copy_in == NULL && list_empty(&g->health.rebuild.list) && !has_damaged_row(v, g)) {
        m.flags |= HEALTH_SOUND;
    }
    if (group_leads_term(g) != 0) {
        m.flags |= HEALTH_LEADS;
    }
    if (g->health.compared) {
        m.flags |= HEALTH_COMPARED;
    }
    if (group_digest_at(g, m.index, &m.digest)) {
        m.flags |= HEALTH_HAS_DIGEST;
    }
    m.last_index = raft_driver_last_index(g->raft);
    return m;
}

static void send_part(struct supply *s)
{
    s->m.rows = buf_slice(&s->v->body);
    volume_health_send(s->v, s->g, s->to, s->m);
    buf_reset(&s->v->body);
    s->parts++;
}

/* The sound rows of one letter whose keys begin as `from` does, in its first n bytes. */
static enum err add_sound_rows(struct supply *s, struct kv_txn *t, const struct repl_key *from, size_t n)
{
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct row_walk w = {.c = c, .replica = s->g->replica, .letter = (char)from->b[4]};
    TRY(row_walk_seek(&w, from));
    while (w.more && w.key.n >= n && memcmp(w.key.p, from->b, n) == 0 && s->parts < PARTS_MAX) {
        struct slice data;
        if (w.letter != 'B' || body_chunk_read(t, w.key, w.row, &data) == OK) {
            TRY(copy_row_put(&s->v->body, key_without_replica(w.key), w.row, 0));
        }
        if (s->v->body.len >= PART_BYTES) {
            send_part(s);
        }
        TRY(row_walk_next(&w));
    }
    return OK;
}

/* Only the body of an applied entry is the same on all servers. ERR_STALE: it is not applied here. */
static enum err add_body(struct supply *s, struct kv_txn *t, struct slice key)
{
    const uint64_t index = get_be64(key.p + KEY_HEAD_BYTES);
    const uint16_t ordinal = get_be16(key.p + KEY_INDEX_BYTES);
    const struct repl_key chunks = key_chunk(s->g->replica, index, ordinal, 0);
    const struct repl_key pieces = key_piece(s->g->replica, index, 0);
    if (s->g->state == GROUP_RUNNING && index > s->g->meta.log_last && index <= s->applied) {
        return OK; /* it can only get the entry from a server that has the body */
    }
    if (index > s->g->meta.applied) {
        return ERR_STALE;
    }
    TRY(add_sound_rows(s, t, &chunks, KEY_BODY_BYTES));
    if (ordinal == 0) {
        return add_sound_rows(s, t, &pieces, KEY_INDEX_BYTES);
    }
    return OK;
}

static enum err add_asked(struct supply *s, struct slice rest)
{
    uint8_t scratch[KV_KEY_BYTES_MAX];
    struct kv_txn *t;
    struct slice row;
    if (rest.n == 0 || rest.n > KEY_REST_BYTES_MAX) {
        return OK;
    }
    TRY(volume_reader(s->v, &t));
    const struct slice key = key_with_replica(s->g->replica, rest, scratch);
    if (row_is_chunk(key)) {
        return add_body(s, t, key);
    }
    enum err e = kv_get(t, key, &row);
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        return OK;
    }
    TRY(e);
    return copy_row_put(&s->v->body, rest, row, 0);
}

void volume_supply(struct volume *v, struct group *g, const struct health_message *ask)
{
    struct supply s = {.v = v, .g = g, .to = ask->from, .applied = ask->index, .m = status_of(v, g, ask)};
    buf_reset(&v->body);
    if (add_asked(&s, ask->rows) == OK) {
        s.m.flags |= HEALTH_LAST;
    }
    send_part(&s);
}
