#include "deploy/program/ctl/ctl_removed.h"

#include "deploy/program/ctl/ctl_rename.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/pb.h"

#define USER_KINDS_MAX 16

/* An older node keeps none. */
static enum err page_read(struct ctl *c, struct shard_id shard, const Pb__ReadRemoved *req,
                          const Pb__ReadRemovedResult **out)
{
    static const Pb__ReadRemovedResult none = PB__READ_REMOVED_RESULT__INIT;
    ProtobufCMessage *reply = NULL;
    enum err e = ctl_call(c, shard, (struct account_id){0}, METHOD_REMOVED, &req->base, &reply);
    if (e == ERR_UNSUPPORTED) {
        *out = &none;
        return OK;
    }
    TRY(e);
    *out = (const Pb__ReadRemovedResult *)(const void *)reply;
    return OK;
}

static enum err shard_list(struct ctl *c, struct shard_id shard, const char *name, ctl_removed_visit visit, void *user)
{
    Pb__ReadRemoved req = PB__READ_REMOVED__INIT;
    req.name = (char *)(uintptr_t)name;
    do {
        const Pb__ReadRemovedResult *page;
        TRY(page_read(c, shard, &req, &page));
        for (size_t i = 0; i < page->n_accounts; i++) {
            TRY(visit(c, shard, page->accounts[i], user));
        }
        req.after = page->next;
        if (name[0] == '\0') {
            arena_reset(&c->arena);
        }
    } while (req.after != 0);
    return OK;
}

enum err ctl_removed_list(struct ctl *c, const char *name, ctl_removed_visit visit, void *user)
{
    uint32_t shards;
    TRY(ctl_shards(c, &shards));
    for (uint32_t i = 1; i <= shards; i++) {
        TRY(shard_list(c, (struct shard_id){i}, name, visit, user));
    }
    return OK;
}

enum err ctl_removed_is_kept(struct ctl *c, struct shard_id shard, struct account_id account, bool *out)
{
    const Pb__ReadRemovedResult *page;
    Pb__ReadRemoved req = PB__READ_REMOVED__INIT;
    req.after = account.v - 1;
    TRY(page_read(c, shard, &req, &page));
    *out = page->n_accounts > 0 && page->accounts[0]->account == account.v;
    return OK;
}

static enum err settings_save(struct ctl *c, const char *name, Pb__UserDirectory *d)
{
    for (const struct dir_setting_kind *k = dir_setting_kinds; k->id != PB__SETTING_KIND__SETTING_NONE; k++) {
        Pb__Setting *setting = NULL;
        enum err e = OK;
        if ((k->forms & DIR_SETTING_USER) != 0) {
            e = ctl_setting_get(c, k->id, name, &setting);
        }
        if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
            TRY(e);
        }
        if (setting != NULL && d->n_settings < USER_KINDS_MAX) {
            d->settings[d->n_settings++] = setting;
        }
    }
    return OK;
}

enum err ctl_removed_directory_save(struct ctl *c, const char *name, ProtobufCBinaryData *out)
{
    Pb__Setting *settings[USER_KINDS_MAX];
    Pb__UserDirectory d = PB__USER_DIRECTORY__INIT;
    struct ctl_targets forward;
    d.settings = settings;
    TRY(settings_save(c, name, &d));
    TRY(ctl_alias_get(c, name, &forward));
    d.forward = forward.list;
    d.n_forward = forward.n;
    uint8_t *packed = arena_alloc(&c->arena, pb__user_directory__get_packed_size(&d) + 1);
    if (packed == NULL) {
        return ERR_NOMEM;
    }
    *out = (ProtobufCBinaryData){.len = pb__user_directory__pack(&d, packed), .data = packed};
    return OK;
}

enum err ctl_removed_directory_restore(struct ctl *c, const char *name, const char *old_name,
                                       ProtobufCBinaryData packed)
{
    ProtobufCMessage *message;
    TRY(pb_unpack(&pb__user_directory__descriptor, slice_make(packed.data, packed.len), &c->arena, &message));
    const Pb__UserDirectory *d = (const Pb__UserDirectory *)(const void *)message;
    for (size_t i = 0; i < d->n_settings; i++) {
        TRY(ctl_setting_copy(c, d->settings[i], name));
    }
    struct ctl_targets forward = {d->forward, d->n_forward};
    struct ctl_rename names;
    TRY(ctl_rename_init(c, old_name, name, &names));
    for (size_t i = 0; i < forward.n; i++) { /* the user's own copies must not go to the name's new owner */
        const char *target;
        TRY(ctl_rename_address(c, &names, forward.list[i], &target));
        forward.list[i] = (char *)(uintptr_t)target;
    }
    return ctl_alias_replace(c, name, &forward, NULL);
}
