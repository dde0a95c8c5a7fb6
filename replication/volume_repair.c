/* Repairs what reads have found damaged (log/damage.h), in place.
 *
 * A body never changes, so any peer's sound chunks will do. Another row may have changed at a peer since, so a peer's
 * is taken only if it is shown to be the one that was here. One wrong bit is found by the checksum alone. If nothing of
 * that helps, the replica is rebuilt. */
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "replication/copy/copy_row.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"
#include "replication/volume_run.h"

#define ASK_MS 200
#define ROW_WAIT_MS 600 /* for a peer's row, before the replica is rebuilt */
#define WAITING_MS 5000
#define FAILURES_MAX (WAITING_MS / ASK_MS)
#define STALLED_MS 10000 /* between tries from then on */
#define JUST_REPAIRED_MS 2000
#define BROKEN_MS 60000
#define STEPS_MAX 4 /* of a turn: one may wait for the disk */

struct repair {
    struct volume *v;
    struct damage *d;
    struct group *g; /* NULL: no open replica has the row */
    uint64_t now_ms;
};

static struct slice key_of(const struct damage *d)
{
    return damage_key_slice(&d->key);
}

static uint64_t body_index(const struct damage *d)
{
    return get_be64(d->key.b + KEY_HEAD_BYTES);
}

static uint16_t body_ordinal(const struct damage *d)
{
    return get_be16(d->key.b + KEY_INDEX_BYTES);
}

static struct group *group_of_replica(struct volume *v, uint32_t replica)
{
    for (size_t i = 0; i < v->n_groups; i++) {
        if (v->groups[i]->replica == replica) {
            return v->groups[i];
        }
    }
    return NULL;
}

/* --- what becomes of it --- */

#define LOG_DAMAGE(r)                                                                                                  \
    LOG_I64("shard", (r)->g != NULL ? (int64_t)(r)->g->shard.v : -1), LOG_U64("replica", (r)->d->replica),             \
        LOG_STR("what", row_is_chunk(key_of((r)->d)) ? "body" : "row")

/* It is real. */
static void confirm(struct repair *r, uint32_t replica)
{
    r->g = group_of_replica(r->v, replica);
    if (r->d->found_ms != 0) {
        return;
    }
    r->d->found_ms = u64_max(r->now_ms, 1);
    r->d->replica = replica;
    volume_count(&r->v->health.found, 1);
    log_error("replica.damaged", "data read from the disk differs from what was written", LOG_DAMAGE(r));
    if (r->g == NULL) {
        return;
    }
    damage_set_shard(volume_damage(r->v), r->d, r->g->shard);
    if (r->g->state == GROUP_RUNNING && group_leads_term(r->g) != 0 && r->g->view.n_voters > 1) {
        enum err ignored = volume_step_transfer(r->v, r->g, (struct node_id){0}, r->now_ms);
        (void)ignored; /* the repair does not depend on it */
    }
}

static enum err dismiss(struct repair *r)
{
    damage_remove(volume_damage(r->v), r->d);
    __atomic_store_n(&r->v->health.repaired_ms, u64_max(r->now_ms, 1), __ATOMIC_RELAXED);
    return OK;
}

/* What the damage has held up goes on. A rebuild that has not begun is not needed any more, unless the state differs.
 */
static void group_resume(struct volume *v, struct group *g, bool was_skipped)
{
    g->retry_at_ms = 0;
    g->health.cleanup_stopped = false;
    if (g->copy_in == NULL && !g->health.rebuild.differs) {
        list_remove(&g->health.rebuild.list);
        if (g->state == GROUP_FAILED) {
            volume_reload(v, g);
        }
    }
    if (was_skipped && g->state == GROUP_RUNNING) { /* a count may have passed over the row */
        group_stats_recount(g);
        list_remove(&g->count);
        list_push_back(&v->counting, &g->count);
    }
    volume_cleanup(v, g);
    volume_publish_health(g);
}

