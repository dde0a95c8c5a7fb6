/* Decides up to which entry an increment saves each shard's log, so that no effect is saved without its cause. */
#pragma once

#include "storage/backup/increment/increment.h"
#include "storage/backup/take/backup_pull.h"

enum range_state {
    RANGE_CURRENT,     /* The range reaches the time of the increment. A shard in any other state lags. */
    RANGE_UNREACHABLE, /* The shard does not answer. */
    RANGE_GAP,         /* The log does not continue the last file. */
    RANGE_LARGE,       /* The range ends early because of its size. */
    RANGE_HELD,        /* The range ends before an entry that deletes mail whose other copy is not saved. */
};

struct shard_range {
    enum range_state state;
    struct backup_entry from; /* The file that the range continues. */
    bool restarts;            /* `from` is the slot's base, which begins a new series. */
    bool is_large;            /* The scan has ended early, whatever the state has become since. */
    enum err gap;             /* Why the shard needs an urgent base. OK if it does not. */
    uint64_t last;            /* The last entry, which is from.index if the range is empty. */
    uint64_t term;            /* Of that entry, while the range can still be extended. */
    uint64_t wall_ms;
    uint64_t bytes;
    struct buf deletions; /* The entries that could hold the shard back, in their order. */
};

struct increment_plan {
    const struct increment_config *cfg;
    struct backup_run run;      /* Its `causes` holds the last needed entry of each shard. */
    struct shard_range *ranges; /* By shard. */
    struct base_slot *slots;    /* By shard, as they were before any log was scanned. */
    bool must_reach_all;        /* Errors of a shard's connection are returned. */
    bool has_unnamed_cause;     /* An entry does not name the shard of its cause. Protected by run.lock. */
    uint32_t n_ranges;          /* How many ranges may own memory. */
};

/* The plan must stay where it is, and needs increment_plan_fini also after an error. ERR_NOMEM. */
MUST_CHECK enum err increment_plan_init(struct increment_plan *p, const struct increment_config *cfg);
void increment_plan_fini(struct increment_plan *p);
/* Scans the logs. Shards that were added get their first files in the set. Fails as increment_take does. */
MUST_CHECK enum err increment_plan_make(const struct backup_connection *l, struct increment_plan *p, struct buf *why);
/* Shortens the ranges that a lagging shard holds back. Once they are stored, they can only be dropped as a whole. */
void increment_plan_hold(struct increment_plan *p, bool are_stored);
/* Makes the shard lag, with an empty range after its last file. */
void increment_plan_drop(struct increment_plan *p, struct shard_id shard, enum range_state state);
