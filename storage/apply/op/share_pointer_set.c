/* OpSharePointerSet: adds or drops a pointer to an owner. A guest's pointers are rows of its account. Those for
 * `anyone` are one setting of the domain, which frontends cache. ERR_NOTFOUND (the guest or the domain), ERR_INVAL,
 * ERR_LIMIT, ERR_LOCKED. */
#include "proto/base/minmax.h"
#include "storage/apply/account/folder_event.h"
#include "storage/apply/context/op.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/secret.h"
#include "storage/mailbox/share_pointer.h"

struct share_pointer_set_plan {
    struct op_account *guest; /* NULL: anyone */
    char *domain;
    struct share_pointers stored;
    size_t at; /* of the owner's among them; their number if it has none */
    Pb__AccountPointer pointer;
    bool changes;
};

static enum err anyone_load(struct op_context *ox, const char *domain, struct share_pointer_set_plan *p)
{
    struct dir_setting_name name;
    Pb__Setting *setting = NULL;
    TRY(dir_setting_name_parse(ox->arena, PB__SETTING_KIND__SETTING_ANYONE_OWNERS, domain, &name));
    TRY(dir_setting_check_owner(&ox->store, &name));
    TRY(store_optional(dir_setting_get(&ox->store, name.kind->id, name.text, ox->arena, &setting)));
    p->domain = name.text;
    if (setting != NULL) {
        p->stored = (struct share_pointers){setting->anyone_owners->owners, setting->anyone_owners->n_owners};
    }
    return OK;
}

static enum err anyone_limit(struct op_context *ox, const char *domain, uint32_t *out)
{
    Pb__Setting *setting = NULL;
    TRY(store_optional(dir_setting_get(&ox->store, PB__SETTING_KIND__SETTING_SHARING, domain, ox->arena, &setting)));
    if (setting == NULL) {
        TRY(store_optional(dir_setting_get(&ox->store, PB__SETTING_KIND__SETTING_SHARING, "*", ox->arena, &setting)));
    }
    *out = setting == NULL ? SHARE_ANYONE_DEFAULT : u32_min(setting->sharing->anyone_max, SHARE_ANYONE_MAX);
    return OK;
}

static enum err share_pointer_set_check_room(struct op_context *ox, const struct share_pointer_set_plan *p)
{
    uint32_t most = SHARE_POINTERS_MAX;
    if (p->guest == NULL) {
        TRY(anyone_limit(ox, p->domain, &most));
    }
    if (most == 0) {
        return ERR_LOCKED;
    }
    if (p->at == p->stored.n && p->stored.n >= most) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err share_pointer_set_plan_change(struct op_context *ox, const Pb__OpSharePointerSet *req,
                                              struct share_pointer_set_plan *p)
{
    while (p->at < p->stored.n && p->stored.list[p->at]->account != req->owner->account) {
        p->at++;
    }
    const Pb__AccountPointer *old = p->at < p->stored.n ? p->stored.list[p->at] : NULL;
    const bool is_newer = old != NULL && req->owner->generation > old->generation;
    pb__account_pointer__init(&p->pointer);
    p->pointer.account = req->owner->account;
    p->pointer.address = req->owner->address;
    p->pointer.generation = req->owner->generation;
    if (req->remove) {
        p->changes = is_newer;
        return OK;
    }
    p->changes = old == NULL || is_newer;
    if (req->owner->address[0] == '\0' || strlen(req->owner->address) > SECRET_NAME_BYTES_MAX) {
        return ERR_INVAL;
    }
    return share_pointer_set_check_room(ox, p);
}

static enum err share_pointer_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpSharePointerSet *req = request;
    struct share_pointer_set_plan *p = plan;
    if (req->owner == NULL || req->owner->account == 0 || req->owner->account == req->account) {
        return ERR_INVAL;
    }
    if (req->account == 0) {
        TRY(anyone_load(ox, req->domain, p));
    } else {
        TRY(op_own_account(ox, req->account, &p->guest));
        TRY(share_pointers_get(&ox->store, p->guest->id, ox->arena, &p->stored));
    }
    return share_pointer_set_plan_change(ox, req, p);
}

static enum err anyone_store(struct op_context *ox, const Pb__OpSharePointerSet *req, struct share_pointer_set_plan *p)
{
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__AnyoneOwners all = PB__ANYONE_OWNERS__INIT;
    all.owners = arena_calloc(ox->arena, p->stored.n + 1, sizeof(*all.owners));
    TRY_ALLOC(all.owners);
    for (size_t i = 0; i < p->stored.n; i++) {
        if (i != p->at) {
            all.owners[all.n_owners++] = p->stored.list[i];
        }
    }
    if (!req->remove) {
        all.owners[all.n_owners++] = &p->pointer;
    }
    setting.kind = PB__SETTING_KIND__SETTING_ANYONE_OWNERS;
    setting.name = p->domain;
    setting.version = ox->pos.index;
    setting.anyone_owners = &all;
    if (all.n_owners == 0) {
        return dir_setting_del(&ox->store, setting.kind, slice_str(p->domain));
    }
    return dir_setting_put(&ox->store, &setting);
}

static enum err share_pointer_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpSharePointerSet *req = request;
    struct share_pointer_set_plan *p = plan;
    Pb__OpSharePointerSetResult answer = PB__OP_SHARE_POINTER_SET_RESULT__INIT;
    if (!p->changes) {
        return OK;
    }
    ox->changed = true;
    if (p->guest == NULL) {
        answer.first = p->stored.n == 0;
        TRY(anyone_store(ox, req, p));
        return pb_pack(&answer.base, result);
    }
    (void)op_modseq(ox, p->guest); /* its hint wakes the guest's sessions */
    if (req->remove) {
        return share_pointer_del(&ox->store, p->guest->id, p->pointer.account);
    }
    TRY(share_pointer_put(&ox->store, p->guest->id, &p->pointer));
    return folder_event_owners(ox, p->guest);
}

STORAGE_OP(share_pointer_set) = {
    .method = METHOD_SHARE_POINTER_SET, /* not `grows`, as OpRightsSet, which it comes with */
    .level = LEVEL_SHARES,
    .plan_bytes = sizeof(struct share_pointer_set_plan),
    .prepare = share_pointer_set_prepare,
    .commit = share_pointer_set_commit,
};
