#include "deploy/admin/verbs/users/remove.h"

#include <inttypes.h>

#include "deploy/admin/verbs/users/restrictions.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/sending/limit_use.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/users/removed.h"
#include "deploy/admin/verbs/users/rename.h"
#include "storage/mailbox/key.h"

enum err verb_address_free_guard(struct verb *v, const char *param, const char *address)
{
    const Pb__ResolvedTarget *user = NULL;
    bool restricted = false;
    TRY(verb_administrator_guard(v, param, address));
    if (verb_is_scoped(v)) {
        TRY(store_optional(verb_account_find(v, address, &user)));
    }
    if (user != NULL) {
        TRY(verb_queue_tenant_guard(v, param));
        TRY(verb_access_removal_guard(v, param, user->name));
        TRY(store_optional(verb_limit_is_restricted(v, user, &restricted)));
    }
    if (!restricted) {
        return OK;
    }
    verb_code(v, "sending_restricted");
    return verb_fail(v, ERR_PERM, param,
                     "the outgoing mail of %s is on hold or has a lowered sending limit, so only your provider can "
                     "remove or rename this user",
                     verb_safe(&v->arena, user->name));
}

static enum err item_guard(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    (void)user;
    return verb_address_free_guard(v, NULL, item->name);
}

enum err verb_addresses_free_guard(struct verb *v, const char *domain)
{
    if (!verb_is_scoped(v)) {
        return OK;
    }
    TRY(verb_access_removal_guard(v, NULL, domain));
    return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, domain, item_guard, NULL);
}

static const char *account_words(struct verb *v, uint64_t account, uint64_t messages, uint64_t bytes)
{
    return arena_printf(&v->arena, "account=%" PRIu64 " messages=%" PRIu64 " bytes=%" PRIu64, account, messages, bytes);
}

/* io_directory: the forward and the settings that are kept with it; they are read if it is empty. */
static enum err mail_remove(struct verb *v, const Pb__ResolvedTarget *t, struct verb_removal *r,
                            ProtobufCBinaryData *io_directory)
{
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    struct shard_id shard = {t->shard};
    struct account_id account = {t->account};
    struct verb_queue_counts queued = {.oldest_ms = 0};
    const Pb__ReadAccountResult *row;
    struct verb_unshared unshared;
    enum err e = verb_queue_count(v, shard, account, &queued);
    if (e != ERR_UNSUPPORTED) { /* an older node has no queue */
        TRY(e);
    }
    TRY(verb_account_read(v, shard, account, &row));
    /* After a rename that was cut short it is kept under this name. */
    e = verb_rename_in_shard(v, t->name, NULL, shard, account, &unshared);
    verb_unshared_warn(v, t->name, &unshared);
    if (e != ERR_UNSUPPORTED) {
        TRY(e);
    }
    if (io_directory->data == NULL) {
        TRY(verb_removed_directory_save(v, t->name, io_directory));
    }
    op.directory = *io_directory;
    op.account = t->account;
    op.erase = r->erase;
    op.before_modseq = r->before_modseq;
    verb_audit(v, t->name, account_words(v, t->account, row->used_messages, row->used_bytes), "");
    TRY(verb_call(v, shard, account, rpc_account_remove(&op)));
    r->dropped = queued.recipients[PB__QUEUE_ITEM__STATE__ANY];
    return verb_removed_is_kept(v, shard, account, &r->kept);
}

/* A `user restore` between the two steps has revived the account, whose name the second one has then taken away. */
static enum err nameless_remove(struct verb *v, const Pb__ResolvedTarget *t, struct verb_removal *r,
                                ProtobufCBinaryData *io_directory)
{
    const Pb__ReadAccountResult *row = NULL;
    const Pb__ResolvedTarget *named = NULL;
    TRY(store_optional(verb_account_read(v, (struct shard_id){t->shard}, (struct account_id){t->account}, &row)));
    if (row == NULL || !verb_name_same(v, row->name, t->name)) {
        return OK;
    }
    TRY(store_optional(verb_account_find(v, t->name, &named)));
    if (named != NULL && named->account == t->account) {
        return OK;
    }
    return store_optional(mail_remove(v, t, r, io_directory));
}

/* The account with its mail goes first, then the name. If the second step fails, the name refuses mail, and the command
 * can be repeated. */
static enum err user_remove(struct verb *v, const char *address, struct verb_removal *r)
{
    const Pb__ResolvedTarget *t;
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    ProtobufCBinaryData directory = {.data = NULL};
    TRY(verb_account_find(v, address, &t));
    if (r->account.v != 0 && r->account.v != t->account) {
        return ERR_NOTFOUND;
    }
    TRY(verb_journal_target_guard(v, t));
    enum err e = mail_remove(v, t, r, &directory);
    if (e == ERR_NOTFOUND) { /* only the name is left */
        op.name_only = true;
        verb_audit(v, t->name, account_words(v, t->account, 0, 0), "");
    } else {
        TRY(e);
    }
    op.name = t->name;
    op.keep_forward = r->keep_forward;
    TRY(verb_call(v, (struct shard_id){0}, (struct account_id){t->account}, rpc_dir_account_remove(&op)));
    return nameless_remove(v, t, r, &directory);
}

static enum err kept_erase(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    struct verb_removal *r = user;
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = a->account;
    op.erase = true;
    r->erased++;
    verb_audit(v, a->name, account_words(v, a->account, a->used_messages, a->used_bytes), "");
    return verb_call(v, shard, (struct account_id){a->account}, rpc_account_remove(&op));
}

/* Nothing of the address is left: neither its user, nor an account that had it before. */
static enum err user_erase(struct verb *v, const char *address, struct verb_removal *r)
{
    char *name;
    TRY(verb_name(v, address, &name));
    TRY(verb_removed_list(v, name, kept_erase, r));
    enum err e = user_remove(v, address, r);
    if (e == ERR_NOTFOUND && r->erased > 0) {
        return OK;
    }
    return e;
}

enum err verb_user_remove(struct verb *v, const char *address, struct verb_removal *io)
{
    if (io->erase) {
        return user_erase(v, address, io);
    }
    return user_remove(v, address, io);
}