static enum err repaired(struct repair *r, const char *by)
{
    const bool was_skipped = r->d->state != DAMAGE_REPAIRING && !row_is_chunk(key_of(r->d));
    log_info("replica.repaired", "the damaged data was repaired", LOG_DAMAGE(r), LOG_STR("by", by));
    volume_count(&r->v->health.repaired, 1);
    if (r->g != NULL) {
        group_resume(r->v, r->g, was_skipped);
    }
    return dismiss(r);
}

static void stall_repair(struct repair *r, enum damage_state state)
{
    if (r->d->state == DAMAGE_REPAIRING) {
        log_error("replica.no_good_copy",
                  "no intact copy of the damaged data is available; `pillarbox ctl scrub status` shows what is damaged",
                  LOG_DAMAGE(r));
    }
    damage_enter(volume_damage(r->v), r->d, state);
    r->d->due_ms = r->now_ms + STALLED_MS;
}

static enum err structure_damaged(struct repair *r)
{
    struct volume *v = r->v;
    if (r->d->found_ms == 0) {
        r->d->found_ms = u64_max(r->now_ms, 1);
        volume_count(&v->health.found, 1);
    }
    damage_enter(volume_damage(v), r->d, DAMAGE_LOST);
    r->d->due_ms = UINT64_MAX;
    if (v->cfg.broken != NULL && r->now_ms >= v->health.broken_at_ms) {
        v->health.broken_at_ms = r->now_ms + BROKEN_MS;
        v->cfg.broken(v->cfg.broken_ctx);
    }
    return OK;
}

static bool has_answered(const struct damage *d, struct node_id node)
{
    for (size_t i = 0; i < d->n_answers; i++) {
        if (d->answers[i] == node.v) {
            return true;
        }
    }
    return false;
}

/* Returns how many peers there are. A stopped replica knows only those that it has heard, so it never gives up. */
static size_t ask_peers(struct repair *r)
{
    const struct health_message ask = {.kind = HEALTH_ROWS_ASK,
                                       .id = r->d->id,
                                       .index = r->g != NULL ? r->g->meta.applied : 0,
                                       .rows = key_without_replica(key_of(r->d))};
    struct node_id peers[RAFT_SERVERS_MAX];
    const size_t n = r->g != NULL ? volume_other_servers(r->g, peers) : 0;
    size_t silent = 0;
    for (size_t i = 0; i < n; i++) {
        silent += !has_answered(r->d, peers[i]);
        volume_health_send(r->v, r->g, peers[i], ask);
    }
    r->d->due_ms = r->now_ms + ASK_MS;
    if (silent == 0 && (r->g == NULL || r->g->state == GROUP_RUNNING) && (n == 0 || row_is_chunk(key_of(r->d)))) {
        stall_repair(r, DAMAGE_LOST);
    } else if (r->now_ms >= r->d->found_ms + WAITING_MS) {
        stall_repair(r, DAMAGE_WAITING);
    }
    return n;
}

/* --- bodies --- */

static enum err body_look(struct repair *r, enum body_condition *out, bool *out_dead)
{
    const uint32_t replica = get_be32(r->d->key.b);
    uint8_t prefix[5];
    struct kv_txn *t;
    uint64_t staged_bytes = 0;
    uint32_t sound_chunks;
    key_state_prefix(replica, prefix);
    TRY(volume_reader(r->v, &t));
    TRY(body_is_dead(t, replica, body_index(r->d), body_ordinal(r->d), out_dead));
    TRY(body_examine(t, replica, body_index(r->d), body_ordinal(r->d), out, &sound_chunks));
    if (*out == BODY_ENDS_FULL && sound_chunks > r->d->sound_chunks) {
        *out = BODY_WHOLE; /* another repair has brought back what the reader missed */
    }
    if (*out == BODY_ABSENT) {
        TRY(repl_body_bytes(t, prefix, body_index(r->d), body_ordinal(r->d), &staged_bytes));
    }
    if (staged_bytes > 0) {
        *out = BODY_ENDS_FULL;
    }
    return OK;
}

static bool body_is_good(const struct damage *d, enum body_condition condition)
{
    if (condition == BODY_WHOLE || condition == BODY_DAMAGED) {
        return condition == BODY_WHOLE;
    }
    return d->kind != DAMAGE_MISSING || (condition == BODY_ENDS_FULL && d->supplied);
}

