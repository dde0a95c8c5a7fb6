/* Checks that no mail is lost or sent twice. It hears what senders, remote servers and the operator saw, and which
 * faults hit a relay; it never looks into the store. */
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

extern "C" {
#include "proto/schema/queue.pb-c.h"
}

namespace sending
{

using Happened = std::map<std::string, uint64_t>;

struct Submission {
    enum class Answer { UNKNOWN, TAKEN, REFUSED };
    uint64_t sender = 0; /* the account that gets its DSNs */
    bool proven = true;  /* else it must get none */
    Answer answer = Answer::UNKNOWN;
    bool short_lived = false; /* it may expire within the run */
    bool counted = false;     /* against its sender's limit */
    uint64_t sent_at = 0;
    uint64_t due_ms = 0; /* by the wall clock: when it was sent, or is to be released */
    bool scheduled = false;
    std::string body;
};

/* The faults that hit one attempt at one parcel, up to the receipt for its result. */
struct AttemptFaults {
    std::string name;
    bool reply_lost = false;
    bool relay_died = false;
    bool relay_away = false;     /* stalled, or cut off from the shard's leader, for two fifths of a lease */
    bool old_shard_down = false; /* for some of that time: the account had moved, and its old shard could not say so */
    bool relay_misnamed = false; /* it was named as dead after the final dot */
    uint64_t no_copy_until = 0;  /* the relay died with the result: the end of its lease */

    /* Why storage may not know of a copy that this attempt delivered. NULL: it must know. */
    const char *excuse() const;
};

/* Of one recipient of one message. */
struct RecipientStatus {
    const Submission *submission = nullptr;
    bool wants_success = false; /* NOTIFY=SUCCESS */
    bool refused = false;       /* by a remote server, or bounced by the operator */
    bool remote = false;        /* it waits in the queue, for the message's lifetime at most */
    bool may_expire = false;    /* that time has passed before it was delivered */
    bool dropped = false;       /* the operator asked for it */
    uint64_t owner = 0;         /* the account that it is for, or that forwards it; 0: none */
    unsigned stored = 0;        /* copies in the owner's INBOX */
    unsigned owner_told = 0;    /* notices there */
    bool held = false;          /* as undeliverable, when the faults were over */
    std::vector<std::shared_ptr<const AttemptFaults>> copies;
    uint64_t first_copy_at = 0;
    uint64_t relay_died_at = 0;               /* the last time, before the final dot; 0: never */
    uint32_t last_attempt = 0;                /* that ended so */
    std::map<Pb__QueueAction, unsigned> dsns; /* in the sender's INBOX */
};

class Checker
{
  public:
    /* A remote server has taken a copy. */
    void arrived(const std::string &address, const std::shared_ptr<const AttemptFaults> &faults, uint64_t now);
    static std::string dsn_text(const Pb__QueueParcel &notice);
    /* The address under which an account gets its copy of a message. */
    static std::string copy_address(const std::string &id, uint64_t account);
    /* An account's INBOX has this: a DSN, a notice for the owner, or a copy. */
    void found(uint64_t account, const std::string &text);
    /* A copy is there, and no clock has shown more than latest_ms. text: as for found(). */
    static void check_not_early(const Submission &submission, uint64_t latest_ms);
    void check_not_early(const std::string &text, uint64_t latest_ms) const;
    /* The lifetime is over of the mail that was due before this time. */
    void allow_expiry(uint64_t due_ms);
    size_t counted_messages_delivered(uint64_t sender) const;
    /* Once the queue is empty and all DSNs are found. */
    void check_end(Happened *happened);

    bool notices_may_expire = false; /* they last a day: then a failure takes its next step, and others are dropped */
    std::map<std::string, Submission> submissions;     /* by id */
    std::map<std::string, RecipientStatus> recipients; /* by address: none is used twice */
};

} // namespace sending
