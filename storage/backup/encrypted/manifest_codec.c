#include "proto/base/bytes.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/schema/backup.pb-c.h"
#include "storage/backup/backup_codec.h"
#include "storage/backup/encrypted/manifest.h"
#include "storage/mailbox/pb.h"

#define SPAN 16
#define TIME_DIGITS 12
#define ARENA_BYTES_MAX (4 * BACKUP_MANIFEST_BYTES_MAX)

void manifest_fini(struct manifest *m)
{
    backup_set_fini(&m->set);
    m->head = (struct manifest_head){.increments = 0};
}

uint64_t manifest_merge_span(size_t level)
{
    return level == 0 ? SPAN : SPAN * SPAN;
}

uint64_t manifest_span(uint64_t increments)
{
    uint64_t span = 1;
    while (span < SPAN * SPAN && increments % (span * SPAN) == 0) {
        span *= SPAN;
    }
    return span;
}

/* --- names --- */

static bool is_run_id(struct slice text)
{
    uint8_t id[BACKUP_RUN_DIGITS / 2];
    return text.n == BACKUP_RUN_DIGITS && hex_decode(text, id);
}

bool manifest_name_parse(struct slice text, struct manifest_name *out)
{
    struct slice run = text;
    uint64_t number;
    if (text.n != sizeof(out->text) - 1 || slice_u64(piece_cut(&run, '-'), &number) != OK || !is_run_id(run)) {
        return false;
    }
    memcpy(out->text, text.p, text.n);
    out->text[text.n] = '\0';
    return true;
}

uint64_t manifest_name_number(const struct manifest_name *name)
{
    uint64_t number = 0;
    (void)!slice_u64(slice_sub(slice_str(name->text), 0, MANIFEST_NUMBER_DIGITS), &number); /* 0 for no name */
    return number;
}

uint64_t manifest_run_ms(const char *run)
{
    uint8_t ms[8] = {0};
    (void)hex_decode(slice_sub(slice_str(run), 0, TIME_DIGITS), ms + sizeof(ms) - TIME_DIGITS / 2);
    return get_be64(ms);
}

/* --- encoding --- */

static enum err entries_encode(const struct backup_entry *entries, size_t n, bool is_rolling, struct arena *arena,
                               Pb__BackupFile ***out)
{
    Pb__BackupFile **files;
    TRY(backup_files_encode(entries, n, arena, &files));
    for (size_t i = 0; i < n && !is_rolling; i++) {
        files[i]->series = files[i]->last_ms = 0;
    }
    *out = files;
    return OK;
}

static enum err shards_encode(const struct backup_numbers *shards, struct arena *arena, uint32_t **out, size_t *out_n)
{
    uint32_t *all = arena_calloc(arena, shards->n + 1, sizeof(*all));
    TRY_ALLOC(all);
    for (size_t i = 0; i < shards->n; i++) {
        all[i] = (uint32_t)shards->at[i];
    }
    *out = all;
    *out_n = shards->n;
    return OK;
}

static enum err rolling_encode(struct manifest_head *h, const struct backup_set *set, struct arena *arena,
                               Pb__BackupManifest *m)
{
    m->version = MANIFEST_VERSION_ROLLING;
    m->span = h->span;
    m->merged = h->merged;
    m->n_merged = MANIFEST_MERGE_LEVELS;
    m->predecessor_s = h->predecessor.began_s;
    m->predecessor = h->predecessor.manifest.text;
    m->predecessor_is_damaged = set->predecessor_is_damaged;
    m->n_pending = backup_set_pending_count(set);
    TRY(shards_encode(&set->lagging, arena, &m->lagging, &m->n_lagging));
    TRY(shards_encode(&set->unbased, arena, &m->unbased, &m->n_unbased));
    if (m->n_pending == 0) {
        return OK;
    }
    return backup_files_encode(backup_set_pending_at(set, 0), m->n_pending, arena, &m->pending);
}

/* Returns `out`, or NULL if the backup has no branch. */
static Pb__ManifestBranch *branch_encode(const struct backup_branch *b, Pb__ManifestBranch *out)
{
    pb__manifest_branch__init(out);
    out->id = b->id;
    out->run = b->run;
    out->token = b->token;
    out->parent = b->parent;
    out->parent_run = b->parent_run;
    out->claim = b->claim;
    out->adopts = b->adopts;
    return b->id != 0 ? out : NULL;
}

enum err manifest_encode(const struct manifest_head *head, const struct backup_set *set, struct buf *out)
{
    struct manifest_head h = *head; /* protobuf-c takes no constant fields */
    Pb__BackupManifest m = PB__BACKUP_MANIFEST__INIT;
    Pb__ManifestBranch branch;
    SCOPED_ARENA(arena, ARENA_BYTES_MAX);
    TRY(entries_encode(set->files, set->n, h.is_rolling, &arena, &m.carried));
    m.n_carried = h.n_carried;
    m.files = m.carried + h.n_carried;
    m.n_files = set->n - h.n_carried;
    m.version = MANIFEST_VERSION;
    m.cluster = pb_bytes(slice_make(set->cluster.b, sizeof(set->cluster.b)));
    m.shards = set->shards;
    m.branch = branch_encode(&set->branch, &branch);
    m.unsure = set->unsure;
    m.lacks = pb_bytes(buf_slice(&set->lacks));
    m.object_bytes = set->objects.object_bytes;
    m.unfinished = h.unfinished;
    m.increments = h.increments;
    m.parent = h.parent.text;
    m.files_before = h.files_before;
    m.key_ids = h.key_ids;
    m.n_key_ids = h.n_keys;
    if (h.is_rolling) {
        TRY(rolling_encode(&h, set, &arena, &m));
    }
    return pb_pack(&m.base, out);
}