static void trim_log(struct repair *r, uint64_t upto)
{
    r->g->health.trim_upto = u64_max(r->g->health.trim_upto, upto);
    group_check_trim(r->g, r->now_ms);
    volume_cleanup(r->v, r->g);
}

static enum err repair_body(struct repair *r)
{
    enum body_condition condition;
    bool dead;
    r->g = group_of_replica(r->v, get_be32(r->d->key.b));
    if (r->g == NULL) {
        return dismiss(r); /* its replica was replaced */
    }
    TRY(body_look(r, &condition, &dead));
    if (body_is_good(r->d, condition)) {
        if (r->d->supplied) {
            return repaired(r, "copy");
        }
        return dismiss(r);
    }
    if (dead && (body_index(r->d) < r->g->meta.log_first || group_is_alone(r->g) || r->d->state == DAMAGE_LOST)) {
        return dismiss(r); /* only a follower that lacks its entry could need it */
    }
    confirm(r, r->g->replica);
    if (ask_peers(r) > 0 && body_index(r->d) > r->g->meta.applied && r->now_ms >= r->d->found_ms + ROW_WAIT_MS) {
        volume_want_rebuild(r->v, r->g, r->now_ms); /* no peer can vouch for an entry that is not committed */
    }
    if (r->d->state == DAMAGE_LOST && r->g->state == GROUP_RUNNING && !group_is_alone(r->g) &&
        body_index(r->d) <= r->g->meta.applied) {
        trim_log(r, body_index(r->d)); /* its entry cannot be sent: a follower that lacks it gets a copy */
    }
    return OK;
}

/* Whether a row that was given belongs to the damaged body, and is sound. */
static bool is_of_body(const struct repair *r, struct slice key, struct slice row)
{
    struct repl_piece piece;
    struct slice data;
    if (row_same_body(key, key_of(r->d))) {
        return body_chunk_decode(key, row, &data) == OK;
    }
    return key_under(key, r->g->replica, 'P') && body_piece_row_decode(key, row, &piece) == OK &&
           body_ordinal(r->d) == 0 && get_be64(key.p + KEY_HEAD_BYTES) == body_index(r->d) &&
           piece.index <= r->g->meta.applied;
}

/* A sound chunk must equal the offered one. A damaged chunk must have kept either its length or its content. */
static bool chunk_contradicts(const struct repair *r, struct slice key, struct slice own, struct slice offered)
{
    if (is_of_body(r, key, own)) {
        return !slice_eq(own, offered);
    }
    const size_t common = size_min(own.n, offered.n);
    return own.n != offered.n && !slice_eq(slice_sub(own, 0, common), slice_sub(offered, 0, common));
}

/* A chunk is a checksum followed by data. Either part identifies the chunk if damage has spared it. */
static bool chunk_confirms(struct slice own, struct slice offered)
{
    const size_t checksum = sizeof(uint32_t);
    return own.n >= checksum && (slice_eq(slice_sub(own, 0, checksum), slice_sub(offered, 0, checksum)) ||
                                 slice_eq(slice_sub(own, checksum, own.n), slice_sub(offered, checksum, offered.n)));
}

/* A copy of the cluster has other bodies at the same indexes. Returns ERR_STALE if a stored chunk of the damaged body
 * contradicts the offered rows, or if the offer needs a proof and lacks it. Messages to different users often differ
 * in a few bytes only, so each chunk needs its own proof. */
static enum err offered_body_check(struct repair *r, const struct health_message *offer)
{
    struct kv_txn *t;
    const bool needs_proof = health_has(offer, HEALTH_NEEDS_PROOF);
    TRY(volume_reader(r->v, &t));
    for (struct reader rest = reader_make(offer->rows); reader_left(&rest) > 0;) {
        uint8_t scratch[KV_KEY_BYTES_MAX];
        struct slice key;
        struct slice row;
        struct slice own;
        bool gone;
        TRY(copy_row_get(&rest, &key, &row, &gone));
        key = key_with_replica(r->g->replica, key, scratch);
        if (!is_of_body(r, key, row)) {
            continue;
        }
        const bool is_stored = kv_get(t, key, &own) == OK;
        if (is_stored && chunk_contradicts(r, key, own, row)) {
            return ERR_STALE;
        }
        if (needs_proof && !(is_stored && chunk_confirms(own, row))) {
            return ERR_STALE;
        }
    }
    return OK;
}

