/* Whom a guest can ask for shared folders: its pointers and those of its domain, by today's addresses. */
#include <stdio.h>
#include <stdlib.h>

#include "frontend/backend/backend_internal.h"
#include "frontend/backend/directory_read.h"
#include "frontend/backend/reply_cache.h"
#include "frontend/backend/shares_internal.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

/* --- the directory --- */

struct locating {
    Pb__ReadLocate req;             /* without its user, so that all guests share its last answer */
    const struct account_ref *user; /* may be NULL */
    enum locate_mode {
        LOCATE_FRESH,
        LOCATE_AND_KEEP, /* the answer is kept as the last one */
        LOCATE_OR_LAST,  /* likewise, and while the directory is down the last one counts. ERR_UNAVAILABLE: it has none
                          */
    } mode;
    bool is_old; /* it has got the last answer */
};

static struct locating locating_make(const struct account_ref *user, struct pointer_list accounts, const char *domain,
                                     enum locate_mode mode)
{
    struct locating l = {.req = PB__READ_LOCATE__INIT, .user = user, .mode = mode};
    l.req.accounts = accounts.list;
    l.req.n_accounts = accounts.n;
    l.req.domain = (char *)(uintptr_t)domain;
    return l;
}

static enum err last_answer(struct backend *b, struct slice key, struct arena *arena, const Pb__ReadLocateResult **out)
{
    ProtobufCAllocator alloc = backend_allocator(arena);
    struct slice last;
    if (!reply_cache_get_last(b->owners, key, arena, &last)) {
        return ERR_UNAVAILABLE;
    }
    *out = pb__read_locate_result__unpack(&alloc, last.n, last.p);
    if (*out == NULL) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err locate(struct backend *b, struct locating *l, struct arena *arena, const Pb__ReadLocateResult **out)
{
    Pb__ReadLocate req = l->req;
    Pb__AccountPointer user = PB__ACCOUNT_POINTER__INIT;
    const Pb__ReadLocateResult *found = NULL;
    const struct backend_request call = {.call = rpc_locate(&req, &found)};
    struct slice key;
    SCOPED_REPLY(reply);
    SCOPED_ARENA(scratch, RPC_RECV_BYTES_MAX);
    TRY(backend_request_pack(&l->req.base, &scratch, &key));
    if (l->user != NULL) {
        user.account = l->user->id.v;
        user.address = (char *)(uintptr_t)l->user->name;
        req.user = &user;
    }
    if (l->mode == LOCATE_OR_LAST) {
        enum err e = directory_try(b, &call, arena, &reply, NULL);
        l->is_old = e == ERR_UNAVAILABLE;
        if (l->is_old) {
            return last_answer(b, key, arena, out);
        }
        TRY(e);
    } else {
        TRY(backend_call(b, &call, arena, &reply));
    }
    if (found->n_accounts != l->req.n_accounts) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (l->mode != LOCATE_FRESH) {
        reply_cache_put(b->owners, key, reply.raw.meta, 0);
    }
    *out = found;
    return OK;
}

enum err shares_locate(struct backend *b, const struct account_ref *user, struct pointer_list accounts,
                       const char *domain, struct arena *arena, const Pb__ReadLocateResult **out)
{
    struct locating l = locating_make(user, accounts, domain, LOCATE_FRESH);
    return locate(b, &l, arena, out);
}

bool shares_ref(const Pb__AccountPointer *located, struct account_ref *out)
{
    *out = (struct account_ref){.id = {located->account}, .shard = {located->shard}};
    return snprintf(out->name, sizeof(out->name), "%s", located->address) < (int)sizeof(out->name) &&
           located->shard != 0;
}

static bool has_domain(const char *address, const char *domain)
{
    return slice_ieq_str(slice_str(mail_address_domain(address)), domain);
}

/* A last answer may have been given for a user of another domain, so both must be in its list. */
bool shares_in_domain(const Pb__ReadLocateResult *found, const char *address, const char *domain)
{
    bool theirs = false;
    bool own = false;
    for (size_t i = 0; i < found->n_domains; i++) {
        theirs = theirs || has_domain(address, found->domains[i]);
        own = own || slice_ieq_str(slice_str(domain), found->domains[i]);
    }
    return (theirs && own) || has_domain(address, domain);
}

struct found_user {
    struct account_ref ref;
    const Pb__ReadLocateResult *answer; /* that has named it */
};

static enum err user_find(struct backend *b, const struct account_ref *requester, struct slice address,
                          enum locate_mode mode, struct arena *arena, struct found_user *out)
{
    Pb__AccountPointer wanted = PB__ACCOUNT_POINTER__INIT;
    Pb__AccountPointer *one = &wanted;
    if (address.n >= sizeof(out->ref.name) || slice_find(address, 0) < address.n) {
        return ERR_NOTFOUND;
    }
    wanted.address = arena_slice_str(arena, address);
    TRY_ALLOC(wanted.address);
    struct locating l = locating_make(requester, (struct pointer_list){&one, 1}, "", mode);
    TRY(locate(b, &l, arena, &out->answer));
    if (!shares_ref(out->answer->accounts[0], &out->ref)) {
        return l.is_old ? ERR_UNAVAILABLE : ERR_NOTFOUND;
    }
    return OK;
}

enum err shares_grantee_find(struct backend *b, const struct account_ref *owner, struct slice address,
                             struct arena *arena, struct account_ref *out, bool *out_eligible)
{
    const char *domain = mail_address_domain(owner->name);
    struct found_user found;
    TRY(user_find(b, owner, address, LOCATE_FRESH, arena, &found));
    *out = found.ref;
    *out_eligible =
        has_domain(out->name, domain) || (found.answer->whole && shares_in_domain(found.answer, out->name, domain));
    return OK;
}

/* --- owners --- */

enum err shares_pointers_read(struct backend *b, const struct account_ref *guest, struct arena *arena,
                              struct pointer_list *out)
{
    Pb__ReadSharePointers req = PB__READ_SHARE_POINTERS__INIT;
    const Pb__ReadSharePointersResult *r = NULL;
    const struct backend_request call = {
        .shard = guest->shard, .account = guest->id, .call = rpc_share_pointers(&req, &r)};
    SCOPED_REPLY(reply);
    req.account = guest->id.v;
    TRY(backend_call(b, &call, arena, &reply));
    *out = (struct pointer_list){r->owners, r->n_owners};
    return OK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct account_ref *)a)->name, ((const struct account_ref *)b)->name);
}

