/* One life of a simulated relay, with the remote servers that it talks to. It takes work from every node, obeys
 * proto/mail/queue_lease.h, and reports each result until it has a receipt. */
#pragma once

extern "C" {
#include "proto/mail/queue_lease.h"
#include "proto/mail/queue_orphans.h"
}

#include "sending.h"

namespace sending
{

constexpr uint64_t RELAY_TICK_MS = 5;

class Relay
{
  public:
    Relay(Sending *world, post::Device *caller);
    Relay(const Relay &) = delete;
    Relay &operator=(const Relay &) = delete;
    ~Relay();
    void tick();
    /* kill -9. Requests that are on their way still arrive. Returns the next life, which has read the lock files. */
    std::unique_ptr<Relay> die();
    /* Names a relay as dead that lives. */
    void misname(const Relay &other);
    /* SIGSTOP: answers that are on their way are read afterwards. */
    void stall(uint64_t until);
    /* It has stood still for so long, with the whole world. */
    void leap(uint64_t ms);
    void cut(uint64_t node, uint64_t until);

    post::Device *const device;

  private:
    using Batch = mail::Msg<Pb__ReadQueueTakeResult>;
    using Inbox = std::vector<std::function<void()>>;
    enum class Stage { CALLING, TALKING, AWAITING_REPLY, REPORTING, DONE };

    struct Attempt {
        std::shared_ptr<const Batch> batch; /* owns `work` */
        const Pb__QueueWork *work = nullptr;
        uint32_t shard = 0; /* where it is reported */
        uint64_t holder = 0;
        bool inherited = false;   /* a delivery from the lock file of a dead relay */
        bool unconfirmed = false; /* a renewal has yet to show that the dead relay holds the lease */
        struct queue_lease lease = {};
        Stage stage = Stage::TALKING;
        uint64_t stage_at = 0;                          /* when the remote server goes on; REPORTING: since when */
        std::vector<Pb__QueueOutcome__Result> verdicts; /* by recipient; empty: it is released untried */
        uint64_t away_ms = 0;                           /* since its last renewal */
        std::shared_ptr<AttemptFaults> faults = std::make_shared<AttemptFaults>();
    };
    using AttemptRef = std::shared_ptr<Attempt>;
    struct Poll {
        uint64_t last_batch = 0;
        uint64_t asked_at = 0;
        uint64_t next_at = 0;
        uint32_t orphans_shard = 0;
        std::vector<Pb__QueueRef> orphans; /* for the next call */
    };

    void start(const post::CallRef &c, const Sending::Reply &then);
    Sending::Reply through_inbox(const Sending::Reply &then);
    void inherit(const Attempt &a);
    void count_time_away();
    bool has_moved(const Attempt &a) const;
    void set_away(Attempt *a, uint64_t ms) const;

    std::string take_request(const Poll &poll) const;
    void poll(uint64_t node);
    void took(Poll *poll, uint64_t holder, const post::Answer &answer);
    void answer_questions(Poll *poll, const Pb__QueueLeases &questioned);
    void change_id();
    void begin(const AttemptRef &a);
    void read_body(const AttemptRef &a);

    uint64_t remote_pause();
    void advance(const AttemptRef &a);
    bool may_send_dot(const Attempt &a) const;
    void send_dot(Attempt *a);
    void send_dsn(const AttemptRef &a);
    void expand(const AttemptRef &a);
    void send_list_step(const AttemptRef &a, uint32_t number, std::vector<ListMember> members);
    void finish(Attempt *a);

    static bool sends_renewal(const Attempt &a);
    Pb__QueueResult *result_of(Parts *parts, const Attempt &a);
    void report(uint32_t shard);
    void take_receipt(Attempt *a, bool renewal, uint64_t asked_at, const Pb__QueueReceipt &receipt);

    Sending *w_;
    uint64_t id_;
    std::vector<uint64_t> dead_;
    uint64_t stalled_until_ = 0;
    std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
    std::vector<Poll> polls_;         /* by node */
    std::vector<uint64_t> report_at_; /* by shard; never while a call is under way */
    std::vector<size_t> reports_;     /* by shard */
    std::list<AttemptRef> attempts_;
    struct queue_orphans orphans_ = {};
};

} // namespace sending