static enum err take_body(struct repair *r, struct slice rows)
{
    struct reader rest = reader_make(rows);
    bool changed = false;
    SCOPED_TXN(t);
    if (body_index(r->d) > r->g->meta.applied) {
        return ERR_STALE;
    }
    volume_end_reader(r->v);
    TRY(kv_begin(r->v->cfg.kv, true, &t));
    while (reader_left(&rest) > 0) {
        uint8_t scratch[KV_KEY_BYTES_MAX];
        struct slice key;
        struct slice row;
        struct slice own;
        bool gone;
        bool found;
        TRY(copy_row_get(&rest, &key, &row, &gone));
        key = key_with_replica(r->g->replica, key, scratch);
        if (is_of_body(r, key, row)) {
            TRY(row_optional(kv_get(t, key, &own), &found));
            if (!found || !slice_eq(own, row)) {
                changed = true;
                TRY(kv_put(t, key, row));
            }
        }
    }
    if (changed) {
        TRY(kv_commit(kv_txn_take(&t)));
        r->d->supplied = true;
    }
    return OK;
}

/* --- other rows --- */

static enum err examine(struct repair *r, struct checked_finding *out)
{
    struct kv_txn *t;
    TRY(volume_reader(r->v, &t));
    enum err e = kv_checked_examine(t, r->d, out);
    volume_end_reader(r->v);
    return e;
}

/* Nothing may be built on the rows of an unfinished copy any more. */
static void abandon_copy(struct volume *v, uint32_t replica)
{
    for (size_t i = 0; i < v->n_groups; i++) {
        struct group *g = v->groups[i];
        if (g->partial == replica) {
            volume_drop_partial(v, g);
        }
        if (copy_in_replica(g) == replica) {
            volume_reload(v, g);
        }
    }
}

static enum err is_garbage(struct volume *v, uint32_t replica, bool *out)
{
    const struct repl_key k = key_garbage(replica);
    struct kv_txn *t;
    struct slice row;
    TRY(volume_reader(v, &t));
    enum err e = row_optional(kv_get(t, repl_key_slice(&k), &row), out);
    volume_end_reader(v);
    return e;
}

/* A row that this node can do without, or makes again: the second row of a vote, those beside the meta row, and a chunk
 * whose key is beyond repair. Its body is then found to lack it. */
static bool is_dispensable(const struct checked_finding *f)
{
    const struct stored_row row = checked_finding_row(f);
    if (row_is_chunk(row.key)) {
        return f->disorder;
    }
    return row_key_is_sound(&row) && row.key.n > KEY_HEAD_BYTES &&
           (key_under(row.key, 0, 'H') || key_under(row.key, f->replica, 'M'));
}

/* The usage row holds the digest, which is the only evidence of a lost write. A group that computed the digest again
 * from its rows would vouch for them, and with one copy of itself it could outvote a sound replica. */
static bool is_usage_row(const struct repair *r, const struct checked_finding *f)
{
    const struct repl_key usage = key_beside_meta(f->replica, 'b');
    return r->g != NULL && slice_eq(checked_finding_row(f).key, repl_key_slice(&usage));
}

static bool has_digest_in_memory(const struct repair *r, const struct checked_finding *f)
{
    return is_usage_row(r, f) && r->g->state == GROUP_RUNNING && r->g->counted;
}

/* A stopped group whose usage row is damaged must be rebuilt, unless it has no other voter. */
static bool has_lost_digest(const struct repair *r, const struct checked_finding *f)
{
    struct kv_txn *t;
    bool is_sole = true;
    if (!is_usage_row(r, f) || r->g->state != GROUP_FAILED || volume_reader(r->v, &t) != OK) {
        return false;
    }
    const enum err e = group_read_is_sole(r->g, t, &is_sole);
    volume_end_reader(r->v);
    return e == OK && !is_sole;
}

