/* An account's subscriptions in the order of their names, so that a part of them can be listed. An account has this
 * index whole or not at all. It gets it with a subscription at LEVEL_SUBSCRIBED_NAMES, if it has many; from then on,
 * entries of every level keep it exact. */
#pragma once

#include "proto/mail/folder_range.h"
#include "storage/mailbox/folder_ranges.h"

#define SUBSCRIPTION_ID_BYTES 9    /* the key of a subscription's own row, behind the table */
#define SUBSCRIPTION_INDEX_FROM 64 /* subscriptions */
/* A key behind the table: the beginning of a name, 0, the id. */
#define SUBSCRIPTION_INDEX_NAME_BYTES (FOLDER_RANGE_START_BYTES_MAX + 1)
#define SUBSCRIPTION_INDEX_KEY_BYTES_MIN (2 + SUBSCRIPTION_ID_BYTES)
#define SUBSCRIPTION_INDEX_KEY_BYTES_MAX (SUBSCRIPTION_INDEX_NAME_BYTES + 1 + SUBSCRIPTION_ID_BYTES)

MUST_CHECK enum err subscription_index_exists(const struct store *s, struct account_id a, bool *out);
MUST_CHECK enum err subscription_index_make(const struct store *s, struct account_id a);
void subscription_index_key(struct key *k, const struct store *s, struct account_id a, struct slice name,
                            struct slice id);

struct subscription_walk {
    const struct store *store;
    struct account_id account;
    struct folder_ranges ranges;
    /* place: the key behind the table. An error ends the walk. */
    enum err (*visit)(void *ctx, struct slice place, struct slice name);
    void *ctx;
};

/* Visits the names in the ranges whose places lie behind `after`, and one for each name of the last level that has more
 * below it. after: empty, or of at most SUBSCRIPTION_INDEX_KEY_BYTES_MAX. */
MUST_CHECK enum err subscription_index_walk(const struct subscription_walk *w, struct slice after);
