#include "deploy/admin/verbs/users/removed.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "deploy/admin/verbs/users/rename.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/pb.h"

#define USER_KINDS_MAX 24

/* An older node keeps none. */
static enum err page_read(struct verb *v, struct shard_id shard, const Pb__ReadRemoved *req,
                          const Pb__ReadRemovedResult **out)
{
    static const Pb__ReadRemovedResult none = PB__READ_REMOVED_RESULT__INIT;
    enum err e = verb_call(v, shard, (struct account_id){0}, rpc_removed(req, out));
    if (e == ERR_UNSUPPORTED) {
        *out = &none;
        return OK;
    }
    return e;
}

/* A customer has only what was removed while the domain was its own. */
static enum err kept_is_callers(struct verb *v, const Pb__RemovedAccount *a, bool *out)
{
    const Pb__HostedDomain *domain;
    if (verb_is_scoped(v) && a->tenant != verb_principal(v)->tenant_id) { /* spares a call for each of another's */
        *out = false;
        return OK;
    }
    TRY(verb_in_scope(v, a->name, out));
    if (!*out || !verb_is_scoped(v)) {
        return OK;
    }
    TRY(verb_domain_owner(v, a->name, &domain));
    *out = verb_domain_inherits(domain, a->tenant, a->generation);
    return OK;
}

enum err verb_removed_shard_list(struct verb *v, struct shard_id shard, const char *name, verb_removed_visit visit,
                                 void *user)
{
    Pb__ReadRemoved req = PB__READ_REMOVED__INIT;
    req.name = (char *)(uintptr_t)name;
    do {
        const Pb__ReadRemovedResult *page;
        TRY(page_read(v, shard, &req, &page));
        for (size_t i = 0; i < page->n_accounts; i++) {
            bool wanted;
            TRY(kept_is_callers(v, page->accounts[i], &wanted));
            if (wanted) {
                TRY(visit(v, shard, page->accounts[i], user));
            }
        }
        req.after = page->next;
        if (name[0] == '\0') {
            arena_reset(&v->arena);
        }
    } while (req.after != 0);
    return OK;
}

enum err verb_removed_list(struct verb *v, const char *name, verb_removed_visit visit, void *user)
{
    uint32_t shards;
    TRY(verb_shards(v, &shards));
    for (uint32_t i = 1; i <= shards; i++) {
        TRY(verb_removed_shard_list(v, (struct shard_id){i}, name, visit, user));
    }
    return OK;
}

enum err verb_removed_is_kept(struct verb *v, struct shard_id shard, struct account_id account, bool *out)
{
    const Pb__ReadRemovedResult *page;
    Pb__ReadRemoved req = PB__READ_REMOVED__INIT;
    req.after = account.v - 1;
    TRY(page_read(v, shard, &req, &page));
    *out = page->n_accounts > 0 && page->accounts[0]->account == account.v;
    return OK;
}