static enum err write_meta(struct repair *r)
{
    SCOPED_TXN(t);
    TRY(kv_begin(r->v->cfg.kv, true, &t));
    TRY(log_meta_put(t, r->g->replica, &r->g->meta));
    return kv_commit(kv_txn_take(&t));
}

static bool is_known_meta(const struct repair *r, const struct checked_finding *f)
{
    const struct stored_row row = checked_finding_row(f);
    return r->g != NULL && r->g->meta.node != 0 && row.key.n == KEY_HEAD_BYTES && key_under(row.key, f->replica, 'M') &&
           row_key_is_sound(&row);
}

/* An entry that a sole server has applied. Only a backup could want it, which then saves the shard anew. */
static bool is_applied_entry(const struct repair *r, const struct checked_finding *f)
{
    const struct stored_row row = checked_finding_row(f);
    return r->g != NULL && r->g->state == GROUP_RUNNING && group_is_alone(r->g) && row_key_is_sound(&row) &&
           row.key.n >= KEY_INDEX_BYTES && key_under(row.key, f->replica, 'L') &&
           get_be64(row.key.p + KEY_HEAD_BYTES) <= r->g->meta.applied;
}

static enum err trim_entry(struct repair *r, const struct checked_finding *f)
{
    const uint64_t index = get_be64(f->key.b + KEY_HEAD_BYTES);
    const struct slice value = slice_sub(buf_slice(&f->bytes), 0, f->bytes.len - ROW_TRAILER_BYTES);
    uint8_t row[KV_CHUNK_BYTES];
    struct kv_txn *t;
    if (value.n > sizeof(row)) {
        return ERR_NOTFOUND;
    }
    memcpy(row, value.p, value.n);
    TRY(volume_reader(r->v, &t));
    const bool is_trimmable =
        f->key.n > KEY_INDEX_BYTES || log_row_make_trimmable(t, f->replica, index, row, value.n) == OK;
    volume_end_reader(r->v);
    if (!is_trimmable) {
        return ERR_NOTFOUND;
    }
    TRY(kv_checked_replace(r->v->health.store, f, slice_make(row, value.n)));
    trim_log(r, index);
    return repaired(r, "removal");
}

/* A checked read or write has noted the damage that it met. That has its own repair, and this one is tried again. */
static enum err after_other_damage(enum err e)
{
    if (e == ERR_CORRUPT) {
        return ERR_LOCKED;
    }
    return e;
}

/* What needs no peer. ERR_NOTFOUND: none of it helps. */
static enum err repair_here(struct repair *r, const struct checked_finding *f)
{
    struct kv_checked *store = r->v->health.store;
    bool garbage = false;
    enum err e = kv_checked_correct(store, f);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        return repaired(r, "checksum");
    }
    if (r->g == NULL && f->replica != 0) {
        TRY(after_other_damage(is_garbage(r->v, f->replica, &garbage)));
    }
    if (garbage) {
        abandon_copy(r->v, f->replica);
    }
    if (has_digest_in_memory(r, f)) {
        uint8_t row[USAGE_ROW_BYTES_MAX];
        TRY(kv_checked_replace(store, f, usage_encode(&r->g->meta, &r->g->stats.usage, row)));
        return repaired(r, "memory");
    }
    if (garbage || (is_dispensable(f) && !has_lost_digest(r, f))) {
        TRY(kv_checked_remove(store, f));
        return repaired(r, "removal");
    }
    if (is_known_meta(r, f)) {
        TRY(after_other_damage(write_meta(r)));
        return repaired(r, "memory");
    }
    if (is_applied_entry(r, f)) {
        return trim_entry(r, f);
    }
    return ERR_NOTFOUND;
}

