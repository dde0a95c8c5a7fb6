/* ReadLocate: today's address and shard of accounts that rights and pointers name. Such a row has the address of the
 * time when it was written. If the account has another one by now, the directory has a row of that (renamed.h).
 * ERR_LIMIT, ERR_INVAL (the domain). */
#include "proto/message/mail_address.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/renamed.h"
#include "storage/directory/resolve.h"
#include "storage/directory/settings.h"
#include "storage/method/read.h"

static enum err located(struct arena *arena, const struct dir_name *name, const struct dir_account *account,
                        Pb__AccountPointer *io)
{
    io->account = account->account.v;
    io->shard = account->shard.v;
    io->address = dir_name_text(arena, name);
    TRY_ALLOC(io->address);
    return OK;
}

static enum err locate_by_id(const struct store *s, struct arena *arena, Pb__AccountPointer *io)
{
    struct dir_name name;
    struct dir_account account;
    enum err e = dir_renamed_get(s, (struct account_id){io->account}, arena, &name);
    if (e == ERR_NOTFOUND) {
        e = dir_name_parse(arena, slice_str(io->address), &name);
    }
    TRY(e);
    TRY(dir_account_get(s, &name, &account));
    if (account.account.v != io->account) {
        return ERR_NOTFOUND; /* a new user has the address */
    }
    return located(arena, &name, &account, io);
}

/* The user must have the address's local part: an alias, a detail or a catch-all names no user. */
static enum err locate_by_address(const struct store *s, struct arena *arena, struct dir_resolved *scratch,
                                  Pb__AccountPointer *io)
{
    struct dir_name given;
    struct dir_name name;
    TRY(dir_name_parse(arena, slice_str(io->address), &given));
    TRY(dir_resolve(s, arena, slice_str(io->address), scratch));
    if (scratch->kind != DIR_LOCAL || scratch->n != 1 || scratch->targets[0].account.account.v == 0) {
        return ERR_NOTFOUND;
    }
    TRY(dir_name_parse(arena, scratch->targets[0].name, &name));
    if (!slice_eq(name.local, given.local)) {
        return ERR_NOTFOUND;
    }
    return located(arena, &name, &scratch->targets[0].account, io);
}

static enum err locate_all(const struct store *s, struct arena *arena, Pb__AccountPointer **list, size_t n)
{
    struct dir_resolved *scratch = arena_alloc(arena, sizeof(*scratch));
    TRY_ALLOC(scratch);
    for (size_t i = 0; i < n; i++) {
        list[i]->shard = 0;
        enum err e =
            list[i]->account == 0 ? locate_by_address(s, arena, scratch, list[i]) : locate_by_id(s, arena, list[i]);
        if (e != ERR_INVAL) {
            TRY(store_optional(e));
        }
    }
    return OK;
}

static enum err anyone_read(const struct store *s, struct arena *arena, const char *domain,
                            Pb__ReadLocateResult *answer)
{
    struct dir_setting_name name;
    Pb__Setting *setting;
    TRY(dir_setting_name_parse(arena, PB__SETTING_KIND__SETTING_ANYONE_OWNERS, domain, &name));
    TRY(dir_setting_get(s, name.kind->id, name.text, arena, &setting));
    answer->anyone = setting->anyone_owners->owners;
    answer->n_anyone = setting->anyone_owners->n_owners;
    return OK;
}

/* A session, or a recipient that was looked up, keeps its address for a while after the user has got another. */
static enum err domains_find(const struct store *s, struct arena *arena, Pb__AccountPointer *user,
                             Pb__ReadLocateResult *io)
{
    struct dir_domain_rename rename;
    char *known = (char *)(uintptr_t)mail_address_domain(user->address);
    TRY(locate_by_id(s, arena, user));
    char *today = (char *)(uintptr_t)mail_address_domain(user->address);
    TRY(dir_domain_rename_get(s, arena, slice_str(today), &rename));
    if (rename.other.n == 0 && strcmp(known, today) == 0) {
        return OK;
    }
    io->domains[io->n_domains++] = known;
    io->domains[io->n_domains++] = today;
    if (rename.other.n > 0) {
        io->domains[io->n_domains] = arena_slice_str(arena, rename.other);
        if (io->domains[io->n_domains++] == NULL) {
            return ERR_NOMEM;
        }
    }
    io->whole = rename.whole;
    return OK;
}

static enum err locate_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                           struct buf *attach)
{
    const Pb__ReadLocate *req = (const Pb__ReadLocate *)request;
    const struct store s = method_store(rc);
    Pb__ReadLocateResult answer = PB__READ_LOCATE_RESULT__INIT;
    char *domains[3];
    (void)attach;
    if (req->n_accounts > SHARE_POINTERS_MAX) {
        return ERR_LIMIT;
    }
    answer.accounts = req->accounts;
    answer.n_accounts = req->n_accounts;
    if (req->domain[0] != '\0') {
        TRY(store_optional(anyone_read(&s, rc->arena, req->domain, &answer)));
    }
    TRY(locate_all(&s, rc->arena, answer.accounts, answer.n_accounts));
    TRY(locate_all(&s, rc->arena, answer.anyone, answer.n_anyone));
    answer.domains = domains;
    if (req->user != NULL) {
        enum err e = domains_find(&s, rc->arena, req->user, &answer);
        if (e != ERR_INVAL) {
            TRY(store_optional(e));
        }
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(locate) = {
    .method = METHOD_LOCATE,
    .run = locate_run,
};
