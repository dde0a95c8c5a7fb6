/* Requests that make an account remote, frozen or local, and a relay's results for its mail. */
#pragma once

extern "C" {
#include "proto/schema/migration.pb-c.h"
}

#include "tests/unit/storage/queue/queue_story.h"

namespace queue_requests
{

constexpr auto kMakeRemote = PB__OP_REMOTE_SET__ACTION__BACK;
constexpr auto kFreeze = PB__OP_REMOTE_SET__ACTION__FREEZE;
constexpr auto kReleaseAccount = PB__OP_REMOTE_SET__ACTION__RELEASE;
constexpr auto kMakeLocal = PB__OP_REMOTE_SET__ACTION__MAKE_LOCAL;

inline std::string remote_op(uint64_t account, Pb__OpRemoteSet__Action action, uint64_t freeze_id, bool lasting = false)
{
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    op.account = account;
    op.action = action;
    op.source = const_cast<char *>("old");
    op.freeze_id = freeze_id;
    op.lasting = lasting;
    return wire(op.base);
}

enum class Deferral { kAll, kPassable, kInDoubt };

/* The lifetime is a day, and the sender is warned after an hour. */
inline std::string deferral_op(const Ref &ref, Deferral kind, uint32_t retry_ms = 60000)
{
    Parts parts;
    Pb__OpQueueReport op = PB__OP_QUEUE_REPORT__INIT;
    op.holder = kRelay;
    Pb__QueueResult *result = parts.add(op.results, op.n_results, pb__queue_result__init);
    result->ref = parts.make(pb__queue_ref__init);
    fill(result->ref, ref);
    result->retry_ms = retry_ms;
    result->lifetime_ms = kDayMs;
    result->warn_ms = kHourMs;
    result->passable = kind == Deferral::kPassable;
    result->in_doubt = kind == Deferral::kInDoubt;
    return wire(op.base);
}

/* For an account without emails: its mail waits, is deferred and delivered, and the rest is stored after the switch. */
inline std::vector<Step> source_mail_story(uint64_t account, const std::string &raw, const std::string &record)
{
    const Step arrival = {METHOD_SEND, send_op({{TestMail{account}}, {{account, "user@here"}}}, raw, record), raw};
    return {
        {METHOD_REMOTE_SET, remote_op(account, kMakeRemote, 0)},
        arrival,
        arrival,
        {METHOD_QUEUE_BEGIN, begin_op({{account, 1, 1, 0}})},
        {METHOD_QUEUE_REPORT, deferral_op({account, 1, 1, 1}, Deferral::kPassable)},
        {METHOD_QUEUE_BEGIN, begin_op({{account, 2, 1, 0}})},
        {METHOD_QUEUE_REPORT, report_op({{account, 2, 1, 1}, {{kDelivered, {0}}}})},
        {METHOD_REMOTE_SET, remote_op(account, kFreeze, 5)},
        {METHOD_REMOTE_SET, remote_op(account, kMakeLocal, 5)},
        {METHOD_QUEUE_BEGIN, begin_op({{account, 1, 1, 1}})},
        {METHOD_SEND, send_op({{}, {{account, "user@here"}}, {{account, 1, 1, 2}}}, raw, record), raw},
    };
}

} // namespace queue_requests
