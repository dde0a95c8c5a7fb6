/* How a saved entry concerns one account (backup_account.h). */
#ifndef STORAGE_BACKUP_BACKUP_CONCERN_H
#define STORAGE_BACKUP_BACKUP_CONCERN_H

#include "proto/base/id.h"
#include "replication/log/entry.h"

enum backup_concern {
    BACKUP_CONCERN_NONE,
    BACKUP_CONCERN_OWN,    /* what it does to the account's mail depends on no other account */
    BACKUP_CONCERN_SHARED, /* it may */
};

/* ERR_NOMEM. */
MUST_CHECK enum err backup_concern_of(const struct repl_entry *entry, struct account_id account,
                                      enum backup_concern *out);

#endif /* STORAGE_BACKUP_BACKUP_CONCERN_H */
