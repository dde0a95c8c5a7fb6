/* Readers merge hidden commits with LMDB's pages (storage/kv/overlay.h). A damaged key there must not let them miss a
 * row without an error. */
#include <map>
#include <thread>

extern "C" {
#include "proto/base/bytes.h"
#include "proto/base/kv_scope.h"
#include "proto/base/rng.h"
#include "replication/log/kv_checked_run.h"
}

#include "../../storage/kv/kv_fixture.h"
#include "../../storage/kv/page_file.h"
#include "tests/support/thorough.hh"

namespace
{

/* The parameter: whether the rows are chunks, whose keys have no checksum of their own. */
class HiddenKeys : public testing::TestWithParam<bool>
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
        const struct repl_key key = GetParam() ? key_chunk(1, n, 0, 0) : key_index(1, 'S', n);
        return text(repl_key_slice(&key));
    }
    std::string value_for(const std::string &key)
    {
        const std::string data = std::to_string(rng_below(&rng, 1000000)) + std::string(300, 'v');
        uint8_t crc[4];
        put_le32(crc, GetParam() ? row_chunk_crc(str(key).p, str(data)) : 0);
        return text(slice_make(crc, sizeof(crc))) + data;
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
                model[key] = value_for(key);
                ASSERT_EQ(kv_put(t, str(key), str(model[key])), OK);
            }
        }
        ASSERT_EQ(how(t), OK);
    }
    /* The nodes with those keys, and whether they are in a leaf. */
    static void collect(const PageFile &file, uint64_t page, std::map<uint64_t, bool> *out)
    {
        for (uint64_t i = 0; i < file.nodes(page); i++) {
            if (file.key(file.node(page, i)).compare(0, KEY_HEAD_BYTES, key_of(0), 0, KEY_HEAD_BYTES) == 0) {
                (*out)[file.node(page, i)] = file.kind(page) == PageFile::LEAF;
            }
            if (file.kind(page) == PageFile::BRANCH) {
                collect(file, file.child(page, i), out);
            }
        }
    }
    /* A seek and two steps. Each gives the model's row, or ERR_CORRUPT. The reader of a body finds out by itself that a
     * chunk is wrong or missing. */
    void walk(struct kv_txn *t, const std::string &from, bool forward)
    {
        struct stored_row r;
        SCOPED_CURSOR(c);
        ASSERT_EQ(kv_cursor_open(t, &c), OK);
        auto at = model.lower_bound(from);
        enum err e = kv_cursor_seek(c, str(from), &r.key, &r.bytes);
        for (int steps = 0; e != ERR_CORRUPT; steps++) {
            if (GetParam() && ((e == OK && !row_is_sound(&r)) || (at != model.end() && at->first == damaged))) {
                return;
            }
            ASSERT_EQ(e, at == model.end() ? ERR_NOTFOUND : OK);
            ASSERT_TRUE(e != OK || (text(r.key) == at->first && text(r.bytes) == at->second))
                << steps << (forward ? " behind " : " before ") << testing::PrintToString(from);
            if (steps == 2 || at == (forward ? model.end() : model.begin())) {
                return;
            }
            std::advance(at, forward ? 1 : -1);
            e = forward ? kv_cursor_next(c, &r.key, &r.bytes) : kv_cursor_prev(c, &r.key, &r.bytes);
        }
        errors++;
    }
    /* Damage to the structure would stop the node. Whether it is that, the repair has to find out. */
    void forget_damaged_rows()
    {
        struct damage_list *noted = &kv_checked_of(kv)->damage;
        for (struct damage *d = damage_nth(noted, 0); d != nullptr; d = damage_nth(noted, 0)) {
            EXPECT_EQ(d->kind, DAMAGE_ROW);
            damage_remove(noted, d);
        }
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
    std::string damaged; /* the key that a leaf had before its bit flipped */
    uint64_t errors = 0;
};

TEST_P(HiddenKeys, AWrongBitInAKeyHidesNoRow)
{
    const PageFile file(dir.file());
    for (int round = 0; round < short_or_thorough(2, 4) && !HasFailure(); round++) {
        std::map<uint64_t, bool> nodes;
        struct kv_txn *t = nullptr;
        commit(40, kv_commit);
        collect(file, file.root(PageFile::ROWS), &nodes);
        commit(25, kv_commit_durable);
        std::thread([&] { EXPECT_EQ(kv_begin(kv, false, &t), OK); }).join(); /* the writer's thread would publish */
        errors = 0;
        walk_from_all(t);
        EXPECT_EQ(errors, 0u);
        for (const auto &[node, is_in_leaf] : nodes) {
            damaged = is_in_leaf ? file.key(node) : "";
            for (uint64_t bit = 0; bit < 7 && !HasFailure(); bit++) {
                SCOPED_TRACE("bit " + std::to_string(bit) + " of " + testing::PrintToString(file.key(node)));
                file.flip(node + 8 + KEY_INDEX_BYTES - 1, bit);
                walk_from_all(t);
                forget_damaged_rows();
                file.flip(node + 8 + KEY_INDEX_BYTES - 1, bit);
            }
        }
        EXPECT_GT(errors, 0u);
        kv_abort(t);
    }
}

INSTANTIATE_TEST_SUITE_P(RowsAndChunks, HiddenKeys, testing::Bool());

} // namespace
