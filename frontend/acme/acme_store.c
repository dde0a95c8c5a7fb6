#include "frontend/acme/acme_store.h"

#include "proto/base/scope.h"

#define CALL_MS 5000
#define CHANGE_TRIES 20
#define SETTING_ARENA_BYTES (1024 * 1024)

static enum err store_call(struct backend *b, struct method_call call, struct arena *arena)
{
    const struct backend_request request = {.call = call, .timeout_ms = CALL_MS};
    SCOPED_REPLY(reply);
    return backend_call(b, &request, arena, &reply);
}

/* Each kind has the number of its field. */
static enum err setting_make(Pb__SettingKind kind, const char *name, struct arena *arena, Pb__Setting **out)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(&pb__setting__descriptor, kind);
    const ProtobufCMessageDescriptor *type = field->descriptor;
    Pb__Setting *setting = arena_alloc(arena, sizeof(*setting));
    void *value = arena_alloc(arena, type->sizeof_message);
    char *text = arena_strdup(arena, name);
    if (setting == NULL || value == NULL || text == NULL) {
        return ERR_NOMEM;
    }
    pb__setting__init(setting);
    protobuf_c_message_init(type, value);
    setting->kind = kind;
    setting->name = text;
    memcpy((char *)setting + field->offset, &value, sizeof(value));
    *out = setting;
    return OK;
}

enum err acme_store_get(struct backend *b, Pb__SettingKind kind, const char *name, struct arena *arena,
                        Pb__Setting **out)
{
    const Pb__ReadSettingsResult *found = NULL;
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    req.kind = kind;
    req.name = (char *)(uintptr_t)name;
    TRY(store_call(b, rpc_settings(&req, &found), arena));
    if (found->n_settings == 0) {
        return setting_make(kind, name, arena, out);
    }
    *out = found->settings[0];
    return OK;
}

static enum err store_write(struct backend *b, Pb__OpSettingSet *op, Pb__Setting *setting)
{
    SCOPED_ARENA(arena, SETTING_ARENA_BYTES);
    op->setting = setting;
    op->compare = true;
    return store_call(b, rpc_setting_set(op), &arena);
}

enum err acme_store_put(struct backend *b, Pb__Setting *setting)
{
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    return store_write(b, &op, setting);
}

enum err acme_store_remove(struct backend *b, Pb__Setting *setting)
{
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    op.remove = true;
    return store_write(b, &op, setting);
}

enum err acme_store_change(struct backend *b, Pb__SettingKind kind, const char *name, acme_store_edit edit, void *user)
{
    enum err e = ERR_STALE;
    for (int i = 0; i < CHANGE_TRIES && e == ERR_STALE; i++) {
        Pb__Setting *setting;
        SCOPED_ARENA(arena, SETTING_ARENA_BYTES);
        TRY(acme_store_get(b, kind, name, &arena, &setting));
        TRY(edit(setting, &arena, user));
        e = acme_store_put(b, setting);
    }
    return e;
}

enum err acme_store_changes(struct backend *b, Pb__SettingKind kind, Pb__SettingChanges *which, struct arena *arena,
                            const Pb__ReadSettingsResult **out)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    req.kind = kind;
    req.changes = which;
    return store_call(b, rpc_settings(&req, out), arena);
}

enum err acme_store_domains(struct backend *b, const char *after, struct arena *arena,
                            const Pb__ReadDirectoryListResult **out)
{
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    req.what = PB__READ_DIRECTORY_LIST__WHAT__DOMAINS;
    req.after = (char *)(uintptr_t)after;
    return store_call(b, rpc_directory_list(&req, out), arena);
}
