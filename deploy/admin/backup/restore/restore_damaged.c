/* Puts good copies of damaged bodies and rows back in their places, so UIDs and flags stay. A node checks a row
 * against the damaged row's checksum. It identifies a body only by its log index, at which a copy of the cluster has
 * another message, so bodies must come from this cluster's own history. */
#include "deploy/admin/backup/branch_runs.h"
#include "deploy/admin/backup/known_damage.h"
#include "deploy/admin/backup/offline_store.h"
#include "deploy/admin/backup/restore/pack_repair.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "replication/offline/load.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/restore/backup_damaged.h"
#include "storage/mailbox/pb.h"

#define WHY_BYTES_MAX 8192
#define POLL_MS 100
#define POLLS_MAX 20 /* for the nodes to take the offers from one file */

struct repair_run {
    struct verb *verb;
    const struct restore_asked *asked;
    struct u128 cluster;
    struct known_damage damage; /* as the nodes said last; in the verb's arena */
    bool has_own;               /* a backup of this cluster was found */
    /* The file in hand. */
    const char *dir;
    struct shard_id shard;
    bool offered;
    bool is_foreign;  /* Another copy of the cluster may have written the file. */
    bool needs_proof; /* Nothing shows that this running cluster took the backup. */
    bool offered_unproven_body;
};

static bool is_in_hand(const struct repair_run *m, size_t i)
{
    return m->damage.list[i]->has_shard && m->damage.list[i]->shard == m->shard.v;
}

static bool rows_include_body(struct slice rows)
{
    struct load_row row;
    while (rows.n > 0 && load_row_take(&rows, &row) == OK) {
        if (row.letter == 'B' || row.letter == 'P') {
            return true;
        }
    }
    return false;
}

/* A node's damage lies together in the list. */
static enum err rows_offer(void *ctx, struct slice rows)
{
    struct repair_run *m = ctx;
    Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    uint64_t node = 0;
    if (m->is_foreign && rows_include_body(rows)) {
        return OK;
    }
    m->offered_unproven_body = m->offered_unproven_body || (m->needs_proof && rows_include_body(rows));
    req.action = PB__READ_SCRUB__ACTION__OFFER;
    req.shard = m->shard.v;
    req.needs_proof = m->needs_proof;
    req.rows = pb_bytes(rows);
    for (size_t i = 0; i < m->damage.n; i++) {
        if (is_in_hand(m, i) && m->damage.nodes[i] != node) {
            const char *what = arena_printf(&m->verb->arena, "shard=%u from=%s", m->shard.v, m->dir);
            node = m->damage.nodes[i];
            m->offered = true;
            TRY(verb_scrub_order(m->verb, node, &req, what, NULL));
        }
    }
    return OK;
}

static bool shard_is_damaged(const struct repair_run *m)
{
    for (size_t i = 0; i < m->damage.n; i++) {
        if (is_in_hand(m, i)) {
            return true;
        }
    }
    return false;
}

static enum err repairs_await(struct repair_run *m)
{
    for (int i = 0; i < POLLS_MAX && m->offered && shard_is_damaged(m); i++) {
        backend_pause(POLL_MS);
        arena_reset(&m->verb->arena);
        TRY(known_damage_find(m->verb, &m->damage));
    }
    return OK;
}

/* Another file may have what this one has not. */
static enum err file_search(struct repair_run *m, const struct backup_input *in, const struct backup_entry *file)
{
    const struct backup_damaged wanted = {.damage = m->damage.list, .n = m->damage.n, .ctx = m, .found = rows_offer};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    m->dir = in->dir;
    m->shard = file->shard;
    m->offered = false;
    const enum err e = backup_damaged_find(in, file, &wanted, &why);
    if (e != OK && why.len > 0) {
        verb_warn(m->verb, "%.*s", (int)why.len, (const char *)buf_slice(&why).p);
    } else if (e != OK) {
        verb_warn(m->verb, "%s/%s: %s", in->dir, file->name, err_text(e));
    }
    return repairs_await(m);
}

