/* OpSettingSet: makes, replaces or removes a setting. Its version is the entry's index. ERR_INVAL, ERR_NOTFOUND (its
 * domain or user; or the setting, to remove), ERR_STALE, ERR_LIMIT (size, or number of the kind), ERR_EXISTS
 * (a login name). */
#include "proto/base/scope.h"
#include "storage/apply/context/op.h"
#include "storage/directory/former_holders.h"
#include "storage/directory/login_names.h"
#include "storage/directory/setting_grant.h"
#include "storage/directory/settings.h"

#define EXPIRY_LOOKS 8

struct setting_set_plan {
    Pb__Setting setting;
    const char *expired[EXPIRY_LOOKS]; /* names of the same kind, which are removed */
    uint32_t n_expired;
    struct dir_account user; /* whose login names change, from LEVEL_PRUNE on */
};

/* Nobody removes the settings of a kind that expires, so each new one deletes its expired neighbours. */
static enum err find_expired(struct op_context *ox, const struct setting_kind *kind, struct setting_set_plan *p)
{
    Pb__Setting *next = &p->setting;
    for (int i = 0; i < EXPIRY_LOOKS; i++) {
        enum err e = dir_setting_next(&ox->store, next->kind, next->name, ox->arena, &next);
        if (e != OK) {
            return store_optional(e);
        }
        if (kind->expiry_s(next) <= op_wall_s(ox)) {
            p->expired[p->n_expired++] = next->name;
        }
    }
    return OK;
}

/* The settings of a watched kind expire in the order of their last writes, so each write deletes the oldest ones. */
static enum err find_expired_oldest(struct op_context *ox, const struct setting_kind *kind, struct setting_set_plan *p)
{
    uint64_t version = 0;
    for (int i = 0; i < EXPIRY_LOOKS; i++) {
        Pb__Setting *oldest;
        TRY(dir_setting_next_written(&ox->store, p->setting.kind, version, ox->arena, &oldest));
        TRY(store_required(dir_setting_get(&ox->store, oldest->kind, oldest->name, ox->arena, &oldest)));
        if (kind->expiry_s(oldest) > op_wall_s(ox)) {
            break;
        }
        p->expired[p->n_expired++] = oldest->name;
        version = oldest->version;
    }
    return OK;
}

static enum err setting_set_check_room(struct op_context *ox, const struct setting_kind *kind,
                                       struct setting_set_plan *p)
{
    uint32_t count;
    if (kind->expiry_s != NULL) {
        TRY(find_expired(ox, kind, p));
    }
    TRY(dir_setting_count(&ox->store, kind->id, &count));
    if (count >= kind->count_max && p->n_expired == 0) {
        return ERR_LIMIT;
    }
    return OK;
}

/* version: of the stored setting, 0 without one. */
static enum err check_change(struct op_context *ox, const Pb__OpSettingSet *req, const struct setting_kind *kind,
                             uint64_t version, struct setting_set_plan *p)
{
    if (req->compare && req->setting->version != version) {
        return ERR_STALE;
    }
    if (req->remove && version == 0) {
        return ERR_NOTFOUND;
    }
    if (req->remove) {
        return OK;
    }
    if (!setting_has_value(req->setting)) {
        return ERR_INVAL;
    }
    if (pb__setting__get_packed_size(req->setting) > kind->bytes_max) {
        return ERR_LIMIT;
    }
    if ((kind->traits & SETTING_INDEXES_LOGINS) != 0) {
        TRY(dir_login_names_check(&ox->store, &p->setting));
    }
    if (kind->expiry_s != NULL && (kind->traits & SETTING_WATCHED) != 0) { /* Such a kind has no limit of its count. */
        return store_optional(find_expired_oldest(ox, kind, p));
    }
    if (version == 0) {
        return setting_set_check_room(ox, kind, p);
    }
    return OK;
}

static enum err setting_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpSettingSet *req = request;
    struct setting_set_plan *p = plan;
    struct dir_setting_name name;
    Pb__Setting none = PB__SETTING__INIT;
    Pb__Setting *stored = &none;
    if (req->setting == NULL) {
        return ERR_INVAL;
    }
    TRY(dir_setting_name_parse(ox->arena, req->setting->kind, req->setting->name, &name));
    if (name.kind->level > LEVEL_QUEUE && name.kind->level > ox->head.level) {
        return ERR_INVAL; /* an older leader has let it pass, and older replicas answer so to a kind they do not know */
    }
    if (name.form == SETTING_FORM_BUCKET && name.kind->value_level != NULL &&
        ox->head.level < name.kind->value_level(req->setting)) {
        return ERR_INVAL;
    }
    TRY(dir_setting_check_owner(&ox->store, &name));
    TRY(store_optional(dir_setting_get(&ox->store, name.kind->id, name.text, ox->arena, &stored)));
    if ((name.kind->traits & SETTING_INDEXES_LOGINS) != 0 && ox->head.level >= LEVEL_PRUNE) {
        TRY(dir_account_get(&ox->store, &name.owner, &p->user));
    }
    p->setting = *req->setting;
    p->setting.name = name.text;
    p->setting.version = ox->pos.index;
    return check_change(ox, req, name.kind, stored->version, p);
}

static enum err setting_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpSettingSet *req = request;
    const struct setting_set_plan *p = plan;
    (void)result;
    ox->changed = true;
    if (p->user.account.v != 0) {
        TRY(dir_former_holder_put(&ox->store, p->setting.name, p->user.account, DIR_LOGIN_NAMES_CHANGED,
                                  ox->pos.index));
    }
    if (req->remove) {
        return dir_setting_del(&ox->store, p->setting.kind, slice_str(p->setting.name));
    }
    for (uint32_t i = 0; i < p->n_expired; i++) {
        TRY(dir_setting_del(&ox->store, p->setting.kind, slice_str(p->expired[i])));
    }
    return dir_setting_put(&ox->store, &p->setting);
}

/* What cannot be read needs the newest level: older programs might read it otherwise. */
static uint8_t setting_set_level(struct slice request)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, 4 * SETTING_BYTES_MAX);
    if (pb_unpack(&pb__op_setting_set__descriptor, request, &arena, &m) != OK) {
        return LEVEL_NOW;
    }
    return setting_level(((const Pb__OpSettingSet *)(const void *)m)->setting);
}

STORAGE_OP(setting_set) = {
    .method = METHOD_SETTING_SET, /* not `grows`: a full queue may need a new route to drain */
    .grant_check = setting_grant_write,
    .level_of = setting_set_level,
    .plan_bytes = sizeof(struct setting_set_plan),
    .prepare = setting_set_prepare,
    .commit = setting_set_commit,
};
