/* What is known of the mail from outside: when each call began and ended, and what it saw. Nothing here looks into a
 * store. Every beginning and every end has a stamp of its own, so that for two calls it is known whether one ended
 * before the other began.
 *
 * A row (mailbox, UID) is a register: its versions are MODSEQs, and its last value is "gone". The store tells the
 * version with each value, so linearizability can be checked by order. A version has one value. A call sees no older
 * version than calls that ended before it began. A row that is known, and that no call may have removed, is there. A
 * row that is known to be gone stays gone. The same holds for mailboxes, and for a mailbox as a whole: its MODSEQ
 * stands for one set of UIDs. */
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace post
{

constexpr uint64_t NEVER = UINT64_MAX;

/* A call, from its beginning to its answer. */
struct Span {
    uint64_t begun;
    uint64_t ended;
};

/* A number that grows: what calls saw of it. */
class Ascending
{
  public:
    void saw(uint64_t ended, uint64_t value)
    {
        if (steps_.empty() || value > steps_.back().second) {
            steps_.emplace_back(ended, value);
        }
    }
    /* The most that a call which ended before `begun` saw. */
    uint64_t before(uint64_t begun) const;
    uint64_t last() const
    {
        return steps_.empty() ? 0 : steps_.back().second;
    }

  private:
    std::vector<std::pair<uint64_t, uint64_t>> steps_;
};

/* Something that is made once, is there, and goes once. */
struct Thing {
    uint64_t seen = NEVER;       /* a call that ended then saw it */
    uint64_t gone = NEVER;       /* a call that ended then saw that it is gone */
    std::set<uint64_t> removals; /* calls that may remove it, or have */
    /* Whether a call that began at `begun` must find it. */
    bool certain(uint64_t begun) const
    {
        return seen < begun && gone == NEVER && removals.empty();
    }
};

struct Row : Thing {
    uint64_t marker = 0;                /* the marker of its mail; 0: nobody has read it yet */
    bool explained = false;             /* an acknowledged call says that it made it */
    std::map<uint64_t, uint64_t> flags; /* by MODSEQ */
    Ascending modseq;
};

/* Mail comes to birth mailboxes only, copies to the archive only, what is moved to the trash only: so each can be
 * counted. */
enum class Kind { BIRTH, ARCHIVE, TRASH };

struct Box : Thing {
    uint64_t id = 0;
    Kind kind = Kind::BIRTH;
    uint32_t uidvalidity = 0;
    std::map<std::string, uint64_t> names; /* names that it may have had, and when each of them was certainly over */
    std::set<uint64_t> renames;            /* calls that may rename it, or have */
    std::map<uint32_t, Row> rows;
    Ascending modseq;
    Ascending uidnext;
    Ascending complete;                               /* UIDNEXT of calls that saw all UIDs */
    std::map<uint64_t, std::set<uint32_t>> snapshots; /* by MODSEQ */
    bool listed(const std::string &name, uint64_t begun) const;
};

/* What is known of a mail in one account. */
struct Expectation {
    bool acked = false;
    bool impossible = false; /* certainly refused, or never accepted by a node */
    bool given_up = false;   /* somebody is told of its failure, or it is held */
    uint64_t box = 0;        /* where, when acknowledged */
    uint32_t uid = 0;
    unsigned copies_unsure = 0; /* copies of it that may or may not exist */
    unsigned moves_unsure = 0;
};

struct Mail {
    std::string body;
    std::string record;
};

/* What a frontend parses of a message. */
std::string record_of(const std::string &body);

struct Account {
    uint64_t id = 0;
    uint32_t shard = 0;
    bool small = false; /* its quota is soon used up, and its devices do nothing */
    std::map<uint64_t, Box> boxes;
    std::map<std::string, uint64_t> named;        /* names that were once seen: no name is used twice */
    std::map<uint64_t, Expectation> expectations; /* by marker */
    Ascending modseq;
};

/* A mailbox as an answer shows it. */
struct Shown {
    uint64_t id = 0;
    std::string name;
    uint32_t uidvalidity = 0;
    uint32_t uidnext = 0;
    uint64_t modseq = 0;
};

class Ledger
{
  public:
    /* Deterministic in the number. Made before it is sent. */
    const Mail &mail(uint64_t marker, size_t bytes);

    /* --- what calls saw --- */
    /* A message that an acknowledged call made. */
    void made(Account *a, Span s, uint64_t box, uint32_t uidvalidity, uint32_t uid, uint64_t marker);
    Box *box(Account *a, Span s, const Shown &shown);
    void saw_box_gone(Account *a, Span s, uint64_t box);
    void saw_row(Box *b, Span s, uint32_t uid, uint64_t modseq, uint64_t flags);
    void saw_row_gone(Box *b, Span s, uint32_t uid);
    void saw_content(Box *b, Span s, uint32_t uid, const std::string &body);
    /* All UIDs. */
    void saw_all(Box *b, Span s, const Shown &shown, const std::set<uint32_t> &uids);
    void saw_list(Account *a, Span s, const std::vector<Shown> &list);
    void saw_modseq(Account *a, Span s, uint64_t modseq);

    /* --- the end: every row was seen and read --- */
    void count(const Account &a);

  private:
    void exists(Box *b, Span s, uint32_t uid);
    void count_mail(const Account &a, uint64_t marker, const Expectation &f,
                    const std::vector<std::pair<const Box *, uint32_t>> &rows);
    std::map<uint64_t, Mail> mails_;
};

} // namespace post
