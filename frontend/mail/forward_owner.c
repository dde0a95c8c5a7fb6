#include "frontend/mail/forward_owner.h"

#include "proto/base/scope.h"

#define OWNER_ARENA_BYTES (1024 * 1024)

static const struct submit_owner no_owner = {PB__FORWARD_PRIVACY__FORWARD_OPEN, 0, 0};

/* A user who keeps a copy is a target of that user's own forward. What matters then is the way to the forward. */
static const Pb__ResolvedTarget *find_arrival(const Pb__ReadResolveResult *answer, const Pb__ResolvedTarget *t)
{
    for (size_t i = 0; i < t->n_via; i++) {
        if (t->via[i] - 1 < answer->n_forwarders && answer->forwarders[t->via[i] - 1]->account == t->account) {
            return answer->forwarders[t->via[i] - 1];
        }
    }
    return t;
}

struct submit_owner forward_owner_of_mailbox(const Pb__ReadResolveResult *answer, const Pb__ResolvedTarget *t)
{
    const Pb__ResolvedTarget *arrival = find_arrival(answer, t);
    struct submit_owner owner = no_owner;
    for (size_t i = 0; i < arrival->n_via && arrival->via[i] - 1 < answer->n_forwarders; i++) {
        const Pb__ResolvedTarget *f = answer->forwarders[arrival->via[i] - 1];
        if (f->privacy == PB__FORWARD_PRIVACY__FORWARD_OPEN) {
            return no_owner;
        }
        if (owner.account == 0 && f->account != t->account) {
            owner = (struct submit_owner){f->privacy, f->account, f->shard};
        }
    }
    return owner;
}

struct forward_trace forward_trace_of(const Pb__ReadResolveResult *answer, const Pb__ResolvedTarget *t)
{
    const Pb__ResolvedTarget *arrival = find_arrival(answer, t);
    struct forward_trace found = {.account = 0};
    for (size_t i = 0; i < arrival->n_via && arrival->via[i] - 1 < answer->n_forwarders && !found.named; i++) {
        const Pb__ResolvedTarget *f = answer->forwarders[arrival->via[i] - 1];
        if (f->account != t->account) {
            found = (struct forward_trace){f->account, slice_ieq_str(slice_str(arrival->alias), f->name)};
        }
    }
    return found;
}

struct submit_owner forward_owner_of_parcel(const Pb__QueueParcel *parcel)
{
    if (parcel->privacy == PB__FORWARD_PRIVACY__FORWARD_OPEN) {
        return no_owner;
    }
    return (struct submit_owner){parcel->privacy, parcel->owner, parcel->owner_shard};
}

enum err forward_owner_find_address(struct backend *b, struct submit_owner owner, struct arena *arena, const char **out)
{
    struct account_ref account = {.id = {owner.account}, .shard = {owner.shard}};
    Pb__ReadAccount read = PB__READ_ACCOUNT__INIT;
    SCOPED_ARENA(scratch, OWNER_ARENA_BYTES);
    const Pb__ReadAccountResult *result = NULL;
    SCOPED_REPLY(reply);
    read.account = owner.account;
    TRY(backend_account_call(b, &account, rpc_account(&read, &result), slice_str(""), &scratch, &reply));
    const char *address = arena_strdup(arena, result->name);
    TRY_ALLOC(address);
    *out = address;
    return OK;
}
