/* The queue's workload, on the cluster of tests/sim/mail. Raft, apply, moves, the scheduler and the lease rules are
 * the real code. Senders, relays, remote servers and the operator are simulated, and checker.h checks what they see. */
#pragma once

extern "C" {
#include "storage/queue/parcel.h"
}

#include "../mail/post.h"
#include "checker.h"
#include "messages.h"

namespace sending
{

struct Options : post::PostOptions {
    unsigned relays = 2;
    uint32_t backlogs_max = 0; /* of scheduler_host */
    uint32_t lease_ms = 10000;
    bool pods = false; /* relays run in pods, and Kubernetes holds each of those for dead */
    uint64_t messages_max = UINT64_MAX;
    unsigned parcels_max = 3;    /* of a message */
    unsigned recipients_max = 3; /* of a parcel */
    uint32_t messages_hour = 0;  /* the limit of every second account */

    /* Shares of the messages. */
    int forward_percent = 0;
    int unproven_percent = 0; /* of forwards and deliveries: the sender is not proven */
    int delivery_percent = 0; /* for a mailbox, and for one that is full or gone */
    int short_lived_percent = 0;
    int dsn_percent = 0; /* their senders want to hear of success and delay */
    int sent_copy_percent = 10;
    int local_percent = 0;      /* of submissions and deliveries: they have further recipients here */
    int scheduled_percent = 0;  /* of submissions: for up to 30 days, so only with long time */
    int list_percent = 0;       /* Messages for large lists, which relays expand. */
    int newsletter_percent = 0; /* many parcels, for a site that takes nothing until the faults stop */

    /* What remote servers do: with recipients, and with attempts. */
    int defer_percent = 0;
    int refuse_percent = 0;
    int slow_percent = 0; /* up to two leases, before the dot or before its reply */
    int lost_reply_percent = 0;

    int relay_death_per_min = 0; /* these four: of each relay */
    int relay_stall_per_min = 0;
    int relay_cut_per_min = 0;
    int relay_misnamed_per_min = 0; /* some relay names it as dead */
    int proof_percent = 0;          /* of dead relays: the next one finds the lock file */
    int hang_per_min = 0;           /* all disks stand still for longer than a lease */
    int drain_per_min = 0;          /* a node stops in order */
    int command_per_min = 0;
};

inline const std::string BLOCKED_DOMAIN = "blocked.test";

constexpr uint64_t LIFETIME_MS = 5 * post::DAY_MS;

constexpr uint64_t FULL_ACCOUNT = 9000; /* takes one message, and never moves */
constexpr uint64_t GONE_ACCOUNT = 9001;

/* What Post has to know of these options. */
Options with_refusals(Options o);

inline uint64_t site_of(const std::string &domain)
{
    return queue_site_of(slice_str(domain.c_str()));
}

inline std::string address_of(uint64_t account)
{
    return "u" + std::to_string(account) + "@sim.test";
}

struct ListMember {
    uint64_t account; /* 0: the member is at another server. */
    std::string address;

    uint64_t key() const
    {
        return account != 0 ? account : queue_member_of(address.c_str());
    }
};

inline bool is_list(const Pb__QueueWork &work)
{
    return work.parcel->site == site_of(QUEUE_SITE_LOCAL_NAME);
}

class Scheduler;
class Relay;

class Sending : public virtual post::Post
{
  public:
    Sending(uint64_t seed, const Options &o);
    ~Sending() override;

    const Options queue;
    Checker checker;

  protected:
    /* This workload's part of prepare() and of clients(), for a world that has several. */
    void start_relays();
    void run_queue();
    void use(post::Device *d) override;
    void check_end() override;
    /* For a restore: the relays are killed, and start again when the operator starts the restored queue. */
    void kill_relays();
    void start_queue();

  private:
    friend class Scheduler;
    friend class Relay;

    /* A parcel as the operator finds it. */
    struct Listed {
        uint32_t shard;
        struct parcel_id id;
        struct parcel_row row;
        std::string packed; /* its QueueParcel */
    };
    /* What an account with a limit has submitted. */
    struct Submitted {
        uint32_t messages = 0, recipients = 0;
    };

