/* Restoring from a backup (storage/backup): a cluster into an empty directory or into a running empty cluster, or one
 * account's mail into a running one. */
#pragma once

#include "deploy/admin/backup/restore/mail_side.h"
#include "deploy/admin/backup/place.h"
#include "storage/backup/restore/backup_restore.h"

struct restore_asked {
    struct place *place;
    const char *from;           /* The path or URL of the backup within `place`. */
    const struct place *chains; /* The place of `backup rotate` that contains the backup, or NULL. */
    uint64_t until_ms;
    const char *account;                   /* NULL: the cluster */
    const char *mailbox;                   /* NULL: all of them */
    const char *to;                        /* the account that gets it; NULL: the same name */
    const char *prefix;                    /* the folder below which the mail is restored; empty: none */
    const char *tmp;                       /* where an account or a shard is put together */
    const char *data_dir;                  /* ctl's: it is filled, or has the node's socket */
    uint64_t dedupe_ms;                    /* storage.dedupe_window */
    uint64_t map_bytes;                    /* storage.map_size, for the stores that are made */
    uint64_t keep_ms;                      /* archive.keep */
    bool has_archive;                      /* archive.url is set */
    const struct archive_buckets *archive; /* Only --account and --damaged use the archive. */
    bool is_copy;                          /* cluster.copy */
    /* Into a running cluster: */
    bool has_damaged_rows; /* backup_lacks_state */
    bool afresh;           /* an unfinished restore of another backup or time is thrown away */
    bool force;            /* Restore a backup that seems too large, or bodies that cannot be confirmed. */
    uint32_t nodes;        /* members to wait for */
};

/* These four report their failures. */
/* Makes ctl's data directory; leaves it empty when that fails. */
MUST_CHECK enum err restore_cluster(struct verb *v, const struct backup_set *set, const struct restore_asked *a);
MUST_CHECK enum err restore_running(struct verb *v, const struct backup_set *set, const struct restore_asked *a);
MUST_CHECK enum err restore_account(struct verb *v, const struct backup_set *set, const struct restore_asked *a);
/* Offers the nodes good copies of what is damaged, from a backup or from all chains in a folder. */
MUST_CHECK enum err restore_damaged(struct verb *v, const struct restore_asked *a);

/* Returns how many UIDs each mailbox of the restored cluster skips. If the backup is a chain, it also tries to record
 * the restore beside it. `cluster` and `level` are those of the restored cluster. */
uint32_t restore_uids_choose(const struct restore_asked *a, const struct backup_set *set, const struct u128 *cluster,
                             uint8_t level);

/* Says what was restored, its figures, and what the operator has to see to. */
void restore_say(struct verb *v, const char *what, const struct backup_restored *totals, uint64_t began_us);
/* Says what became of the queue of a restored or recovered cluster. */
void restore_say_queue(struct verb *v, const struct backup_restored *totals);

/* Says what the archive means for a restored cluster, if it has one. */
void restore_say_archive(struct verb *v, const struct backup_set *set, const struct restore_asked *a, bool has_packs);

/* --- the steps of one account --- */

/* Sets those entries of METADATA that a folder has in the backup and lacks in the account. The name "" is the server's.
 */
MUST_CHECK enum err restore_metadata(const struct mail_side *from, const char *from_name, const struct mail_side *to,
                                     const char *to_name);

struct mail_counts {
    uint64_t messages; /* restored */
    uint64_t there;    /* already */
    uint64_t bytes;
    uint64_t cold; /* not restored, since no bucket has their attachments */
};
/* Appends the messages of one mailbox that another one does not have. Messages are the same if octets and internal date
 * are. Both mailboxes exist. why gets the reason of a refusal. ERR_COLD: the cluster cannot read a message that must be
 * compared. */
MUST_CHECK enum err restore_mail(const struct mail_side *from, uint64_t from_mailbox, const struct mail_side *to,
                                 const char *to_name, struct mail_counts *out, struct buf *why);

/* Stores the Sieve scripts of the backup that the account does not have, and says a line for each script. */
MUST_CHECK enum err restore_scripts(const struct mail_side *from, const struct mail_side *to);
