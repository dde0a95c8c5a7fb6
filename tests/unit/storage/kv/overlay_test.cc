/* Changes that are laid over a snapshot (storage/kv/overlay.h): hidden commits for readers, and the writes of a dry
 * run. */
#include <map>
#include <thread>

extern "C" {
#include "proto/base/rng.h"
#include "storage/kv/kv_dry_run.h"
}

#include "kv_fixture.h"

namespace
{

using Model = std::map<std::string, std::string>;

class Overlay : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(open_lmdb(dir.file(), &kv, 256 << 20, 1 << 30), OK);
        rng_seeded_init(&rng, 34);
    }
    void TearDown() override
    {
        kv_close(kv);
    }
    /* The writer's own thread would publish. */
    struct kv_txn *begin_elsewhere()
    {
        struct kv_txn *t = nullptr;
        std::thread([&] { EXPECT_EQ(kv_begin(kv, false, &t), OK); }).join();
        return t;
    }
    uint64_t below(uint64_t n)
    {
        return rng_below(&rng, n);
    }
    std::string any_key()
    {
        std::string key(1 + below(3), ' ');
        for (char &c : key) {
            c = static_cast<char>('a' + below(letters));
        }
        return key;
    }
    void write(struct kv_txn *t, Model *m, const std::string &key)
    {
        if (below(5) < 2) {
            ASSERT_EQ(kv_del(t, str(key)), m->erase(key) == 1 ? OK : ERR_NOTFOUND);
            return;
        }
        (*m)[key] = std::string(below(9) == 0 ? below(4000) : below(20), static_cast<char>(below(256)));
        ASSERT_EQ(kv_put(t, str(key), str((*m)[key])), OK);
    }
    void commit(Model *m, enum err (*how)(struct kv_txn *))
    {
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(kv, true, &t), OK);
        for (uint64_t i = below(40); i > 0; i--) {
            write(t, m, any_key());
        }
        ASSERT_EQ(how(t), OK);
    }
    /* One cursor goes back and forth. With `writes` the transaction changes rows meanwhile. */
    void wander(struct kv_txn *t, Model *m, bool writes)
    {
        struct kv_cursor *c;
        std::string at = "~"; /* past the end */
        ASSERT_EQ(kv_cursor_open(t, &c), OK);
        for (int i = 0; i < 150 && !HasFailure(); i++) {
            struct slice k = {};
            struct slice v = {};
            const std::string key = any_key();
            EXPECT_EQ(get(t, key), m->count(key) != 0 ? m->at(key) : "ERR_NOTFOUND");
            const uint64_t move = i == 0 ? 4 * below(2) : below(8);
            auto want = m->lower_bound(move == 0 ? key : at);
            enum err e;
            if (move == 0) {
                e = kv_cursor_seek(c, str(key), &k, &v);
            } else if (move < 4 || move == 7) {
                want = m->upper_bound(at);
                e = kv_cursor_next(c, &k, &v);
            } else if (want == m->begin()) {
                EXPECT_EQ(kv_cursor_prev(c, &k, &v), ERR_NOTFOUND);
                at = m->empty() ? "~" : want->first;
                continue;
            } else {
                --want;
                e = kv_cursor_prev(c, &k, &v);
            }
            EXPECT_EQ(e, want == m->end() ? ERR_NOTFOUND : OK) << "move " << move << " from " << at;
            at = want == m->end() ? "~" : want->first;
            if (e == OK && want != m->end()) {
                EXPECT_EQ(text(k), want->first);
                EXPECT_EQ(text(v), want->second);
            }
            if (writes && e == OK && below(6) == 0) {
                EXPECT_EQ(kv_cursor_del(c), OK);
                m->erase(at);
            } else if (writes && below(3) == 0) {
                write(t, m, any_key());
            }
        }
        kv_cursor_close(c);
    }
    QuickDir dir;
    struct kv *kv = nullptr;
    struct rng rng;
    uint64_t letters = 6;
};

TEST_F(Overlay, ReadersHaveTheStateOfTheirBeginningWhateverIsHiddenOrPublishedSince)
{
    Model model;
    std::vector<std::pair<struct kv_txn *, Model>> readers;
    for (int round = 0; round < 200 && !HasFailure(); round++) {
        letters = round < 60 ? 2 : 6; /* few keys leave the store empty at times */
        commit(&model, below(8) == 0 ? kv_commit : below(2) == 0 ? kv_commit_durable : kv_commit_deferred);
        if (below(10) == 0) {
            kv_publish(kv);
        }
        if (below(3) != 0) {
            readers.emplace_back(begin_elsewhere(), model);
        }
        for (size_t i = readers.size(); i-- > 0;) {
            if (below(readers.size() > 12 ? 2 : 8) == 0) {
                wander(readers[i].first, &readers[i].second, false);
                kv_abort(readers[i].first);
                readers.erase(readers.begin() + static_cast<long>(i));
            }
        }
    }
    for (auto &reader : readers) {
        kv_abort(reader.first);
    }
}

TEST_F(Overlay, ADryRunSeesItsOwnWritesAndNobodyElseDoes)
{
    Model model;
    for (int round = 0; round < 60 && !HasFailure(); round++) {
        letters = round < 20 ? 2 : 6;
        commit(&model, below(4) == 0 ? kv_commit : kv_commit_durable);
        Model own = model;
        struct kv_txn *snapshot = begin_elsewhere();
        struct kv_txn *t;
        ASSERT_EQ(kv_dry_run_begin(snapshot, &t), OK);
        wander(t, &own, true);
        wander(t, &own, false);
        kv_abort(t);
        wander(snapshot, &model, false);
        kv_abort(snapshot);
    }
}

TEST_F(Overlay, ADryRunIsBounded)
{
    for (const size_t value_n : {0, 4000}) {
        struct kv_txn *snapshot = begin_elsewhere();
        struct kv_txn *t;
        enum err e = OK;
        int n = 0;
        ASSERT_EQ(kv_dry_run_begin(snapshot, &t), OK);
        for (; n < 20000 && e == OK; n++) {
            e = kv_put(t, str(std::to_string(100000 + n)), str(std::string(value_n, 'x')));
        }
        EXPECT_EQ(e, ERR_NOMEM);
        EXPECT_GT(n, 2000);
        kv_abort(t);
        kv_abort(snapshot);
    }
}

} // namespace
