#include "sort_fixture.h"

#include <algorithm>
#include <deque>
#include <map>
#include <random>
#include <vector>

extern "C" {
#include "frontend/imap/sort/thread_tree.h"
#include "proto/base/mem.h"
}

namespace
{

/* Its UID is its place, from 1 on. Ids and subjects are numbers, and 0 is none. */
struct Mail {
    uint64_t id;
    std::vector<uint64_t> references = {};
    uint64_t date = 0;
    uint64_t subject = 0;
    bool reply = false;
};
using Mails = std::vector<Mail>;

std::string le64(uint64_t v)
{
    return std::string(reinterpret_cast<const char *>(&v), sizeof(v));
}

std::string rows_of(const Mails &mails)
{
    std::string rows;
    uint32_t uid = 0;
    for (const Mail &m : mails) {
        std::string links = static_cast<char>(m.reply) + le64(m.subject) + le64(m.id);
        for (uint64_t reference : m.references) {
            links += le64(reference);
        }
        rows += row_of(le64(__builtin_bswap64(m.date)), ++uid, links);
    }
    return rows;
}

enum err threads_of(const std::string &rows, const uidset &all, thread_algorithm algorithm, uint32_t nodes_max,
                    std::string *out)
{
    Table table;
    buf text;
    buf_init(&text, SIZE_MAX / 4);
    thread_request r = {algorithm, &table, &all, nullptr, nodes_max};
    enum err e = table.merge(Table(), all, rows, true);
    e = e == OK ? thread_write(&r, &text) : e;
    *out = std::string(buf_slice(&text).p, buf_slice(&text).p + text.len);
    buf_fini(&text);
    return e;
}

std::string threads(const Mails &mails, thread_algorithm algorithm = THREAD_REFERENCES)
{
    std::string text;
    uint32_t n = static_cast<uint32_t>(mails.size());
    EXPECT_EQ(OK, threads_of(rows_of(mails), Set(1, n + 1), algorithm, 3 * n + 100, &text));
    return text;
}

/* RFC 5256 step by step, with no thought of cost. */
class Model
{
  public:
    Model(const Mails &mails, thread_algorithm algorithm) : mails_(mails)
    {
        if (algorithm == THREAD_ORDEREDSUBJECT) {
            link_by_subject();
        } else {
            for (uint32_t uid = 1; uid <= mails.size(); uid++) {
                link_message(uid);
            }
        }
        for (Node &n : nodes_) {
            (n.parent == nullptr ? root_ : *n.parent).children.push_back(&n);
        }
        prune(&root_, algorithm != THREAD_REFS);
        sort(&root_);
        if (algorithm == THREAD_REFERENCES) {
            merge_subjects();
            sort(&root_);
        } else if (algorithm == THREAD_REFS) {
            std::sort(root_.children.begin(), root_.children.end(), [this](const Node *a, const Node *b) {
                return std::tuple(newest(a), a->uid, a->made) < std::tuple(newest(b), b->uid, b->made);
            });
        }
    }
    std::string text() const
    {
        return lists(&root_);
    }

  private:
    struct Node {
        uint32_t uid = 0;
        size_t made = 0;
        Node *parent = nullptr;
        std::vector<Node *> children;
    };

