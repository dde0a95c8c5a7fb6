/* A suspended forward. Its targets are pinned, so that it never reaches the new holder of an address. */
#include "deploy/admin/verbs/aliases/colleague.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/suspended/suspended_kind.h"

enum err verb_suspended_forward_add(struct verb *v, const struct account_ref *user, Pb__SuspendedItem__Reason reason,
                                    const struct verb_forward *forward)
{
    Pb__SuspendedItem item = PB__SUSPENDED_ITEM__INIT;
    const Pb__ResolvedTarget *owner;
    Pb__AccountPointer *targets = arena_calloc(&v->arena, forward->targets.n, sizeof(*targets));
    item.targets = arena_calloc(&v->arena, forward->targets.n, sizeof(Pb__AccountPointer *));
    TRY_ALLOC(targets);
    TRY_ALLOC(item.targets);
    TRY(verb_account_find(v, user->name, &owner));
    for (size_t i = 0; i < forward->targets.n; i++) {
        TRY(verb_colleague_pin(v, owner->tenant, forward->targets.list[i], &targets[i]));
        item.targets[item.n_targets++] = &targets[i];
    }
    item.kind = PB__SUSPENDED_ITEM__KIND__FORWARD;
    item.keep_copy = forward->keep_copy;
    return suspended_record(v, user, reason, &item);
}

static enum err forward_describe(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item,
                                 struct suspended_view *io)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_account_find(v, owner->account.name, &user));
    for (size_t i = 0; i < item->n_targets; i++) {
        const char *address;
        TRY(verb_colleague_find(v, user->tenant, item->targets[i], &address));
        if (address != NULL) {
            TRY(verb_targets_add(v, &io->targets, address));
        }
    }
    io->obsolete = io->targets.n == 0;
    return OK;
}

struct forward_resumption {
    const char *user;
    struct verb_forward forward;
};

/* The targets join those of a forward that was set meanwhile. A copy is kept if either forward keeps one. */
static enum err forward_resume_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made,
                                    void *user)
{
    const struct forward_resumption *r = user;
    TRY(verb_targets_add_all(v, made, old));
    TRY(verb_targets_add_all(v, made, &r->forward.targets));
    if (r->forward.keep_copy) {
        return verb_targets_add(v, made, r->user);
    }
    return OK;
}

static enum err forward_resume(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item,
                               const struct suspended_view *view)
{
    struct forward_resumption r = {owner->account.name, {view->targets, item->keep_copy}};
    return verb_alias_change_of(v, r.user, owner->account.id.v, forward_resume_edit, &r);
}

const struct suspended_kind suspended_forward_kind = {"forward", forward_describe, forward_resume};
