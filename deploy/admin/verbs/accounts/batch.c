#include "deploy/admin/verbs/accounts/batch.h"

#include <inttypes.h>
#include <stdlib.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/default_namespace.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/accounts/uidvalidity_floor.h"
#include "frontend/auth/auth.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

/* A round is large enough to give each shard a batch that is worth its entry. It is no larger, because a run that is
 * ended leaves the round's names reserved, and the next run makes those one by one. */
#define ROUND_SHARD_ACCOUNTS 64
#define ROUND_ACCOUNTS_MIN ((size_t)2 * VERB_CALLERS * VERB_BATCH_MAX)
#define ARENA_BYTES ((size_t)1 << 31)

/* --- batches --- */

typedef enum err (*batch_step)(struct verb *v, const struct verb_batch_item *items, size_t n, const void *user);

struct batches {
    const struct verb_batch_item *items;
    size_t *starts; /* of each batch, and the end of the last */
    batch_step step;
    const void *user;
};

static int by_shard(const void *a, const void *b)
{
    const struct verb_batch_item *x = a;
    const struct verb_batch_item *y = b;
    if (x->shard.v != y->shard.v) {
        return (x->shard.v > y->shard.v) - (x->shard.v < y->shard.v);
    }
    return (x->account.v > y->account.v) - (x->account.v < y->account.v);
}

static enum err batch_run(struct verb *v, size_t i, void *user)
{
    const struct batches *b = user;
    return b->step(v, b->items + b->starts[i], b->starts[i + 1] - b->starts[i], b->user);
}

static enum err batches_run(struct verb *v, uint32_t threads, struct verb_batch_item *items, size_t n, batch_step step,
                            const void *user)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    struct batches b = {items, arena_calloc(&arena, n + 1, sizeof(*b.starts)), step, user};
    size_t count = 0;
    TRY_ALLOC(b.starts);
    if (n == 0) {
        return OK;
    }
    qsort(items, n, sizeof(*items), by_shard);
    for (size_t i = 1; i <= n; i++) {
        if (i == n || items[i].shard.v != items[i - 1].shard.v || i - b.starts[count] == VERB_BATCH_MAX) {
            b.starts[++count] = i;
        }
    }
    return verb_parallel(v, threads, count, batch_run, &b);
}

/* --- making --- */

struct round {
    const struct verb_batch_maker *maker;
    size_t first, n;
    struct verb_batch_item *items;
    uint64_t *quotas; /* in bytes, as the directory has reserved them */
    size_t refused;   /* a batch that has met a tenant's limit; atomic */
};

void verb_batch_audit(struct verb *v, const Pb__OpAccountCreate *row)
{
    const char *source = "";
    if (row->source[0] != '\0') {
        source = " source=";
    }
    verb_audit(v, row->name, "",
               arena_printf(&v->arena, "scheme=%s quota_bytes=%" PRIu64 " quota_messages=%" PRIu64 "%s%s%s",
                            credentials_scheme_of(row->credentials).name, row->quota_bytes, row->quota_messages,
                            row->credentials->disabled ? " disabled=yes" : "", source, row->source));
}

static enum err names_reserve(struct verb *v, size_t batch, void *user)
{
    struct round *r = user;
    const size_t at = batch * VERB_BATCH_MAX;
    char *names[VERB_BATCH_MAX];
    uint64_t quotas[VERB_BATCH_MAX];
    char *ids[VERB_BATCH_MAX];
    const Pb__OpDirAccountAddManyResult *placed = NULL;
    Pb__OpDirAccountAddMany op = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    op.names = names;
    op.n_names = size_min(r->n - at, VERB_BATCH_MAX);
    op.quota_bytes = quotas;
    op.n_quota_bytes = op.n_names;
    for (size_t i = 0; i < op.n_names; i++) {
        TRY(r->maker->name(v, r->first + at + i, r->maker->user, &names[i]));
        quotas[i] = r->maker->quota(r->first + at + i, r->maker->user).bytes;
    }
    TRY(verb_shards(v, &op.shards));
    for (op.import_ids = ids; r->maker->reserve != NULL && op.n_import_ids < op.n_names; op.n_import_ids++) {
        ids[op.n_import_ids] = (char *)(uintptr_t)r->maker->reserve(v, r->first + at + op.n_import_ids, r->maker->user);
    }
    op.replaces_aliases = r->maker->replaces_aliases;
    enum err e = verb_directory_call(v, rpc_dir_account_add_many(&op, &placed));
    if (e == ERR_QUOTA) {
        __atomic_store_n(&r->refused, batch, __ATOMIC_RELAXED);
    }
    TRY(e);
    if (placed->n_accounts != op.n_names) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < op.n_names; i++) {
        r->items[at + i] =
            (struct verb_batch_item){{placed->accounts[i]->shard}, {placed->accounts[i]->account}, r->first + at + i};
        r->quotas[at + i] = quotas[i];
        if (placed->accounts[i]->reserved) {
            r->quotas[at + i] = placed->accounts[i]->quota_bytes;
        }
    }
    return OK;
}

