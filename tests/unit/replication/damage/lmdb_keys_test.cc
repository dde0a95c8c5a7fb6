/* In a file, a key with a wrong bit stays in its place, out of order. A kv_mem would sort it. */
#include <algorithm>
#include <thread>

extern "C" {
#include "replication/log/row_checksum.h"
}

#include "../../storage/kv/kv_fixture.h"
#include "../../storage/kv/page_file.h"
#include "repair_fixture.h"
#include "tests/support/thorough.hh"

namespace
{

constexpr struct shard_id SECOND = {1};

class LmdbKeys : public Repair, public testing::WithParamInterface<uint64_t>
{
  protected:
    void SetUp() override
    {
        Repair::SetUp();
        kv_close(nodes[2]->kv);
        ASSERT_EQ(open_lmdb(dir.file(), &disks[2], 64 << 20, 1 << 30), OK);
        ASSERT_EQ(kv_checked_open(disks[2], &nodes[2]->kv), OK);
        begin();
        file = std::make_unique<PageFile>(dir.file());
        rng_seeded_init(&rng, GetParam());
        deliver_some(60);
    }
    void deliver_some(uint64_t n)
    {
        for (; n > 0; n--) {
            store("mail", some_body());
        }
    }
    std::string some_body()
    {
        return pattern(rng_below(&rng, chunks_max) * REPL_BODY_CHUNK_DATA + 300 + rng_below(&rng, 3000), 0);
    }
    /* Node 2 is its sole server. Its rows follow those of the first. */
    void add_second_shard()
    {
        const struct repl_fsm fsm = second.fsm();
        ASSERT_EQ(volume_replica_open(nodes[2]->volume, SECOND, {2}, &fsm), OK);
        ASSERT_EQ(volume_state_prefix(nodes[2]->volume, SECOND, second.prefix), OK);
        run(100);
        for (int i = 0; i < 15; i++) {
            Write w(SECOND.v, "mail", some_body());
            propose(2, &w);
            ASSERT_TRUE(until([&] { return w.answers > 0; }));
            ASSERT_EQ(w.status, OK);
        }
    }
    void checkpoint()
    {
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(disks[2], true, &t), OK);
        ASSERT_EQ(kv_commit(t), OK);
        ASSERT_EQ(kv_begin(disks[2], true, &t), OK);
        ASSERT_EQ(kv_commit_checkpoint(t), OK);
    }
    /* Appends the places of the leaves' nodes, in order. */
    void collect(uint64_t page, std::vector<uint64_t> *out) const
    {
        for (uint64_t i = 0; i < file->nodes(page); i++) {
            if (file->kind(page) == PageFile::BRANCH) {
                collect(file->child(page, i), out);
            } else {
                out->push_back(file->node(page, i));
            }
        }
    }
    /* Mostly the first or last one of a leaf, or of a kind of rows. */
    uint64_t choose_node()
    {
        std::vector<uint64_t> all;
        std::vector<uint64_t> edges;
        collect(file->root(PageFile::ROWS), &all);
        const bool by_leaf = rng_below(&rng, 2) == 0;
        for (size_t i = 0; i < all.size(); i++) {
            const uint64_t next = all[(i + 1) % all.size()];
            if (by_leaf ? all[i] / PageFile::PAGE != next / PageFile::PAGE
                        : file->key(all[i]).compare(0, KEY_HEAD_BYTES, file->key(next), 0, KEY_HEAD_BYTES) != 0) {
                edges.insert(edges.end(), {all[i], next});
            }
        }
        const std::vector<uint64_t> &among = rng_below(&rng, 3) == 0 ? all : edges;
        return among[rng_below(&rng, among.size())];
    }
    /* A chunk that lies in its leaf, and gets shorter when bit 1 of its size flips. */
    uint64_t small_chunk() const
    {
        std::vector<uint64_t> all;
        collect(file->root(PageFile::ROWS), &all);
        for (size_t i = 1; i < all.size(); i++) {
            if (row_is_chunk(slice_of(file->key(all[i]))) && !file->is_large(all[i]) &&
                (file->number_at(all[i], 1) & 2) != 0) {
                return all[i];
            }
        }
        ADD_FAILURE() << "there is no such chunk";
        return all[0];
    }
    uint64_t node_of(const std::string &key) const
    {
        std::vector<uint64_t> all;
        collect(file->root(PageFile::ROWS), &all);
        const auto at = std::find_if(all.begin(), all.end(), [&](uint64_t node) { return file->key(node) == key; });
        EXPECT_TRUE(at != all.end());
        return at != all.end() ? *at : all[0];
    }
    void try_scrub(struct shard_id shard = SHARD)
    {
        struct volume_scrub s = {};
        s.shard = shard;
        EXPECT_TRUE(until([&] {
            return volume_scrub_step(nodes[2]->volume, &s, 10000) == ERR_CORRUPT || s.done || nodes[2]->broken;
        }));
    }
    /* On a thread of its own, as in a node: it then reads the latest commits from memory. */
    void try_scrub_beside_hidden_commits(struct shard_id shard)
    {
        struct volume_scrub s = {};
        enum err e = OK;
        s.shard = shard;
        for (int i = 0; i < 100 && e != ERR_CORRUPT && !s.done && !nodes[2]->broken; i++) {
            store("mail", pattern(100, 0));
            std::thread([&] { e = volume_scrub_step(nodes[2]->volume, &s, 300000); }).join();
            run(50);
        }
        EXPECT_TRUE(e == ERR_CORRUPT || s.done || nodes[2]->broken);
    }
    /* Node 2 then stops, as a program would. */
    bool has_damaged_structure()
    {
        run(50);
        if (nodes[2]->broken) {
            stop(2);
        }
        return nodes[2]->broken;
    }

