#include "deploy/admin/verbs/directory/setting.h"

#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/context/role.h"
#include "proto/base/compare.h"
#include "proto/base/minmax.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/pb.h"

#define CHANGE_TRIES 50
#define NAMES_AT_ONCE 500

static enum err settings_read(struct verb *v, const Pb__ReadSettings *req, const Pb__ReadSettingsResult **out)
{
    static const Pb__ReadSettingsResult none = PB__READ_SETTINGS_RESULT__INIT;
    const Pb__ReadSettingsResult *reply = NULL;
    enum err e = verb_directory_call(v, rpc_settings(req, &reply));
    if (e != ERR_INVAL) { /* an older node does not know the kind, and so has none of it */
        TRY(e);
    }
    *out = reply != NULL ? reply : &none;
    return OK;
}

enum err verb_setting_get(struct verb *v, Pb__SettingKind kind, const char *name, Pb__Setting **out)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    const Pb__ReadSettingsResult *r;
    if (name[0] == '\0') { /* would ask for a list */
        return ERR_INVAL;
    }
    req.kind = kind;
    req.name = (char *)(uintptr_t)name;
    req.unproven = true;
    TRY(settings_read(v, &req, &r));
    *out = NULL;
    if (r->n_settings > 0) {
        *out = r->settings[0];
    }
    return OK;
}

/* Returns the setting's value if that has this type, or NULL. */
static const ProtobufCMessage *value_of(const Pb__Setting *setting, const ProtobufCMessageDescriptor *type)
{
    const ProtobufCMessage *value = NULL;
    for (unsigned i = 0; setting != NULL && i < pb__setting__descriptor.n_fields && value == NULL; i++) {
        const ProtobufCFieldDescriptor *field = &pb__setting__descriptor.fields[i];
        if (field->descriptor == type) {
            value = *(const ProtobufCMessage *const *)(const void *)((const char *)setting + field->offset);
        }
    }
    return value;
}

enum err verb_setting_is(struct verb *v, Pb__SettingKind kind, const char *name, const ProtobufCMessage *value,
                         bool *out)
{
    Pb__Setting *stored;
    SCOPED(buf_wipe) struct buf has = {.limit_bytes = v->arena.limit_bytes};
    SCOPED(buf_wipe) struct buf wants = {.limit_bytes = v->arena.limit_bytes};
    TRY(verb_setting_get(v, kind, name, &stored));
    const ProtobufCMessage *stored_value = value_of(stored, value->descriptor);
    if (stored_value != NULL) {
        TRY(pb_pack(stored_value, &has));
        TRY(pb_pack(value, &wants));
    }
    *out = stored_value != NULL && slice_eq(buf_slice(&has), buf_slice(&wants));
    return OK;
}

/* Drops the names up to `name`. True: that was one of them. */
static bool names_pass(struct verb_texts *io, const char *name)
{
    bool found = false;
    for (; io->n > 0 && strcmp(io->list[0], name) <= 0; io->list++, io->n--) {
        found = strcmp(io->list[0], name) == 0;
    }
    return found;
}

/* Of a request with names only those are visited. A page begins just before the next of them, since an older node gives
 * all that follows. */
static enum err visit_pages(struct verb *v, Pb__ReadSettings req, verb_setting_visit visit, void *user)
{
    char after[512] = "";
    const bool named = req.n_names > 0;
    struct verb_texts wanted = {req.names, req.n_names};
    req.after = after;
    req.knows_kinds = true;
    while (!named || wanted.n > 0) {
        const Pb__ReadSettingsResult *r;
        if (named && strncmp(after, wanted.list[0], strlen(wanted.list[0]) - 1) < 0) {
            snprintf(after, sizeof(after), "%.*s", (int)strlen(wanted.list[0]) - 1, wanted.list[0]);
        }
        req.names = wanted.list;
        req.n_names = wanted.n;
        TRY(settings_read(v, &req, &r));
        for (size_t i = 0; i < r->n_settings; i++) {
            if (!named || names_pass(&wanted, r->settings[i]->name)) {
                TRY(visit(v, r->settings[i], user));
            }
        }
        if (!r->more || r->n_settings == 0) {
            break;
        }
        snprintf(after, sizeof(after), "%s", r->settings[r->n_settings - 1]->name);
        arena_reset(&v->arena);
    }
    return OK;
}

/* The pages get an arena of their own, so that a long list needs the memory of one page. */
static enum err list_visit(struct verb *v, const Pb__ReadSettings *req, verb_setting_visit visit, void *user)
{
    VERB_OWN_ARENA(v);
    return visit_pages(v, *req, visit, user);
}

enum err verb_setting_list(struct verb *v, Pb__SettingKind kind, verb_setting_visit visit, void *user)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    req.kind = kind;
    return list_visit(v, &req, visit, user);
}

enum err verb_setting_list_named(struct verb *v, Pb__SettingKind kind, struct verb_texts names,
                                 verb_setting_visit visit, void *user)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    req.kind = kind;
    if (names.n > 0) {
        qsort(names.list, names.n, sizeof(*names.list), compare_strings);
    }
    for (size_t at = 0; at < names.n; at += NAMES_AT_ONCE) {
        req.names = names.list + at;
        req.n_names = size_min(names.n - at, NAMES_AT_ONCE);
        TRY(list_visit(v, &req, visit, user));
    }
    return OK;
}

enum err verb_setting_list_grants(struct verb *v, const char *address, verb_setting_visit visit, void *user)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    req.kind = PB__SETTING_KIND__SETTING_IDENTITIES;
    req.grant = (char *)(uintptr_t)address;
    return list_visit(v, &req, visit, user);
}

enum err verb_setting_change(struct verb *v, Pb__SettingKind kind, const char *name, verb_setting_edit edit, void *user)
{
    enum err e = ERR_STALE;
    for (int i = 0; i < CHANGE_TRIES && e == ERR_STALE; i++) {
        Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
        Pb__Setting fresh = PB__SETTING__INIT;
        fresh.kind = kind;
        fresh.name = (char *)(uintptr_t)name;
        op.compare = true;
        TRY(verb_setting_get(v, kind, name, &op.setting));
        if (op.setting == NULL) {
            op.setting = &fresh;
        }
        TRY(edit(v, &op, user));
        if (setting_kind_of(kind)->editor == SETTING_EDITOR_PROVIDER && verb_is_scoped(v) && !v->carries_settings) {
            return ERR_PERM;
        }
        const enum feature needs = (enum feature)setting_level(op.setting);
        e = verb_exchange(v, &(struct verb_exchange){.call = rpc_setting_set(&op), .needs = needs});
    }
    return e;
}

enum err verb_setting_copy(struct verb *v, const Pb__Setting *setting, const char *name)
{
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    Pb__Setting copy = *setting;
    copy.name = (char *)(uintptr_t)name;
    copy.version = 0;
    op.setting = &copy;
    op.compare = true;
    enum err e = verb_directory_call(v, rpc_setting_set(&op));
    if (e == ERR_STALE) {
        return OK;
    }
    return e;
}
