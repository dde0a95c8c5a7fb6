#include "deploy/admin/backup/rotation_record.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "deploy/admin/verbs/archive/orders.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/hash.h"

#define PLACES_MAX 40 /* of up to 22 bytes, in a setting of 1,024 */
#define OTHERS_HASH 0 /* of the entry for all further places. Its time never gets later */

struct record {
    uint64_t hash;
    uint64_t oldest_s;
    uint64_t taken_s; /* 0: the run begins */
    bool keeps_places;
    bool is_merged;
    Pb__BackupTime time;
    Pb__BackupPlace added;
};

/* The same path may name another folder on another host or disk. The time of its creation tells them apart. */
static uint64_t place_hash(const struct place *p)
{
    char path[PATH_MAX];
    struct statx folder;
    if (p->kind != PLACE_FOLDER || realpath(p->where, path) == NULL) {
        return hash_stable(p->url, strlen(p->url)) | 1;
    }
    uint64_t parts[3] = {hash_stable(path, strlen(path))};
    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &folder) == 0 && (folder.stx_mask & STATX_BTIME) != 0) {
        parts[1] = (uint64_t)folder.stx_btime.tv_sec;
        parts[2] = folder.stx_btime.tv_nsec;
    }
    return hash_stable(parts, sizeof(parts)) | 1;
}

static Pb__BackupPlace *entry_find(const Pb__BackupTime *time, uint64_t hash)
{
    for (size_t i = 0; i < time->n_places; i++) {
        if (time->places[i]->hash == hash) {
            return time->places[i];
        }
    }
    return NULL;
}

static enum err entry_add(struct verb *v, struct record *r, uint64_t hash)
{
    Pb__BackupPlace **places = arena_calloc(&v->arena, r->time.n_places + 1, sizeof(void *));
    TRY_ALLOC(places);
    for (size_t i = 0; i < r->time.n_places; i++) {
        places[i] = r->time.places[i];
    }
    pb__backup_place__init(&r->added);
    r->added.hash = hash;
    r->added.oldest_s = r->oldest_s;
    places[r->time.n_places++] = &r->added;
    r->time.places = places;
    return OK;
}

/* ERR_EXISTS: nothing has to be written. */
static enum err entry_set(struct verb *v, struct record *r)
{
    r->is_merged = r->time.n_places >= PLACES_MAX && entry_find(&r->time, r->hash) == NULL;
    const uint64_t hash = r->is_merged ? OTHERS_HASH : r->hash;
    Pb__BackupPlace *entry = entry_find(&r->time, hash);
    if (entry == NULL) {
        return entry_add(v, r, hash);
    }
    if (r->oldest_s < entry->oldest_s || (r->taken_s != 0 && !r->is_merged)) {
        entry->oldest_s = r->oldest_s;
    } else if (r->taken_s == 0) {
        return ERR_EXISTS;
    }
    return OK;
}

static enum err record_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct record *r = user;
    pb__backup_time__init(&r->time);
    if (op->setting->backup != NULL) {
        r->time = *op->setting->backup;
    }
    op->setting->backup = &r->time;
    if (r->taken_s != 0) {
        r->time.taken_s = (int64_t)r->taken_s;
    }
    r->time.has_places = r->keeps_places;
    if (!r->keeps_places) {
        return OK;
    }
    return entry_set(v, r);
}

enum err rotation_record_begin(const struct place *p, uint64_t oldest_s)
{
    struct record r = {.hash = place_hash(p), .oldest_s = oldest_s, .keeps_places = true};
    enum err e = verb_require(p->verb, FEATURE_ARCHIVE);
    if (e == OK) {
        e = verb_setting_change(p->verb, PB__SETTING_KIND__SETTING_BACKUP, "*", record_edit, &r);
    }
    if (e == ERR_UNSUPPORTED || e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

enum err rotation_record_end(const struct place *p, uint64_t oldest_s, uint64_t taken_s)
{
    const enum err level = verb_require(p->verb, FEATURE_ARCHIVE);
    struct record r = {.hash = place_hash(p), .oldest_s = oldest_s, .taken_s = taken_s, .keeps_places = level == OK};
    if (level != ERR_UNSUPPORTED) {
        TRY(level);
    }
    TRY(verb_setting_change(p->verb, PB__SETTING_KIND__SETTING_BACKUP, "*", record_edit, &r));
    if (r.is_merged && verb_archive_is_on(p->verb)) {
        verb_warn(p->verb,
                  "backups have gone to more than %d places, so the archive keeps dead packs until `pillarbox ctl "
                  "archive run --forget-backups`",
                  PLACES_MAX);
    }
    return OK;
}