    QuickDir dir;
    std::unique_ptr<PageFile> file;
    struct rng rng = {};
    uint64_t chunks_max = 3;
    Machine second;
};

TEST_P(LmdbKeys, ARowWithAWrongBitInItsKeyIsHealedWhileMailComes)
{
    chunks_max = 14;
    deliver_some(10);
    add_second_shard();
    for (int i = 0; i < short_or_thorough(15, 60) && !HasFailure(); i++) {
        checkpoint();
        const uint64_t node = choose_node();
        const std::string key = file->key(node);
        const uint64_t bit = rng_below(&rng, 8 * key.size());
        SCOPED_TRACE("bit " + std::to_string(bit) + " of " + testing::PrintToString(key));
        file->flip(node + 8, bit);
        deliver_some(rng_below(&rng, 2) * rng_below(&rng, 8));
        const struct shard_id shard = memcmp(key.data(), second.prefix, KEY_REPLICA_BYTES) == 0 ? SECOND : SHARD;
        if (i % 2 == 0) {
            try_scrub(shard);
        } else {
            try_scrub_beside_hidden_commits(shard);
        }
        if (has_damaged_structure()) {
            return; /* a split has copied the key into a branch */
        }
        ASSERT_TRUE(heals(2));
        EXPECT_EQ(scrub(2).damaged + scrub(2, SECOND).damaged, 0u);
        expect_clean(2);
    }
    expect_equal_states();
    EXPECT_EQ(count(2, whole(2, "B")), count(1, whole(1, "B")));
}

/* A search for such a key may end at the body's end, far from the row. */
TEST_P(LmdbKeys, AChunkOfALongBodyWithAWrongNumberIsHealed)
{
    const uint32_t chunks = 15;
    const std::string body = pattern(chunks * REPL_BODY_CHUNK_DATA - 100, 3);
    const uint64_t mail = store("mail", body);
    deliver_some(3);
    for (uint32_t chunk = 0; chunk < chunks && !HasFailure(); chunk++) {
        SCOPED_TRACE(chunk);
        checkpoint();
        file->flip(node_of(whole(2, chunk_key(mail, chunk))) + 8 + KEY_BODY_BYTES, 8 * (GetParam() % 4) + 6);
        EXPECT_GT(scrub(2).damaged, 0u);
        ASSERT_TRUE(heals(2));
        EXPECT_EQ(read_body(2, mail, body), OK);
        EXPECT_EQ(health(2).repaired, chunk + 1);
    }
}

TEST_P(LmdbKeys, ABodyWithAWrongChunkNumberAndOtherWrongBytesIsHealed)
{
    const std::string body = pattern(15 * REPL_BODY_CHUNK_DATA - 100, 3);
    const uint64_t mail = store("mail", body);
    for (const auto &[by_key, by_value] : {std::pair(1u, 12u), {12u, 1u}, {5u, 6u}, {6u, 5u}, {3u, 3u}}) {
        SCOPED_TRACE(by_key);
        checkpoint();
        file->flip(file->value(node_of(whole(2, chunk_key(mail, by_value)))) + 100, 0);
        file->flip(node_of(whole(2, chunk_key(mail, by_key))) + 8 + KEY_BODY_BYTES, 8 * (GetParam() % 4) + 6);
        EXPECT_GT(scrub(2).damaged, 0u);
        ASSERT_TRUE(heals(2));
        ASSERT_EQ(read_body(2, mail, body), OK);
    }
}

/* A seek still finds that row, by going on from the leaf before, but a write would double it. */
TEST_P(LmdbKeys, ABranchKeyThatHidesOneRowIsDamageToTheStructure)
{
    checkpoint();
    const uint64_t node = file->node(file->root(PageFile::ROWS), 1);
    const std::string key = file->key(node);
    ASSERT_EQ(key[KEY_REPLICA_BYTES], 'B');
    const int raised = key.back() ^ (key.back() + 1); /* the bits in which the next chunk's number differs */
    for (int bit = 0; raised >> bit != 0; bit++) {
        file->flip(node + 8 + key.size() - 1, bit);
    }
    try_scrub();
    EXPECT_TRUE(has_damaged_structure());
}

/* A read finds only a wrong checksum. The write of the peer's chunk finds that the nodes do not fill the leaf. */
TEST_P(LmdbKeys, AChunkWithAWrongSizeIsDamageToTheStructure)
{
    checkpoint();
    file->flip(small_chunk(), 1);
    try_scrub();
    run(1000);
    EXPECT_TRUE(has_damaged_structure());
}

TEST_P(LmdbKeys, AChunksKeyThatCannotBeCorrectedInItsLeafIsDamageToTheStructure)
{
    checkpoint();
    const uint64_t node = small_chunk();
    file->flip(node + 4, 1); /* a flag that reads ignore */
    file->flip(node + 8 + KEY_HEAD_BYTES, 0);
    try_scrub();
    run(1000);
    EXPECT_TRUE(has_damaged_structure());
}

/* PB_KEY_SEEDS=n tries more. */
uint64_t seeds()
{
    const char *n = getenv("PB_KEY_SEEDS");
    return n != nullptr ? strtoull(n, nullptr, 10) : 2;
}

INSTANTIATE_TEST_SUITE_P(Seeds, LmdbKeys, testing::Range<uint64_t>(0, seeds()));

} // namespace
