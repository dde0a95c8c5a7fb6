/* Decides which account a shard's leader visits next, and what it proposes there (deploy/docs/adr/0025-autoexpunge.md).
 *
 * A step of a visit has three parts: autoexpunge_user reads the account's name, the caller asks the directory for the
 * rules of that name (ReadAutoexpunge), and autoexpunge_step reads a new snapshot and returns one request. */
#pragma once

#include "proto/rpc/method.h"
#include "storage/mailbox/autoexpunge_folder.h"

/* A leader's position among the accounts of one shard. In a new term, set `catches_up` and zero the rest. */
struct autoexpunge_round {
    uint64_t number; /* The number of the interval in which the round began. */
    uint64_t next_account;
    /* The term begins with a visit to every account, because the shard may have had no leader for hours. Otherwise a
     * server that is switched off each night would never visit the accounts that are due at night. */
    bool catches_up;
};

/* Returns the next account whose visit is due, and moves past it. The accounts' ids are spread over the interval, so a
 * new leader continues about where the last one stopped. ERR_NOTFOUND: no visit is due yet. */
MUST_CHECK enum err autoexpunge_round_next(const struct store *s, uint64_t now_ms, uint64_t interval_ms,
                                           struct autoexpunge_round *io, struct account_id *out);

/* The position within one account. To begin a visit, set `account` and zero the other fields. */
struct autoexpunge_visit {
    struct account_id account;
    uint32_t mailbox; /* These two say where the next step begins. */
    uint32_t from_uid;
};

struct autoexpunge_request {
    enum method method; /* METHOD_EXPUNGE or METHOD_GRACE_SET. 0: there is nothing to propose in this step. */
    struct slice op;    /* in the arena */
    uint32_t messages;  /* How many it expunges. */
    struct autoexpunge_visit
        after; /* The visit continues here if the request succeeds. After ERR_STALE, repeat the step. */
};

/* Returns the name that the shard has stored for the account. ERR_NOTFOUND: the account must not be visited now. */
MUST_CHECK enum err autoexpunge_user(const struct store *s, struct account_id a, uint64_t now_ms, struct arena *arena,
                                     char **out);
/* Reads a bounded number of rows. ERR_NOTFOUND: the visit is over. After ERR_CORRUPT, out->after says how far the
 * step has come. */
MUST_CHECK enum err autoexpunge_step(const struct store *s, const struct autoexpunge_visit *visit,
                                     const Pb__ReadAutoexpungeResult *rules, uint64_t now_ms, struct arena *arena,
                                     struct autoexpunge_request *out);
