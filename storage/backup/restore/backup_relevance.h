/* How a saved entry concerns one account (backup_account.h). */
#pragma once

#include "proto/base/id.h"
#include "replication/log/entry.h"

enum backup_relevance {
    BACKUP_RELEVANCE_NONE,
    BACKUP_RELEVANCE_OWN,    /* what it does to the account's mail depends on no other account */
    BACKUP_RELEVANCE_SHARED, /* it may */
};

/* ERR_NOMEM. */
MUST_CHECK enum err backup_relevance_of(const struct repl_entry *entry, struct account_id account,
                                        enum backup_relevance *out);
