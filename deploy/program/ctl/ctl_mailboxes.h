/* An account's mailboxes, for `user show` and `mail expunge`. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_MAILBOXES_H
#define DEPLOY_PROGRAM_CTL_CTL_MAILBOXES_H

#include "deploy/program/ctl/ctl.h"

/* Visits those that can hold mail, or with a name only that one (ERR_NOTFOUND). Their pages lie in memory of their own,
 * so the visit may reset the arena. */
typedef enum err (*ctl_mailbox_visit)(struct ctl *c, const Pb__MailboxInfo *mailbox, void *user);
MUST_CHECK enum err ctl_mailboxes(struct ctl *c, struct shard_id shard, struct account_id account, const char *name,
                                  ctl_mailbox_visit visit, void *user);

#endif /* DEPLOY_PROGRAM_CTL_CTL_MAILBOXES_H */
