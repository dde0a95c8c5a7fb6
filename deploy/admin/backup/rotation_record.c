#include "deploy/admin/backup/rotation_record.h"

#include "deploy/admin/verbs/archive/locations.h"
#include "deploy/admin/verbs/archive/orders.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/clock.h"

#define PLACES_MAX 40 /* of up to 22 bytes, in a setting of 1,024 */
#define RUN_PRECISION_S 3600

struct record {
    uint64_t hash;
    uint64_t oldest_s;
    uint64_t taken_s; /* 0: the run begins */
    bool keeps_places;
    bool is_merged;
    Pb__BackupTime time;
    Pb__BackupPlace added;
};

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
    const uint64_t hash = r->is_merged ? LOCATION_OTHERS : r->hash;
    Pb__BackupPlace *entry = entry_find(&r->time, hash);
    if (entry == NULL && verb_archive_is_off(v)) { /* Chains from before the archive need no pack. */
        if (r->taken_s == 0) {
            return ERR_EXISTS;
        }
        return OK;
    }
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
    struct verb_location location;
    TRY(verb_location_of(p->verb, p->where, &location));
    struct record r = {.hash = location.hash, .oldest_s = oldest_s, .keeps_places = true};
    enum err e = verb_require(p->verb, FEATURE_ARCHIVE);
    if (e == OK) {
        e = verb_setting_change(p->verb, PB__SETTING_KIND__SETTING_BACKUP, "*", record_edit, &r);
    }
    if (e == OK && r.added.hash != 0) { /* The operator must recognize the place even if no run ever succeeds. */
        e = rotation_record_describe(p, "");
    }
    if (e == ERR_UNSUPPORTED || e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

enum err rotation_record_end(const struct place *p, uint64_t oldest_s, uint64_t taken_s)
{
    const enum err level = verb_require(p->verb, FEATURE_ARCHIVE);
    struct verb_location location;
    TRY(verb_location_of(p->verb, p->where, &location));
    struct record r = {.hash = location.hash, .oldest_s = oldest_s, .taken_s = taken_s, .keeps_places = level == OK};
    if (level != ERR_UNSUPPORTED) {
        TRY(level);
    }
    TRY(verb_setting_change(p->verb, PB__SETTING_KIND__SETTING_BACKUP, "*", record_edit, &r));
    if (r.is_merged && verb_archive_is_on(p->verb)) {
        verb_warn(p->verb,
                  "the archive can no longer delete unused packs (bucket objects): backups have been written to more "
                  "than %d locations, which is too many to track which packs they need. Unregister each location that "
                  "you no longer use with `pillarbox ctl backup forget`, not with --forget-backups",
                  PLACES_MAX);
    }
    return OK;
}

/* ERR_EXISTS: the stored description is recent and has not changed. */
static enum err description_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__BackupLocation *next = user;
    const Pb__BackupLocation *old = op->setting->backup_location;
    (void)v;
    if (old != NULL && next->run_s - old->run_s < RUN_PRECISION_S && strcmp(old->cold_object, next->cold_object) == 0) {
        return ERR_EXISTS;
    }
    op->setting->backup_location = next;
    return OK;
}

enum err rotation_record_describe(const struct place *p, const char *cold_object)
{
    Pb__BackupLocation next = PB__BACKUP_LOCATION__INIT;
    struct verb_location location;
    char id[LOCATION_ID_BYTES];
    TRY(verb_location_of(p->verb, p->where, &location));
    next.where = (char *)(uintptr_t)location.where;
    next.cold_object = (char *)(uintptr_t)cold_object;
    next.run_s = clock_wall_ms(clock_system()) / 1000;
    enum err e = verb_require(p->verb, (enum feature)LEVEL_ARCHIVE_DAMAGE);
    if (e == OK) {
        e = verb_setting_change(p->verb, PB__SETTING_KIND__SETTING_BACKUP_LOCATION, verb_location_id(location.hash, id),
                                description_edit, &next);
    }
    if (e == ERR_UNSUPPORTED || e == ERR_EXISTS) {
        return OK;
    }
    return e;
}
