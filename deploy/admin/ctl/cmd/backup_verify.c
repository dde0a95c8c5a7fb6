#include <pthread.h>

#include "deploy/admin/backup/backup.h"
#include "deploy/admin/backup/lacks.h"
#include "deploy/admin/backup/verify/pack_check.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_archive.h"
#include "deploy/admin/ctl/ctl_place.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/backup_verify.h"
#include "storage/backup/encrypted/encrypted.h"
#include "storage/backup/encrypted/presence.h"
#include "storage/backup/increment/base_checkpoints.h"

#define PARTS_SHIFT 32

/* "I/N" becomes N in the upper half of the number, and I - 1 in the lower half. */
static enum err part_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct slice rest = slice_str(text);
    uint64_t part;
    uint64_t parts;
    if (slice_u64(piece_cut(&rest, '/'), &part) != OK || slice_u64(rest, &parts) != OK || part == 0 || part > parts ||
        parts > SHARDS_MAX) {
        return verb_misuse(v, p->name, "expected I/N with I from 1 to N, such as 2/8");
    }
    *out = parts << PARTS_SHIFT | (part - 1);
    return OK;
}

static bool part_has_shard(struct verb *v, struct shard_id shard)
{
    const uint64_t part = verb_number(v, "part");
    return !verb_given(v, "part") || shard.v % (part >> PARTS_SHIFT) == (uint32_t)part;
}

static const struct verb_param backup_verify_params[] = {
    {"dir", PARAM_TEXT, PARAM_ARG,
     "Directory or bucket URL of a single backup, or of the location that `backup rotate` writes to."},
    {"read", PARAM_FLAG, PARAM_OPTION,
     "Download the archive objects that the backup needs and check their hashes, instead of checking only their "
     "sizes."},
    {"part", PARAM_TEXT, PARAM_OPTION,
     "Divide the shards into N parts, and verify only part I, so that N processes can share the work.", .label = "I/N",
     .check = part_check},
    {NULL},
};

struct verification {
    struct verb *verb;
    const char *dir;
    const struct backup_set *set;
    pthread_mutex_t lock; /* for the output, and for what follows */
    struct pack_check *packs;
    size_t files, damaged;
    uint64_t bytes, records;
};

static void damage_say(struct verification *x, struct buf *why)
{
    verb_say(x->verb, "%.*s", (int)why->len, (const char *)buf_slice(why).p);
    buf_reset(why);
    x->damaged++;
}

static void pack_found(void *ctx, const struct backup_pack *pack)
{
    struct verification *x = ctx;
    pthread_mutex_lock(&x->lock);
    pack_check_add(x->packs, pack);
    pthread_mutex_unlock(&x->lock);
}

/* Damage is no error here, so the other files are read too. */
static enum err listed_file_verify(void *user, size_t i, struct buf *why)
{
    struct verification *x = user;
    const struct backup_entry *file = &x->set->files[i];
    const struct backup_pack_visitor packs = {pack_found, x};
    struct backup_verified found = {.packs = &packs};
    if (file->chain_s != 0 || !part_has_shard(x->verb, file->shard)) { /* A predecessor is verified by itself. */
        return OK;
    }
    const enum err e = backup_verify_file(x->dir, x->set, file, &found, why);
    if (backup_error_is_outage(e)) {
        return e;
    }
    pthread_mutex_lock(&x->lock);
    if (e != OK) {
        damage_say(x, why);
    } else if (found.broken > 0) {
        verb_say(x->verb, "%s/%s: parts of messages with wrong checksums, as they were in the store: %llu", x->dir,
                 file->name, (unsigned long long)found.broken);
        x->damaged++;
    }
    x->files += backup_entry_is_stored(file);
    x->bytes += file->bytes;
    x->records += found.records;
    pthread_mutex_unlock(&x->lock);
    return OK;
}

static enum err manifests_verify(struct verification *x, struct buf *why)
{
    if (!backup_set_is_encrypted(x->set) || !part_has_shard(x->verb, (struct shard_id){0})) {
        return OK;
    }
    const enum err e = encrypted_verify_manifests(&x->set->objects, why);
    if (e != ERR_CORRUPT) {
        return e;
    }
    damage_say(x, why);
    return OK;
}

/* A copy that was deleted for lack of space is no damage, and the next run makes it again. */
static enum err lost_base_skip(void *ctx, const struct backup_entry *base)
{
    struct backup_set *bases = ctx;
    struct backup_entry *own = &bases->files[base - bases->files];
    own->name[0] = '\0';
    own->bytes = 0;
    return OK;
}