    /* sending.cc */
    void opened(cluster::Node *n, uint32_t shard, const uint8_t *prefix) override;
    void stopped(cluster::Node *n) override;
    void turned(cluster::Node *n) override;
    void prepare() override;
    void clients() override;
    bool idle() override;
    void before_leap() override;
    void after_leap(uint64_t ms) override;
    void storage_faults();
    void relay_faults(std::unique_ptr<Relay> *relay);
    void travel(size_t caller, uint64_t node, std::function<void()> arrive);
    void take(size_t caller, uint64_t node, const std::string &request, const Reply &reply);
    post::Device *add_caller();
    post::Account *some_account();
    post::CallRef call_at(post::Device *d, uint32_t shard, uint64_t account, enum method m, const ProtobufCMessage *op);
    post::Answer read_now(const post::Account &a, enum method m, const ProtobufCMessage *op);
    void make_full_account();
    void read_inbox(const post::Account &a, uint32_t after_uid,
                    const std::function<void(uint32_t, const std::string &)> &see);
    void check_not_early();
    /* That any node's clock has shown. */
    uint64_t latest_wall_ms();
    void trace(const std::string &what) const;

    /* senders.cc */
    Pb__QueueParcel *make_parcel(Parts *parts, const std::string &id, const std::string &domain, bool dsn);
    std::string make_submission(uint64_t sender, bool proven);
    Pb__QueueMail *make_mail(Parts *parts, uint64_t sender, bool proven);
    post::CallRef send_call(post::Device *d, uint32_t shard, uint64_t account, Pb__OpSend op, const std::string &body);
    void submit(post::Device *d);
    void forward(post::Device *d);
    Pb__Recipient *make_copy(Parts *parts, const std::string &id, uint64_t account);
    void address_locally(Parts *parts, const post::Device &d, const std::string &id, uint32_t shard,
                         std::vector<Pb__Recipient *> *here, std::vector<Pb__Handoff *> *handoffs);
    void deliver(post::Device *d);
    void sent(post::Device *d, Submission *submission, const post::Answer &a);
    bool is_limited(uint64_t account) const;
    void check_limits();

    /* lists.cc */
    void send_to_lists(post::Device *d);
    void add_list_member(Parts *parts, const std::string &id);
    std::vector<ListMember> unserved_members(const std::string &id, const std::string &served);
    post::CallRef list_step_call(post::Device *d, uint32_t shard, const Pb__QueueWork &work, uint32_t number,
                                 const std::vector<ListMember> &members);

    /* operator.cc */
    bool look(uint32_t shard, const std::function<void(const struct store *)> &at);
    std::vector<Listed> parcels(uint32_t shard);
    bool is_empty();
    bool has_only_later_mail(uint32_t shard);
    void see_undeliverable();
    void change(const Listed &p, Pb__OpQueueChange__How how);
    void set_switch(uint32_t shard, uint64_t account, bool stop);
    void command();
    void drop_undeliverable(const Listed &p);
    void release_all(uint32_t shard);
    void wind_up();

    std::vector<std::shared_ptr<Scheduler>> schedulers_; /* by node; empty while it is down */
    std::vector<std::unique_ptr<Relay>> relays_;
    std::map<std::string, std::vector<ListMember>> lists_; /* The present members, by the id of the message. */
    post::Account no_account_;
    post::Account full_account_;
    unsigned messages_to_full_ = 0;
    post::Device *operator_ = nullptr;
    std::map<uint64_t, Submitted> submitted_;
    unsigned unanswered_ = 0; /* messages */
    uint64_t latest_wall_ms_ = 0;
    std::map<uint64_t, uint32_t> last_uids_; /* by account: check_not_early has read its INBOX up to there */
    bool relays_run_ = true;
    uint64_t hang_until_ = 0;
    uint64_t faults_ended_at_ = 0;
    bool limits_checked_ = false;
    bool drained_ = false; /* the faults are over and the queue is empty: relays stop asking */
};

} // namespace sending
