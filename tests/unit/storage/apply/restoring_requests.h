/* The steps of OpRestore, each with the row that a shard has before it. */
#pragma once

extern "C" {
#include "replication/copy/copy_row.h"
#include "replication/log/saved.h"
#include "storage/apply/failover/failover_row.h"
#include "storage/apply/restoring_settle.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace restoring_requests
{

using namespace shard_test;

struct Step {
    std::string op;
    struct restoring_row row;
    uint32_t failover = FAILOVER_NONE;
};

constexpr uint32_t kRanges = 2;

inline void row_put(Shard &s, struct restoring_row row, uint32_t failover = FAILOVER_NONE)
{
    struct store st = {};
    row.version = ROW_VERSION;
    row.attempt = 1;
    row.floor = s.index - 1;
    memcpy(st.prefix, s.prefix, 5);
    ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
    ASSERT_EQ(OK, restoring_put(&st, &row));
    if (failover != FAILOVER_NONE) {
        struct failover_row part = {ROW_VERSION, failover};
        part.ranges = failover == FAILOVER_STANDBY_SITE ? 0 : kRanges;
        part.complete = row.attempt;
        ASSERT_EQ(OK, failover_put(&st, &part));
    }
    ASSERT_EQ(OK, kv_commit(st.t));
}

inline Step step_of(Pb__OpRestore__Step step, enum restoring_phase phase, uint64_t index, std::string data = "")
{
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    op.step = step;
    op.attempt = step == PB__OP_RESTORE__STEP__BEGIN ? 2 : 1;
    op.index = index;
    op.data = {data.size(), reinterpret_cast<uint8_t *>(data.data())};
    op.shards = op.first_shards = 2;
    Step s = {packed(&op.base), {}};
    s.row.phase = phase;
    s.row.index = step == PB__OP_RESTORE__STEP__ENTRIES ? 1 : 0;
    return s;
}

/* The steps of a restore into a running shard. The saved entries end within the second. */
inline std::vector<Step> shard_steps(uint64_t account)
{
    const struct restoring_location home = {account, 2};
    const struct restoring_handoff handoff = {50, 0, 0, 2, 1, 0};
    const std::string handoffs(reinterpret_cast<const char *>(&handoff), sizeof(handoff));
    Pb__OpMailboxCreate create = PB__OP_MAILBOX_CREATE__INIT;
    create.account = account;
    create.name = const_cast<char *>("Saved");
    const struct entry_head head = Shard().head_of(METHOD_MAILBOX_CREATE, account, {});
    std::string data = std::string(ENTRY_HEAD_BYTES, '\0') + packed(&create.base);
    entry_head_encode(&head, reinterpret_cast<uint8_t *>(data.data()));
    struct repl_entry saved = {};
    saved.head.index = 2;
    saved.head.term = 1;
    saved.head.type = REPL_ENTRY_COMMAND;
    saved.head.data = packed_mail::view(data);
    packed_mail::Buffer rows, entries;
    EXPECT_EQ(OK, copy_row_put(&rows.b, slice_str("Szz"), slice_str("value"), 0));
    EXPECT_EQ(OK, saved_entry_put(&entries.b, &saved));
    return {
        step_of(PB__OP_RESTORE__STEP__BEGIN, RESTORING_LOADED, 5),
        step_of(PB__OP_RESTORE__STEP__WIPE, RESTORING_WIPING, UINT64_MAX),
        step_of(PB__OP_RESTORE__STEP__ROWS, RESTORING_LOADING, 0, rows.str()),
        step_of(PB__OP_RESTORE__STEP__FULL_END, RESTORING_LOADING, 5),
        step_of(PB__OP_RESTORE__STEP__ENTRIES, RESTORING_LOADING, 0, entries.str() + "\3"),
        step_of(PB__OP_RESTORE__STEP__ACCOUNTS, RESTORING_LOADED, 1),
        step_of(PB__OP_RESTORE__STEP__SETTLE, RESTORING_LOADED, 0,
                std::string(reinterpret_cast<const char *>(&home), sizeof(home))),
        step_of(PB__OP_RESTORE__STEP__HANDOFFS, RESTORING_LOADED, 0),
        step_of(PB__OP_RESTORE__STEP__DELIVERED, RESTORING_LOADED, 0, handoffs),
        step_of(PB__OP_RESTORE__STEP__HANDOFFS_DONE, RESTORING_LOADED, 0, handoffs),
        step_of(PB__OP_RESTORE__STEP__AHEAD, RESTORING_LOADED, 0),
    };
}

struct Pass {
    uint64_t attempt = 1;
    uint64_t owner = 7;
    bool urgent = false;
};

/* The id of the followed cluster is all zeros, and so is the inherited digest. */
inline std::string failover_op(Pb__OpRestore__Step step, const Pass &pass = {})
{
    const std::string zeros(16, '\0');
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    Pb__FailoverStep failover = PB__FAILOVER_STEP__INIT;
    failover.cluster = bin(zeros);
    failover.owner = pass.owner;
    failover.urgent = pass.urgent;
    failover.ranges = kRanges;
    op.step = step;
    op.attempt = pass.attempt;
    op.failover = &failover;
    if (step == PB__OP_RESTORE__STEP__INHERIT) {
        op.data = bin(zeros);
    }
    return packed(&op.base);
}

inline Step failover_step_of(Pb__OpRestore__Step step, enum restoring_phase phase, uint32_t failover)
{
    Step s = {failover_op(step, {step == PB__OP_RESTORE__STEP__FOLLOW ? 2u : 1u}), {}, failover};
    s.row.phase = phase;
    s.row.index = 1;
    return s;
}

/* The steps of a standby site and of a replaced site, for the directory or another shard. */
inline std::vector<Step> failover_steps()
{
    return {
        failover_step_of(PB__OP_RESTORE__STEP__FOLLOW, RESTORING_LOADING, FAILOVER_STANDBY_SITE),
        failover_step_of(PB__OP_RESTORE__STEP__RELOAD, RESTORING_LOADING, FAILOVER_STANDBY_SITE),
        failover_step_of(PB__OP_RESTORE__STEP__REBASE, RESTORING_LOADING, FAILOVER_STANDBY_SITE),
        failover_step_of(PB__OP_RESTORE__STEP__FOLLOWED, RESTORING_LOADING, FAILOVER_STANDBY_SITE),
        failover_step_of(PB__OP_RESTORE__STEP__PROMOTE, RESTORING_LOADING, FAILOVER_STANDBY_SITE),
        failover_step_of(PB__OP_RESTORE__STEP__INHERIT, RESTORING_LOADED, FAILOVER_PROMOTED),
        failover_step_of(PB__OP_RESTORE__STEP__AHEAD, RESTORING_LOADED, FAILOVER_DRILL),
        failover_step_of(PB__OP_RESTORE__STEP__REPLACE, RESTORING_NONE, FAILOVER_NONE),
    };
}

} // namespace restoring_requests