static enum err settings_save(struct verb *v, const char *name, Pb__UserDirectory *d)
{
    SETTING_KINDS_FOREACH (k) {
        Pb__Setting *setting = NULL;
        enum err e = OK;
        if ((k->forms & SETTING_FORM_USER) != 0) {
            e = verb_setting_get(v, k->id, name, &setting);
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

static enum err tokens_check(struct verb *v, const char *name)
{
    for (Pb__TokenKind kind = PB__TOKEN_KIND__TOKEN_BEARER; kind <= PB__TOKEN_KIND__TOKEN_GRANT; kind++) {
        const Pb__TokenState *token = NULL;
        TRY(verb_token_find_of_user(v, kind, name, &token));
        if (token != NULL) {
            return ERR_EXISTS;
        }
    }
    return OK;
}

enum err verb_removed_name_check(struct verb *v, const char *name, Pb__SettingKind expected)
{
    Pb__Setting *settings[USER_KINDS_MAX];
    Pb__UserDirectory d = PB__USER_DIRECTORY__INIT;
    struct verb_targets forward;
    d.settings = settings;
    TRY(settings_save(v, name, &d));
    TRY(verb_alias_get(v, name, &forward));
    if (forward.n > 0) {
        return ERR_EXISTS;
    }
    for (size_t i = 0; i < d.n_settings; i++) {
        /* An import reserves the name together with its id. */
        if (settings[i]->import_id == NULL && settings[i]->kind != expected) {
            return ERR_EXISTS;
        }
    }
    return tokens_check(v, name);
}

enum err verb_removed_directory_save(struct verb *v, const char *name, ProtobufCBinaryData *out)
{
    Pb__Setting *settings[USER_KINDS_MAX];
    Pb__UserDirectory d = PB__USER_DIRECTORY__INIT;
    struct verb_targets forward;
    const Pb__HostedDomain *domain;
    TRY(verb_domain_owner(v, name, &domain));
    d.tenant = domain->tenant;
    d.generation = domain->generation;
    d.settings = settings;
    TRY(settings_save(v, name, &d));
    TRY(verb_alias_get(v, name, &forward));
    d.forward = forward.list;
    d.n_forward = forward.n;
    uint8_t *packed = arena_alloc(&v->arena, pb__user_directory__get_packed_size(&d) + 1);
    TRY_ALLOC(packed);
    *out = (ProtobufCBinaryData){.len = pb__user_directory__pack(&d, packed), .data = packed};
    return OK;
}

/* Leaves a tenant's user only the grants for that tenant's domains: another may have got a domain meanwhile. */
static enum err kept_grants_filter(struct verb *v, const char *name, Pb__Identities *io)
{
    const Pb__HostedDomain *own;
    size_t n = 0;
    TRY(verb_domain_owner(v, name, &own));
    for (size_t i = 0; i < io->n_grants; i++) {
        const Pb__HostedDomain *granted = NULL;
        enum err e = verb_domain_owner(v, io->grants[i], &granted);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
        if ((granted == NULL && own->tenant == 0) || (granted != NULL && granted->tenant == own->tenant)) {
            io->grants[n++] = io->grants[i];
        }
    }
    if (n < io->n_grants) {
        verb_warn_on(v, name, "the user's sender identities in domains of other owners are not restored");
    }
    io->n_grants = n;
    return OK;
}

static enum err kept_setting_restore(struct verb *v, const char *name, Pb__Setting *setting)
{
    if (setting->identities != NULL) {
        TRY(kept_grants_filter(v, name, setting->identities));
        if (setting->identities->n_grants == 0) {
            return OK;
        }
    }
    enum err e = verb_setting_copy(v, setting, name);
    if (e == ERR_EXISTS) {
        verb_warn_on(v, name, "the user's login names are not restored, because another user now has one of them");
        return OK;
    }
    return e;
}

enum err verb_removed_directory_restore(struct verb *v, const char *name, const char *old_name,
                                        ProtobufCBinaryData packed)
{
    ProtobufCMessage *message;
    TRY(pb_unpack(&pb__user_directory__descriptor, slice_make(packed.data, packed.len), &v->arena, &message));
    const Pb__UserDirectory *d = (const Pb__UserDirectory *)(const void *)message;
    for (size_t i = 0; i < d->n_settings; i++) {
        TRY(kept_setting_restore(v, name, d->settings[i]));
    }
    struct verb_targets forward = {d->forward, d->n_forward};
    struct verb_rename names = {.keep_old = false};
    TRY(verb_rename_init(v, old_name, name, &names));
    for (size_t i = 0; i < forward.n; i++) { /* the user's own copies must not go to the name's new owner */
        const char *target;
        TRY(verb_rename_address(v, &names, forward.list[i], &target));
        forward.list[i] = (char *)(uintptr_t)target;
    }
    return verb_alias_replace(v, name, &forward, NULL);
}
