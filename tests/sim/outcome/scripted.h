/* Deliveries with outcomes and pending deliveries, on the cluster of tests/sim/mail. Every recipient has the same
 * script:
 *
 * - A message whose topic the account has seen goes to Duplicates.
 * - Another one goes to INBOX and Lists/all and is redirected. Beyond a number of redirects it goes to Over instead.
 * - One pending delivery brings an edited copy for Edited. Another brings a vacation reply, once for each sender.
 * - Now and then it discards the message, and does nothing else.
 *
 * No relay runs, so all mails stay in the queue. At the end the accounts must hold exactly what that script gives for
 * some order of the messages that were taken. Only what has found its mailbox full may be missing, and then its owner
 * must be told. The mail of a recipient who does not exist must be held. */
#pragma once

#include <deque>

#include "../mail/swarm.h"
#include "tests/unit/storage/apply/outcome_requests.h"

namespace scripted
{

struct Options : post::PostOptions {
    unsigned topics = 20;
    unsigned senders = 5;
    uint32_t redirects_max = 8; /* of an account */
    int abandon_percent = 5;    /* the frontend dies between the pending deliveries and the delivery */
    int stranger_percent = 20;  /* the message has a recipient too who does not exist, with a pending delivery */
    int discard_percent = 10;   /* of the recipients beside the first */
    int quota_per_min = 0;      /* a mailbox becomes full, or gets room */
};

/* The faults of sim_mail, with at least two shards that have a queue. */
Options on_cluster(const post::PostOptions &cluster);

class Scripted : public post::Post
{
  public:
    Scripted(uint64_t seed, const Options &o);
    ~Scripted() override;

  private:
    struct Message {
        uint64_t number;
        unsigned topic, sender;
        post::Device *device;
        uint32_t shard;                   /* of its entries */
        std::vector<uint64_t> accounts;   /* its real recipients; the first is its home */
        std::set<uint64_t> discarding;    /* those of them whose script discards it */
        outcome_requests::Delivery entry; /* has the real recipients first */
        enum { UNKNOWN, TAKEN, REFUSED } delivery = REFUSED;
    };
    /* What an account has of each message: the names of mailboxes, "redirect" and "reply". */
    using Traces = std::map<uint64_t, std::multiset<std::string>>;

    /* scripted.cc */
    void use(post::Device *d) override;
    void clients() override;
    void set_quota(post::Device *d, uint64_t messages);
    void address(Message *m);
    void request(Message *m, const outcome_requests::Delivery &d, std::function<void(const post::Answer &)> then);
    void send_part(Message *m, size_t part);
    void send_message(Message *m);

    /* checker.cc */
    void check_end() override;
    post::Answer read_now(uint64_t account, enum method m, const ProtobufCMessage *op);
    void find_copies(uint64_t account, Traces *traces);
    void find_mails(uint64_t account, Traces *traces);
    void evaluate_recipient(const Message &m, uint64_t account, std::multiset<std::string> trace);
    void evaluate_message(const Message &m, std::map<uint64_t, Traces> *found);
    void evaluate_account(uint64_t account, const Traces &traces);

    const Options script_;
    std::deque<Message> messages_; /* by number */
    std::set<uint64_t> limited_;   /* the accounts that have had a quota */
    post::GivenUp given_up_;       /* at the end */
};

constexpr uint64_t STRANGER = 9999;

/* body: "own" for the message itself, else the name of a pending delivery. */
inline std::string address_of(const char *body, uint64_t message, uint64_t account)
{
    return std::string(body) + "." + std::to_string(message) + ".u" + std::to_string(account) + "@sim.test";
}

inline std::string topic_key(unsigned topic)
{
    return outcome_requests::key_of("topic " + std::to_string(topic));
}

inline const std::string REDIRECTS_KEY = outcome_requests::key_of("redirects");

} // namespace scripted
