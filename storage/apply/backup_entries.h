/* Tells backups and restores which log entries depend on entries of other shards (storage/backup/README.md).
 *
 * Guarantees: An entry that apply would refuse as malformed is treated as depending on nothing.
 *
 * Threads: The functions have no state, and do not block.
 *
 * Failures: Decoding an entry returns ERR_NOMEM if there is not enough memory. */
#pragma once

#include "replication/log/saved.h"
#include "storage/apply/context/entry.h"

/* Calls take with each entry, and returns its first error. ERR_PROTOCOL: the block is not whole entries. */
MUST_CHECK enum err backup_entries_each(struct slice block, enum err (*take)(void *ctx, const struct repl_entry *e),
                                        void *ctx);

/* False: it is no command that apply could decode. */
bool backup_entry_command(const struct repl_entry *entry, struct entry_head *out, struct slice *out_op);

/* A promoted site's saved log begins with a *join*: the step JOIN of OpRestore. Only there do the indexes of a saved
 * log jump, and may its terms fall. The request id marks it, and consists of the previous index and the join's own. */
struct u128 backup_join_id(uint64_t before, uint64_t index);
/* Returns whether the command with this head and index is a join. */
bool backup_head_is_join(const struct entry_head *head, uint64_t index);
/* Returns whether the entry is a join that follows the entry `before`. */
bool backup_entry_joins(const struct repl_entry *entry, uint64_t before);
/* Sets *out if the entry is the step OPEN of OpRestore, which ends a promotion. ERR_NOMEM. */
MUST_CHECK enum err backup_entry_opens(const struct repl_entry *entry, bool *out);

/* The two steps by which an account, or the mail of a handoff, moves to another shard. A backup must have them in
 * their order (deploy/docs/adr/0008). */
struct backup_move_step {
    enum backup_move_kind {
        BACKUP_MOVE_NONE,
        BACKUP_MOVE_ARRIVES, /* the destination makes its copy live, or is offered the mail */
        BACKUP_MOVE_LEAVES,  /* the source ends the move or the handoff, and may purge what it had */
    } kind;
    uint32_t to;      /* The destination, in an end that names it. */
    uint64_t made;    /* The index of the entry that made a handoff, in its end and in an attempt that names it. */
    uint64_t taken;   /* The index of the destination's entry that an end follows from. 0: the end does not say. */
    uint32_t from;    /* The shard that has the handoff, in an attempt that names it. */
    bool refused;     /* The end of a handoff gives up all its recipients. */
    uint64_t account; /* 0: it is a handoff */
    uint64_t move;    /* half of the move's id, or of the handoff's request id */
    uint64_t entry_ms;
};
/* ERR_NOMEM. */
MUST_CHECK enum err backup_entry_move_step(const struct repl_entry *entry, struct backup_move_step *out);
/* The `move` of the handoff that this entry has made. The slot of one that passes another on is its target. */
uint64_t backup_handoff_move(struct shard_id from, uint64_t index, uint32_t slot);

/* A step of a cross copy follows from an entry in the other account's shard (deploy/docs/adr/0018), the copy of an
 * account that arrives from its fence, and the release of receipts from the ends of their handoffs. Without that entry
 * a restore would lose or double messages. */
struct backup_cause {
    uint32_t shard;
    uint64_t index; /* 0: the entry has none */
};
/* ERR_NOMEM. */
MUST_CHECK enum err backup_entry_cause(const struct repl_entry *entry, struct backup_cause *out);

/* The entry of another shard that a backup must contain if it contains this entry. */
struct backup_dependency {
    bool exists;
    struct backup_cause cause; /* Entries of older levels lack the index, and some lack the shard too. */
    bool deletes;              /* The entry deletes stored mail, because the cause has stored it elsewhere. */
    uint64_t entry_ms;         /* The entry's time, also without a dependency. 0 if it is no command. */
};
/* Covers the steps of moves and handoffs, and all that backup_entry_cause finds. The body is not needed. */
MUST_CHECK enum err backup_entry_dependency(const struct repl_entry *entry, struct backup_dependency *out);