static enum err shard_replay(struct repair_run *m, const struct backup_set *set, struct buf *why)
{
    const struct backup_damaged wanted = {.damage = m->damage.list, .n = m->damage.n, .ctx = m, .found = rows_offer};
    SCOPED(tmp_store_remove) struct tmp_store store = {.kv = NULL};
    TRY(tmp_store_open(m->asked->tmp, m->asked->map_bytes, &store, why));
    const struct backup_restore_config cfg = {.set = set,
                                              .dir = m->dir,
                                              .kv = store.kv,
                                              .node = {1},
                                              .until_ms = BACKUP_NOW,
                                              .dedupe_ms = m->asked->dedupe_ms};
    return backup_damaged_replay(&cfg, m->shard, &wanted, why);
}

/* A row that has changed since the full backup is in no file. */
static enum err shard_search(struct repair_run *m, const struct backup_set *set, struct shard_id shard)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (!backup_damaged_has_state(m->damage.list, m->damage.n, shard)) {
        return OK;
    }
    m->shard = shard;
    m->offered = false;
    const enum err e = shard_replay(m, set, &why);
    if (e != OK) {
        verb_warn(m->verb, "%s: shard %u: %s. %.*s", m->dir, shard.v, err_text(e), (int)why.len,
                  (const char *)buf_slice(&why).p);
    }
    return repairs_await(m);
}

enum set_origin { SET_OWN, SET_FOREIGN, SET_UNKNOWN };

/* The directory keeps the tokens of the latest runs only. A snapshot that has continued its own copy of a chain uses
 * the same run numbers, so an older run proves nothing. */
static enum set_origin set_origin_of(struct verb *v, const struct backup_set *set)
{
    struct branch_runs runs;
    if (set->branch.id == 0) {
        return SET_UNKNOWN;
    }
    if (branch_runs_read(v, &runs) != OK || !branch_runs_include(&runs, &set->branch)) {
        return SET_FOREIGN;
    }
    return branch_runs_have_token(&runs, &set->branch) ? SET_OWN : SET_UNKNOWN;
}

static enum err set_search(struct repair_run *m, const char *dir, const struct backup_set *set)
{
    const struct backup_input in = {.set = set, .dir = dir, .until_ms = BACKUP_NOW};
    if (!u128_eq(&set->cluster, &m->cluster)) {
        return OK;
    }
    m->has_own = true;
    const enum set_origin origin = m->damage.n > 0 ? set_origin_of(m->verb, set) : SET_OWN;
    m->is_foreign = origin == SET_FOREIGN;
    m->needs_proof = origin == SET_UNKNOWN && !m->asked->force;
    if (m->is_foreign) {
        verb_warn(m->verb,
                  "%s: this backup will not be used to repair damaged message bodies, because another copy of this "
                  "cluster may have written it. You can still restore its messages, under new UIDs, with `pillarbox "
                  "ctl restore --account`",
                  dir);
    }
    for (size_t i = set->n; i > 0 && m->damage.n > 0; i--) {
        TRY(file_search(m, &in, &set->files[i - 1]));
    }
    for (struct shard_id shard = {0}; shard.v <= set->shards; shard.v++) {
        TRY(shard_search(m, set, shard));
    }
    return OK;
}

static enum err chain_search(struct repair_run *m, uint64_t chain, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    SCOPED(backup_set_fini) struct backup_set set = {0};
    const enum err e = place_load(m->asked->place, chain, BACKUP_NOW, &set, why);
    if (e != OK && chain != PLACE_ITSELF && !backup_error_is_outage(e)) {
        verb_warn(m->verb, "%.*s", (int)why->len, (const char *)buf_slice(why).p);
        buf_reset(why);
        return OK;
    }
    TRY(e);
    const char *dir = place_path(m->asked->place, chain, path);
    place_warn_plain(m->asked->place, dir, &set);
    return set_search(m, dir, &set);
}

static enum err backups_search(struct repair_run *m, struct buf *why)
{
    struct backup_chains backups;
    TRY(place_backups(m->asked->place, &backups, why));
    for (size_t i = 0; i < backups.n && (m->damage.n > 0 || !m->has_own); i++) {
        TRY(chain_search(m, backups.began_s[i], why));
    }
    return OK;
}

