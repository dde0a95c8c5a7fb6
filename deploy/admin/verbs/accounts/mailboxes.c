#include "deploy/admin/verbs/accounts/mailboxes.h"

#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/scope.h"

static enum err page_read(struct verb *v, struct shard_id shard, const Pb__ReadMailboxes *req, struct arena *arena,
                          const Pb__ReadMailboxesResult **out)
{
    const struct verb_exchange x = {
        .shard = shard, .account = {req->account}, .call = rpc_mailboxes(req, out), .arena = arena};
    return verb_exchange(v, &x);
}

static enum err entries_visit(struct verb *v, struct shard_id shard, struct account_id account, const char *name,
                              verb_mailbox_visit visit, void *user)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    req.account = account.v;
    req.name = (char *)(uintptr_t)name;
    SCOPED_ARENA(places, v->arena.limit_bytes);
    do {
        SCOPED_ARENA(arena, v->arena.limit_bytes);
        const Pb__ReadMailboxesResult *page;
        TRY(page_read(v, shard, &req, &arena, &page));
        for (size_t i = 0; i < page->n_mailboxes; i++) {
            TRY(visit(v, page->mailboxes[i], user));
        }
        arena_reset(&places);
        req.from = page->next;
        req.after.data = arena_dup(&places, page->last.data, page->last.len);
        req.after.len = req.after.data == NULL ? 0 : page->last.len; /* `from` alone will do */
    } while (req.from != 0);
    return OK;
}

struct selectable {
    const char *name;
    verb_mailbox_visit visit;
    void *user;
};

static enum err selectable_visit(struct verb *v, const Pb__MailboxInfo *m, void *user)
{
    const struct selectable *s = user;
    if (!m->noselect && !m->nonexistent) {
        return s->visit(v, m, s->user);
    }
    if (s->name != NULL) {
        return ERR_NOTFOUND;
    }
    return OK;
}

enum err verb_mailboxes(struct verb *v, struct shard_id shard, struct account_id account, const char *name,
                        verb_mailbox_visit visit, void *user)
{
    return entries_visit(v, shard, account, name, selectable_visit, &(struct selectable){name, visit, user});
}

enum err verb_mailbox_entries(struct verb *v, struct shard_id shard, struct account_id account,
                              verb_mailbox_visit visit, void *user)
{
    return entries_visit(v, shard, account, NULL, visit, user);
}

enum err verb_mailbox_ensure(struct verb *v, const struct account_ref *owner, const char *name)
{
    Pb__OpMailboxCreate op = PB__OP_MAILBOX_CREATE__INIT;
    op.account = owner->id.v;
    op.name = (char *)(uintptr_t)name;
    verb_audit(v, owner->name, "", arena_printf(&v->arena, "mailbox=%s", name));
    enum err e = verb_call(v, owner->shard, owner->id, rpc_mailbox_create(&op, NULL));
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}