/* The next run lists the full backups that an incomplete chain has so far, and does not read them again. */
static enum err unlisted_bases_verify(struct verification *x, struct buf *why)
{
    const struct backup_set *listed = x->set;
    SCOPED(backup_set_fini) struct backup_set bases = {0};
    if (backup_set_is_complete(listed)) {
        return OK;
    }
    TRY(backup_set_init_like(&bases, listed));
    TRY(base_checkpoints_read(listed, &listed->unbased, &bases, why));
    for (size_t i = 0; i < backup_set_pending_count(listed); i++) {
        const struct backup_entry *pending = backup_set_pending_at(listed, i);
        const struct backup_entry *found = backup_set_tip(&bases, pending->shard);
        if (found == NULL || strcmp(found->name, pending->name) != 0) {
            TRY(backup_set_add(&bases, pending));
        }
    }
    TRY(presence_check(&(struct presence){.set = &bases, .lost = lost_base_skip, .ctx = &bases}, why));
    x->set = &bases;
    const enum err e = backup_parallel(bases.objects.threads, bases.n, listed_file_verify, x, why);
    x->set = listed;
    return e;
}

/* ERR_CORRUPT or ERR_COLD without a reason means that the damage has already been printed. */
static enum err backup_verify_one(struct place *place, uint64_t chain, struct pack_check *packs, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    struct verb *v = place->verb;
    SCOPED(backup_set_fini) struct backup_set set = {0};
    struct verification x = {.verb = v,
                             .dir = place_path(place, chain, path),
                             .set = &set,
                             .packs = packs,
                             .lock = PTHREAD_MUTEX_INITIALIZER};
    TRY(place_load(place, chain, BACKUP_NOW, &set, why));
    place_warn_plain(place, x.dir, &set);
    if (chain != PLACE_ITSELF || backup_set_is_encrypted(&set)) {
        backup_say_reach(v, x.dir, &set);
    }
    place_progress_begin(place, &set, "MiB verified");
    TRY(manifests_verify(&x, why));
    TRY(backup_parallel(set.objects.threads, set.n, listed_file_verify, &x, why));
    TRY(unlisted_bases_verify(&x, why));
    const enum err archived = pack_check_finish(packs, x.dir);
    verb_say(v, "%zu files, %llu bytes, %llu rows and entries, %zu damaged", x.files, (unsigned long long)x.bytes,
             (unsigned long long)x.records, x.damaged);
    if (!backup_set_is_complete(&set)) {
        verb_say(v, "%s: still needs the previous chain, because its own full backup is not finished", x.dir);
    }
    backup_lagging_tell(v, &set);
    if (set.unsure) {
        verb_warn(v, "%s: " BACKUP_UNSURE, x.dir);
    }
    lacks_tell(v, &set, BACKUP_NOW);
    if (x.damaged > 0 || backup_set_lacks(&set)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return archived;
}

/* An unfinished chain is no fault, if there is a finished one. */
static enum err backup_verify_run(struct verb *v)
{
    SCOPED(place_close) struct place place = {.bucket = NULL};
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    struct backup_chains backups;
    enum err result = ERR_STALE;
    SCOPED(archive_buckets_close) struct archive_buckets buckets = {.n = 0};
    SCOPED(pack_check_fini) struct pack_check packs = {.verb = v, .buckets = &buckets, .reads = verb_given(v, "read")};
    pack_check_init(&packs);
    TRY(ctl_place_open(v, verb_text(v, "dir"), &place));
    TRY(verb_fail_why(v, place_backups(&place, &backups, &why), &why));
    ctl_archive_try_open(v, &buckets);
    for (size_t i = 0; i < backups.n; i++) {
        const enum err e = backup_verify_one(&place, backups.began_s[i], &packs, &why);
        if (backup_error_is_outage(e)) {
            return verb_fail_why(v, e, &why);
        }
        if (why.len > 0) {
            verb_warn(v, "%.*s", (int)why.len, (const char *)buf_slice(&why).p);
            buf_reset(&why);
        }
        if (result == ERR_STALE || (e != OK && e != ERR_STALE)) {
            result = e;
        }
    }
    return verb_fail_quietly(v, result);
}

CTL_CMD(backup_verify) = {
    .name = "backup verify",
    .group = GROUP_RUNNING,
    .help = "read and check a whole backup, and the archived attachments that it needs, without restoring it",
    .params = backup_verify_params,
    .run = backup_verify_run,
};