/* The lines outlast the verb's arena. */
static enum err lines_keep(struct arena *arena, struct known_damage_lines *io)
{
    io->at = arena_dup(arena, io->at, (io->n + 1) * sizeof(*io->at));
    for (size_t i = 0; io->at != NULL && i < io->n; i++) {
        io->at[i] = arena_strdup(arena, io->at[i]);
        TRY_ALLOC(io->at[i]);
    }
    TRY_ALLOC(io->at);
    return OK;
}

static enum err outcome_say(struct repair_run *m, const struct known_damage_lines *before, struct buf *why)
{
    struct known_damage_lines after;
    if (m->damage.silent != 0) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "node %llu did not report its damaged data; run this command again",
                       (unsigned long long)m->damage.silent);
    }
    TRY(known_damage_lines(m->verb, &m->damage, &after));
    for (size_t i = 0; i < before->n; i++) {
        if (!known_damage_lines_have(&after, before->at[i])) {
            verb_say(m->verb, "restored: %s", before->at[i]);
        }
    }
    for (size_t i = 0; i < after.n; i++) {
        verb_say(m->verb, "still damaged: %s", after.at[i]);
    }
    if (after.n > 0 && m->offered_unproven_body) {
        verb_warn(m->verb, "a damaged message was not repaired. Possibly too little of it is left on the nodes to "
                           "confirm that the message in the backup is the same one. If you are sure that this cluster "
                           "took the backup, and not a copy of the cluster, add --force to skip that check");
    }
    if (after.n > 0) {
        return EXPLAIN(
            why, ERR_HERE(ERR_CORRUPT),
            "some damage is not repaired, because this backup could not supply the data. If the data is newer than the "
            "backup, add an incremental backup to the newest backup and try again. Otherwise try an older backup");
    }
    return OK;
}

static enum err packs_restore(struct repair_run *m, bool had_other_damage, struct buf *why)
{
    struct pack_repair_counts counts;
    TRY(pack_repair(m->verb, m->asked, NULL, &counts));
    if (counts.left > 0) {
        return EXPLAIN(why, ERR_COLD,
                       "some archived attachments are still lost, because they could not be recovered from this "
                       "backup. Try a backup that began before the attachments were moved to the archive, or recover "
                       "the lost objects in the archive bucket");
    }
    if (!m->has_own && (counts.repaired == 0 || had_other_damage)) {
        return EXPLAIN(why, ERR_INVAL, "%s: found no backup of this cluster", m->asked->from);
    }
    if (counts.repaired == 0 && !had_other_damage) {
        verb_say(m->verb, "No node knows of damage. `pillarbox ctl scrub start` looks for it.");
    }
    return OK;
}

static enum err damage_restore(struct repair_run *m, struct buf *why)
{
    const Pb__ReadMapResult *map;
    struct known_damage_lines before;
    SCOPED_ARENA(kept, m->verb->arena.limit_bytes);
    TRY(verb_map(m->verb, &map));
    if (map->cluster_id.len != sizeof(m->cluster.b)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    memcpy(m->cluster.b, map->cluster_id.data, sizeof(m->cluster.b));
    TRY(known_damage_find(m->verb, &m->damage));
    TRY(known_damage_lines(m->verb, &m->damage, &before));
    TRY(lines_keep(&kept, &before));
    TRY(backups_search(m, why));
    enum err e = OK;
    if (m->has_own) {
        e = outcome_say(m, &before, why);
    }
    if (e == ERR_CORRUPT) { /* The command fails in any case, but it repairs what it can. */
        (void)!pack_repair(m->verb, m->asked, NULL, &(struct pack_repair_counts){0});
    }
    TRY(e);
    return packs_restore(m, before.n > 0, why);
}

enum err restore_damaged(struct verb *v, const struct restore_asked *a)
{
    struct repair_run m = {.verb = v, .asked = a};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    const enum err e = damage_restore(&m, &why);
    if (why.len == 0) {
        return e;
    }
    return verb_fail_why(v, e, &why);
}
