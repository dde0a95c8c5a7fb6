/* The two shards of the queue's rig at LEVEL_SIEVE, for deliveries with outcomes and pending deliveries. */
#pragma once

extern "C" {
#include "storage/mailbox/content.h"
#include "storage/mailbox/pb.h"
}

#include "tests/unit/storage/apply/outcome_requests.h"
#include "tests/unit/storage/queue/queue_rig.h"

namespace outcome_rig
{

using namespace queue_rig;
using namespace outcome_requests;

using Counts = std::vector<uint32_t>;

class OutcomeRig : public QueueRig
{
  protected:
    OutcomeRig();
    Result request(const Delivery &d, const Mail &m, const Options &o = {});
    enum err deliver(const Delivery &d, const Options &o = {});

    /* Delivers with this outcome. */
    enum err decide(const Verdict &v, uint64_t account = kAlice);

    void set_quota(uint64_t account, uint64_t messages);
    Counts marks(const std::vector<std::string> &names, uint64_t account = kAlice);

    /* The mailboxes that have mail: "INBOX:2 Lists/a:1". */
    std::string filled(uint64_t account = kAlice);

    /* Rows of a table of the shard, or with an account of one of its tables. */
    size_t rows_in(char table, uint64_t account = 0);

    /* The state without what a refusal changes too: accounts' own rows, and the records of requests. */
    std::map<std::string, std::string> content();

    struct Handed {
        struct handoff_due due;
        std::string op, body;
    };

    std::vector<Handed> handoffs();

    /* Sends a handoff twice, as a leader does that has lost the answer, and then removes it. */
    enum err carry(const Handed &h);

    /* Those that are there now. */
    enum err carry_all();
};

} // namespace outcome_rig