static enum err repair_row(struct repair *r, const struct checked_finding *f)
{
    const bool is_chunk = row_is_chunk(key_of(r->d));
    r->g = group_of_replica(r->v, f->replica);
    if (r->d->state == DAMAGE_REPAIRING || !r->d->needs_peer || r->g == NULL) {
        bool dead = false;
        if (is_chunk && !f->disorder && r->g != NULL) {
            struct kv_txn *t;
            TRY(volume_reader(r->v, &t));
            TRY(body_is_dead(t, r->g->replica, body_index(r->d), body_ordinal(r->d), &dead));
        }
        if (!dead) {
            confirm(r, f->replica);
        }
        volume_end_reader(r->v);
        enum err e = repair_here(r, f);
        if (e == ERR_CORRUPT) { /* the row's page cannot be changed */
            return structure_damaged(r);
        }
        if (e == OK && is_chunk) { /* the note stood for the body's other chunks too */
            (void)damage_note(volume_damage(r->v), DAMAGE_ROW, damage_key_slice(&f->key), damage_key_slice(&f->near));
        }
        if (e != ERR_NOTFOUND) {
            return e;
        }
        r->d->needs_peer = true;
    }
    if (is_chunk && r->g != NULL) {
        return repair_body(r);
    }
    if (ask_peers(r) > 0 && r->now_ms >= r->d->found_ms + ROW_WAIT_MS) {
        volume_want_rebuild(r->v, r->g, r->now_ms);
    }
    return OK;
}

/* Whether the sender's state is this one's. */
static bool has_same_state(const struct group *g, const struct health_message *m)
{
    uint32_t own;
    return m->index == g->meta.applied && health_has(m, HEALTH_HAS_DIGEST) && group_digest_at(g, m->index, &own) &&
           own == m->digest;
}

/* Meta rows, term ranges and configurations end with a crc32c of their own. So all sound ones of a size fit the same
 * trailer, which cannot show that a peer's is the one that was here. */
static bool trailer_tells_version(struct slice rest)
{
    return rest.p[0] != 'M' && rest.p[0] != 'T' && rest.p[0] != 'C';
}

/* ERR_NOTFOUND: the damaged row is not among them. */
static enum err take_row(struct repair *r, const struct health_message *m)
{
    struct reader rest = reader_make(m->rows);
    SCOPED(checked_finding_fini) struct checked_finding f = {.disorder = false};
    while (reader_left(&rest) > 0) {
        struct slice key;
        struct slice value;
        bool gone;
        TRY(copy_row_get_any(&rest, &key, &value, &gone));
        if (gone || !trailer_tells_version(key) || !slice_eq(key, key_without_replica(key_of(r->d)))) {
            continue;
        }
        checked_finding_fini(&f);
        TRY(examine(r, &f));
        const struct stored_row own = checked_finding_row(&f);
        if (slice_eq(own.key, key_of(r->d)) &&
            (row_was(&own, value) || planted(PLANT_REPAIR_ANY_VERSION) ||
             (key.p[0] == 'S' && row_key_is_sound(&own) && has_same_state(r->g, m)))) {
            return kv_checked_replace(r->v->health.store, &f, value);
        }
    }
    return ERR_NOTFOUND;
}

/* --- steps --- */

static enum err repair_step(struct repair *r)
{
    SCOPED(checked_finding_fini) struct checked_finding f = {.disorder = false};
    if (r->d->kind == DAMAGE_STRUCTURE) {
        return structure_damaged(r);
    }
    enum err e = examine(r, &f);
    if (e == ERR_CORRUPT || (e == OK && f.key.n == 0 && f.disorder)) {
        return structure_damaged(r);
    }
    TRY(e);
    const struct slice found = damage_key_slice(&f.key);
    if (slice_eq(found, key_of(r->d)) || (row_same_body(found, key_of(r->d)) && !r->d->needs_peer)) {
        return repair_row(r, &f);
    }
    const bool other = found.n > 0 && damage_note_place(volume_damage(r->v), found, damage_key_slice(&f.near));
    if (!row_is_chunk(key_of(r->d))) {
        return dismiss(r); /* a neighbour was meant, or the reader's snapshot was older than a repair */
    }
    if (other) {
        return ERR_LOCKED; /* it may be this body's chunk, under a wrong key */
    }
    return repair_body(r);
}

