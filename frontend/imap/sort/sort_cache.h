/* The process's cache of sorted tables. A message's keys never change, so a table is never wrong: it can only lack new
 * messages and have expunged ones. The cache knows nothing of rights; a session takes from a table only the rows of
 * messages that its view has. Any thread may call.
 *
 * The tables that were unused for longest make room. One account has at most half of the bytes. */
#pragma once

#include "frontend/imap/sort/sort_table.h"
#include "proto/base/hmap.h"
#include "proto/base/list.h"

#define SORT_CACHE_ACCOUNT_TABLES_MAX 64

struct sort_cache_key {
    uint64_t account; /* the owner */
    uint64_t mailbox;
    uint32_t uidvalidity;
    uint8_t criteria[SORT_CRITERIA_MAX]; /* filled up with zeros; for a kept answer, SORT_KEY_THREAD and its form */
};

struct sort_entry {
    struct sort_cache_key key;
    struct sort_table table; /* for a kept answer: its messages, and its text in place of rows */
    /* The cache's, under its lock. */
    struct hmap_node by_account;
    struct list by_age;
    uint64_t used;
    size_t counted_bytes;
    unsigned refs;
};

/* With an empty table and one reference, and not in the cache. NULL: no memory. */
struct sort_entry *sort_entry_new(const struct sort_cache_key *key);
size_t sort_entry_bytes(const struct sort_entry *e);
/* e may be NULL. */
void sort_entry_unref(struct sort_entry *e);

/* Gives a reference, or NULL. */
struct sort_entry *sort_cache_get(const struct sort_cache_key *key);
/* Keeps a new entry in place of the one with its key, and counts its memory until it is freed. The caller keeps its
 * reference. False: there is no room within bytes_max. */
bool sort_cache_put(struct sort_entry *e, size_t bytes_max);

void sort_cache_metrics_register(void);
