/* A script's mail has the script's owner as its originator. But the targets of a forward share their parcels with all
 * others of the address that the sender gave. So that address is resolved again: if it leads to the user, then the
 * recipients to which it does not lead in another way are the user's. */
#include "deploy/admin/verbs/sending/queue_cause.h"

#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "proto/message/orcpt.h"

_Static_assert(QUEUE_PARCEL_RCPTS_MAX <= 64, "each recipient has a bit");

static bool reaches_user(const Pb__ReadResolveResult *r, const struct account_ref *user)
{
    for (size_t i = 0; r != NULL && i < r->n_targets; i++) {
        if (r->targets[i]->account == user->id.v || r->targets[i]->forwarder == user->id.v) {
            return true;
        }
    }
    return false;
}

static bool reaches_without_user(struct arena *arena, const Pb__ReadResolveResult *r, const struct account_ref *user,
                                 const char *recipient)
{
    for (size_t i = 0; r != NULL && i < r->n_targets; i++) {
        const Pb__ResolvedTarget *t = r->targets[i];
        if (t->account == 0 && t->forwarder != user->id.v &&
            mail_address_same(arena, slice_str(t->remote_address), slice_str(recipient))) {
            return true;
        }
    }
    return false;
}

static bool leads_only_through_user(struct arena *arena, const Pb__ReadResolveResult *r, const struct account_ref *user,
                                    const char *recipient)
{
    if (r->n_targets == 1 && r->targets[0]->account == user->id.v) {
        return true;
    }
    return (reaches_user(r, user) || reaches_user(r->forwarded, user)) &&
           !reaches_without_user(arena, r, user, recipient) &&
           !reaches_without_user(arena, r->forwarded, user, recipient);
}

static bool in_users_domain(const char *address, const struct account_ref *user)
{
    return mail_address_has_at(slice_str(address)) &&
           slice_ieq_str(slice_str(mail_address_domain(address)), mail_address_domain(user->name));
}

/* What only the aliases of another domain have forwarded is not the user's, whatever they name today. */
static bool may_have_passed_user(const Pb__QueueMessage *m, const char *given, const struct account_ref *user)
{
    return mail_address_has_at(slice_str(given)) &&
           (strcmp(m->forwarder, "*") == 0 || in_users_domain(m->forwarder, user) || in_users_domain(given, user));
}

/* Where a message has no `named`, the target of a forward has an ORCPT. */
static enum err causes_find(struct verb *v, const struct account_ref *user, const Pb__QueueItem *item, uint64_t *io)
{
    const Pb__ReadResolveResult *r = NULL;
    const char *resolved = "";
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        const Pb__QueueRcpt *rcpt = item->parcel->rcpts[i];
        char *given = item->message->named;
        if (given[0] == '\0') {
            TRY(orcpt_address(&v->arena, rcpt->orcpt, &given));
        }
        if (!may_have_passed_user(item->message, given, user) || slice_ieq_str(slice_str(given), rcpt->address)) {
            continue;
        }
        if (r == NULL || strcmp(resolved, given) != 0) {
            const enum err e = verb_resolve(v, given, &r);
            if (e == ERR_INVAL || e == ERR_LIMIT) { /* a sender may give any ORCPT */
                continue;
            }
            TRY(e);
            resolved = given;
        }
        *io |= (uint64_t)leads_only_through_user(&v->arena, r, user, rcpt->address) << i;
    }
    return OK;
}

/* The directory's answers get an arena of their own, since a page has many parcels. */
enum err verb_queue_caused_by(struct verb *v, const struct account_ref *user, const Pb__QueueItem *item, uint64_t *out)
{
    if (item->parcel->n_rcpts > QUEUE_PARCEL_RCPTS_MAX) {
        return ERR_LIMIT;
    }
    if (strcmp(item->message->originator, user->name) == 0) {
        *out = (UINT64_C(1) << item->parcel->n_rcpts) - 1;
        return OK;
    }
    VERB_OWN_ARENA(v);
    *out = 0;
    return causes_find(v, user, item, out);
}

/* --- copies for our own mailboxes --- */

static bool reaches_account_without_user(const Pb__ReadResolveResult *r, const struct account_ref *user,
                                         uint64_t account)
{
    for (size_t i = 0; r != NULL && i < r->n_targets; i++) {
        if (r->targets[i]->account == account && strcmp(r->targets[i]->alias, user->name) != 0) {
            return true;
        }
    }
    return false;
}

/* given: the address that the sender gave. */
static enum err copy_is_forwarded(struct verb *v, const struct account_ref *user, const char *given, uint64_t account,
                                  bool *out)
{
    const Pb__ReadResolveResult *r = NULL;
    const enum err e = account != 0 && in_users_domain(given, user) ? verb_resolve(v, given, &r) : OK;
    if (e != ERR_INVAL && e != ERR_LIMIT) {
        TRY(e);
    }
    *out = r != NULL && reaches_user(r, user) && !reaches_account_without_user(r, user, account) &&
           !reaches_account_without_user(r->forwarded, user, account);
    return OK;
}

enum err verb_queue_copies_count(struct verb *v, const struct account_ref *user, const Pb__QueueItem *item,
                                 struct verb_queue_copies *io)
{
    VERB_OWN_ARENA(v);
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        const uint64_t account = i < item->n_copy_accounts ? item->copy_accounts[i] : 0;
        bool forwarded = false;
        if (account != user->id.v) {
            TRY(copy_is_forwarded(v, user, item->parcel->rcpts[i]->address, account, &forwarded));
            io->forwarded += forwarded;
            io->others += !forwarded;
        }
    }
    return OK;
}
