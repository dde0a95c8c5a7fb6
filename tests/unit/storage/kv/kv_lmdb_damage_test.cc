/* A volume whose pages are damaged refuses to change them, or ends the process with the remedy. */
#include <signal.h>

#include <algorithm>
#include <memory>

#include "kv_fixture.h"
#include "page_file.h"

namespace
{

/* qemu-user adds a line about the signal. */
constexpr const char *STOPPED =
    "^[^\n]*\"event\":\"kv.damaged\"[^\n]*node add --replace[^\n]*backup[^\n]*\n(qemu: [^\n]*\n)?$";

class Damage : public testing::Test
{
  protected:
    /* Keys and values have even sizes, so no size can change unseen within a node's padding. */
    void SetUp() override
    {
        struct kv_txn *t;
        ASSERT_EQ(open(), OK);
        ASSERT_EQ(kv_begin(kv, true, &t), OK);
        for (int i = 1000; i < 1200; i++) {
            ASSERT_EQ(kv_put(t, str("k:" + std::to_string(i)), str(std::string(100, 'v'))), OK);
        }
        ASSERT_EQ(kv_put(t, str("large1"), str(std::string(KV_CHUNK_BYTES, 'v'))), OK);
        ASSERT_EQ(kv_put(t, str("large2"), str(std::string(KV_CHUNK_BYTES, 'v'))), OK);
        ASSERT_EQ(kv_commit_checkpoint(t), OK);
        file = std::make_unique<PageFile>(dir.file());
        root = file->root(PageFile::ROWS);
        leaf = file->child(root, 1);
        first = file->key(file->node(leaf, 0));
    }
    void TearDown() override
    {
        kv_close(kv);
    }
    enum err open()
    {
        return open_lmdb(dir.file(), &kv, 64 << 20, 1 << 30);
    }

    /* Seeks, flips the bit, writes `key` through the cursor or deletes the row ("" for that), and undoes the flip. */
    enum err change(const std::string &sought, const std::string &key, uint64_t at, uint64_t bit)
    {
        struct kv_txn *t;
        struct kv_cursor *c;
        struct slice k;
        struct slice v;
        uint8_t *p;
        EXPECT_EQ(kv_begin(kv, true, &t), OK);
        EXPECT_EQ(kv_cursor_open(t, &c), OK);
        (void)!kv_cursor_seek(c, str(sought), &k, &v);
        file->flip(at, bit);
        enum err e = key.empty() ? kv_cursor_del(c) : kv_cursor_reserve(c, str(key), 0, &p);
        file->flip(at, bit);
        kv_cursor_close(c);
        if (e == OK) {
            kv_abort(t);
            return OK;
        }
        EXPECT_EQ(kv_put(t, str("other"), str("")), e);
        return kv_commit(t);
    }

    std::string read(const std::string &key)
    {
        struct kv_txn *t;
        EXPECT_EQ(kv_begin(kv, false, &t), OK);
        std::string value = get(t, key);
        kv_abort(t);
        return value;
    }

