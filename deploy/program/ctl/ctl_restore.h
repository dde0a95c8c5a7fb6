/* Restoring from a backup (storage/backup): a cluster into an empty directory or into a running empty cluster, or one
 * account's mail into a running one. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_RESTORE_H
#define DEPLOY_PROGRAM_CTL_CTL_RESTORE_H

#include "proto/base/kv.h"
#include "proto/pack/encoder.h"
#include "storage/backup/backup_restore.h"
#include "deploy/program/ctl/ctl.h"

struct restore_asked {
    const char *from;
    uint64_t until_ms;
    const char *account; /* NULL: the cluster */
    const char *mailbox; /* NULL: all of them */
    const char *to;      /* the account that gets it; NULL: the same name */
    const char *prefix;  /* the folder below which the mail is restored; empty: none */
    const char *tmp;     /* where the account is put together */
    /* Into a running cluster: */
    bool afresh;    /* an unfinished restore of another backup or time is thrown away */
    bool force;     /* although the backup seems too large */
    uint32_t nodes; /* members to wait for */
};

/* Deletes the store in the directory, which no process has open, and leaves the directory. */
void ctl_restore_remove(const char *dir);
/* Makes the data directory ctl_of(v)->data_dir; leaves it empty when that fails. Exit status. */
int ctl_restore_cluster(struct verb *v, const struct backup_set *set, const struct restore_asked *a);
/* Exit status. */
int ctl_restore_running(struct verb *v, const struct backup_set *set, const struct restore_asked *a);
/* Ends the line of a restored cluster with its figures, and prints what the operator has to see to. */
void ctl_restore_tell(const struct backup_restored *totals, uint64_t began_us);
/* Prints what became of the queue of a restored or recovered cluster. */
void ctl_restore_tell_queue(const struct backup_restored *totals);
/* Exit status. */
int ctl_restore_account(struct verb *v, const struct backup_set *set, const struct restore_asked *a);

/* --- one account's mail, in the backup or in the cluster --- */

struct mail_side {
    struct verb *verb;
    const char *user;
    struct kv_txn *saved; /* NULL: it is in the cluster */
    struct arena *arena;  /* for replies from a backup. Replies of the cluster lie in ctl's arena until the next call */
    uint8_t prefix[5];    /* of the saved state */
    struct shard_id shard;
    struct account_id account;
    struct pack_encoder *encoder; /* for mail that goes into the cluster; NULL without FEATURE_PACKED */
};
/* Calls a method of the backup or of the cluster. attach (may be NULL) is emptied first. */
MUST_CHECK enum err mail_ask(const struct mail_side *s, enum method method, const ProtobufCMessage *message,
                             struct slice body, ProtobufCMessage **out_reply, struct buf *attach);

/* Sets those entries of METADATA that a folder has in the backup and lacks in the account. The name "" is the server's.
 */
MUST_CHECK enum err ctl_restore_metadata(const struct mail_side *from, const char *from_name,
                                         const struct mail_side *to, const char *to_name);

struct mail_counts {
    uint64_t messages; /* restored */
    uint64_t there;    /* already */
    uint64_t bytes;
};
/* Appends the messages of one mailbox that another one does not have. Messages are the same if octets and internal date
 * are. Both mailboxes exist. why gets the reason of a refusal. */
MUST_CHECK enum err ctl_restore_mail(const struct mail_side *from, uint64_t from_mailbox, const struct mail_side *to,
                                     const char *to_name, struct mail_counts *out, struct buf *why);

/* Stores the Sieve scripts of the backup that the account does not have, and prints a line for each script. */
MUST_CHECK enum err ctl_restore_scripts(const struct mail_side *from, const struct mail_side *to);

#endif /* DEPLOY_PROGRAM_CTL_CTL_RESTORE_H */
