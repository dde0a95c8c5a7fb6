/* Limits that the free space of the file system does not show: the user's quota, a limit of a file's size. Writes that
 * do not fit are refused, acknowledged data stay, and deleting goes on. Once there is room everything goes on. */
#include <errno.h>
#include <signal.h>
#include <sys/resource.h>

#include <random>

#include "disk_sim.h"
#include "kv_fixture.h"

namespace
{

using Rows = std::map<std::string, std::string>;

constexpr uint64_t MAP_BYTES = 64 << 20;

/* Blocks of a user, by file: a write gets what is left of the quota, the next one EDQUOT. */
class Quota
{
  public:
    Quota(const std::string &path, uint64_t bytes) : left(bytes)
    {
        for (const std::string &f : VOLUME_FILES) {
            end[f] = std::filesystem::file_size(path + f);
        }
    }
    int operator()(const disk::Event &e, size_t *io_n)
    {
        if (e.kind != disk::Kind::WRITE && e.kind != disk::Kind::BLOCKS) {
            return 0;
        }
        uint64_t &have = end[e.file];
        uint64_t to = e.offset + *io_n;
        if (to > have && to - have > left) {
            to = have + left;
            bool some = e.kind == disk::Kind::WRITE && to > e.offset;
            *io_n = some ? to - e.offset : *io_n;
            if (!some) {
                return EDQUOT;
            }
        }
        left -= to > have ? to - have : 0;
        have = to > have ? to : have;
        return 0;
    }
    uint64_t left;

  private:
    std::map<std::string, uint64_t> end;
};

class Bounded : public testing::Test
{
  protected:
    void TearDown() override
    {
        disk::fault = nullptr;
        if (kv != nullptr) {
            kv_publish(kv);
            kv_close(kv);
        }
    }
    enum err change(const std::string &key, const std::string *value)
    {
        struct kv_txn *t;
        EXPECT_EQ(kv_begin(kv, true, &t), OK);
        enum err e = value != nullptr ? kv_put(t, str(key), str(*value)) : kv_del(t, str(key));
        if (e != OK) {
            kv_abort(t);
            return e;
        }
        e = rng() % 4 == 0 ? kv_commit(t) : kv_commit_durable(t);
        if (rng() % 8 == 0) {
            kv_publish(kv);
        }
        return e;
    }
    /* Until one does not fit. */
    void fill()
    {
        enum err e = OK;
        for (int i = 0; e == OK; i++) {
            ASSERT_LT(i, 10000);
            std::string key = "k" + std::to_string(rng() % 100000);
            std::string value(rng() % 30000, 'x');
            e = change(key, &value);
            if (e == OK) {
                rows[key] = value;
            }
        }
        ASSERT_EQ(e, ERR_FULL);
    }
    void expect_rows(struct kv *in)
    {
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(in, false, &t), OK);
        for (const auto &[key, value] : rows) {
            EXPECT_EQ(get(t, key), value);
        }
        kv_abort(t);
    }
    void expect_rows_after_a_crash()
    {
        QuickDir other;
        struct kv *again = nullptr;
        auto fault = *disk::fault.get();
        copy_volume(dir.file(), other.file());
        disk::fault = nullptr;
        ASSERT_EQ(open_lmdb(other.file(), &again, MAP_BYTES), OK);
        expect_rows(again);
        kv_close(again);
        disk::fault = fault;
    }
    bool grows()
    {
        struct kv_stat st;
        kv_stat(kv, &st);
        return st.map_bytes > st.file_bytes;
    }
    QuickDir dir;
    struct kv *kv = nullptr;
    Rows rows;
    std::mt19937_64 rng{7};
};

TEST_F(Bounded, AQuotaThatIsUsedUpRefusesWhatGrowsUntilThereIsRoom)
{
    for (uint64_t bytes : {3 << 20, (5 << 20) + 1234}) {
        QuickDir fresh;
        std::swap(dir.path, fresh.path);
        rows.clear();
        ASSERT_EQ(open_lmdb(dir.file(), &kv, MAP_BYTES, 256 << 10), OK);
        Quota quota(dir.file(), bytes);
        disk::fault = std::ref(quota);
        EXPECT_TRUE(grows());
        fill();
        expect_rows(kv);
        expect_rows_after_a_crash();
        EXPECT_FALSE(grows()) << "the watermark refuses mail by this";
        auto half = rows;
        for (const auto &[key, value] : half) {
            if (rows.size() > half.size() / 2) {
                enum err e = change(key, nullptr);
                for (int again = 0; e == ERR_FULL && again < 3; again++) { /* a checkpoint sets pages free */
                    e = change(key, nullptr);
                }
                ASSERT_EQ(e, OK) << "deleting has room";
                rows.erase(key);
            }
        }
        expect_rows(kv);
        quota.left += 4 << 20;
        EXPECT_TRUE(grows());
        size_t before = rows.size();
        fill();
        EXPECT_GT(rows.size(), before + 50);
        expect_rows(kv);
        disk::fault = nullptr;
        kv_publish(kv);
        kv_close(kv);
        kv = nullptr;
        std::swap(dir.path, fresh.path);
    }
}

