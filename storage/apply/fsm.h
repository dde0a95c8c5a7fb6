/* The state machine of one shard: applies log entries to the store (repl_fsm of replication/group/group.h). One thread,
 * the volume's. */
#pragma once

#include "replication/group/group.h"
#include "storage/apply/context/entry.h"
#include "storage/apply/context/event_log.h"

struct storage_fsm;

struct storage_fsm_config {
    struct shard_id shard;
    uint8_t prefix[5];  /* volume_state_prefix */
    uint64_t dedupe_ms; /* dedupe records older than this by entry time are dropped (15 minutes) */
    /* May be NULL. Called before an entry is committed: for each email that it deletes, with that email's number, and
     * for each account that it has worked on, with 0. A restore may delete any email; it names email 1 of account 0. */
    void (*touched)(void *ctx, struct shard_id shard, struct account_id account, uint64_t deleted_email);
    void *touched_ctx;
    /* Its entries are those of a backup: they pass though the shard is closed (restoring.h). OpRestore passes only
     * within a saved promotion. */
    bool replays;
};

MUST_CHECK enum err storage_fsm_new(const struct storage_fsm_config *cfg, struct storage_fsm **out);
void storage_fsm_free(struct storage_fsm *f);
/* Fills in the callbacks. The prefix may be set later, before the first apply: a replica has it when it is open. */
void storage_fsm_bind(struct storage_fsm *f, struct repl_fsm *out);
void storage_fsm_set_prefix(struct storage_fsm *f, const uint8_t prefix[5]);
/* Events of committed turns since the last call, oldest first; valid until the next turn. */
const struct storage_event *storage_fsm_events(struct storage_fsm *f, size_t *out_n);
/* The same for the queue. Call it between turns, when snapshots show what was applied. */
const struct queue_event *storage_fsm_queue_events(struct storage_fsm *f, size_t *out_n);
