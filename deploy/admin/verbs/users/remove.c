#include "deploy/admin/verbs/users/remove.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/accounts/removed.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/accounts/uidvalidity_floor.h"
#include "deploy/admin/verbs/users/rename.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "storage/mailbox/key.h"

static struct verb_transition removal_of(const char *address)
{
    return (struct verb_transition){.kind = TRANSITION_USER_REMOVAL, .name = address};
}

enum err verb_user_removal_check(struct verb *v, const char *param, const char *address)
{
    struct verb_transition t = removal_of(address);
    t.param = param;
    return verb_transition_check(v, &t);
}

static const char *account_words(struct verb *v, uint64_t account, uint64_t messages, uint64_t bytes)
{
    return arena_printf(&v->arena, "account=%" PRIu64 " messages=%" PRIu64 " bytes=%" PRIu64, account, messages, bytes);
}

enum err verb_removal_queued(struct verb *v, struct shard_id shard, struct account_id account, struct verb_removal *io)
{
    struct verb_queue_counts counts = {.oldest_ms = 0};
    struct verb_queue_counts incoming = {.oldest_ms = 0};
    Pb__QueueFilter for_source = PB__QUEUE_FILTER__INIT;
    const enum err e = verb_queue_count(v, shard, account, &counts);
    if (e != ERR_UNSUPPORTED) { /* an older node has no queue */
        TRY(e);
    }
    if (counts.recipients[PB__QUEUE_ITEM__STATE__ANY] > 0) { /* The queue also has mail for a migrating account. */
        for_source.account = account.v;
        for_source.site = queue_site_of(slice_str(QUEUE_SITE_REMOTE_NAME));
        TRY(verb_queue_count_matching(v, shard, &for_source, &incoming));
    }
    io->queued =
        u64_minus(counts.recipients[PB__QUEUE_ITEM__STATE__ANY], incoming.recipients[PB__QUEUE_ITEM__STATE__ANY]);
    io->held = u64_min(io->queued, u64_minus(counts.recipients[PB__QUEUE_ITEM__STATE__HELD],
                                             incoming.recipients[PB__QUEUE_ITEM__STATE__HELD]));
    return OK;
}

void verb_removal_queued_warn(struct verb *v, const char *address, const struct verb_removal *r)
{
    if (r->queued > 0) {
        verb_warn_queued(
            v, address, r->queued,
            CODED("user.queued sent held",
                  "the user's outgoing mail stays in the queue; recipients that will still get it: %" PRIu64
                  "; recipients on hold until an administrator releases or drops the mail: %" PRIu64),
            r->queued - r->held, r->held);
    }
}

/* An older cluster would drop the queued mail together with the account. */
static enum err queued_guard(struct verb *v, const char *address, const struct verb_removal *r)
{
    const enum err e = r->queued > 0 ? verb_require(v, FEATURE_REMOVED_SENDERS) : OK;
    if (e != ERR_UNSUPPORTED) {
        return e;
    }
    verb_code(v, "mail_queued");
    return verb_fail_on(v, ERR_LOCKED, NULL, address,
                        CODED("user.queue_needs_upgrade",
                              "the user still has outgoing mail in the queue, which some nodes would drop; repeat the "
                              "removal once the mail has left or all nodes are upgraded"));
}

/* Removes the account, and stores with it what the directory has about the user. */
static enum err mail_remove(struct verb *v, const Pb__ResolvedTarget *t, struct verb_removal *r,
                            struct verb_transition *removal)
{
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    struct shard_id shard = {t->shard};
    struct account_id account = {t->account};
    const Pb__ReadAccountResult *row;
    struct verb_unshared unshared;
    TRY(verb_account_read(v, shard, account, &row));
    TRY(verb_removal_queued(v, shard, account, r));
    TRY(queued_guard(v, t->name, r));
    /* After a rename that was cut short it is kept under this name. */
    const enum err e = verb_rename_in_shard(v, t->name, NULL, shard, account, &unshared);
    verb_unshared_warn(v, t->name, &unshared);
    if (e != ERR_UNSUPPORTED) {
        TRY(e);
    }
    if (removal->saved->len == 0) {
        TRY(verb_transition_begin(v, removal));
    }
    TRY(verb_account_read(v, shard, account, &row)); /* The rename may have changed the name and the UIDVALIDITY. */
    TRY(verb_uidvalidity_floor_put(v, account, row));
    op.directory = (ProtobufCBinaryData){removal->saved->len, removal->saved->base};
    op.account = t->account;
    op.erase = r->erase;
    op.before_modseq = r->before_modseq;
    verb_audit(v, t->name, account_words(v, t->account, row->used_messages, row->used_bytes), "");
    TRY(verb_call(v, shard, account, rpc_account_remove(&op)));
    verb_removal_queued_warn(v, t->name, r);
    return verb_removed_is_kept(v, shard, account, &r->kept);
}

/* A `user restore` between the two steps has revived the account, whose name the second one has then taken away. */
static enum err nameless_remove(struct verb *v, const Pb__ResolvedTarget *t, struct verb_removal *r,
                                struct verb_transition *removal)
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
    return store_optional(mail_remove(v, t, r, removal));
}

/* The account with its mail goes first, then the memberships and rights that name it, and then the name. If a later
 * step fails, the name refuses mail, and the command can be repeated. */
static enum err user_remove(struct verb *v, const char *address, struct verb_removal *r)
{
    const Pb__ResolvedTarget *t;
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    SCOPED_BUF(saved, SIZE_MAX / 2);
    TRY(verb_account_find(v, address, &t));
    if (r->account.v != 0 && r->account.v != t->account) {
        return ERR_NOTFOUND;
    }
    struct verb_transition removal = removal_of(t->name);
    removal.keeps_name = r->keep_forward;
    removal.with_domain = r->with_domain;
    removal.account = t->account;
    removal.shard.v = t->shard;
    removal.saved = &saved;
    TRY(verb_transition_check(v, &removal));
    enum err e = mail_remove(v, t, r, &removal);
    TRY(store_optional(e));
    TRY(verb_transition_finish(v, &removal));
    if (e == ERR_NOTFOUND) { /* Only the name is left. */
        op.name_only = true;
        verb_audit(v, t->name, account_words(v, t->account, 0, 0), "");
    }
    op.name = t->name;
    op.keep_forward = r->keep_forward;
    TRY(verb_call(v, (struct shard_id){0}, (struct account_id){t->account}, rpc_dir_account_remove(&op)));
    return nameless_remove(v, t, r, &removal);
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