/* Readers wait for a repair. So damage that can be neither confirmed nor dismissed counts as real in the end. */
static void step_failed(struct repair *r, enum err e)
{
    struct damage *d = r->d;
    if (e == ERR_IO) {
        r->v->dead = true;
    } else if (d->found_ms == 0 && ++d->failures >= FAILURES_MAX) {
        confirm(r, get_be32(d->key.b)); /* zeroes follow a key that is too short */
        stall_repair(r, DAMAGE_WAITING);
    } else if (d->found_ms != 0 && r->now_ms >= d->found_ms + WAITING_MS) {
        stall_repair(r, DAMAGE_WAITING);
    }
}

void volume_repair_turn(struct volume *v, uint64_t now_ms)
{
    struct damage_list *l = volume_damage(v);
    if (!__atomic_load_n(&l->is_new, __ATOMIC_SEQ_CST) && now_ms < v->health.repair_at_ms) {
        return;
    }
    __atomic_store_n(&l->is_new, false, __ATOMIC_SEQ_CST);
    v->health.repair_at_ms = UINT64_MAX;
    struct damage *d;
    for (size_t i = 0, steps = 0; !v->dead && (d = damage_nth(l, i)) != NULL; i++) {
        if (now_ms >= d->due_ms && steps++ < STEPS_MAX) {
            struct repair r = {.v = v, .d = d, .now_ms = now_ms};
            d->due_ms = now_ms + ASK_MS;
            enum err e = repair_step(&r);
            if (e != OK) {
                step_failed(&r, e);
            }
            volume_end_reader(v);
            v->health.repair_at_ms = now_ms; /* the list may have changed */
        } else {
            v->health.repair_at_ms = u64_min(v->health.repair_at_ms, d->due_ms);
        }
    }
}

static enum err take_rows(struct repair *r, const struct health_message *m)
{
    struct damage *d = r->d;
    if (row_is_chunk(key_of(d))) {
        if (m->kind == HEALTH_OFFER) {
            const enum err e = offered_body_check(r, m);
            volume_end_reader(r->v);
            TRY(e);
        }
        TRY(take_body(r, m->rows));
    } else {
        enum err e = take_row(r, m);
        if (e != ERR_NOTFOUND) {
            TRY(e);
            return repaired(r, "copy");
        }
    }
    const bool is_last = health_has(m, HEALTH_LAST);
    if (is_last && d->n_answers < DAMAGE_ANSWERS_MAX && !has_answered(d, m->from)) {
        d->answers[d->n_answers++] = m->from.v;
        if (d->supplied) {
            d->due_ms = r->now_ms;
        }
    } else if (d->supplied) {
        d->due_ms = u64_min(d->due_ms, r->now_ms + ASK_MS); /* more parts may follow */
    }
    r->v->health.repair_at_ms = r->now_ms;
    return OK;
}

void volume_repair_received(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    struct damage_list *l = volume_damage(v);
    for (size_t i = __atomic_load_n(&l->n, __ATOMIC_ACQUIRE); i > 0 && !v->dead; i--) {
        struct repair r = {.v = v, .d = damage_nth(l, i - 1), .g = g, .now_ms = now_ms};
        if (r.d != NULL && r.d->found_ms != 0 && r.d->replica == g->replica && r.d->key.n > KEY_REPLICA_BYTES &&
            (m->kind == HEALTH_OFFER || m->id == r.d->id)) {
            v->dead = take_rows(&r, m) == ERR_IO;
        }
    }
}

bool volume_is_repairing(struct volume *v, struct shard_id shard)
{
    const struct group *g = volume_group(v, shard);
    if (v->health.store == NULL) {
        return false;
    }
    const uint64_t repaired_ms = __atomic_load_n(&v->health.repaired_ms, __ATOMIC_RELAXED);
    return damage_any_repairing(volume_damage(v)) ||
           (repaired_ms != 0 && clock_mono_ms(v->cfg.clock) < repaired_ms + JUST_REPAIRED_MS) ||
           (g != NULL && __atomic_load_n(&g->health.is_stopped, __ATOMIC_ACQUIRE));
}
