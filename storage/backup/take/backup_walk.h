/* Reads consecutive entries of a shard's log from its leader, or from followers where the leader lacks them. */
#pragma once

#include "replication/log/saved.h"
#include "storage/backup/take/backup_pull.h"

struct backup_walk {
    const struct backup_pull *pull; /* Its `run` is not used. */
    /* The caller sets these two to the entry before the first. They then follow the last whole entry. */
    uint64_t index;
    uint64_t term;
    uint64_t upto;  /* The last entry to read. UINT64_MAX becomes what the leader has applied when it is first asked. */
    uint64_t until; /* If it is not 0, the walk ends here even if the leader has more. */
    void *ctx;
    /* An error ends the walk. `bytes` is the entry in the encoding of replication/log/saved.h. */
    enum err (*visit)(void *ctx, const struct repl_entry *entry, struct slice bytes);
    /* Is called once, before the first follower is asked. It may be NULL. */
    enum err (*before_followers)(void *ctx);

    bool is_complete; /* The walk has ended with the leader's log as it was at wall_ms. */
    uint64_t wall_ms;
    uint64_t read_ms; /* The leader's clock at its last answer. */
    bool has_asked_followers;
};

/* Returns the errors of backup_pull_is_gap and of the connection without a reason. */
MUST_CHECK enum err backup_walk_run(struct backup_walk *w);
