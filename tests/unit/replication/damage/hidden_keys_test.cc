/* Readers merge hidden commits with LMDB's pages (storage/kv/overlay.h). A damaged key there must not let them miss a
 * row without an error. */
#include <map>
#include <thread>

#include "../../storage/kv/kv_fixture.h"
#include "../../storage/kv/page_file.h"
#include "proto/base/kv_scope.h"
#include "proto/base/rng.h"
#include "replication/log/kv_checked.h"

namespace
{

class HiddenKeys : public testing::Test
{
  protected:
    void SetUp() override
    {
        struct kv *disk;
        ASSERT_EQ(open_lmdb(dir.file(), &disk, 64 << 20, 1 << 30), OK);
        ASSERT_EQ(kv_checked_open(disk, &kv), OK);
        ASSERT_EQ(kv_checked_start(kv), OK);
        rng_seeded_init(&rng, 1);
    }
    void TearDown() override
    {
        kv_close(kv);
    }
    /* They are few, so that one wrong bit often makes another of them. */
    static std::string key_of(uint64_t n)
    {
        return std::string("\0\0\0\1S", 5) + static_cast<char>(n);
    }
    void commit(int changes, enum err (*how)(struct kv_txn *))
    {
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(kv, true, &t), OK);
        for (int i = 0; i < changes; i++) {
            const std::string key = key_of(1 + rng_below(&rng, KEYS - 1));
            if (model.count(key) != 0 && rng_below(&rng, 3) == 0) {
                model.erase(key);
                ASSERT_EQ(kv_del(t, str(key)), OK);
            } else {
                model[key] = std::to_string(rng_below(&rng, 1000000)) + std::string(300, 'v');
                ASSERT_EQ(kv_put(t, str(key), str(model[key])), OK);
            }
        }
        ASSERT_EQ(how(t), OK);
    }
    /* The places of the last octets of those keys, in leaves and branches. */
    static void collect(const PageFile &file, uint64_t page, std::vector<uint64_t> *out)
    {
        for (uint64_t i = 0; i < file.nodes(page); i++) {
            if (file.key(file.node(page, i)).compare(0, 5, key_of(0), 0, 5) == 0) {
                out->push_back(file.behind_key(file.node(page, i)) - 1);
            }
            if (file.kind(page) == PageFile::BRANCH) {
                collect(file, file.child(page, i), out);
            }
        }
    }
    /* A seek and two steps. Each gives the model's row, or ERR_CORRUPT. */
    void walk(struct kv_txn *t, const std::string &from, bool forward)
    {
        struct slice k;
        struct slice v;
        SCOPED_CURSOR(c);
        ASSERT_EQ(kv_cursor_open(t, &c), OK);
        auto at = model.lower_bound(from);
        enum err e = kv_cursor_seek(c, str(from), &k, &v);
        for (int steps = 0; e != ERR_CORRUPT; steps++) {
            ASSERT_EQ(e, at == model.end() ? ERR_NOTFOUND : OK);
            ASSERT_TRUE(e != OK || (text(k) == at->first && text(v) == at->second))
                << steps << (forward ? " behind " : " before ") << testing::PrintToString(from);
            if (steps == 2 || at == (forward ? model.end() : model.begin())) {
                return;
            }
            std::advance(at, forward ? 1 : -1);
            e = forward ? kv_cursor_next(c, &k, &v) : kv_cursor_prev(c, &k, &v);
        }
        errors++;
    }
    void walk_from_all(struct kv_txn *t)
    {
        for (uint64_t n = 0; n < KEYS && !HasFailure(); n++) {
            walk(t, key_of(n), true);
            walk(t, key_of(n), false);
        }
    }

    static constexpr uint64_t KEYS = 64;
    QuickDir dir;
    struct kv *kv = nullptr;
    struct rng rng = {};
    std::map<std::string, std::string> model;
    uint64_t errors = 0;
};

TEST_F(HiddenKeys, AWrongBitInAKeyHidesNoRow)
{
    const PageFile file(dir.file());
    for (int round = 0; round < 4 && !HasFailure(); round++) {
        std::vector<uint64_t> places;
        struct kv_txn *t = nullptr;
        commit(40, kv_commit);
        collect(file, file.root(PageFile::ROWS), &places);
        commit(25, kv_commit_durable);
        std::thread([&] { EXPECT_EQ(kv_begin(kv, false, &t), OK); }).join(); /* the writer's thread would publish */
        errors = 0;
        walk_from_all(t);
        EXPECT_EQ(errors, 0u);
        for (size_t i = 0; i < places.size() * 7 && !HasFailure(); i++) {
            SCOPED_TRACE("bit " + std::to_string(i % 7) + " of " + std::to_string(file.number_at(places[i / 7], 1)));
            file.flip(places[i / 7], i % 7);
            walk_from_all(t);
            file.flip(places[i / 7], i % 7);
        }
        EXPECT_GT(errors, 0u);
        kv_abort(t);
    }
}

} // namespace
