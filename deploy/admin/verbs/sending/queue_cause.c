/* A script's mail has the script's owner as its originator. But the targets of a forward share their parcels with all
 * others of the address that the sender gave. So that address is resolved again: if it leads to the user, then the
 * recipients to which it does not lead in another way are the user's. */
#include "deploy/admin/verbs/sending/queue_cause.h"

#include <stdlib.h>

#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/compare.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "proto/message/orcpt.h"

#define LIST_READS_MAX 8

_Static_assert(QUEUE_PARCEL_RCPTS_MAX <= 64, "each recipient has a bit");

static bool reaches_user(const Pb__ReadResolveResult *r, const struct account_ref *user)
{
    for (size_t i = 0; r != NULL && i < r->n_targets; i++) {
        if (r->targets[i]->account == user->id.v || r->targets[i]->forwarder == user->id.v) {
            return true;
        }
    }
    for (size_t i = 0; r != NULL && i < r->n_forwarders; i++) {
        if (r->forwarders[i]->account == user->id.v) {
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

static bool is_only_user(const Pb__ReadResolveResult *r, const struct account_ref *user)
{
    return r->n_targets == 1 && r->targets[0]->account == user->id.v;
}

static bool leads_only_through_user(struct arena *arena, const Pb__ReadResolveResult *r, const struct account_ref *user,
                                    const char *recipient)
{
    if (is_only_user(r, user)) {
        return true;
    }
    return (reaches_user(r, user) || reaches_user(r->forwarded, user)) &&
           !reaches_without_user(arena, r, user, recipient) &&
           !reaches_without_user(arena, r->forwarded, user, recipient);
}

/* --- large lists, whose targets do not fit into the resolver's reply --- */

void verb_queue_list_init(struct verb_queue_list *list)
{
    *list = (struct verb_queue_list){.reaches_user = false};
    buf_init(&list->address, QUEUE_PARCEL_BYTES_MAX);
    buf_init(&list->others, 2 * LIST_ANSWER_BYTES_MAX);
}

void verb_queue_list_fini(struct verb_queue_list *list)
{
    buf_fini(&list->address);
    buf_fini(&list->others);
}

/* ERR_STALE: the list has changed since the first range. */
static enum err list_ranges_read(struct verb *v, char *address, struct buf *out)
{
    Pb__ReadListMembers req = PB__READ_LIST_MEMBERS__INIT;
    const Pb__ReadListMembersResult *first = NULL;
    req.address = address;
    buf_reset(out);
    do {
        const Pb__ReadListMembersResult *range = NULL;
        req.offset = (uint32_t)out->len;
        TRY(verb_exchange(v, &(struct verb_exchange){.call = rpc_list_members(&req, &range), .out_attach = out}));
        if (first == NULL) {
            first = range;
        } else if (range->digest != first->digest || out->len == req.offset) {
            return ERR_STALE;
        }
    } while (out->len < first->size);
    return OK;
}

static enum err list_targets_read(struct verb *v, char *address, const Pb__ReadResolveResult **out)
{
    ProtobufCMessage *answer;
    SCOPED_BUF(packed, LIST_ANSWER_BYTES_MAX);
    enum err e = ERR_STALE;
    for (int i = 0; i < LIST_READS_MAX && e == ERR_STALE; i++) {
        e = list_ranges_read(v, address, &packed);
    }
    TRY(e);
    TRY(backend_message_unpack(&pb__read_resolve_result__descriptor, buf_slice(&packed), &v->arena, &answer));
    *out = (const void *)answer;
    return OK;
}

/* The key is the same for both spellings of a domain. */
static enum err list_member_key(struct verb *v, char *address, uint64_t *out)
{
    const enum err e = mail_address_to_ascii(&v->arena, slice_str(address), &address);
    if (e == ERR_NOMEM) {
        return e;
    }
    *out = queue_member_of(address);
    return OK;
}

static enum err list_load(struct verb *v, const struct account_ref *user, char *address, struct verb_queue_list *io)
{
    const Pb__ReadResolveResult *r;
    uint64_t key = 0;
    buf_reset(&io->address);
    buf_reset(&io->others);
    TRY(buf_append(&io->others, &key, sizeof(key))); /* This keeps the array from being NULL. */
    TRY(list_targets_read(v, address, &r));
    io->reaches_user = reaches_user(r, user);
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == 0 && r->targets[i]->forwarder != user->id.v) {
            TRY(list_member_key(v, r->targets[i]->remote_address, &key));
            TRY(buf_append(&io->others, &key, sizeof(key)));
        }
    }
    qsort((void *)(uintptr_t)buf_slice(&io->others).p, io->others.len / sizeof(key), sizeof(key), compare_u64s);
    return buf_append_slice(&io->address, slice_str(address));
}

/* As leads_only_through_user, for the list that is loaded. */
static enum err list_leads_only_through_user(struct verb *v, const struct verb_queue_list *list, char *recipient,
                                             bool *out)
{
    const struct slice others = buf_slice(&list->others);
    uint64_t key;
    TRY(list_member_key(v, recipient, &key));
    *out = list->reaches_user && bsearch(&key, others.p, others.n / sizeof(key), sizeof(key), compare_u64s) == NULL;
    return OK;
}

/* --- parcels --- */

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

struct cause_search {
    const struct account_ref *user;
    struct verb_queue_list *list;
    const char *resolved; /* The address that `answer` is for. */
    const Pb__ReadResolveResult *answer;
};

/* given: the address that the sender gave. ERR_INVAL, ERR_LIMIT: it cannot be resolved. */
static enum err cause_check(struct verb *v, struct cause_search *s, char *given, char *recipient, bool *out)
{
    if (slice_eq(buf_slice(&s->list->address), slice_str(given))) {
        return list_leads_only_through_user(v, s->list, recipient, out);
    }
    if (strcmp(s->resolved, given) != 0) {
        TRY(verb_resolve(v, given, &s->answer));
        s->resolved = given;
    }
    const Pb__ReadResolveResult *r = s->answer;
    const bool large = r->list || (r->forwarded != NULL && r->forwarded->list);
    if (large && !is_only_user(r, s->user) && verb_require(v, FEATURE_LARGE_LISTS) != ERR_UNSUPPORTED) {
        TRY(list_load(v, s->user, given, s->list));
        return list_leads_only_through_user(v, s->list, recipient, out);
    }
    *out = leads_only_through_user(&v->arena, r, s->user, recipient);
    return OK;
}

/* The target of a forward has an ORCPT if the message has no `named`, or if a script has redirected it to the forward.
 */
static enum err causes_find(struct verb *v, struct cause_search *s, const Pb__QueueItem *item, uint64_t *io)
{
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        const Pb__QueueRcpt *rcpt = item->parcel->rcpts[i];
        char *given = item->message->named;
        bool caused = false;
        if (given[0] == '\0' || (item->message->flags & QUEUE_FLAG_REDIRECTED) != 0) {
            TRY(orcpt_address(&v->arena, rcpt->orcpt, &given));
        }
        if (!may_have_passed_user(item->message, given, s->user) || slice_ieq_str(slice_str(given), rcpt->address)) {
            continue;
        }
        const enum err e = cause_check(v, s, given, rcpt->address, &caused);
        if (e != ERR_INVAL && e != ERR_LIMIT) { /* a sender may give any ORCPT */
            TRY(e);
        }
        *io |= (uint64_t)caused << i;
    }
    return OK;
}

/* The directory's answers get an arena of their own, since a page has many parcels. */
enum err verb_queue_caused_by(struct verb *v, const struct account_ref *user, const Pb__QueueItem *item,
                              struct verb_queue_list *io_list, uint64_t *out)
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
    return causes_find(v, &(struct cause_search){.user = user, .list = io_list, .resolved = ""}, item, out);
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
