#include "deploy/admin/migration/partners.h"

#include <stdlib.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "frontend/backend/shares.h"
#include "proto/base/scope.h"

enum err partners_open(struct run *r, struct partners *out)
{
    *out = (struct partners){.run = r};
    arena_init(&out->arena, SIZE_MAX / 2);
    out->parent = arena_calloc(&out->arena, r->selection.n + 1, sizeof(*out->parent));
    out->shares_anyone = arena_calloc(&out->arena, r->selection.n + 1, sizeof(*out->shares_anyone));
    if (out->parent == NULL || out->shares_anyone == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < r->selection.n; i++) {
        out->parent[i] = i;
    }
    return OK;
}

void partners_close(struct partners *p)
{
    arena_fini(&p->arena);
}

/* --- groups --- */

static size_t group_root(struct partners *p, size_t i)
{
    while (p->parent[i] != i) {
        i = p->parent[i] = p->parent[p->parent[i]];
    }
    return i;
}

static void groups_join(struct partners *p, const struct selected_account *a, const struct selected_account *b)
{
    const struct selected_account *first = p->run->selection.accounts;
    pthread_mutex_lock(&p->run->lock);
    const size_t root = group_root(p, (size_t)(a - first));
    p->parent[group_root(p, (size_t)(b - first))] = root;
    pthread_mutex_unlock(&p->run->lock);
}

static int partner_places_compare(const void *a, const void *b)
{
    const struct partner_place *x = a;
    const struct partner_place *y = b;
    if (x->last != y->last) {
        return x->last - y->last;
    }
    if (x->group != y->group) {
        return (x->group > y->group) - (x->group < y->group);
    }
    return (x->account > y->account) - (x->account < y->account);
}

struct partner_place *partners_order(struct partners *p)
{
    const size_t n = p->run->selection.n;
    struct partner_place *order = arena_calloc(&p->arena, n + 1, sizeof(*order));
    if (order == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        p->shares_anyone[group_root(p, i)] |= p->shares_anyone[i];
    }
    for (size_t i = 0; i < n; i++) {
        order[i] = (struct partner_place){i, group_root(p, i), p->shares_anyone[group_root(p, i)]};
    }
    qsort(order, n, sizeof(*order), partner_places_compare);
    return order;
}

/* --- finding them --- */

/* Whether a partner who is not selected is on the side that the selected accounts leave. */
static enum err partner_stays_behind(const struct partners *p, struct verb *v, const char *address, bool *out)
{
    const Pb__ReadAccountResult *row;
    struct shard_id shard;
    struct account_id account;
    TRY(verb_account(v, address, &shard, &account));
    TRY(verb_account_read(v, shard, account, &row));
    *out = (row->remote != NULL && row->remote->remote) != p->going_back;
    return OK;
}

static void partner_name(const struct partners *p, struct account_job *j, const char *relation, const char *partner)
{
    if (p->going_back) {
        job_note(j,
                 "the account %s %s, who stays local; an account in this cluster and an account on the old server "
                 "cannot share folders",
                 relation, partner);
    } else if (j->run->force) {
        job_note(j, "the account %s %s, who stays remote (on the old server)", relation, partner);
    } else {
        job_problem(j,
                    "the account %s %s, who would stay remote (on the old server); switch both accounts together (by "
                    "their domain, or with --file), or use --force",
                    relation, partner);
    }
}

static enum err grantee_add(struct partners *p, struct account_job *j, const char *address)
{
    const struct selected_account *selected = selection_find(&p->run->selection, address);
    bool behind;
    if (selected != NULL) {
        if (selected->state.remote) {
            groups_join(p, j->account, selected);
        }
        return OK;
    }
    TRY(partner_stays_behind(p, j->verb, address, &behind));
    if (behind) {
        partner_name(p, j, "shares folders with", address);
    }
    return OK;
}

static int share_grantees_compare(const void *a, const void *b)
{
    return strcmp(((const struct share_right *)a)->identifier, ((const struct share_right *)b)->identifier);
}

static enum err grantees_add(struct partners *p, struct account_job *j)
{
    struct share_right *rights;
    size_t n;
    TRY(shares_get(j->verb->backend, &j->ref, NULL, &j->arena, &rights, &n));
    if (n > 0) {
        qsort(rights, n, sizeof(*rights), share_grantees_compare);
    }
    for (size_t i = 0; i < n; i++) {
        if (i > 0 && share_grantees_compare(&rights[i - 1], &rights[i]) == 0) {
            continue;
        }
        if (strcmp(rights[i].identifier, GRANTEE_ANYONE_NAME) != 0) {
            TRY(grantee_add(p, j, rights[i].identifier));
            continue;
        }
        bool *known = &p->shares_anyone[j->account - p->run->selection.accounts];
        if (j->account->named && !*known && p->going_back) {
            job_note(j, "the account shares folders with `anyone`; users who stay local (in this cluster) cannot see "
                        "these folders while the account is on the old server");
        } else if (j->account->named && !*known) {
            job_note(j, "the account shares folders with `anyone`; users who stay remote (on the old server) continue "
                        "to see the old server's copy of these folders");
        }
        *known = true;
    }
    return OK;
}

/* A selected owner finds its guests itself. */
static enum err owner_add(struct partners *p, struct account_job *j, struct account_ref owner)
{
    struct share_right *rights;
    size_t n = 0;
    bool behind = false;
    bool by_anyone = false;
    SCOPED_ARENA(arena, j->arena.limit_bytes);
    owner.actor = NULL;
    if (selection_find(&p->run->selection, owner.name) == NULL) {
        TRY(partner_stays_behind(p, j->verb, owner.name, &behind));
    }
    if (behind) {
        TRY(shares_get(j->verb->backend, &owner, NULL, &arena, &rights, &n));
    }
    for (size_t i = 0; i < n; i++) {
        if (strcmp(rights[i].identifier, j->ref.name) == 0) {
            partner_name(p, j, "has rights on folders of", owner.name);
            return OK;
        }
        by_anyone |= strcmp(rights[i].identifier, GRANTEE_ANYONE_NAME) == 0;
    }
    if (by_anyone && !p->going_back) {
        job_note(j,
                 "the user cannot see the folders that %s shares with `anyone` until that account is switched to this "
                 "cluster",
                 owner.name);
    }
    return OK;
}

static enum err partners_add(struct partners *p, struct account_job *j)
{
    struct account_ref *owners;
    size_t n;
    TRY(grantees_add(p, j));
    TRY(shares_owners(j->verb->backend, &j->ref, true, &j->arena, &owners, &n));
    for (size_t i = 0; i < n; i++) {
        TRY(owner_add(p, j, owners[i]));
    }
    return OK;
}

void partners_find(struct partners *p, struct account_job *j)
{
    job_fail(j, partners_add(p, j), NULL, "cannot determine the users who share folders with this account");
}

void partners_find_new(struct partners *p, struct account_job *j)
{
    job_fail(j, grantees_add(p, j), NULL, "cannot determine the users who have rights on this account's folders");
}