    Node *make(uint32_t uid)
    {
        nodes_.push_back({uid, nodes_.size(), nullptr, {}});
        return &nodes_.back();
    }
    Node *find(uint64_t id)
    {
        return by_id_.count(id) != 0 ? by_id_[id] : by_id_[id] = make(0);
    }
    static void link(Node *parent, Node *child)
    {
        for (Node *n = parent; n != nullptr; n = n->parent) {
            if (n == child) {
                return;
            }
        }
        child->parent = child->parent == nullptr ? parent : child->parent;
    }
    void link_message(uint32_t uid)
    {
        const Mail &m = mails_[uid - 1];
        Node *self = m.id == 0 || find(m.id)->uid != 0 ? make(0) : find(m.id);
        Node *last = nullptr;
        self->uid = uid;
        for (uint64_t id : m.references) {
            link(last, find(id));
            last = find(id);
        }
        self->parent = nullptr;
        link(last, self);
    }
    void link_by_subject()
    {
        std::map<uint64_t, Node *> firsts;
        for (uint32_t uid = 1; uid <= mails_.size(); uid++) {
            Node *n = make(uid);
            Node *&f = firsts[first(n).subject];
            f = f == nullptr || first(n).date < first(f).date ? n : f;
        }
        for (Node &n : nodes_) {
            link(firsts[first(&n).subject], &n);
        }
    }
    void prune(Node *n, bool promote)
    {
        std::vector<Node *> kept;
        for (Node *c : n->children) {
            prune(c, promote);
            if (c->uid != 0 || (n == &root_ && c->children.size() > (promote ? 1 : 0))) {
                kept.push_back(c);
            } else {
                kept.insert(kept.end(), c->children.begin(), c->children.end());
            }
        }
        n->children = kept;
    }
    static uint32_t first_uid(const Node *n)
    {
        return n->uid != 0 ? n->uid : n->children[0]->uid;
    }
    const Mail &first(const Node *n) const
    {
        return mails_[first_uid(n) - 1];
    }
    uint64_t newest(const Node *n) const
    {
        uint64_t date = first(n).date;
        for (const Node *c : n->children) {
            date = std::max(date, newest(c));
        }
        return date;
    }
    void sort(Node *n)
    {
        for (Node *c : n->children) {
            sort(c);
        }
        std::sort(n->children.begin(), n->children.end(), [this](const Node *a, const Node *b) {
            return std::pair(first(a).date, first_uid(a)) < std::pair(first(b).date, first_uid(b));
        });
    }
    void merge_subjects()
    {
        std::map<uint64_t, Node *> table;
        std::vector<Node *> &tops = root_.children;
        for (Node *n : tops) {
            Node *&t = table[first(n).subject];
            if (t == nullptr || (t->uid != 0 && (n->uid == 0 || (first(t).reply && !first(n).reply)))) {
                t = n;
            }
        }
        for (Node *n : std::vector<Node *>(tops)) {
            Node *&t = table[first(n).subject];
            if (first(n).subject == 0 || t == n || std::count(tops.begin(), tops.end(), n) == 0) {
                continue;
            }
            tops.erase(std::find(tops.begin(), tops.end(), n));
            if (t->uid == 0 && n->uid == 0) {
                t->children.insert(t->children.end(), n->children.begin(), n->children.end());
            } else if (t->uid == 0 || (first(n).reply && !first(t).reply)) {
                t->children.push_back(n);
            } else {
                Node *dummy = make(0);
                dummy->children = {t, n};
                *std::find(tops.begin(), tops.end(), t) = dummy;
                t = dummy;
            }
        }
    }
    static std::string members(const Node *n)
    {
        std::string below = n->children.size() == 1 ? members(n->children[0]) : lists(n);
        return n->uid == 0 ? below : std::to_string(n->uid) + (below.empty() ? "" : " ") + below;
    }
    static std::string lists(const Node *n)
    {
        std::string text;
        for (const Node *c : n->children) {
            text += "(" + members(c) + ")";
        }
        return text;
    }

