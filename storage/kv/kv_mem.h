/* Implements proto/base/kv.h in memory, with simulated crashes and injected faults, for unit tests and the
 * simulator.
 *
 * Guarantees: A committed transaction survives a simulated crash, unless it was committed with kv_commit_deferred
 * and no other kind of commit followed it. An open transaction is lost. A read transaction is isolated from later
 * writes, and its snapshot costs one reference (storage/kv/mem_tree.h).
 *
 * Threads: There are no locks, so only one thread may use a store. Nothing blocks.
 *
 * Failures: After a failed write, the transaction can only be aborted, as with LMDB. After a simulated crash,
 * operations return ERR_IO until kv_mem_reopen. */
#pragma once

#include "proto/base/kv.h"

/* Faults to inject into the in-memory store. Each member counts down: 1 makes the next such operation fail, 2 the
 * one after it, and 0 means never. */
struct kv_mem_faults {
    uint64_t put_full_nth;    /* The nth put, reserve or delete fails with ERR_FULL. */
    uint64_t get_corrupt_nth; /* The nth get or cursor read fails with ERR_CORRUPT. */
    uint64_t commit_full_nth; /* The nth commit fails with ERR_FULL and changes nothing. */
    /* These two simulate a crash in the nth commit, before or after the commit becomes durable. That commit and all
     * later operations return ERR_IO until kv_mem_reopen. A struct volume on this store then stops answering
     * requests. */
    uint64_t crash_before_commit_nth;
    uint64_t crash_after_commit_nth;
};

MUST_CHECK enum err kv_mem_new(struct kv **out);
struct kv_mem_faults *kv_mem_faults(struct kv *kv);
bool kv_mem_crashed(const struct kv *kv);
/* Simulates a crash now. Operations return ERR_IO until kv_mem_reopen. */
void kv_mem_crash(struct kv *kv);
/* Simulates a restart: frees all open transactions, clears the injected faults, and keeps what was committed.
 * Commits made with kv_commit_deferred are rolled back, unless a commit of another kind followed them. */
void kv_mem_reopen(struct kv *kv);
/* Limits the total size of keys and values to `bytes`. A write beyond the limit fails with ERR_FULL. The default is
 * 1 TiB. */
void kv_mem_limit(struct kv *kv, uint64_t bytes);
uint64_t kv_mem_commits(const struct kv *kv);
/* Returns the number of reads, writes and commits that were attempted so far. */
uint64_t kv_mem_operations(const struct kv *kv);
