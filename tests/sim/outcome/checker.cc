/* What the accounts hold at the end, against what the frontends were told. */
#include "../storage/wire.h"
#include "scripted.h"

namespace scripted
{

using Trace = std::multiset<std::string>;

/* What one message may leave in an account, apart from its pending deliveries. */
const Trace FILED = {"INBOX", "Lists/all", "redirect"};
const Trace OVER = {"Over"};
const Trace DUPLICATE = {"Duplicates"};

static Trace own_outcome(Trace trace)
{
    trace.erase("Edited");
    trace.erase("reply");
    return trace;
}

post::Answer Scripted::read_now(uint64_t account, enum method m, const ProtobufCMessage *op)
{
    post::Call c;
    post::Answer answer;
    c.shard = where(*accounts_[account], nullptr);
    c.method = m;
    c.account = account;
    c.op = mail::pack(op);
    answer.status = read(leader_of(c.shard), c, &answer);
    EXPECT_EQ(answer.status, OK);
    return answer;
}

/* Nothing is expunged, so a mailbox's UIDs are all there. */
void Scripted::find_copies(uint64_t account, Traces *traces)
{
    Pb__ReadMailboxes list = PB__READ_MAILBOXES__INIT;
    list.account = account;
    auto boxes = mail::unpack<Pb__ReadMailboxesResult>(read_now(account, METHOD_MAILBOXES, &list.base).meta);
    for (size_t i = 0; i < boxes->n_mailboxes; i++) {
        Pb__ReadBody body = PB__READ_BODY__INIT;
        body.account = account;
        body.mailbox = boxes->mailboxes[i]->mailbox;
        body.length = UINT32_MAX;
        for (body.uid = 1; body.uid <= boxes->mailboxes[i]->messages; body.uid++) {
            std::string octets = read_now(account, METHOD_BODY, &body.base).attach;
            (*traces)[std::stoull(octets.substr(strlen("Subject: ")))].insert(boxes->mailboxes[i]->name);
        }
    }
}

/* A mail's address says what it is, and its domain of which message. */
void Scripted::find_mails(uint64_t account, Traces *traces)
{
    each_parcel(where(*accounts_[account], nullptr), account, [&](const struct parcel_row &, const Pb__QueueParcel &p) {
        std::string address = p.rcpts[0]->address;
        (*traces)[std::stoull(p.domain)].insert(address.substr(0, address.find('@')));
    });
}

/* The message and its edited copy each wait for room by themselves. A try that arrives late may still store what has
 * been given up. */
void Scripted::evaluate_recipient(const Message &m, uint64_t account, Trace trace)
{
    SCOPED_TRACE("account " + std::to_string(account) + " has " + testing::PrintToString(trace));
    auto is_told = [&](const char *body) {
        auto found = given_up_.find(address_of(body, m.number, account));
        if (found == given_up_.end()) {
            return false;
        }
        EXPECT_TRUE(found->second == post::failure_of(false, account == STRANGER ? 0 : account)) << body;
        EXPECT_TRUE(account == STRANGER || limited_.count(account) > 0) << body << " has failed without a cause";
        given_up_.erase(found);
        return true;
    };
    if (m.discarding.count(account) > 0) {
        EXPECT_EQ(trace, Trace{}) << "its script has discarded the message";
        happened["recipients who discard"]++;
        return;
    }
    Trace own = own_outcome(trace);
    bool told = is_told("own");
    EXPECT_TRUE(own == FILED || own == OVER || own == DUPLICATE || (own.empty() && told)) << "and nobody is told";
    if (account != STRANGER) {
        told = is_told("edited");
        EXPECT_TRUE(trace.count("Edited") == 1 || (trace.count("Edited") == 0 && told)) << "and nobody is told";
    }
}

/* Every recipient has an end of the message and of its pending deliveries, or nobody has anything of it. */
void Scripted::evaluate_message(const Message &m, std::map<uint64_t, Traces> *found)
{
    SCOPED_TRACE("message " + std::to_string(m.number));
    bool seen = (*found)[m.accounts[0]].count(m.number) + given_up_.count(m.entry.to[0].address) > 0;
    bool taken = m.delivery == Message::UNKNOWN ? seen : m.delivery == Message::TAKEN;
    happened["messages taken"] += taken;
    happened["messages of unknown result"] += m.delivery == Message::UNKNOWN;
    for (const auto &[account, traces] : *found) {
        Trace trace = traces.count(m.number) > 0 ? traces.at(m.number) : Trace{};
        if (taken && std::count(m.accounts.begin(), m.accounts.end(), account) > 0) {
            evaluate_recipient(m, account, trace);
        } else {
            EXPECT_EQ(trace, Trace{}) << "account " << account << " has what it has not taken";
        }
    }
    if (taken && m.entry.to.back().account == STRANGER) {
        evaluate_recipient(m, STRANGER, {});
    }
}

/* The duplicate records and the count have chosen as if the messages had come one after the other. */
void Scripted::evaluate_account(uint64_t account, const Traces &traces)
{
    SCOPED_TRACE("account " + std::to_string(account));
    std::map<unsigned, size_t> firsts;  /* by topic */
    std::map<unsigned, size_t> replies; /* by sender */
    uint32_t redirects = 0;
    for (const auto &[number, trace] : traces) {
        if (!own_outcome(trace).empty()) { /* what is given up leaves no duplicate record */
            firsts[messages_.at(number).topic] += own_outcome(trace) != DUPLICATE;
        }
        replies[messages_.at(number).sender] += trace.count("reply");
        redirects += static_cast<uint32_t>(trace.count("redirect"));
        happened["duplicates seen"] += trace.count("Duplicates");
        happened["messages beyond the count"] += trace.count("Over");
    }
    for (const auto &[topic, n] : firsts) {
        EXPECT_EQ(n, 1u) << "messages of topic " << topic << " were taken for its first";
    }
    for (const auto &[sender, n] : replies) {
        EXPECT_EQ(n, 1u) << "replies to sender " << sender;
    }
    EXPECT_EQ(redirects, std::min<size_t>(firsts.size(), script_.redirects_max));
    ProtobufCBinaryData key = mail::bytes_of(REDIRECTS_KEY);
    Pb__ReadMarks op = PB__READ_MARKS__INIT;
    op.account = account;
    op.keys = &key;
    op.n_keys = 1;
    mail::Msg<Pb__ReadMarksResult> marks(&pb__read_marks_result__descriptor,
                                         read_now(account, METHOD_MARKS, &op.base).meta);
    ASSERT_EQ(marks->n_counts, 1u);
    EXPECT_EQ(marks->counts[0], redirects);
}

void Scripted::check_end()
{
    std::map<uint64_t, Traces> found;
    for (const auto &[id, a] : accounts_) {
        find_copies(id, &found[id]);
        find_mails(id, &found[id]);
        evaluate_account(id, found[id]);
        happened["accounts that ended elsewhere"] += where(*a, nullptr) != a->shard;
    }
    given_up_ = given_up();
    for (const Message &m : messages_) {
        evaluate_message(m, &found);
    }
    EXPECT_TRUE(given_up_.empty()) << given_up_.begin()->first
                                   << " has failed, though it was not taken or is discarded";
    happened["nodes killed"] = counts.crashes;
    happened["elections"] = counts.elections;
    happened["backups restored"] = counts.backups;
}

} // namespace scripted
