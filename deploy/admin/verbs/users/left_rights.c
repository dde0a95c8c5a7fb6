#include "deploy/admin/verbs/users/left_rights.h"

#include <stdlib.h>

#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/list.h"
#include "proto/base/compare.h"

struct search {
    const uint64_t *ids;
    size_t n_ids;
    size_t n_owners;
    struct verb_batch_item owners[VERB_BATCH_MAX];
};

static bool is_wanted(const struct search *s, uint64_t id)
{
    return bsearch(&id, s->ids, s->n_ids, sizeof(id), compare_u64s) != NULL;
}

static enum err owner_check(struct verb *v, size_t i, void *user)
{
    const struct search *s = user;
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    const Pb__ReadRightsResult *r = NULL;
    req.account = s->owners[i].account.v;
    req.scope = PB__READ_RIGHTS__SCOPE__GRANTEES;
    const enum err e = verb_call(v, s->owners[i].shard, s->owners[i].account, rpc_rights(&req, &r));
    if (e == ERR_UNSUPPORTED || e == ERR_NOTFOUND) { /* nobody shares yet; another name without an account */
        return OK;
    }
    TRY(e);
    for (size_t k = 0; k < r->n_grantees; k++) {
        if (is_wanted(s, r->grantees[k]->account)) {
            return ERR_EXISTS;
        }
    }
    return OK;
}

static enum err owners_check(struct verb *v, struct search *s)
{
    TRY(verb_parallel(v, VERB_CALLERS, s->n_owners, owner_check, s));
    s->n_owners = 0;
    return OK;
}

static enum err owner_gather(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct search *s = user;
    if (!is_wanted(s, item->account)) {
        s->owners[s->n_owners++] = (struct verb_batch_item){{item->shard}, {item->account}, 0};
    }
    return s->n_owners == VERB_BATCH_MAX ? owners_check(v, s) : OK;
}

/* The list resets the arena, so it gets one of its own. */
static enum err owners_gather(struct verb *v, const char *domain, struct search *s)
{
    VERB_OWN_ARENA(v);
    return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, domain, owner_gather, s);
}

enum err verb_left_rights_check(struct verb *v, const char *domain, uint64_t *ids, size_t n)
{
    struct search s = {.ids = ids, .n_ids = n};
    qsort(ids, n, sizeof(*ids), compare_u64s);
    TRY(owners_gather(v, domain, &s));
    return owners_check(v, &s);
}
