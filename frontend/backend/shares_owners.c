/* Whom a guest can ask for shared folders: its pointers and those of its domain, by today's addresses. */
#include <stdio.h>
#include <stdlib.h>

#include "frontend/backend/settings.h"
#include "frontend/backend/shares_internal.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

/* --- the directory --- */

enum err shares_locate(struct backend *b, struct pointer_list accounts, const char *domain, struct arena *arena,
                       const Pb__ReadLocateResult **out)
{
    Pb__ReadLocate req = PB__READ_LOCATE__INIT;
    const struct backend_request call = {.method = METHOD_LOCATE, .message = &req.base};
    SCOPED_REPLY(reply);
    req.accounts = accounts.list;
    req.n_accounts = accounts.n;
    req.domain = (char *)(uintptr_t)domain;
    TRY(backend_call(b, &call, arena, &reply));
    const Pb__ReadLocateResult *found = (const Pb__ReadLocateResult *)(const void *)reply.message;
    if (found->n_accounts != accounts.n) {
        return ERR_CORRUPT;
    }
    *out = found;
    return OK;
}

bool shares_ref(const Pb__AccountPointer *located, struct account_ref *out)
{
    *out = (struct account_ref){.id = {located->account}, .shard = {located->shard}};
    return snprintf(out->name, sizeof(out->name), "%s", located->address) < (int)sizeof(out->name) &&
           located->shard != 0;
}

bool shares_in_domain(const char *address, const char *domain)
{
    return slice_ieq_str(slice_str(mail_address_domain(address)), domain);
}

enum err shares_user_find(struct backend *b, struct slice address, struct arena *arena, struct account_ref *out)
{
    Pb__AccountPointer wanted = PB__ACCOUNT_POINTER__INIT;
    Pb__AccountPointer *one = &wanted;
    const Pb__ReadLocateResult *found;
    if (address.n >= sizeof(out->name) || slice_find(address, 0) < address.n) {
        return ERR_NOTFOUND;
    }
    wanted.address = arena_slice_str(arena, address);
    if (wanted.address == NULL) {
        return ERR_NOMEM;
    }
    TRY(shares_locate(b, (struct pointer_list){&one, 1}, "", arena, &found));
    if (!shares_ref(found->accounts[0], out)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* --- owners --- */

enum err shares_pointers_read(struct backend *b, const struct account_ref *guest, struct arena *arena,
                              struct pointer_list *out)
{
    Pb__ReadSharePointers req = PB__READ_SHARE_POINTERS__INIT;
    const struct backend_request call = {
        .shard = guest->shard, .account = guest->id, .method = METHOD_SHARE_POINTERS, .message = &req.base};
    SCOPED_REPLY(reply);
    req.account = guest->id.v;
    TRY(backend_call(b, &call, arena, &reply));
    const Pb__ReadSharePointersResult *r = (const Pb__ReadSharePointersResult *)(const void *)reply.message;
    *out = (struct pointer_list){r->owners, r->n_owners};
    return OK;
}

enum err shares_owner(struct backend *b, const struct account_ref *guest, struct slice address, struct arena *arena,
                      struct account_ref *out)
{
    struct account_ref found;
    if (!backend_has(b, FEATURE_SHARES)) {
        return ERR_NOTFOUND;
    }
    TRY(shares_user_find(b, address, arena, &found));
    if (!shares_in_domain(found.name, mail_address_domain(guest->name))) {
        return ERR_NOTFOUND;
    }
    found.actor = found.id.v == guest->id.v ? NULL : guest;
    *out = found;
    return OK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct account_ref *)a)->name, ((const struct account_ref *)b)->name);
}

static void owners_add(const struct account_ref *guest, struct pointer_list located, struct account_ref *all,
                       size_t *io_n)
{
    for (size_t i = 0; i < located.n; i++) {
        struct account_ref *owner = &all[*io_n];
        if (shares_ref(located.list[i], owner) && owner->id.v != guest->id.v &&
            shares_in_domain(owner->name, mail_address_domain(guest->name))) {
            owner->actor = guest;
            ++*io_n;
        }
    }
}

static enum err owners_of(const struct account_ref *guest, const Pb__ReadLocateResult *found, struct arena *arena,
                          struct account_ref **out, size_t *out_n)
{
    size_t n = 0;
    struct account_ref *all = arena_calloc(arena, found->n_accounts + found->n_anyone + 1, sizeof(*all));
    if (all == NULL) {
        return ERR_NOMEM;
    }
    owners_add(guest, (struct pointer_list){found->accounts, found->n_accounts}, all, &n);
    owners_add(guest, (struct pointer_list){found->anyone, found->n_anyone}, all, &n);
    qsort(all, n, sizeof(*all), by_name);
    for (size_t i = 0; i < n; i++) {
        if (*out_n == 0 || all[*out_n - 1].id.v != all[i].id.v) {
            all[(*out_n)++] = all[i];
        }
    }
    *out = all;
    return OK;
}

/* From the cache. Whoever writes a domain's first pointer waits until no cache says that there is none. */
static enum err anyone_is_in_use(struct backend *b, const char *domain, struct arena *arena, bool *out)
{
    const Pb__Setting *setting;
    uint32_t limit = 0;
    TRY(settings_get(b, PB__SETTING_KIND__SETTING_ANYONE_OWNERS, domain, arena, &setting));
    if (setting != NULL) {
        TRY(shares_anyone_limit(b, domain, arena, &limit));
    }
    *out = limit > 0;
    return OK;
}

enum err shares_owners(struct backend *b, const struct account_ref *guest, bool has_pointers, struct arena *arena,
                       struct account_ref **out, size_t *out_n)
{
    const char *domain = mail_address_domain(guest->name);
    struct pointer_list own = {.n = 0};
    const Pb__ReadLocateResult *found;
    bool anyone = false;
    *out = NULL;
    *out_n = 0;
    if (!backend_has(b, FEATURE_SHARES)) {
        return OK;
    }
    if (has_pointers) {
        TRY(shares_pointers_read(b, guest, arena, &own));
    }
    TRY(anyone_is_in_use(b, domain, arena, &anyone));
    if (own.n == 0 && !anyone) {
        return OK;
    }
    TRY(shares_locate(b, own, anyone ? domain : "", arena, &found));
    return owners_of(guest, found, arena, out, out_n);
}

enum err shares_anyone_owners(struct backend *b, const char *domain, struct arena *arena, struct account_ref **out,
                              size_t *out_n)
{
    const Pb__ReadLocateResult *found;
    TRY(shares_locate(b, (struct pointer_list){.n = 0}, domain, arena, &found));
    struct account_ref *all = arena_calloc(arena, found->n_anyone + 1, sizeof(*all));
    if (all == NULL) {
        return ERR_NOMEM;
    }
    *out_n = 0;
    for (size_t i = 0; i < found->n_anyone; i++) {
        *out_n += shares_ref(found->anyone[i], &all[*out_n]);
    }
    qsort(all, *out_n, sizeof(*all), by_name);
    *out = all;
    return OK;
}
