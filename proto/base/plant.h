/* Bugs planted on purpose, so that a test sees the simulator find them (tests/sim/planted). Where PB_PLANT is not
 * defined, and only the simulator's libraries define it, planted() is false when compiled and its branch is not
 * there. */
#pragma once

#include <stdbool.h>

enum plant {
    PLANT_NONE,
    PLANT_EARLY_ACK,           /* entries are acknowledged to the leader before the commit that makes them durable */
    PLANT_EARLY_APPLY,         /* entries are applied in a commit before the one that writes them to the log */
    PLANT_DEDUPE_LOST,         /* a copy of a replica leaves the dedupe records out */
    PLANT_RESUME_BLIND,        /* a copy that is resumed misses rows that were overwritten meanwhile */
    PLANT_UID_UNROLLED,        /* UIDs come from a counter in memory that an aborted transaction does not roll back */
    PLANT_LEASE_DRIFT,         /* a lease lasts as long as if all clocks ran at the same rate */
    PLANT_LEASE_KEPT,          /* a lease goes on after a transfer of the leadership has begun */
    PLANT_NO_FLOOR,            /* a replica that has thrown its log away votes as if it had never had one */
    PLANT_STALE_ABSENCE,       /* a replica that does not lead the directory says "no such user" */
    PLANT_STALE_REPLICA,       /* a replica answers though it lacks the index that the caller has heard of */
    PLANT_BALANCE_SWINGS,      /* a replica moves to an emptier node though that becomes the fuller one */
    PLANT_MOVE_FENCE,          /* an account may be changed while its last rows are copied to another shard */
    PLANT_SECOND_FOUNDER,      /* an added shard gets other first voters, though the earlier ones may have founded it */
    PLANT_QUEUE_UNLEASED,      /* parcels are handed out though their leases were not committed */
    PLANT_QUEUE_WALL_CLOCK,    /* a parcel's lease lapses by the leader's wall clock, also after a standstill */
    PLANT_QUEUE_OLD_FAILURE,   /* a failure counts though its attempt is over */
    PLANT_QUEUE_UNSETTLED,     /* a DSN is taken without a look at its notices */
    PLANT_LIST_STEP_UNCHECKED, /* A step of a list is accepted although another step came first. */
    PLANT_QUEUE_UNINDEXED,     /* parcels that arrive with their account get no index rows */
    PLANT_QUEUE_BODY_GONE,     /* a message and its body go while some of its parcels still wait */
    PLANT_RESTORE_SERVES,      /* a shard serves as soon as its own rows are restored */
    PLANT_RESTORE_UNSETTLED,   /* a restore leaves accounts that were moving as each shard has them */
    PLANT_DUP_RECORDS_UNSEEN,  /* an outcome is chosen without a look at the duplicate records */
    PLANT_PENDING_UNASKED,     /* a pending delivery is activated though its recipient was refused */
    PLANT_HANDOFF_UNTOLD,      /* a copy that another shard has refused goes without a notice */
    PLANT_HANDOFF_NO_RECEIPT,  /* a handoff that was delivered has only a dedupe record, which expires */
    PLANT_FORWARDING_EXPIRES,  /* a shard forgets after a day where an account has moved */
    PLANT_OWNER_UNTOLD,        /* a failure that the sender cannot hear of is told to nobody */
    PLANT_CROSS_UNCLAIMED,     /* a MOVE takes messages that a cross copy is moving */
    PLANT_CROSS_NO_RECEIPT,    /* a target forgets a cross copy as soon as it has committed it */
    PLANT_CROSS_HEEDLESS,      /* a source expunges what the target has refused */
    PLANT_CROSS_RIGHTS_ONCE,   /* a target checks the rights only when it makes the receipt */
    PLANT_VANISHED_LATE,       /* the expunge that directly follows a client's MODSEQ is not reported */
    PLANT_PASS_END,            /* a pass over an account's mailboxes counts from its last page, not from its first */
    PLANT_JOIN_SILENCE,        /* a node that does not answer counts as one without a cluster */
    PLANT_JOIN_UNNAMED,        /* the answer of another node counts for the one that was asked */
    PLANT_JOIN_ONE_SURVEY,     /* a cluster is founded after a single survey */
    PLANT_JOIN_UNTOLD,         /* a node that is joining answers that it has no cluster */
    PLANT_JOIN_PODS_UNKNOWN,   /* the seeds decide alone when the number of pods is not known */
    PLANT_JOIN_NO_MAJORITY,    /* a lost node is replaced without a look at the shards */
    PLANT_JOIN_ALIVE,          /* a node is replaced though its address does not lead to the one that replaces it */
    PLANT_JOIN_SCALED_AWAY,    /* a pod that is scaled away joins anew */
    PLANT_TABLES_UNCHECKED,    /* changes of the tables are taken without a look at the digest */
    PLANT_HEALTH_OF_DEAD,      /* the last health record of a node that is not reached still counts */
    PLANT_ROWS_UNCHECKED,      /* a row is read without a look at its checksum */
    PLANT_ANSWER_UNCONFIRMED,  /* a leader acknowledges mail before a majority has applied it alike */
    PLANT_LEADER_IS_RIGHT,     /* where states differ, the leader's counts */
    PLANT_COPY_UNCHECKED,      /* a copy carries a body's chunks without a look at their checksums */
    PLANT_REPAIR_ANY_VERSION,  /* a damaged row is replaced by a peer's, of whatever index */
    PLANT_REBUILD_FORGETS,     /* a rebuilt replica drops the entries that its copy lacks */
    PLANT_SCRUB_UNSUMMED,      /* a scrub does not compare the state's rows with their digest */
    PLANT_ROLLBACK_VOTES,      /* a node that runs on an older copy of its disk votes */
    PLANT_FOLLOWER_UNAPPLIED,  /* A follower gives a backup a log entry that may not be committed. */
    PLANT_LAG_MOVE_SAVED,      /* The end of a move is saved while its destination lags. */
    PLANT_LAG_HELD_ONCE,       /* A shard that is held back holds no other shard back. */
    PLANT_BASE_EARLY,          /* The base after a gap is used before all logs were saved behind it. */
    PLANT_BASE_REPLAYED,       /* A restore applies entries that its base already contains. */
    PLANT_PRUNE_PREDECESSOR,   /* Pruning deletes the predecessor of an incomplete chain. */
    PLANT_TRANSFER_UNFINISHED, /* A manifest lists the files of a transfer that has not finished. */
    PLANT_RELOAD_EARLY,        /* A standby site empties a shard before it has downloaded the new files. */
    PLANT_PROMOTION_OVERRUN,   /* A promoted site's chain continues entries that the site has never loaded. */
    PLANT_BUCKET_UNREAD,       /* an upload that is to be verified is not read back */
    PLANT_BUCKET_TRUSTED,      /* an increment continues the newest manifest without a look for lost uploads */
    PLANT_BUCKET_RESUMED,      /* an interrupted full backup is resumed without a look for lost uploads */
    PLANT_FOLLOW_ANY_BASE,     /* a standby site takes a new full backup for one that it has reached */
    PLANT_PROMOTE_ONE_RANGE,   /* every promotion takes the same range of UIDs */
    PLANT_LATE_NO_HANDOFFS,    /* late mail that waits in a handoff is left behind */
    PLANT_ARCHIVE_UNREAD,      /* a body is replaced by its stub before the pack is read back */
    PLANT_ARCHIVE_MOVING,      /* an email is archived while its account moves */
    PLANT_ARCHIVE_PURGE_KILLS, /* purging the old copy of a moved account kills its packs */
    PLANT_ARCHIVE_KEPT_UNSEEN, /* a pack dies though kept messages need it */
    PLANT_ARCHIVE_FAILED_DIES, /* a pack that fails when it is read back dies, though emails use it already */
    PLANT_ARCHIVE_LATE_EMAIL,  /* an email is put into a pack that is closed */
    PLANT_ARCHIVE_NO_BACKUPS,  /* a dead pack is deleted without a look at the oldest chain */
    PLANT_ARCHIVE_ANY_OWNER,   /* a cluster deletes in a bucket that another one has claimed */
    PLANT_ARCHIVE_NO_DISPUTE,  /* a cluster that finds the heartbeat of a copy writes no dispute */
    PLANT_ARCHIVE_COPY_UNSEEN, /* a node ignores that its data directory was copied */
    PLANT_ARCHIVE_STUB_COPIED, /* a cross copy takes its octets from the stub */

    PLANT_AUTOEXPUNGE_ANY_NAME,  /* A folder counts as Trash although it has been renamed. */
    PLANT_AUTOEXPUNGE_ANY_CLOCK, /* A grace period continues after the clock has jumped. */
    PLANT_AUTOEXPUNGE_UNGUARDED, /* Messages are expunged although their folder was renamed after the leader read it. */
};

#ifdef PB_PLANT
extern enum plant plant_active;
static inline bool planted(enum plant p)
{
    return plant_active == p;
}
#else
static inline bool planted(enum plant p)
{
    (void)p;
    return false;
}
#endif
