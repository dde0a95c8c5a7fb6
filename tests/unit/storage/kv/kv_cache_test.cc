/* What is special about the store for rows that can be made again; kv_test.cc has what all stores promise. */
extern "C" {
#include "storage/kv/kv_cache.h"
}

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>

#include <atomic>
#include <functional>
#include <random>
#include <thread>

extern "C" {
#include "storage/kv/map_guard.h"
}

#include "kv_fixture.h"

namespace
{

constexpr int kRows = 600;

class KvCache : public testing::Test
{
  protected:
    void TearDown() override
    {
        shut();
    }

    enum err open(uint64_t map_bytes = 64 << 20)
    {
        shut();
        return open_cache(dir.file(), &kv, map_bytes, &stop);
    }

    void shut()
    {
        if (kv != nullptr) {
            kv_close(kv);
        }
        kv = nullptr;
    }

    void fill_anew()
    {
        struct kv_txn *t;
        std::filesystem::remove(dir.file());
        ASSERT_EQ(OK, open());
        ASSERT_EQ(OK, kv_begin(kv, true, &t));
        for (int i = 0; i < kRows; i++) {
            ASSERT_EQ(OK, kv_put(t, str("key" + std::to_string(i)), str(std::string(i % 20 == 0 ? 4080 : 90, 'v'))));
        }
        ASSERT_EQ(OK, kv_commit(t));
    }

    /* ERR_NOTFOUND: it has come to the end. */
    enum err read_all()
    {
        struct kv_txn *t;
        struct kv_cursor *c;
        struct slice k;
        struct slice v;
        TRY(kv_begin(kv, false, &t));
        enum err e = kv_cursor_open(t, &c);
        bool opened = e == OK;
        while (e == OK) {
            e = kv_cursor_next(c, &k, &v);
        }
        if (opened) {
            kv_cursor_close(c);
        }
        kv_abort(t);
        return e;
    }

    /* Overwrites bytes at a random place behind the two meta pages, or anywhere. */
    void scribble(std::mt19937 &random, size_t n)
    {
        std::string garbage(n, '\0');
        for (char &c : garbage) {
            c = static_cast<char>(random());
        }
        int fd = ::open(dir.file().c_str(), O_WRONLY);
        auto page = static_cast<off_t>(random() % (std::filesystem::file_size(dir.file()) / 4096));
        const struct timespec long_ago[2] = {{1, 0}, {1, 0}}; /* the file's clock is coarse */
        ASSERT_EQ(static_cast<ssize_t>(n), pwrite(fd, garbage.data(), n, page * 4096 + random() % 32));
        ASSERT_EQ(0, futimens(fd, long_ago));
        close(fd);
    }