    const Mails &mails_;
    std::deque<Node> nodes_;
    std::map<uint64_t, Node *> by_id_;
    Node root_;
};

TEST(ThreadTree, WritesTheExamplesOfTheRfc)
{
    EXPECT_EQ("(1)(2 3 (4 5)(6 7 8))", threads({{1}, {2}, {3, {2}}, {4, {3}}, {5, {4}}, {6, {3}}, {7, {6}}, {8, {7}}}));
    EXPECT_EQ("((1)(2))", threads({{1, {9}}, {2, {9}}}));
    EXPECT_EQ("", threads({}));
}

TEST(ThreadTree, TheAlgorithmsDifferInSubjectsAndInTheOrderOfThreads)
{
    const Mails mails = {{1, {}, 10, 7}, {2, {}, 20, 8}, {3, {}, 30, 8, true}, {4, {1}, 40, 9}};
    EXPECT_EQ("(1 4)(2 3)", threads(mails));
    EXPECT_EQ("(2)(3)(1 4)", threads(mails, THREAD_REFS));
    EXPECT_EQ("(1)(2 3)(4)", threads(mails, THREAD_ORDEREDSUBJECT));
}

/* Few ids, dates and subjects, so that loops, duplicates, absent messages and ties are common. */
TEST(ThreadTree, AgreesWithTheRfcDoneStepByStep)
{
    for (unsigned seed = 0; seed < 600; seed++) {
        std::mt19937 rng(seed);
        Mails mails(1 + rng() % 14);
        uint64_t ids = 2 + rng() % 40;
        for (Mail &m : mails) {
            m = {rng() % ids, std::vector<uint64_t>(rng() % 4), rng() % 6, rng() % 4, rng() % 2 == 0};
            std::generate(m.references.begin(), m.references.end(), [&] { return 1 + rng() % ids; });
        }
        for (thread_algorithm algorithm : {THREAD_ORDEREDSUBJECT, THREAD_REFERENCES, THREAD_REFS}) {
            ASSERT_EQ(Model(mails, algorithm).text(), threads(mails, algorithm)) << seed << " " << algorithm;
        }
    }
}

/* The even messages come first, so that each odd one joins its child to a deep thread. */
TEST(ThreadTree, ADeepThreadIsWholeInWhateverOrderItCame)
{
    constexpr uint64_t kHalf = 20000;
    Mails mails;
    std::string expected = "(";
    for (uint64_t i = 0; i < 2 * kHalf; i++) {
        uint64_t id = i < kHalf ? 2 * i + 2 : 2 * (i - kHalf) + 1;
        mails.push_back({id, {id == 1 ? UINT64_MAX : id - 1}});
        expected += std::to_string(i % 2 == 0 ? kHalf + i / 2 + 1 : i / 2 + 1) + " ";
    }
    expected.back() = ')';
    EXPECT_TRUE(expected == threads(mails));
}

/* Without an allowance these checks would take 900 million steps. The last message shows that it has run out. */
TEST(ThreadTree, ChecksForLoopsHaveAnAllowanceThatSparesShallowThreads)
{
    constexpr uint64_t kDepth = 30000;
    Mails mails = {{1}};
    for (uint64_t id = 2; id <= kDepth; id++) {
        mails.push_back({id, {id - 1}});
    }
    mails.insert(mails.end(), kDepth, Mail{0, {kDepth, 1}});
    mails.insert(mails.end(), {{70001}, {70002, {70001}}, {0, {70001, 70003}}, {70003, {70002}}});
    mails.insert(mails.end(), {{0, {1, 70004}}, {70004, {kDepth}}});
    std::string text = threads(mails);
    EXPECT_EQ("(60001 60002 60004 60003)(60006 60005)", text.substr(text.rfind("(60001 ")));
}

TEST(ThreadTree, SaysWhenItsRoomOrMemoryEnds)
{
    const std::string rows = rows_of({{1, {7, 8}, 1, 5}, {2, {}, 2, 5}});
    const Set all(1, 2);
    std::string text;
    for (uint32_t nodes = 2; nodes < 5; nodes++) {
        EXPECT_EQ(ERR_FULL, threads_of(rows, all, THREAD_REFERENCES, nodes, &text));
    }
    enum err e = ERR_NOMEM;
    for (uint64_t nth = 1; e == ERR_NOMEM; nth++) {
        mem_fail_nth(nth);
        e = threads_of(rows, all, THREAD_REFERENCES, 5, &text);
        ASSERT_EQ(mem_fail_fired() != 0 ? ERR_NOMEM : OK, e);
    }
    mem_fail_nth(0);
    EXPECT_EQ("((1)(2))", text);
}

} // namespace
