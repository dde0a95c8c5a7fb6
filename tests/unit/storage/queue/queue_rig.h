/* Two shards with their queues. The store's check runs after every entry. */
#pragma once

#include <tuple>

extern "C" {
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/queue/queue_index.h"
#include "storage/queue/trace.h"
}

#include "tests/unit/storage/apply/move_rig.h"
#include "tests/unit/storage/queue/queue_requests.h"

namespace queue_rig
{

using namespace move_test;
using namespace queue_requests;

constexpr uint32_t kProven = QUEUE_FLAG_FORWARDED | QUEUE_FLAG_DSN_LEAVES;

constexpr uint64_t kFull = 13;  /* in the first shard, with a quota of one byte */
constexpr uint64_t kCarol = 21; /* in the second */
constexpr uint64_t kNobody = 99;

constexpr auto kTaken = PB__QUEUE_RECEIPT__STATUS__TAKEN;
constexpr auto kStale = PB__QUEUE_RECEIPT__STATUS__STALE;

struct Stored {
    Ref ref;
    struct parcel_row row;
    std::string summary; /* "waiting a@x b@x", "ready failed 5.1.1 c@x" */
    std::string reply;
};

Stored stored_parcel(const struct store *s, struct parcel_id id);

class QueueRig : public testing::Test, public Rig
{
  protected:
    Shard *at = &one; /* the shard that the functions below work on */
    Mail mail = simple_mail(1);
    std::string held;      /* of the last answer to send or report */
    uint32_t moved_to = 0; /* of the last receipt */

    QueueRig();
    Result apply(enum method m, const std::string &op, uint64_t account = 0, const std::string &body = "",
                 const Options &o = {});
    enum err send(const Send &s, const Options &o = {});

    /* Alice's message to these addresses, in one parcel. */
    static TestMail make_message(const std::vector<std::string> &addresses = {"a@x"});

    void post(const TestMail &l = make_message());
    void post_staged(const TestMail &l);
    bool begin(const Ref &ref);
    Ref lease(size_t position = 0);
    Pb__QueueReceipt__Status report(const Report &what);
    void hold(uint64_t account, bool stop = true);

    /* Those that the index has, in the order of their ids. */
    std::vector<Stored> parcels();

    Stored parcel(size_t position = 0);
    std::string queue();

    /* The kinds of the shard's trace events: "ACCEPTED DELIVERED". */
    std::string history();

    /* The sites of the events since the last call. */
    std::vector<uint64_t> announced();

    uint32_t messages(uint64_t account, const std::string &mailbox = "INBOX");
    enum err first_handoff(struct handoff_due *due, struct buf *op);

    /* Delivers the first handoff as a node does, and goes on at its target. */
    enum err follow_handoff();
};

} // namespace queue_rig
