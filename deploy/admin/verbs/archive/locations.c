#include "deploy/admin/verbs/archive/locations.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"

#define LOCATIONS_MAX 1024 /* This exceeds the number of locations that the directory can store. */
#define LOCATION_NAMES_BYTES_MAX ((size_t)8 << 20)

const char *verb_location_id(uint64_t hash, char out[LOCATION_ID_BYTES])
{
    snprintf(out, LOCATION_ID_BYTES, "%016" PRIx64, hash);
    return out;
}

/* --- identifying --- */

/* The same path may name another folder on another host or disk. The time of its creation tells them apart. */
static uint64_t folder_hash(const char *path)
{
    struct statx folder;
    uint64_t parts[3] = {hash_stable(path, strlen(path))};
    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &folder) == 0 && (folder.stx_mask & STATX_BTIME) != 0) {
        parts[1] = (uint64_t)folder.stx_btime.tv_sec;
        parts[2] = folder.stx_btime.tv_nsec;
    }
    return hash_stable(parts, sizeof(parts)) | 1;
}

/* Resolves the longest part of the path that still exists, and appends the rest. */
static const char *folder_resolve(struct arena *arena, const char *path)
{
    char head[PATH_MAX];
    char resolved[PATH_MAX];
    const char *whole = arena_printf(arena, "%s%s", path[0] == '/' ? "" : "./", path);
    if (whole == NULL) {
        return NULL;
    }
    for (size_t n = strlen(whole); n > 0; n--) {
        snprintf(head, sizeof(head), "%.*s", (int)n, whole);
        if ((whole[n] == '/' || whole[n] == '\0') && realpath(head, resolved) != NULL) {
            if (resolved[1] == '\0' && whole[n] == '/') {
                return whole + n;
            }
            return arena_printf(arena, "%s%s", resolved, whole + n);
        }
    }
    return whole;
}

enum err verb_location_of(struct verb *v, const char *where, struct verb_location *out)
{
    const char *slash = strchr(where, '/');
    const bool is_url = slash != NULL && slash > where && slash[-1] == ':' && slash[1] == '/';
    size_t n = strlen(where);
    while (n > 1 && where[n - 1] == '/') {
        n--;
    }
    const char *name = arena_slice_str(&v->arena, slice_make(where, n));
    if (name != NULL && !is_url) {
        name = folder_resolve(&v->arena, name);
    }
    TRY_ALLOC(name);
    *out = (struct verb_location){.hash = is_url ? hash_stable(name, n) | 1 : folder_hash(name), .where = name};
    return OK;
}

/* --- listing --- */

struct location_listing {
    struct verb_locations all;
    struct arena *names; /* The verb's arena does not outlast a visit. */
};

static enum err location_entry(struct verb_locations *all, uint64_t hash, struct verb_location **out)
{
    size_t i = 0;
    while (i < all->n && all->at[i].hash != hash) {
        i++;
    }
    if (i == LOCATIONS_MAX) {
        return ERR_LIMIT;
    }
    all->n += i == all->n;
    all->at[i].hash = hash;
    *out = &all->at[i];
    return OK;
}

static enum err location_name_add(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct location_listing *l = user;
    struct verb_location *entry;
    (void)v;
    TRY(location_entry(&l->all, strtoull(setting->name, NULL, 16), &entry));
    entry->run_s = setting->backup_location->run_s;
    entry->where = arena_strdup(l->names, setting->backup_location->where);
    TRY_ALLOC(entry->where);
    return OK;
}

/* A leader of level 10 does not know the kind of setting that has the names. */
static enum err names_optional(enum err e)
{
    if (e == ERR_INVAL || e == ERR_UNSUPPORTED || e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

enum err verb_locations_read(struct verb *v, struct verb_locations *out)
{
    Pb__Setting *s;
    SCOPED_ARENA(names, LOCATION_NAMES_BYTES_MAX);
    struct location_listing l = {.all.at = arena_calloc(&v->arena, LOCATIONS_MAX, sizeof(*out->at)), .names = &names};
    TRY_ALLOC(l.all.at);
    TRY(names_optional(verb_setting_list(v, PB__SETTING_KIND__SETTING_BACKUP_LOCATION, location_name_add, &l)));
    for (size_t i = 0; i < l.all.n; i++) {
        l.all.at[i].where = arena_strdup(&v->arena, l.all.at[i].where);
        TRY_ALLOC(l.all.at[i].where);
    }
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_BACKUP, "*", &s));
    for (size_t i = 0; s != NULL && s->backup != NULL && i < s->backup->n_places; i++) {
        struct verb_location *entry;
        TRY(location_entry(&l.all, s->backup->places[i]->hash, &entry));
        entry->oldest_s = s->backup->places[i]->oldest_s;
    }
    *out = l.all;
    return OK;
}

/* --- forgetting --- */

static enum err location_name_remove(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    if (op->setting->backup_location == NULL) {
        return ERR_NOTFOUND;
    }
    verb_audit(v, "backup", arena_printf(&v->arena, "location=%s", op->setting->backup_location->where), "");
    op->remove = true;
    return OK;
}

static enum err location_name_forget(struct verb *v, uint64_t hash)
{
    char id[LOCATION_ID_BYTES];
    return names_optional(verb_setting_change(v, PB__SETTING_KIND__SETTING_BACKUP_LOCATION, verb_location_id(hash, id),
                                              location_name_remove, NULL));
}

static enum err location_place_remove(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const uint64_t *hash = user;
    Pb__BackupTime *b = op->setting->backup;
    for (size_t i = 0; b != NULL && i < b->n_places; i++) {
        if (b->places[i]->hash == *hash) {
            b->places[i] = b->places[--b->n_places];
            verb_audit(v, "archive", arena_printf(&v->arena, "backup_places=%zu", b->n_places + 1),
                       arena_printf(&v->arena, "backup_places=%zu", b->n_places));
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err verb_location_forget(struct verb *v, uint64_t hash)
{
    const enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_BACKUP, "*", location_place_remove, &hash);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    return location_name_forget(v, hash);
}

/* The locations are counted within the edit, so one that is registered meanwhile causes a refusal too. */
static enum err only_place_remove(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    uint64_t *hash = user;
    Pb__BackupTime *b = op->setting->backup;
    if (b == NULL) {
        return ERR_NOTFOUND;
    }
    b->has_places = true;
    if (b->n_places == 0) {
        verb_audit(v, "archive", "", "backup_places=0");
        return OK;
    }
    *hash = b->places[0]->hash;
    if (b->n_places > 1 || *hash == LOCATION_OTHERS) {
        return verb_fail(
            v, ERR_NONEMPTY, "forget_backups",
            CODED("archive.several_locations",
                  "--forget-backups cannot be used while several backup locations are registered, because "
                  "backups in the locations that you still use would lose their archived attachments. List the "
                  "locations with `pillarbox ctl backup locations`, and run `pillarbox ctl backup forget "
                  "LOCATION` for each location that you no longer use"));
    }
    return location_place_remove(v, op, hash);
}

enum err verb_location_forget_only(struct verb *v)
{
    uint64_t hash = LOCATION_OTHERS;
    const enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_BACKUP, "*", only_place_remove, &hash);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    return location_name_forget(v, hash);
}
