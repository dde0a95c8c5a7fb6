/* A store in which every other page is free, so that a large commit finds no adjacent pages for its list of freed ones.
 */
#include "disk_sim.h"
#include "kv_fixture.h"

extern "C" {
#include "storage/kv/kv_pages.h"
#include "storage/kv/lmdb_internal.h"
}

namespace
{

constexpr int kPageRows = 32000; /* Each value fills a page. */
constexpr int kRowsPerCommit = 80;
constexpr int kDeleted = 6000;
constexpr uint64_t kFragmentedMapBytes = 1 << 30;

class FragmentedFreeList : public testing::Test
{
  protected:
    void SetUp() override
    {
        reopen();
        for (int first = 0; first < kPageRows; first += kRowsPerCommit) {
            struct kv_txn *t;
            ASSERT_EQ(kv_begin(kv, true, &t), OK);
            for (int row = first; row < first + kRowsPerCommit; row++) {
                ASSERT_EQ(kv_put(t, str(key(row)), str(std::string(KV_CHUNK_BYTES, 'x'))), OK);
            }
            ASSERT_EQ(kv_commit(t), OK);
        }
        for (int first = 0; first < kPageRows; first += kRowsPerCommit) {
            ASSERT_EQ(delete_every_other(first, kRowsPerCommit / 2), OK);
        }
        reopen(); /* The checkpoint makes the free pages reusable. */
    }
    void TearDown() override
    {
        disk::fault = nullptr;
        close();
    }
    void close()
    {
        if (kv != nullptr) {
            kv_close(kv);
            kv = nullptr;
        }
    }
    void reopen()
    {
        close();
        ASSERT_EQ(open_lmdb(dir.file(), &kv, kFragmentedMapBytes), OK);
    }
    static std::string key(int row)
    {
        return std::to_string(100000 + row);
    }
    enum err delete_every_other(int first, int count)
    {
        struct kv_txn *t;
        EXPECT_EQ(kv_begin(kv, true, &t), OK);
        for (int i = 0; i < count; i++) {
            EXPECT_EQ(kv_del(t, str(key(first + 2 * i))), OK);
        }
        return kv_commit(t);
    }
    size_t longest_free_list_row_bytes()
    {
        MDB_txn *txn;
        MDB_cursor *cursor;
        size_t longest = 0;
        EXPECT_EQ(mdb_txn_begin(lmdb_kv_of(kv)->env, nullptr, MDB_RDONLY, &txn), MDB_SUCCESS);
        EXPECT_EQ(mdb_cursor_open(txn, FREE_LIST_DBI, &cursor), MDB_SUCCESS);
        for (MDB_val row_key, value; mdb_cursor_get(cursor, &row_key, &value, MDB_NEXT) == MDB_SUCCESS;) {
            longest = std::max(longest, value.mv_size);
        }
        mdb_cursor_close(cursor);
        mdb_txn_abort(txn);
        return longest;
    }
    static void expect_no_page_is_lost(const std::string &path, uint64_t rows = kPageRows / 2 - kDeleted)
    {
        const struct kv_pages_config cfg = {};
        struct kv_pages_totals totals = {};
        struct buf why;
        buf_init(&why, 1000);
        EXPECT_EQ(kv_pages_verify(path.c_str(), &cfg, &totals, &why), OK);
        buf_fini(&why);
        EXPECT_EQ(totals.findings, 0u);
        EXPECT_EQ(totals.rows, rows);
        EXPECT_EQ((totals.pages + totals.free_pages) * PAGE, std::filesystem::file_size(path));
    }
    QuickDir dir;
    struct kv *kv = nullptr;
};

TEST_F(FragmentedFreeList, ALargeDeleteNeedsNoAdjacentPagesAndLosesNone)
{
    const uint64_t file_bytes = std::filesystem::file_size(dir.file());
    ASSERT_EQ(delete_every_other(1, kDeleted), OK);
    EXPECT_LE(longest_free_list_row_bytes(), size_t{KV_CHUNK_BYTES});
    close();
    EXPECT_EQ(std::filesystem::file_size(dir.file()), file_bytes);
    expect_no_page_is_lost(dir.file());
}

TEST_F(FragmentedFreeList, ValuesOfTwoPagesDoNotSearchTheWholeList)
{
    struct kv_txn *t;
    struct kv_cursor *c;
    struct slice found;
    struct slice value;
    uint8_t *reserved;
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    ASSERT_EQ(kv_cursor_open(t, &c), OK);
    for (int row = 0; row < 4000; row += 2) {
        ASSERT_EQ(kv_cursor_seek(c, str(key(row)), &found, &value), OK);
        ASSERT_EQ(kv_cursor_reserve(c, str(key(row)), KV_CHUNK_BYTES + 6, &reserved), OK);
        memset(reserved, 'y', KV_CHUNK_BYTES + 6);
    }
    kv_cursor_close(c);
    const struct lmdb_write_txn *txn = lmdb_write_txn_of(lmdb_txn_of(t)->txn);
    EXPECT_GT(txn->id - lmdb_env_tail_of(txn->env)->last_merged_row, 20u); /* This many rows were not searched. */
    ASSERT_EQ(kv_commit(t), OK);
    close();
    expect_no_page_is_lost(dir.file(), kPageRows / 2 + 2000);
}

TEST_F(FragmentedFreeList, ACrashWhileFreedPagesAreListedLosesNone)
{
    QuickDir crashed;
    int commits = 0;
    disk::fault = [&](const disk::Event &e, size_t *) {
        if (e.is_meta() && ++commits == 3) {
            copy_volume(dir.file(), crashed.file());
        }
        return 0;
    };
    ASSERT_EQ(delete_every_other(1, kDeleted), OK);
    disk::fault = nullptr;
    close();
    ASSERT_GT(commits, 3);
    ASSERT_EQ(open_lmdb(crashed.file(), &kv, kFragmentedMapBytes), OK);
    close();
    expect_no_page_is_lost(crashed.file());
}

} // namespace
