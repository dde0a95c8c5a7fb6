/* Makes and reads many accounts with few calls: each call has up to VERB_BATCH_MAX accounts of one shard. The callbacks
 * run on the threads of verb_parallel, and get the account's number among the caller's. */
#pragma once

#include "deploy/admin/verbs/accounts/quota.h"
#include "deploy/admin/verbs/parallel.h"

#define VERB_BATCH_MAX 200

struct verb_batch_item {
    struct shard_id shard;
    struct account_id account;
    size_t index;
};

struct verb_batch_maker {
    uint32_t threads;
    void *user;
    enum err (*name)(struct verb *v, size_t i, void *user, char **out);
    struct verb_quota (*quota)(size_t i, void *user);
    /* Fills in the credentials. */
    enum err (*row)(struct verb *v, size_t i, void *user, Pb__OpAccountCreate *io_row);
    /* May be NULL. It is called once before the name is reserved, and may call verb_audit. Gives the id that the user
     * adopts, or "". */
    const char *(*reserve)(struct verb *v, size_t i, void *user);
    bool replaces_aliases; /* that have these names. Needs FEATURE_PRUNE */
};

/* Reserves some thousand names, makes their accounts, and goes on with the next ones. Accounts that exist are left as
 * they are; a name that was only reserved gets its account. ERR_NOTFOUND: a domain is not ours. ERR_EXISTS: a name is
 * an alias. Reports a limit of a tenant. */
MUST_CHECK enum err verb_batch_make(struct verb *v, const struct verb_batch_maker *maker, size_t n);
/* Only the first step of that, so `row` may be NULL. */
MUST_CHECK enum err verb_batch_reserve(struct verb *v, const struct verb_batch_maker *maker, size_t n);
/* The audit log's words for a new account. */
void verb_batch_audit(struct verb *v, const Pb__OpAccountCreate *row);

struct verb_batch_reader {
    uint32_t threads;
    bool credentials; /* they are wanted */
    void *user;
    /* Not called for a name without an account, which belongs to a user who is being made or removed. */
    enum err (*visit)(struct verb *v, size_t i, const Pb__ReadAccountResult *account, void *user);
};

/* Sorts the items. */
MUST_CHECK enum err verb_batch_read(struct verb *v, const struct verb_batch_reader *reader,
                                    struct verb_batch_item *items, size_t n);
