/* Taking a backup: a node is asked for the shards one after the other, and files are written to a directory
 * (storage/backup). */
#ifndef DEPLOY_PROGRAM_CTL_CTL_BACKUP_H
#define DEPLOY_PROGRAM_CTL_CTL_BACKUP_H

#include "deploy/program/ctl/ctl.h"
#include "storage/backup/backup_set.h"

struct backup_run {
    struct ctl *ctl;
    const char *dir;
    bool stream;            /* files go to stdout, one after the other, instead of the directory */
    struct backup_set *set; /* what the directory has; files are added */
    uint64_t bytes_per_s;   /* 0: as fast as it goes */
    /* what was done */
    uint64_t began_us;
    uint64_t raw_bytes;
    uint64_t stored_bytes;
    uint64_t bases, logs;
    struct buf why;
};

struct backup_asked {
    bool incremental;
    bool verify; /* new files are read again before the manifest names them */
    bool one_shard;
    uint32_t shard;
    uint64_t node; /* only the shards that it leads; 0: any */
    /* ctl_backup_take's own */
    uint32_t shards;
    uint32_t level;    /* the cluster had at least this one before the first shard was saved */
    uint64_t *leaders; /* by shard */
};

/* The whole of a backup, up to its manifest. r->set is empty at first. */
MUST_CHECK enum err ctl_backup_take(struct backup_run *r, struct backup_asked *a);
/* Prints what was done. */
void ctl_backup_report(const struct backup_run *r);
/* Warns on stderr if the directory lies in a container's own file system, as far as that can be told. */
void ctl_backup_warn_ephemeral(const char *dir);

/* The shard's state. If the copy breaks off (another leader, too many writes meanwhile), it is begun again, a few
 * times. */
MUST_CHECK enum err ctl_backup_base(struct backup_run *r, struct shard_id shard);
/* Saves what the shard's log has after the set's last file of it. ERR_NOTFOUND: the log does not reach back to that.
 * ERR_STALE: the log is of another history. With an error nothing is added. */
MUST_CHECK enum err ctl_backup_log(struct backup_run *r, struct shard_id shard);

/* Ends a stream. */
MUST_CHECK enum err ctl_backup_stream_end(struct backup_run *r);

#endif /* DEPLOY_PROGRAM_CTL_CTL_BACKUP_H */
