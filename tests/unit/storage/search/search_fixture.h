/* A mailbox filled through the state machine, and search programs written as C++ values. */
#pragma once

#include <deque>

extern "C" {
#include "storage/search/search.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace search_test
{

using namespace shard_test;
using Uids = std::vector<uint32_t>;
using Op = Pb__SearchKey__Op;

constexpr uint64_t kAccount = 11;

#define OP(name) PB__SEARCH_KEY__OP__##name

struct Key {
    Op op = OP(ALL);
    std::vector<Key> children;
    std::string uids;
    std::string name;
    std::string text;
    std::string objectid;
    uint64_t set = 0;
    uint64_t clear = 0;
    uint64_t number = 0;
    int64_t from = 0;
    int64_t to = 0;
};

Key group(Op op, std::vector<Key> children);
Key all_of(std::vector<Key> c);
Key any_of(std::vector<Key> c);
Key none_of(Key k);
Key plain(Op op);
Key flags(uint64_t set, uint64_t clear);
Key number(Op op, uint64_t n);
Key range(Op op, int64_t from, int64_t to);
Key named(Op op, const std::string &name, const std::string &text = "");
Key text(Op op, const std::string &t);
Key uid_key(const Uids &list);
Key objectid(Op op, const std::string &id);

/* The wire form. */
class Packed
{
  public:
    explicit Packed(const Key &k);
    Packed(const Packed &) = delete;
    Pb__SearchKey *root;

  private:
    const Key key; /* owns the strings */
    std::deque<Pb__SearchKey> nodes;
    std::deque<std::vector<Pb__SearchKey *>> lists;

    Pb__SearchKey *make(const Key &k);
};

/* Time that passes by being looked at. */
struct TickClock {
    struct clock base;
    uint64_t now = 1000;
    uint64_t step = 0;
    uint64_t looks = 0;
    TickClock();
};

struct Found {
    enum err status = OK;
    Uids uids;
    uint64_t modseq = 0;
    uint32_t next_uid = 0;
    uint64_t pause_id = 0;
    uint64_t messages = 0; /* evaluated */
};

class Box : public ::testing::Test
{
  protected:
    void SetUp() override;

    /* A body that is too large for an entry: its index. */
    uint64_t upload(const std::string &raw);

    uint32_t add(const Mail &m, uint64_t f = 0, const std::vector<std::string> &keywords = {}, int64_t internal_s = 0);
    uint32_t add(const std::string &raw, uint64_t f = 0, const std::vector<std::string> &keywords = {},
                 int64_t internal_s = 0);

    /* One call of the method. */
    Found call(const Key &k, uint32_t from = 0, uint32_t budget_ms = 0);

    /* As often as it takes. */
    Found search(const Key &k);

    static void join(Found &sum, const Found &f);
    Uids hits(const Key &k);

    Shard s;
    uint64_t inbox = 0;
};

struct Limits {
    uint64_t ms = UINT64_MAX / 2; /* from the clock's now */
    uint64_t work_bytes = SEARCH_WORK_BYTES_MAX;
    uint64_t deadline_ms = UINT64_MAX / 2;
    uint64_t fail_nth = 0; /* allocation from the compilation on */
};

/* Below the method: with a clock of the test's. */
class RunBox : public Box
{
  protected:
    Found run(const Key &k, uint32_t from = 0, const Limits &l = {}, uint64_t pause_id = 0);

    /* Goes on until all is looked at. */
    Found run_all(const Key &k, const Limits &l, int *out_runs = nullptr);

    /* For run, and empty. */
    void use_cache(size_t bytes_max);

    /* Lets run pause within a message. Earlier pauses are lost. */
    void use_pauses();

    std::shared_ptr<struct search_cache> cache;
    std::shared_ptr<struct search_pauses> pauses;
    TickClock clock;
    struct arena arena;
    bool fired = false;
    size_t buffer_bytes = 0;
};

} // namespace search_test