static void owners_add(const struct account_ref *guest, const Pb__ReadLocateResult *found, struct pointer_list located,
                       struct account_ref *all, size_t *io_n)
{
    for (size_t i = 0; i < located.n; i++) {
        struct account_ref *owner = &all[*io_n];
        if (shares_ref(located.list[i], owner) && owner->id.v != guest->id.v &&
            shares_in_domain(found, owner->name, mail_address_domain(guest->name))) {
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
    TRY_ALLOC(all);
    owners_add(guest, found, (struct pointer_list){found->accounts, found->n_accounts}, all, &n);
    owners_add(guest, found, (struct pointer_list){found->anyone, found->n_anyone}, all, &n);
    qsort(all, n, sizeof(*all), by_name);
    for (size_t i = 0; i < n; i++) {
        if (*out_n == 0 || all[*out_n - 1].id.v != all[i].id.v) {
            all[(*out_n)++] = all[i];
        }
    }
    *out = all;
    return OK;
}

/* The domain's pointers for anyone, from the cache; none while that is forbidden. Whoever writes the first one waits
 * until no cache says that there is none. A frontend that has never heard of any, and cannot ask, takes it that there
 * is none: else no user could list any folder without the directory. */
static enum err anyone_pointers(struct backend *b, const char *domain, struct arena *arena, struct pointer_list *out)
{
    const Pb__Setting *setting = NULL;
    uint32_t limit;
    enum err e = settings_get_or_last(b, PB__SETTING_KIND__SETTING_ANYONE_OWNERS, domain, arena, &setting);
    if (e == ERR_UNAVAILABLE && b->nodes != NULL) {
        return OK;
    }
    if (e != OK || setting == NULL || setting->anyone_owners == NULL) {
        return e;
    }
    TRY(shares_anyone_limit(b, domain, arena, &limit));
    if (limit > 0) {
        *out = (struct pointer_list){setting->anyone_owners->owners, setting->anyone_owners->n_owners};
    }
    return OK;
}

static bool has_all(const Pb__ReadLocateResult *found, struct pointer_list anyone)
{
    size_t n = 0;
    for (size_t i = 0; i < anyone.n; i++) {
        for (size_t k = 0; k < found->n_anyone; k++) {
            n += found->anyone[k]->account == anyone.list[i]->account;
        }
    }
    return n == anyone.n;
}

/* waits: without a last answer that has all known owners, it waits as long as any call. */
static enum err owners_locate(struct backend *b, const struct account_ref *guest, bool has_pointers, bool waits,
                              struct arena *arena, const Pb__ReadLocateResult **out)
{
    const char *domain = mail_address_domain(guest->name);
    struct pointer_list own = {.n = 0};
    struct pointer_list anyone = {.n = 0};
    if (has_pointers) {
        TRY(shares_pointers_read(b, guest, arena, &own));
    }
    TRY(anyone_pointers(b, domain, arena, &anyone));
    if (own.n == 0 && anyone.n == 0) {
        return OK;
    }
    struct locating l = locating_make(guest, own, anyone.n > 0 ? domain : "", LOCATE_OR_LAST);
    enum err e = locate(b, &l, arena, out);
    if (!waits || !l.is_old || (e == OK && has_all(*out, anyone))) {
        return e;
    }
    l.mode = LOCATE_AND_KEEP;
    return locate(b, &l, arena, out);
}

enum err shares_owners(struct backend *b, const struct account_ref *guest, bool has_pointers, struct arena *arena,
                       struct account_ref **out, size_t *out_n)
{
    const Pb__ReadLocateResult *found = NULL;
    *out = NULL;
    *out_n = 0;
    if (backend_has(b, FEATURE_SHARES)) {
        TRY(owners_locate(b, guest, has_pointers, true, arena, &found));
    }
    if (found == NULL) {
        return OK;
    }
    return owners_of(guest, found, arena, out, out_n);
}

/* Among the owners of the guest's last folder list. ERR_UNAVAILABLE: it is not. */
static enum err listed_owner_find(struct backend *b, const struct account_ref *guest, struct slice address,
                                  struct arena *arena, struct found_user *out)
{
    const Pb__ReadLocateResult *found = NULL;
    TRY(owners_locate(b, guest, true, false, arena, &found));
    out->answer = found;
    for (size_t i = 0; found != NULL && i < found->n_accounts + found->n_anyone; i++) {
        const Pb__AccountPointer *p = i < found->n_accounts ? found->accounts[i] : found->anyone[i - found->n_accounts];
        if (slice_ieq_str(address, p->address) && shares_ref(p, &out->ref)) {
            return OK;
        }
    }
    return ERR_UNAVAILABLE;
}

enum err shares_owner(struct backend *b, const struct account_ref *guest, struct slice address, struct arena *arena,
                      struct account_ref *out)
{
    struct found_user found;
    SCOPED_ARENA(scratch, RPC_RECV_BYTES_MAX);
    if (!backend_has(b, FEATURE_SHARES)) {
        return ERR_NOTFOUND;
    }
    enum err e = user_find(b, guest, address, LOCATE_OR_LAST, arena, &found);
    if (e == ERR_UNAVAILABLE) {
        e = listed_owner_find(b, guest, address, &scratch, &found);
    }
    if (e == ERR_UNAVAILABLE) {
        e = user_find(b, guest, address, LOCATE_AND_KEEP, arena, &found);
    }
    TRY(e);
    if (!shares_in_domain(found.answer, found.ref.name, mail_address_domain(guest->name))) {
        return ERR_NOTFOUND;
    }
    *out = found.ref;
    out->actor = out->id.v == guest->id.v ? NULL : guest;
    return OK;
}

enum err shares_guest_renamed(struct backend *b, const struct account_ref *guest, struct arena *arena,
                              struct account_ref **out)
{
    Pb__AccountPointer known = PB__ACCOUNT_POINTER__INIT;
    Pb__AccountPointer *one = &known;
    const Pb__ReadLocateResult *found;
    if (!backend_has(b, FEATURE_DOMAIN_RENAME) || directory_is_down(b)) {
        return ERR_NOTFOUND;
    }
    known.account = guest->id.v;
    known.address = (char *)(uintptr_t)guest->name;
    TRY(shares_locate(b, NULL, (struct pointer_list){&one, 1}, "", arena, &found));
    struct account_ref *today = arena_alloc(arena, sizeof(*today));
    TRY_ALLOC(today);
    if (!shares_ref(found->accounts[0], today) || has_domain(today->name, mail_address_domain(guest->name))) {
        return ERR_NOTFOUND;
    }
    *out = today;
    return OK;
}

enum err shares_anyone_owners(struct backend *b, const char *domain, struct arena *arena, struct account_ref **out,
                              size_t *out_n)
{
    const Pb__ReadLocateResult *found;
    TRY(shares_locate(b, NULL, (struct pointer_list){.n = 0}, domain, arena, &found));
    struct account_ref *all = arena_calloc(arena, found->n_anyone + 1, sizeof(*all));
    TRY_ALLOC(all);
    *out_n = 0;
    for (size_t i = 0; i < found->n_anyone; i++) {
        *out_n += shares_ref(found->anyone[i], &all[*out_n]);
    }
    qsort(all, *out_n, sizeof(*all), by_name);
    *out = all;
    return OK;
}