    QuickDir dir;
    struct kv *kv = nullptr;
    std::unique_ptr<PageFile> file;
    uint64_t root = 0;
    uint64_t leaf = 0;
    std::string first; /* its first key */
};

TEST_F(Damage, NoWrongBitInTheHeadsOfALeafAndItsNodesIsCopied)
{
    std::vector<uint64_t> places = {0, 1, 2, 3, 4, 5, 6, 7, 10, 11, 12, 13, 14, 15};
    for (uint64_t i = 1; i < file->nodes(leaf); i += 5) {
        places.insert(places.end(), {16 + 2 * i, 17 + 2 * i});
        for (uint64_t byte = 0; byte < 8; byte++) {
            places.push_back(file->node(leaf, i) % PAGE + byte);
        }
    }
    for (uint64_t at : places) {
        for (uint64_t bit = 0; bit < 8; bit++) {
            ASSERT_EQ(change(first, first, leaf * PAGE + at, bit), ERR_CORRUPT) << at << " " << bit;
            ASSERT_EQ(change(first, "", leaf * PAGE + at, bit), ERR_CORRUPT) << at << " " << bit;
        }
    }
    EXPECT_EQ(change(first, first, leaf * PAGE + 8, 0), OK); /* the pad */
}

TEST_F(Damage, ANewKeyBetweenTwoLeavesOrBehindTheLastVerifiesThem)
{
    const uint64_t before = file->child(root, 0);
    const uint64_t last = file->child(root, file->nodes(root) - 1);
    const std::string left = file->key(file->node(before, file->nodes(before) - 1));
    for (uint64_t page : {before, leaf}) {
        EXPECT_EQ(change(first, left + "x", page * PAGE + 14, 1), ERR_CORRUPT);
        EXPECT_EQ(change(left, left + "x", page * PAGE + 14, 1), ERR_CORRUPT);
    }
    EXPECT_EQ(change("z", "z", last * PAGE + 14, 1), ERR_CORRUPT);
    EXPECT_EQ(change("z", "z", leaf * PAGE + 14, 1), OK);
}

TEST_F(Damage, ABranchWithAWrongBitIsNotCopied)
{
    for (uint64_t at : {root * PAGE, root * PAGE + 15, root * PAGE + 17, file->node(root, 3) + 7}) {
        EXPECT_EQ(change(first, first, at, 6), ERR_CORRUPT) << at % PAGE;
        EXPECT_EQ(change(first, "", at, 6), ERR_CORRUPT) << at % PAGE;
    }
}

/* Three rows fill a leaf and eight children a branch, so deletes soon merge pages on each level. Whichever page has a
 * wrong bound, the deletes stop before LMDB has copied it. */
TEST_F(Damage, ARunOfDeletesMergesWithNoDamagedSibling)
{
    const auto key = [](int i) { return "m:" + std::to_string(1000 + i) + std::string(480, 'k'); };
    const int rows = 150;
    struct kv_txn *t;
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    for (int i = 0; i < rows; i++) {
        ASSERT_EQ(kv_put(t, str(key(i)), str(std::string(500, 'v'))), OK);
    }
    ASSERT_EQ(kv_commit_checkpoint(t), OK);
    ASSERT_GE(file->depth(PageFile::ROWS), 3U);
    int refused = 0;
    for (uint64_t page : file->pages_in_use()) {
        if (file->kind(page) == PageFile::OVERFLOW) {
            continue;
        }
        for (bool upwards : {true, false}) {
            struct kv_cursor *c;
            struct slice k;
            struct slice v;
            enum err e = OK;
            ASSERT_EQ(kv_begin(kv, true, &t), OK);
            ASSERT_EQ(kv_cursor_open(t, &c), OK);
            file->flip(page * PAGE + 15, 6); /* upper: no read uses it, and LMDB moves nodes to there */
            for (int i = 0; i < rows && e == OK; i++) {
                ASSERT_EQ(kv_cursor_seek(c, str(key(upwards ? i : rows - 1 - i)), &k, &v), OK);
                e = kv_cursor_del(c);
            }
            file->flip(page * PAGE + 15, 6);
            const bool has_rows = file->key(file->node(page, file->nodes(page) - 1))[0] == 'm';
            ASSERT_TRUE(e == ERR_CORRUPT || (e == OK && !has_rows)) << page;
            refused += e == ERR_CORRUPT;
            kv_cursor_close(c);
            kv_abort(t);
        }
    }
    EXPECT_GT(refused, 2 * rows / 4);
}

TEST_F(Damage, ADeleteVerifiesTheSiblingOnlyOnceItsLeafGetsEmpty)
{
    const uint64_t before = file->child(root, 0);
    struct kv_txn *t;
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    uint64_t left = file->nodes(leaf);
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    ASSERT_EQ(kv_cursor_open(t, &c), OK);
    file->flip(before * PAGE + 15, 6);
    while (left > 0 && kv_cursor_seek(c, str(first), &k, &v) == OK && kv_cursor_del(c) == OK) {
        left--;
    }
    file->flip(before * PAGE + 15, 6);
    EXPECT_EQ(left, 9U); /* of 116 bytes each: eight are less than a quarter of the page */
    kv_cursor_close(c);
    EXPECT_EQ(kv_commit(t), ERR_CORRUPT);
}

TEST_F(Damage, ALargeValueWithAWrongHeadIsNotFreed)
{
    const uint64_t last = file->child(root, file->nodes(root) - 1);
    const uint64_t page = file->value(file->node(last, file->nodes(last) - 2)) / PAGE;
    for (uint64_t bit = 0; bit < 128; bit++) {
        const enum err expected = bit / 16 == 4 ? OK : ERR_CORRUPT; /* the pad */
        ASSERT_EQ(change("large1", "large1", page * PAGE, bit), expected) << bit;
        ASSERT_EQ(change("large1", "", page * PAGE, bit), expected) << bit;
    }
}

TEST_F(Damage, ALargeValueThatKeptSparePagesIsSound)
{
    struct kv_txn *t;
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    ASSERT_EQ(kv_put(t, str("shrunk"), str(std::string(20000, 'v'))), OK);
    ASSERT_EQ(kv_put(t, str("shrunk"), str("v")), OK);
    ASSERT_EQ(kv_commit(t), OK);
    EXPECT_EQ(change("shrunk", "", leaf * PAGE + 8, 0), OK);
}

TEST_F(Damage, RowsOfImpossibleSizesAreNotGivenOut)
{
    const uint64_t node = file->node(leaf, 1);
    const std::vector<std::vector<uint64_t>> flips = {{49, 50}, {57}, {12}, {31}}; /* keys of 0 and 518 bytes; values */
    for (const auto &bits : flips) {
        struct kv_txn *t;
        struct kv_cursor *c;
        struct slice k;
        struct slice v;
        ASSERT_EQ(kv_begin(kv, false, &t), OK);
        ASSERT_EQ(kv_cursor_open(t, &c), OK);
        ASSERT_EQ(kv_cursor_seek(c, str(first), &k, &v), OK);
        std::for_each(bits.begin(), bits.end(), [&](uint64_t bit) { file->flip(node, bit); });
        EXPECT_EQ(kv_cursor_next(c, &k, &v), ERR_CORRUPT);
        std::for_each(bits.begin(), bits.end(), [&](uint64_t bit) { file->flip(node, bit); });
        kv_cursor_close(c);
        kv_abort(t);
    }
    file->flip(file->node(leaf, 0), 31);
    EXPECT_EQ(read(first), "ERR_CORRUPT");
}

/* It goes `turn` rows forward and one back, again and again: so it leaves each leaf, and turns, at many places. */
TEST_F(Damage, AScanGivesEachRowInItsPlaceWhateverItsKeyHasBecome)
{
    const uint64_t nodes = file->nodes(leaf);
    for (uint64_t node : {uint64_t{0}, nodes / 2, nodes - 1}) {
        for (uint64_t bit : {0u, 2u}) { /* the key's first letter becomes a lower one, or a higher one */
            file->flip(file->node(leaf, node) + 8, bit);
            for (int turn : {2, 7, 1000}) {
                struct kv_txn *t;
                struct kv_cursor *c;
                struct slice k;
                struct slice v;
                ASSERT_EQ(kv_begin(kv, false, &t), OK);
                ASSERT_EQ(kv_cursor_open(t, &c), OK);
                for (int at = 999, steps = 1; at < 1199; steps++) {
                    const bool back = steps % (turn + 1) == 0;
                    at += back ? -1 : 1;
                    ASSERT_EQ(back ? kv_cursor_prev(c, &k, &v) : kv_cursor_next(c, &k, &v), OK);
                    ASSERT_TRUE(slice_eq(slice_sub(k, 2, k.n), str(std::to_string(at)))) << at;
                    ASSERT_EQ(v.n, 100u);
                }
                ASSERT_EQ(kv_cursor_next(c, &k, &v), OK);
                EXPECT_EQ(v.n, KV_CHUNK_BYTES);
                kv_cursor_close(c);
                kv_abort(t);
            }
            file->flip(file->node(leaf, node) + 8, bit);
        }
    }
}

TEST_F(Damage, AScanStopsAtARowOfAnImpossibleSize)
{
    const uint64_t node = file->node(leaf, 9);
    for (uint64_t bit : {57u, 12u, 31u}) {
        struct kv_txn *t;
        struct kv_cursor *c;
        struct slice k;
        struct slice v;
        file->flip(node, bit);
        ASSERT_EQ(kv_begin(kv, false, &t), OK);
        ASSERT_EQ(kv_cursor_open(t, &c), OK);
        ASSERT_EQ(kv_cursor_seek(c, str(first), &k, &v), OK);
        for (int i = 1; i < 9; i++) {
            ASSERT_EQ(kv_cursor_next(c, &k, &v), OK);
        }
        EXPECT_EQ(kv_cursor_next(c, &k, &v), ERR_CORRUPT);
        kv_cursor_close(c);
        kv_abort(t);
        file->flip(node, bit);
    }
}

TEST_F(Damage, AReaderGoesOnGettingErrorsAfterAChildOutsideTheFile)
{
    struct kv_txn *t;
    file->flip(file->node(root, 1), 30);
    ASSERT_EQ(kv_begin(kv, false, &t), OK);
    EXPECT_EQ(get(t, first), "ERR_CORRUPT");
    EXPECT_EQ(get(t, first), "ERR_CORRUPT");
    kv_abort(t);
}

TEST_F(Damage, TheLogIsNotReplayedIntoADamagedLeafAndTheErrorNamesTheRemedy)
{
    QuickDir other;
    struct kv *again;
    std::string why;
    put(kv, first, "new");
    copy_volume(dir.file(), other.file());
    PageFile(other.file()).flip(leaf * PAGE + 15, 6);
    ASSERT_EQ(open_lmdb(other.file(), &again, 0, 0, &why), ERR_CORRUPT);
    EXPECT_NE(why.find("node add --replace"), std::string::npos) << why;
}

using DamageDeathTest = Damage;

TEST_F(DamageDeathTest, AFailedAssertionOfLmdbNamesTheRemedy)
{
    const uint64_t wrong = file->number_at(root * PAGE + 12, 2) ^ 18; /* a branch with one child */
    for (uint64_t bit = 0; bit < 16; bit++) {
        if ((wrong >> bit & 1) != 0) {
            file->flip(root * PAGE + 12, bit);
        }
    }
    EXPECT_EXIT(read(first), testing::KilledBySignal(SIGABRT), STOPPED);
}

TEST_F(DamageDeathTest, ACommitDoesNotChangeADamagedPageOfTheFreeList)
{
    const auto commit = [&] {
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(kv, true, &t), OK);
        ASSERT_EQ(kv_put(t, str(first), str("new")), OK);
        ASSERT_EQ(kv_commit(t), OK);
    };
    commit();
    const uint64_t at = file->root(PageFile::FREE_LIST) * PAGE + 14;
    file->flip(at, 3);
    EXPECT_EXIT(commit(), testing::KilledBySignal(SIGABRT), STOPPED);
    file->flip(at, 3);
}

TEST_F(DamageDeathTest, AFaultOfLmdbOutsideTheMapNamesTheRemedy)
{
    file->flip(file->node(leaf, 0) + 4, 2); /* F_DUPDATA: LMDB follows a null pointer */
    EXPECT_EXIT(read(first), testing::KilledBySignal(SIGABRT), STOPPED);
}

TEST_F(DamageDeathTest, ACallersFaultInTheMapNamesTheRemedyAndAnotherFaultDoesNot)
{
    struct kv_txn *t;
    struct slice v;
    ASSERT_EQ(kv_begin(kv, false, &t), OK);
    ASSERT_EQ(kv_get(t, str(first), &v), OK);
    const volatile uint8_t *behind_the_file = v.p + (32 << 20);
    EXPECT_EXIT((void)*behind_the_file, testing::KilledBySignal(SIGABRT), STOPPED);
    EXPECT_DEATH(*reinterpret_cast<volatile int *>(8) = 1, "^$|Sanitizer|^qemu: ");
    kv_abort(t);
}

} // namespace
