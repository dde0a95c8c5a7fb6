/* What the store reads from the disk when none of its pages is in memory. */
#include <fcntl.h>
#include <sys/resource.h>

#include <cstdio>
#include <thread>

extern "C" {
#include "proto/base/kv_load.h"
}

#include "kv_fixture.h"
#include "page_file.h"

namespace
{

constexpr int kChunks = 8000; /* of a page each */
constexpr long kPage = 4096;

struct Cost {
    long bytes, waits;
    long sleeps; /* These include the waits for requested pages, which are no major faults. */
};

Cost cost_so_far()
{
    struct rusage r = {};
    EXPECT_EQ(getrusage(RUSAGE_THREAD, &r), 0);
    return {r.ru_inblock * 512, r.ru_majflt, r.ru_nvcsw};
}

std::string chunk_key(int i)
{
    char text[16];
    snprintf(text, sizeof(text), "k%07d", i);
    return text;
}

std::string chunk_value(int i)
{
    return std::string(KV_CHUNK_BYTES, static_cast<char>('a' + i % 26));
}

/* Loads ranges of `rows` rows, which begin `stride` rows apart. */
void load_ranges(struct kv_txn *t, int first, int stride, int rows, struct kv_load load = {})
{
    std::vector<std::pair<std::string, std::string>> keys;
    std::vector<struct kv_range> ranges;
    for (int i = first; i < kChunks; i += stride) {
        keys.emplace_back(chunk_key(i), chunk_key(i + rows));
    }
    for (const auto &[from, end] : keys) {
        ranges.push_back({str(from), str(end)});
    }
    load.ranges = ranges.data();
    load.n_ranges = ranges.size();
    kv_load(t, &load);
}

class ColdStore : public testing::Test
{
  protected:
    /* Beside the program, since /tmp may be in memory. */
    static void SetUpTestSuite()
    {
        struct kv *kv;
        struct kv_txn *t;
        dir = new TempDir(std::filesystem::read_symlink("/proc/self/exe").parent_path());
        ASSERT_EQ(open_lmdb(dir->file(), &kv), OK);
        ASSERT_EQ(kv_begin(kv, true, &t), OK);
        for (int i = 0; i < kChunks; i++) {
            ASSERT_EQ(kv_put(t, str(chunk_key(i)), str(chunk_value(i))), OK);
        }
        ASSERT_EQ(kv_commit(t), OK);
        kv_close(kv);
    }

    static void TearDownTestSuite()
    {
        delete dir;
    }

    void SetUp() override
    {
        ASSERT_EQ(open_lmdb(dir->file(), &kv), OK);
        int fd = open(dir->file().c_str(), O_RDONLY | O_CLOEXEC);
        ASSERT_EQ(fdatasync(fd), 0);
        ASSERT_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
        close(fd);
    }

    void TearDown() override
    {
        kv_close(kv);
    }

    /* Each on a thread of its own, which has not scanned before. */
    template <typename F> Cost cost_of(F read)
    {
        Cost cost = {};
        std::thread([&] {
            struct kv_txn *t;
            struct kv_cursor *c;
            const Cost before = cost_so_far();
            ASSERT_EQ(kv_begin(kv, false, &t), OK);
            ASSERT_EQ(kv_cursor_open(t, &c), OK);
            read(t, c);
            kv_cursor_close(c);
            kv_abort(t);
            const Cost after = cost_so_far();
            cost = {after.bytes - before.bytes, after.waits - before.waits, after.sleeps - before.sleeps};
        }).join();
        return cost;
    }

    static void walk(struct kv_cursor *c, int from, int n, bool prefetch)
    {
        struct slice key;
        struct slice value;
        ASSERT_EQ(kv_cursor_seek(c, str(chunk_key(from)), &key, &value), OK);
        if (prefetch) {
            kv_cursor_prefetch(c, static_cast<size_t>(n));
        }
        for (int i = from; i < from + n; i++) {
            ASSERT_TRUE(i == from || kv_cursor_next(c, &key, &value) == OK);
            ASSERT_EQ(text(value), chunk_value(i));
        }
    }

