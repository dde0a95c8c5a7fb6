/* Shared folders, on the cluster of tests/sim/mail. The accounts form a ring: each shares all its folders with the
 * next. Their devices append messages, move them within and between the accounts, expunge some, and copy a fixed group
 * of originals. Owners revoke the rights and grant them again, mailboxes fill up, and accounts move. What is checked:
 *
 *     - a message that was acknowledged and never expunged is in exactly one place, with its octets and its date
 *     - what a MOVE has reported is gone from the source
 *     - a COPY has made all its copies or none: all after OK, under the UIDs of its answer, and none after a refusal
 *     - from the OK of a revocation on, nothing that the guest begins succeeds, and nothing that it has begun arrives
 *     - no row of a cross copy is left, and no receipt that would not expire */
#ifndef TESTS_SIM_SHARES_SHARING_H
#define TESTS_SIM_SHARES_SHARING_H

#include "../mail/swarm.h"

namespace sharing
{

struct Options : post::PostOptions {
    int revoke_per_min = 12; /* of each owner */
    int quota_per_min = 30;  /* a mailbox becomes full, or gets room */
};

/* The faults of sim_mail, with at least two shards between which accounts can move. */
Options on_cluster(const post::PostOptions &cluster);

class Sharing : public post::Post
{
  public:
    Sharing(uint64_t seed, const Options &o);
    ~Sharing() override;

  private:
    using Account = post::Account;
    using Answer = post::Answer;
    using Device = post::Device;
    using Place = std::pair<uint64_t, std::string>; /* account, folder */
    using Listing = std::map<uint32_t, uint64_t>;   /* the marker of each UID; it is also the message's date */

    struct Message {
        std::string octets;
        unsigned least = 0, most = 1; /* of its instances, if it is no original */
    };
    struct Copies { /* of one account's originals, in one place */
        unsigned least = 0, most = 0;
    };
    struct Share {
        bool changing = false;
        uint64_t revoked = post::NEVER; /* the stamp of the OK, until a grant begins */
    };

    /* sharing.cc */
    void prepare() override;
    void clients() override;
    void use(Device *d) override;
    Account *shared_with(const Device *d);
    void ask(const post::CallRef &c, std::function<void(const Answer &, post::Span)> then);
    void rest(Device *d);
    void check_refused(const Device *d, const Account *owner, const Answer &a, post::Span s);
    void append(Device *d, const std::string &folder, uint64_t marker, uint64_t staged_index, uint32_t shard);
    void append_new(Device *d);
    void pick(Device *d);
    void act(Device *d, Account *owner, const std::string &folder, const Listing &picked);
    void moved(const Place &from, const Answer &a);
    void copy_originals(Device *d);
    void set_rights(Account *owner, uint32_t rights, std::function<void()> then);
    void archive_uidnext(Account *owner, std::function<void(uint32_t)> then);
    void revoke(Account *owner);

    /* checker.cc */
    void check_end() override;
    Listing read_folder(Account *a, const std::string &folder);
    void check_copies(const Place &place, const Listing &found);
    void check_nothing_is_left(uint32_t shard);

    const Options options_;
    std::map<uint64_t, Message> messages_;               /* by marker */
    std::map<uint64_t, Listing> originals_;              /* by account */
    std::map<Place, std::map<uint64_t, Copies>> copies_; /* by the account of the originals */
    std::map<Place, Listing> promised_;                  /* by COPYUID */
    std::map<Place, std::set<uint32_t>> moved_away_;
    std::map<uint64_t, Share> shares_; /* by owner */
};

uint64_t mailbox_of(const post::Account &a, const std::string &folder);
Pb__ReadFetch fetch_of_dates(const post::Account &a, const std::string &folder);
std::map<uint32_t, uint64_t> listing_of(const post::Answer &fetched);

} // namespace sharing

#endif /* TESTS_SIM_SHARES_SHARING_H */
