#include "checker.h"

#include <gtest/gtest.h>

#include <set>
#include <sstream>

namespace sending
{

static const std::string DSN_HEADER = "Subject: DSN\r\n\r\n";
static const std::string OWNER_HEADER = "Subject: for the owner\r\n\r\n";

const char *AttemptFaults::excuse() const
{
    if (reply_lost) {
        return "the reply to the dot was lost";
    }
    if (relay_died) {
        return "the relay died before its report";
    }
    if (relay_misnamed) {
        return "the relay was named as dead by mistake";
    }
    if (relay_away && old_shard_down) {
        return "the account had moved and its old shard was down";
    }
    return relay_away ? "the relay was stalled or cut off" : nullptr;
}

void Checker::arrived(const std::string &address, const std::shared_ptr<const AttemptFaults> &faults, uint64_t now)
{
    RecipientStatus &f = recipients.at(address);
    if (f.copies.empty()) {
        f.first_copy_at = now;
    } else if (f.copies.back()->excuse() == nullptr || now < f.copies.back()->no_copy_until) {
        ADD_FAILURE() << address << " is doubled outside the window at " << now << ": by " << f.copies.back()->name
                      << ", and by " << faults->name;
    }
    f.copies.push_back(faults);
}

std::string Checker::dsn_text(const Pb__QueueParcel &notice)
{
    std::string text = notice.for_owner ? OWNER_HEADER : DSN_HEADER;
    for (size_t i = 0; i < notice.n_rcpts; i++) {
        text += std::to_string(notice.action) + " " + notice.rcpts[i]->address + "\r\n";
    }
    return text;
}

std::string Checker::copy_address(const std::string &id, uint64_t account)
{
    return id + ".u" + std::to_string(account) + "@sim.test";
}

static std::string header_of(const std::string &text)
{
    return text.substr(0, text.find("\r\n\r\n") + 4);
}

/* Empty for a notice. */
static std::string id_in(const std::string &header)
{
    if (header == DSN_HEADER || header == OWNER_HEADER) {
        return "";
    }
    return header.substr(strlen("Subject: "), header.size() - strlen("Subject: \r\n\r\n"));
}

void Checker::check_not_early(const Submission &submission, uint64_t latest_ms)
{
    EXPECT_FALSE(submission.scheduled && submission.due_ms > latest_ms)
        << id_in(header_of(submission.body)) << " has arrived " << submission.due_ms - latest_ms
        << " ms before its release";
}

void Checker::check_not_early(const std::string &text, uint64_t latest_ms) const
{
    const std::string id = id_in(header_of(text));
    if (!id.empty()) {
        check_not_early(submissions.at(id), latest_ms);
    }
}

void Checker::allow_expiry(uint64_t due_ms)
{
    for (auto &[address, f] : recipients) {
        const bool reported = !f.copies.empty() && f.copies.back()->excuse() == nullptr;
        f.may_expire |= f.remote && !reported && f.submission->due_ms < due_ms;
    }
}

void Checker::found(uint64_t account, const std::string &text)
{
    std::string header = header_of(text);
    std::istringstream lines(text.substr(header.size()));
    if (const std::string id = id_in(header); !id.empty()) {
        recipients.at(copy_address(id, account)).stored++;
        return;
    }
    int action;
    std::string address;
    while (lines >> action >> address) {
        RecipientStatus &f = recipients.at(address);
        if (header == OWNER_HEADER) {
            EXPECT_EQ(f.owner, account) << address;
            f.owner_told++;
            continue;
        }
        EXPECT_EQ(f.submission->sender, account) << address;
        EXPECT_EQ(++f.dsns[static_cast<Pb__QueueAction>(action)], 1u)
            << address << " has two DSNs of action " << action;
    }
}

size_t Checker::counted_messages_delivered(uint64_t sender) const
{
    std::set<const Submission *> delivered;
    for (const auto &[address, f] : recipients) {
        if (f.submission->counted && f.submission->sender == sender && !f.copies.empty()) {
            delivered.insert(f.submission);
        }
    }
    return delivered.size();
}

/* NULL: nothing. */
static const char *what_is_wrong(const RecipientStatus &f, bool notices_last)
{
    bool arrived = !f.copies.empty();
    bool reported = arrived && f.copies.back()->excuse() == nullptr;
    bool told_failed = f.dsns.count(PB__QUEUE_ACTION__ACTION_FAILED) != 0;
    bool told_relayed = f.dsns.count(PB__QUEUE_ACTION__ACTION_RELAYED) != 0;
    unsigned ends = f.stored + told_failed + f.owner_told + f.held;
    const std::pair<bool, const char *> rules[] = {
        {f.submission->answer == Submission::Answer::TAKEN && !arrived && ends == 0 && !f.dropped, "is lost"},
        {f.stored > 1, "is stored more than once"},
        {ends > 1, "has more than one end"},
        {!f.submission->proven && !f.dsns.empty(), "has a DSN for a sender who is not proven"},
        {notices_last && f.submission->proven && (f.owner_told > 0 || f.held),
         "has failed, and its proven sender is not told"},
        {notices_last && f.held && f.owner != 0, "is held, though its owner could be told"},
        {f.submission->answer == Submission::Answer::REFUSED && (arrived || ends > 0 || !f.dsns.empty()),
         "was queued, though SEND was refused"},
        {told_failed && (reported || told_relayed), "was delivered, and its sender is told that it failed"},
        {ends > f.stored && !f.refused && !f.submission->short_lived && !f.may_expire, "has failed without a cause"},
        {told_relayed && !(arrived && f.wants_success), "has a DSN of success without a cause"},
        {notices_last && !told_relayed && reported && f.wants_success && !f.dropped, "lacks its DSN of success"},
    };
    for (const auto &[broken, what] : rules) {
        if (broken) {
            return what;
        }
    }
    return nullptr;
}

void Checker::check_end(Happened *happened)
{
    for (const auto &[address, f] : recipients) {
        if (const char *wrong = what_is_wrong(f, !notices_may_expire)) {
            FAIL() << address << " " << wrong << "; last copy: " << (f.copies.empty() ? "none" : f.copies.back()->name);
        }
        (*happened)["recipients delivered"] += !f.copies.empty();
        (*happened)["recipients stored"] += f.stored;
        (*happened)["recipients whose owner is told"] += f.owner_told;
        (*happened)["recipients held as undeliverable"] += f.held;
        (*happened)["recipients dropped"] += f.dropped && f.copies.empty() && f.dsns.empty();
        (*happened)["recipients with a DSN of failure"] += f.dsns.count(PB__QUEUE_ACTION__ACTION_FAILED);
        (*happened)["recipients with a DSN of delay"] += f.dsns.count(PB__QUEUE_ACTION__ACTION_DELAYED);
        (*happened)["recipients with a DSN of success"] += f.dsns.count(PB__QUEUE_ACTION__ACTION_RELAYED);
        (*happened)["recipients of scheduled mail stored"] += f.submission->scheduled && f.stored > 0;
        (*happened)["recipients of scheduled mail delivered"] += f.submission->scheduled && !f.copies.empty();
        (*happened)["recipients whose mail has expired"] +=
            f.may_expire && !f.refused && f.dsns.count(PB__QUEUE_ACTION__ACTION_FAILED) != 0;
        for (size_t i = 1; i < f.copies.size(); i++) {
            (*happened)["duplicates"]++;
            (*happened)[std::string("duplicates: ") + f.copies[i - 1]->excuse()]++;
        }
    }
}

} // namespace sending