    static inline TempDir *dir;
    struct kv *kv = nullptr;
};

TEST_F(ColdStore, RowsThatLieFarApartCostTheirOwnPages)
{
    const Cost cost = cost_of([](struct kv_txn *t, struct kv_cursor *) {
        for (int i = 0; i < kChunks; i += 80) {
            ASSERT_EQ(get(t, chunk_key(i)), chunk_value(i));
        }
    });
    EXPECT_GE(cost.bytes, 100 * kPage);
    EXPECT_LE(cost.bytes, 200 * kPage);
}

TEST_F(ColdStore, ABodyIsReadAtOnceAndNothingBehindIt)
{
    const Cost cost = cost_of([](struct kv_txn *, struct kv_cursor *c) { walk(c, 3000, 30, true); });
    EXPECT_GE(cost.bytes, 30 * kPage);
    EXPECT_LE(cost.bytes, 35 * kPage);
    EXPECT_LE(cost.waits, 6);
}

TEST_F(ColdStore, AScanByACursorSeldomWaits)
{
    const Cost cost = cost_of([](struct kv_txn *, struct kv_cursor *c) { walk(c, 0, kChunks, false); });
    EXPECT_GE(cost.bytes, kChunks * kPage * 9 / 10);
    EXPECT_LE(cost.waits, kChunks / 32);
}

TEST_F(ColdStore, AScanByKeysSeldomWaits)
{
    const Cost cost = cost_of([](struct kv_txn *t, struct kv_cursor *) {
        for (int i = kChunks - 1; i >= 0; i--) {
            ASSERT_EQ(get(t, chunk_key(i)), chunk_value(i));
        }
    });
    EXPECT_LE(cost.waits, kChunks / 32);
}

TEST_F(ColdStore, ALoadReadsManyRangesTogetherAndLittleElse)
{
    const Cost load = cost_of([](struct kv_txn *t, struct kv_cursor *) { load_ranges(t, 0, 80, 8); });
    EXPECT_LE(load.bytes, 900 * kPage);
    EXPECT_LE(load.sleeps, 800 / 16);
    const Cost use = cost_of([](struct kv_txn *, struct kv_cursor *c) {
        for (int i = 0; i < kChunks; i += 80) {
            walk(c, i, 8, false);
        }
    });
    EXPECT_EQ(use.bytes, 0);
}

TEST_F(ColdStore, ALoadEndsAtItsLimits)
{
    auto pages = [this](size_t rows_max, size_t bytes_max, enum kv_load_what what) {
        const struct kv_load load = {nullptr, 0, rows_max, bytes_max, what};
        return cost_of([&](struct kv_txn *t, struct kv_cursor *) { load_ranges(t, 1000, 2000, 1000, load); }).bytes /
               kPage;
    };
    const long leaves = pages(0, 0, KV_LOAD_KEYS);
    EXPECT_GT(leaves, 4000 / 200);
    EXPECT_LT(leaves, 4000 / 80);
    EXPECT_EQ(pages(0, 0, KV_LOAD_FIRST_VALUE), 4);
    EXPECT_EQ(pages(11, 0, KV_LOAD_VALUES), 4 * 10);
    EXPECT_EQ(pages(0, 31 * KV_CHUNK_BYTES, KV_LOAD_VALUES), 4 * 20);
}

TEST(Load, SurvivesAnyWrongBitInABranchOrALeaf)
{
    QuickDir dir;
    struct kv *kv;
    struct kv_txn *t;
    ASSERT_EQ(open_lmdb(dir.file(), &kv), OK);
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    for (int i = 0; i < 100; i++) {
        ASSERT_EQ(kv_put(t, str(chunk_key(i) + std::string(500, 'k')), str(chunk_value(i))), OK);
    }
    ASSERT_EQ(kv_commit(t), OK);
    const PageFile file(dir.file());
    ASSERT_EQ(file.depth(PageFile::ROWS), 3u);
    const uint64_t branch = file.child(file.root(PageFile::ROWS), 1);
    ASSERT_EQ(kv_begin(kv, false, &t), OK);
    for (uint64_t page : {branch, file.child(branch, 1)}) {
        for (uint64_t at : {page * PAGE, page * PAGE + 16, file.node(page, 1), file.behind_key(file.node(page, 1))}) {
            for (uint64_t bit = 0; bit < 128; bit++) {
                file.flip(at, bit);
                load_ranges(t, 0, kChunks, 100);
                file.flip(at, bit);
            }
        }
    }
    EXPECT_EQ(get(t, chunk_key(39) + std::string(500, 'k')), chunk_value(39));
    kv_abort(t);
    kv_close(kv);
}

} // namespace
