/* What the store reads from the disk when none of its pages is in memory. */
#include <fcntl.h>
#include <sys/resource.h>

#include <cstdio>
#include <thread>

#include "kv_fixture.h"

namespace
{

constexpr int kChunks = 8000; /* of a page each */
constexpr long kPage = 4096;

struct Cost {
    long bytes, waits;
};

Cost cost_so_far()
{
    struct rusage r = {};
    EXPECT_EQ(getrusage(RUSAGE_THREAD, &r), 0);
    return {r.ru_inblock * 512, r.ru_majflt};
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
            cost = {cost_so_far().bytes - before.bytes, cost_so_far().waits - before.waits};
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

} // namespace