static enum err accounts_make(struct verb *v, const struct verb_batch_item *items, size_t n, const void *user)
{
    const struct round *r = user;
    const struct verb_batch_maker *maker = r->maker;
    Pb__OpAccountCreate rows[VERB_BATCH_MAX];
    Pb__OpAccountCreate *list[VERB_BATCH_MAX];
    const Pb__OpAccountCreate *previous = NULL;
    Pb__OpAccountCreateMany op = PB__OP_ACCOUNT_CREATE_MANY__INIT;
    for (size_t i = 0; i < n; i++) {
        list[i] = &rows[i];
        pb__op_account_create__init(&rows[i]);
        rows[i].account = items[i].account.v;
        rows[i].quota_bytes = r->quotas[items[i].index - r->first];
        rows[i].quota_messages = maker->quota(items[i].index, maker->user).messages;
        TRY(maker->name(v, items[i].index, maker->user, &rows[i].name));
        TRY(maker->row(v, items[i].index, maker->user, &rows[i]));
        TRY(verb_namespace_inherit(v, previous, &rows[i]));
        previous = &rows[i];
        verb_batch_audit(v, &rows[i]);
    }
    TRY(verb_uidvalidity_floors_fill(v, rows, n));
    op.accounts = list;
    op.n_accounts = n;
    return verb_call(v, items[0].shard, (struct account_id){0}, rpc_account_create_many(&op));
}

static enum err round_reserve(struct verb *v, struct round *r)
{
    char *name;
    enum err e = verb_parallel(v, r->maker->threads, (r->n + VERB_BATCH_MAX - 1) / VERB_BATCH_MAX, names_reserve, r);
    if (e != ERR_QUOTA) {
        return e;
    }
    const size_t at = r->refused * VERB_BATCH_MAX;
    TRY(r->maker->name(v, r->first + at, r->maker->user, &name));
    return verb_tenant_refusal(v, e, name, (struct verb_growth){.users = size_min(r->n - at, VERB_BATCH_MAX)});
}

/* make: NULL, or the step after the names are reserved. */
static enum err rounds_run(struct verb *v, const struct verb_batch_maker *maker, size_t n, batch_step make)
{
    uint32_t shards;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(verb_shards(v, &shards));
    const size_t most = size_min(n, u64_max((size_t)shards * ROUND_SHARD_ACCOUNTS, ROUND_ACCOUNTS_MIN));
    struct round r = {.maker = maker,
                      .items = arena_calloc(&arena, most + 1, sizeof(*r.items)),
                      .quotas = arena_calloc(&arena, most + 1, sizeof(*r.quotas))};
    if (r.items == NULL || r.quotas == NULL) {
        return ERR_NOMEM;
    }
    for (; r.first < n; r.first += r.n) {
        r.n = size_min(n - r.first, most);
        TRY(round_reserve(v, &r));
        if (make != NULL) {
            TRY(batches_run(v, maker->threads, r.items, r.n, make, &r));
        }
    }
    return OK;
}

enum err verb_batch_make(struct verb *v, const struct verb_batch_maker *maker, size_t n)
{
    return rounds_run(v, maker, n, accounts_make);
}

enum err verb_batch_reserve(struct verb *v, const struct verb_batch_maker *maker, size_t n)
{
    return rounds_run(v, maker, n, NULL);
}

/* --- reading --- */

/* This call follows an account that has moved, and nodes of every version answer it. */
static enum err account_read(struct verb *v, const struct verb_batch_item *item, const struct verb_batch_reader *reader)
{
    const Pb__ReadAccountResult *account;
    enum err e = verb_account_read(v, item->shard, item->account, &account);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    return reader->visit(v, item->index, account, reader->user);
}

static enum err accounts_read(struct verb *v, const struct verb_batch_item *items, size_t n, const void *user)
{
    const struct verb_batch_reader *reader = user;
    uint64_t ids[VERB_BATCH_MAX];
    const Pb__ReadAccountsResult *got = NULL;
    Pb__ReadAccounts req = PB__READ_ACCOUNTS__INIT;
    for (req.accounts = ids; req.n_accounts < n; req.n_accounts++) {
        ids[req.n_accounts] = items[req.n_accounts].account.v;
    }
    req.credentials = reader->credentials;
    enum err e = verb_call(v, items[0].shard, (struct account_id){0}, rpc_accounts(&req, &got));
    if (e != OK && e != ERR_UNSUPPORTED) {
        return e;
    }
    for (size_t i = 0; i < n; i++) {
        if (e == OK && i < got->n_accounts && got->accounts[i]->name[0] != '\0') {
            TRY(reader->visit(v, items[i].index, got->accounts[i], reader->user));
        } else {
            TRY(account_read(v, &items[i], reader));
        }
    }
    return OK;
}

enum err verb_batch_read(struct verb *v, const struct verb_batch_reader *reader, struct verb_batch_item *items,
                         size_t n)
{
    return batches_run(v, reader->threads, items, n, accounts_read, reader);
}
