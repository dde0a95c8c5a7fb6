/* Shared folders, on the cluster of tests/sim/mail. The accounts form a ring: each shares all its folders with the
 * next. Their devices append messages, move them within and between the accounts, expunge some, and copy a fixed group
 * of originals. Owners revoke the rights and grant them again, mailboxes fill up, and accounts move. What is checked:
 *
 *     - a message that was acknowledged and never expunged is in exactly one place, with its octets and its date
 *     - what a MOVE has reported is gone from the source
 *     - a COPY has made all its copies or none: all after OK, under the UIDs of its answer, and none after a refusal
 *     - from the OK of a revocation on, nothing that the guest begins succeeds, and nothing that it has begun arrives
 *     - no row of a cross copy is left, and no receipt that would not expire */
#pragma once

#include "../mail/swarm.h"

namespace sharing
{

struct Options : post::PostOptions {
    int revoke_per_min = 12;     /* of each owner */
    int quota_per_min = 30;      /* a mailbox becomes full, or gets room */
    std::string inbox = "INBOX"; /* the folder to which devices append */
};

/* The faults of sim_mail, with at least two shards between which accounts can move. */
Options on_cluster(const post::PostOptions &cluster);

class Sharing : public virtual post::Post
{
  public:
    Sharing(uint64_t seed, const Options &o);
    ~Sharing() override;

  protected:
    /* This workload's part of prepare() and of clients(), for a world that has several. */
    void share_folders();
    void change_shares();
    void use(post::Device *d) override;
    void check_end() override;
    bool rights_are_changing() const;

  private:
    using Account = post::Account;
    using Answer = post::Answer;
    using Device = post::Device;
    using Place = std::pair<uint64_t, std::string>; /* account, folder */
    using Listing = post::Listing;                  /* a message's date is its marker */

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
    Account *shared_with(const Device *d);
    void ask(const post::CallRef &c, std::function<void(const Answer &, post::Span)> then);
    void insist(const post::CallRef &c, std::function<void(const Answer &)> then);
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

} // namespace sharing
