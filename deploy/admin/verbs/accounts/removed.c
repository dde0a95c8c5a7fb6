#include "deploy/admin/verbs/accounts/removed.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/directory/tenant.h"

/* An older node keeps no removed accounts. */
static enum err removed_page_read(struct verb *v, struct shard_id shard, const Pb__ReadRemoved *req,
                                  const Pb__ReadRemovedResult **out)
{
    static const Pb__ReadRemovedResult none = PB__READ_REMOVED_RESULT__INIT;
    enum err e = verb_call(v, shard, (struct account_id){0}, rpc_removed(req, out));
    if (e == ERR_UNSUPPORTED) {
        *out = &none;
        return OK;
    }
    return e;
}

/* A customer sees only the accounts that were removed while it owned their domain. */
static enum err kept_is_callers(struct verb *v, const Pb__RemovedAccount *a, bool *out)
{
    const Pb__HostedDomain *domain;
    if (verb_is_scoped(v) && a->tenant != verb_principal(v)->tenant_id) { /* spares a call for each of another's */
        *out = false;
        return OK;
    }
    TRY(verb_in_scope(v, a->name, out));
    if (!*out || !verb_is_scoped(v)) {
        return OK;
    }
    TRY(verb_domain_owner(v, a->name, &domain));
    *out = verb_domain_inherits(domain, a->tenant, a->generation);
    return OK;
}

static enum err removed_pages_visit(struct verb *v, struct shard_id shard, const char *name, verb_removed_visit visit,
                                    void *user)
{
    Pb__ReadRemoved req = PB__READ_REMOVED__INIT;
    req.name = (char *)(uintptr_t)name;
    do {
        const Pb__ReadRemovedResult *page;
        TRY(removed_page_read(v, shard, &req, &page));
        for (size_t i = 0; i < page->n_accounts; i++) {
            TRY(visit(v, shard, page->accounts[i], user));
        }
        req.after = page->next;
        if (name[0] == '\0') {
            arena_reset(&v->arena);
        }
    } while (req.after != 0);
    return OK;
}

static enum err removed_shards_visit(struct verb *v, const char *name, verb_removed_visit visit, void *user)
{
    uint32_t shards;
    TRY(verb_shards(v, &shards));
    for (uint32_t i = 1; i <= shards; i++) {
        TRY(removed_pages_visit(v, (struct shard_id){i}, name, visit, user));
    }
    return OK;
}

struct removed_visitor {
    verb_removed_visit visit;
    void *user;
};

static enum err callers_account_visit(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    const struct removed_visitor *visitor = user;
    bool wanted;
    TRY(kept_is_callers(v, a, &wanted));
    if (!wanted) {
        return OK;
    }
    return visitor->visit(v, shard, a, visitor->user);
}

enum err verb_removed_shard_list(struct verb *v, struct shard_id shard, const char *name, verb_removed_visit visit,
                                 void *user)
{
    return removed_pages_visit(v, shard, name, callers_account_visit, &(struct removed_visitor){visit, user});
}

enum err verb_removed_list(struct verb *v, const char *name, verb_removed_visit visit, void *user)
{
    return removed_shards_visit(v, name, callers_account_visit, &(struct removed_visitor){visit, user});
}

enum err verb_removed_list_unscoped(struct verb *v, verb_removed_visit visit, void *user)
{
    return removed_shards_visit(v, "", visit, user);
}

enum err verb_removed_is_kept(struct verb *v, struct shard_id shard, struct account_id account, bool *out)
{
    const Pb__ReadRemovedResult *page;
    Pb__ReadRemoved req = PB__READ_REMOVED__INIT;
    req.after = account.v - 1;
    TRY(removed_page_read(v, shard, &req, &page));
    *out = page->n_accounts > 0 && page->accounts[0]->account == account.v;
    return OK;
}

static enum err removed_note(struct verb *, struct shard_id, const Pb__RemovedAccount *, void *found)
{
    *(bool *)found = true;
    return OK;
}

enum err verb_removed_had_name(struct verb *v, const char *name, bool *out)
{
    *out = false;
    return verb_removed_list(v, name, removed_note, out);
}

enum err verb_removed_shard_had_name(struct verb *v, struct shard_id shard, const char *name, bool *out)
{
    *out = false;
    return verb_removed_shard_list(v, shard, name, removed_note, out);
}