    QuickDir dir;
    bool stop = false;
    struct kv *kv = nullptr;
};

TEST_F(KvCache, a_map_that_exceeds_the_address_space_is_made_smaller)
{
    fill_anew();
    ASSERT_EQ(OK, open(uint64_t{1} << 60));
    EXPECT_EQ(ERR_NOTFOUND, read_all());
}

TEST_F(KvCache, it_is_one_private_file_that_outlasts_the_process)
{
    struct stat st;
    fill_anew();
    EXPECT_EQ(1, std::distance(std::filesystem::directory_iterator(dir.path), {}));
    ASSERT_EQ(0, stat(dir.file().c_str(), &st));
    EXPECT_EQ(0600u, st.st_mode & 0777);
    ASSERT_EQ(OK, open());
    EXPECT_EQ(nullptr, kv_cache_broken(kv));
    struct kv_txn *t;
    ASSERT_EQ(OK, kv_begin(kv, false, &t));
    EXPECT_EQ(std::string(90, 'v'), get(t, "key599"));
    kv_abort(t);
}

TEST_F(KvCache, a_file_that_is_cut_under_a_reader_breaks_the_store_and_no_more)
{
    for (uintmax_t bytes : {0, 8192, 20000}) {
        struct kv_txn *t;
        struct slice v;
        fill_anew();
        ASSERT_EQ(OK, kv_begin(kv, false, &t));
        ASSERT_EQ(OK, kv_get(t, str("key20"), &v));
        std::filesystem::resize_file(dir.file(), bytes);
        EXPECT_EQ(std::string(4080, 'v'), text(v));
        EXPECT_EQ(ERR_CORRUPT, read_all());
        kv_abort(t);
        EXPECT_NE(nullptr, kv_cache_broken(kv));
        EXPECT_EQ(ERR_CORRUPT, open());
    }
}

TEST_F(KvCache, a_file_that_is_cut_under_the_writer_breaks_the_store_and_no_more)
{
    const std::function<enum err(struct kv_txn *)> writes[] = {
        [](struct kv_txn *t) { return kv_put(t, str("key20"), str("new")); },
        [](struct kv_txn *t) { return kv_del(t, str("key20")); },
    };
    for (const auto &write : writes) {
        struct kv_txn *t;
        struct slice v;
        fill_anew();
        ASSERT_EQ(OK, kv_begin(kv, true, &t));
        ASSERT_EQ(OK, kv_get(t, str("key20"), &v));
        std::filesystem::resize_file(dir.file(), 8192);
        EXPECT_EQ(ERR_CORRUPT, write(t));
        kv_abort(t);
        EXPECT_NE(nullptr, kv_cache_broken(kv));
    }
    fill_anew();
    EXPECT_EQ(ERR_NOTFOUND, read_all());
}

/* As a search does that looks for many words in a large index. */
TEST_F(KvCache, a_reader_that_gets_300_megabytes_does_not_keep_them)
{
    struct kv_txn *t;
    struct slice v;
    enum err e = OK;
    fill_anew();
    ASSERT_EQ(OK, kv_begin(kv, false, &t));
    for (size_t bytes = 0; e == OK && bytes < 300000000; bytes += v.n) {
        e = kv_get(t, str("key20"), &v);
    }
    EXPECT_EQ(OK, e);
    kv_abort(t);
}

TEST_F(KvCache, garbage_in_an_open_file_is_survived_and_nothing_is_written_after_it)
{
    std::mt19937 random(1);
    int refused = 0;
    for (int round = 0; round < 200; round++) {
        struct kv_txn *t;
        fill_anew();
        scribble(random, round % 2 == 0 ? 4000 : 16);
        refused += read_all() == ERR_CORRUPT;
        ASSERT_EQ(ERR_CORRUPT, kv_begin(kv, true, &t));
    }
    EXPECT_GT(refused, 10);
}

TEST_F(KvCache, garbage_in_a_closed_file_is_refused_or_harmless)
{
    std::mt19937 random(2);
    int refused = 0;
    for (int round = 0; round < 200; round++) {
        fill_anew();
        shut();
        scribble(random, round % 2 == 0 ? 4000 : 16);
        enum err e = open();
        refused += e != OK;
        if (e == OK) {
            EXPECT_EQ(ERR_NOTFOUND, read_all());
            put(kv, "key300", "new");
        }
    }
    EXPECT_GT(refused, 10);
}

TEST_F(KvCache, a_deleted_file_is_noticed)
{
    fill_anew();
    std::filesystem::remove(dir.file());
    EXPECT_STREQ("it was deleted", kv_cache_broken(kv));
}

TEST_F(KvCache, a_full_map_refuses_the_transaction_and_breaks_nothing)
{
    struct kv_txn *t;
    ASSERT_EQ(OK, open(1 << 20));
    ASSERT_EQ(OK, kv_begin(kv, true, &t));
    EXPECT_EQ(ERR_FULL, kv_put(t, str("a"), str(std::string(2 << 20, 'x'))));
    EXPECT_EQ(ERR_FULL, kv_commit(t));
    put(kv, "a", "1");
    EXPECT_EQ(nullptr, kv_cache_broken(kv));
}

/* `ctl index status` asks on a reader's thread. ThreadSanitizer reports a race here. */
TEST_F(KvCache, another_thread_can_read_its_size_during_commits)
{
    struct kv_stat before;
    struct kv_stat last;
    std::atomic<bool> done = false;
    ASSERT_EQ(OK, open());
    kv_stat(kv, &before);
    std::thread reader([&] {
        while (!done) {
            kv_stat(kv, &last);
        }
        kv_stat(kv, &last);
    });
    for (int i = 0; i < 100; i++) {
        put(kv, "key" + std::to_string(i), std::string(4000, 'v'));
    }
    done = true;
    reader.join();
    EXPECT_GE(last.used_bytes, before.used_bytes + 100 * PAGE);
    EXPECT_LE(last.used_bytes, last.file_bytes);
}

TEST_F(KvCache, verifying_can_be_stopped)
{
    fill_anew();
    stop = true;
    EXPECT_EQ(ERR_SHUTDOWN, open());
}

TEST(MapGuardDeathTest, a_fault_outside_of_a_guarded_call_still_ends_the_process)
{
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    ASSERT_TRUE(map_guard_run([](void *) {}, nullptr));
    EXPECT_DEATH(*reinterpret_cast<volatile int *>(8) = 1, "");
    EXPECT_DEATH(map_guard_run([](void *) { raise(SIGBUS); }, nullptr), "");
}

} // namespace