TEST_F(Bounded, DeletesGoOnWhenTheDiskFillsBeforeTheSecondLogFileWasUsed)
{
    ASSERT_EQ(open_lmdb(dir.file(), &kv, MAP_BYTES, 8 << 20), OK);
    const std::string value(100, 'x');
    for (int i = 0; i < 200; i++) {
        ASSERT_EQ(change("k" + std::to_string(i), &value), OK);
    }
    ASSERT_EQ(std::filesystem::file_size(dir.file() + "-wal1"), 0u);
    const uint64_t first_log_bytes = std::filesystem::file_size(dir.file() + "-wal0");
    disk::fault = [=](const disk::Event &e, size_t *io_n) {
        const bool is_new_block = e.file == "-wal1" || (e.file == "-wal0" && e.offset + *io_n > first_log_bytes);
        return e.kind == disk::Kind::WRITE && is_new_block ? ENOSPC : 0;
    };
    for (int i = 0; i < 200; i++) {
        enum err e = ERR_FULL;
        for (int tries = 0; e == ERR_FULL && tries < 3; tries++) {
            e = change("k" + std::to_string(i), nullptr);
        }
        ASSERT_EQ(e, OK) << i;
        rows["k" + std::to_string(i)] = err_name(ERR_NOTFOUND);
    }
    expect_rows_after_a_crash();
}

/* The checkpoints run on their own thread here, as they do in a node. */
TEST_F(Bounded, AWriteThatNeedsWithheldPagesSucceedsWhenItIsRepeatedAtOnce)
{
    ASSERT_EQ(open_lmdb(dir.file(), &kv, 4 << 20), OK);
    const std::string value(3000, 'x');
    int repeated = 0;
    for (int i = 0; i < 2000 && repeated < 3; i++) {
        if (change("k" + std::to_string(i % 10), &value) == ERR_FULL) {
            ASSERT_EQ(change("k" + std::to_string(i % 10), &value), OK) << i;
            repeated++;
        }
    }
    EXPECT_GT(repeated, 0);
}

/* ulimit -f, LimitFSIZE=. */
TEST_F(Bounded, AFileAtItsLimitIsAFullStore)
{
    struct rlimit before;
    ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
    const struct rlimit small = {8 << 20, before.rlim_max};
    auto handler = signal(SIGXFSZ, SIG_IGN); /* as main does */
    ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
    enum err e = open_lmdb(dir.file(), &kv, MAP_BYTES, 256 << 10);
    if (e == OK) {
        fill();
        expect_rows(kv);
        std::string victim = rows.begin()->first;
        EXPECT_EQ(change(victim, nullptr), OK);
        rows.erase(victim);
        kv_publish(kv);
        kv_close(kv);
        kv = nullptr;
    }
    setrlimit(RLIMIT_FSIZE, &before);
    signal(SIGXFSZ, handler);
    ASSERT_EQ(e, OK);
    ASSERT_EQ(open_lmdb(dir.file(), &kv, MAP_BYTES), OK);
    expect_rows(kv);
    std::string more(4 << 20, 'x');
    EXPECT_EQ(change("more", &more), OK);
}

/* Deletes need room in the map too, for the list of the pages that they free. Hidden commits must leave that room. */
TEST_F(Bounded, AMapThatIsUsedUpNeverStopsTheProcess)
{
    for (uint64_t pages = 0; pages < 16; pages++) {
        QuickDir fresh;
        struct kv *small = nullptr;
        ASSERT_EQ(open_lmdb(fresh.file(), &small, (4 << 20) + pages * 4096, 1 << 30), OK);
        auto commit = [&](const std::function<enum err(struct kv_txn *)> &change) {
            struct kv_txn *t;
            EXPECT_EQ(kv_begin(small, true, &t), OK);
            enum err e = change(t);
            if (e != OK) {
                kv_abort(t);
                return e;
            }
            return kv_commit_durable(t);
        };
        int n = 0;
        while (commit([&](struct kv_txn *t) {
                   return kv_put(t, str(std::to_string(n)), str(std::string(9000, 'x')));
               }) == OK) {
            n++;
        }
        EXPECT_GT(n, 100);
        int gone = 0;
        while (gone < n && commit([&](struct kv_txn *t) { return kv_del(t, str(std::to_string(gone))); }) == OK) {
            gone++;
        }
        kv_publish(small);
        kv_close(small);
    }
}

} // namespace
