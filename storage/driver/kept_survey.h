/* A leader's walk over the accounts of its shards. It finds the accounts that keep more than their limit, and those
 * that keep the most (storage/mailbox/kept_limit.h). It only reads, and each call does a bounded amount of work. */
#pragma once

#include "storage/mailbox/kept_limit.h"

#define KEPT_SURVEY_ACCOUNTS 16

struct kept_account {
    struct shard_id shard;
    struct account_id id; /* 0: the slot is free. */
    struct kept_usage usage;
};

/* A zeroed structure is at the beginning of its first round. The caller advances `shard`. */
struct kept_survey {
    struct shard_id shard;
    uint64_t next_account;
    bool has_seen_all; /* At least one round is complete. */
    struct kept_account largest[KEPT_SURVEY_ACCOUNTS];
    struct kept_account excessive[KEPT_SURVEY_ACCOUNTS]; /* The caller empties this list. */
    size_t n_excessive;
    /* A full disk spares the accounts that keep no more than this weight. Space is free only some seconds after a
     * deletion, so the caller lowers the floor gradually. */
    uint64_t floor;
};

/* Continues the walk in `survey->shard`, whose store is `s`. It stops when *io_budget accounts have been read, or when
 * `excessive` is full. ERR_NOTFOUND: the shard has no further account. */
MUST_CHECK enum err kept_survey_walk(struct kept_survey *survey, const struct store *s, uint32_t *io_budget);
/* Reads the account's usage again. */
MUST_CHECK enum err kept_survey_refresh(const struct store *s, struct kept_account *io);
/* Returns the known account that keeps the most, or NULL if none keeps anything. */
struct kept_account *kept_survey_largest(struct kept_survey *survey);