/* --- decoding --- */

static enum err files_decode(Pb__BackupFile *const *files, size_t n, struct backup_set *set)
{
    for (size_t i = 0; i < n; i++) {
        struct backup_entry entry;
        TRY(backup_file_decode(files[i], set, &entry));
        TRY(backup_set_add(set, &entry));
    }
    return OK;
}

static enum err shards_decode(const uint32_t *shards, size_t n, const struct backup_set *set,
                              struct backup_numbers *out)
{
    for (size_t i = 0; i < n; i++) {
        if (shards[i] > set->shards || (i > 0 && shards[i] <= shards[i - 1])) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(backup_numbers_add(out, shards[i]));
    }
    return OK;
}

static enum err rolling_decode(const Pb__BackupManifest *m, struct manifest *io)
{
    struct manifest_head *h = &io->head;
    if (m->n_merged != MANIFEST_MERGE_LEVELS || m->merged[0] > m->increments || m->merged[1] > m->merged[0] ||
        m->span > m->increments || (m->span == 0 && m->increments > 0) ||
        (m->predecessor_s != 0 && !manifest_name_parse(slice_str(m->predecessor), &h->predecessor.manifest))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    h->is_rolling = true;
    h->span = m->span;
    memcpy(h->merged, m->merged, sizeof(h->merged));
    h->predecessor.began_s = m->predecessor_s;
    io->set.predecessor_is_damaged = m->predecessor_is_damaged;
    for (size_t i = 0; i < m->n_pending; i++) {
        struct backup_entry base;
        TRY(backup_file_decode(m->pending[i], &io->set, &base));
        if (base.kind != BACKUP_FULL) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(backup_set_pending_add(&io->set, &base));
    }
    TRY(shards_decode(m->lagging, m->n_lagging, &io->set, &io->set.lagging));
    return shards_decode(m->unbased, m->n_unbased, &io->set, &io->set.unbased);
}

static enum err manifest_head_decode(const Pb__BackupManifest *m, struct manifest_head *h)
{
    if (m->n_key_ids == 0 || m->n_key_ids > KEYRING_KEYS_MAX ||
        (m->increments > 0 && (m->unfinished || !manifest_name_parse(slice_str(m->parent), &h->parent)))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    h->unfinished = m->unfinished;
    h->increments = m->increments;
    h->span = manifest_span(h->increments);
    for (size_t level = 0; level < MANIFEST_MERGE_LEVELS; level++) {
        h->merged[level] = h->increments - h->increments % manifest_merge_span(level);
    }
    h->files_before = m->files_before;
    h->n_carried = m->n_carried;
    h->n_keys = m->n_key_ids;
    memcpy(h->key_ids, m->key_ids, m->n_key_ids * sizeof(h->key_ids[0]));
    return OK;
}

enum err manifest_decode(struct slice bytes, struct manifest *io)
{
    struct backup_set *set = &io->set;
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, ARENA_BYTES_MAX);
    TRY(pb_unpack_stored(&pb__backup_manifest__descriptor, bytes, &arena, &message));
    const Pb__BackupManifest *m = (const Pb__BackupManifest *)(const void *)message;
    if (m->version != MANIFEST_VERSION && m->version != MANIFEST_VERSION_ROLLING) {
        return ERR_UNSUPPORTED;
    }
    if (m->cluster.len != sizeof(set->cluster.b) || m->shards == 0 || m->shards > SHARDS_MAX || m->object_bytes == 0 ||
        m->object_bytes > BACKUP_OBJECT_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(manifest_head_decode(m, &io->head));
    memcpy(set->cluster.b, m->cluster.data, sizeof(set->cluster.b));
    set->shards = m->shards;
    set->unsure = m->unsure;
    const Pb__ManifestBranch *b = m->branch;
    if (b != NULL && b->id != 0) {
        set->branch = (struct backup_branch){b->id, b->run, b->token, b->parent, b->parent_run, b->claim, b->adopts};
    }
    set->objects.object_bytes = m->object_bytes;
    buf_init(&set->lacks, BACKUP_MANIFEST_BYTES_MAX);
    TRY(buf_append_slice(&set->lacks, pb_slice(m->lacks)));
    if (m->version == MANIFEST_VERSION_ROLLING) {
        TRY(rolling_decode(m, io));
    }
    TRY(files_decode(m->carried, m->n_carried, set));
    return files_decode(m->files, m->n_files, set);
}
