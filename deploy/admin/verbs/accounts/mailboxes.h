/* An account's mailboxes. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* Visits those that can hold mail, or with a name only that one (ERR_NOTFOUND). Their pages lie in memory of their own,
 * so the visit may reset the arena. */
typedef enum err (*verb_mailbox_visit)(struct verb *v, const Pb__MailboxInfo *mailbox, void *user);
MUST_CHECK enum err verb_mailboxes(struct verb *v, struct shard_id shard, struct account_id account, const char *name,
                                   verb_mailbox_visit visit, void *user);
/* Also visits the names that are only a parent, or only subscribed. */
MUST_CHECK enum err verb_mailbox_entries(struct verb *v, struct shard_id shard, struct account_id account,
                                         verb_mailbox_visit visit, void *user);
/* Makes a mailbox unless it exists, with a line in the audit log. */
MUST_CHECK enum err verb_mailbox_ensure(struct verb *v, const struct account_ref *owner, const char *name);
