extern "C" {
#include "frontend/relay/state/relay_lock.h"
}

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace
{

namespace fs = std::filesystem;

class RelayLock : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        path = ::testing::TempDir() + "relay-lock-XXXXXX";
        ASSERT_NE(nullptr, mkdtemp(path.data()));
        buf_init(&why, 1024);
        ASSERT_EQ(OK, relay_lock_dir_open(&dir, path.c_str(), &why));
        ASSERT_EQ(OK, relay_lock_take(&lock, &dir, 0xab, &why));
    }

    void TearDown() override
    {
        relay_lock_release(&lock, false);
        relay_lock_dir_close(&dir);
        buf_fini(&why);
        fs::remove_all(path);
    }

    std::string path;
    struct buf why = {};
    struct relay_lock_dir dir = {};
    struct relay_lock lock = {};
};

TEST_F(RelayLock, a_relay_is_dead_once_its_lock_is_gone_and_forgotten_a_day_later)
{
    EXPECT_FALSE(relay_lock_dir_scan(&dir, 0));
    relay_lock_doubt_begin(&lock, 7);
    relay_lock_doubt_begin(&lock, 7);
    relay_lock_doubt_begin(&lock, 8);
    relay_lock_doubt_end(&lock, 7);
    relay_lock_doubt_end(&lock, 8);
    relay_lock_release(&lock, true);
    ASSERT_TRUE(relay_lock_dir_scan(&dir, 0));
    EXPECT_EQ(0xabu, dir.dead[0].id);
    EXPECT_EQ(queue_lease_account_bit(7), dir.dead[0].in_doubt);
    EXPECT_FALSE(dir.dead[0].other_boot);
    EXPECT_FALSE(relay_lock_dir_scan(&dir, RELAY_DEAD_KEPT_MS - 1));
    EXPECT_EQ(1u, dir.n_dead);
    EXPECT_FALSE(relay_lock_dir_scan(&dir, RELAY_DEAD_KEPT_MS));
    EXPECT_EQ(0u, dir.n_dead);
    EXPECT_TRUE(fs::is_empty(path));
}

TEST_F(RelayLock, deliveries_that_storage_has_not_taken_outlast_an_outage_of_days)
{
    uint32_t slot = 0;
    relay_lock_delivered_note(&lock, relay_delivered{}, &slot);
    relay_lock_release(&lock, true);
    ASSERT_TRUE(relay_lock_dir_scan(&dir, 0));
    EXPECT_FALSE(relay_lock_dir_scan(&dir, 10 * RELAY_DEAD_KEPT_MS));
    ASSERT_EQ(1u, dir.n_dead);
    EXPECT_EQ(1u, dir.dead[0].n_deliveries);
}

TEST_F(RelayLock, the_file_lists_the_deliveries_that_are_neither_cleared_nor_damaged)
{
    uint32_t slots[100] = {};
    struct relay_delivered what = {};
    for (what.email = 0; what.email < 100; what.email++) {
        relay_lock_delivered_note(&lock, what, &slots[what.email]);
    }
    for (size_t i = 0; i < 97; i++) {
        relay_lock_delivered_clear(&lock, slots[i]);
    }
    ASSERT_EQ(1, pwrite(lock.fd, "x", 1, slots[97] * 256 + 100));
    what.email = 98;
    what.shard = 5;
    relay_lock_delivered_note(&lock, what, &slots[98]);
    relay_lock_release(&lock, true);
    ASSERT_TRUE(relay_lock_dir_scan(&dir, 0));
    ASSERT_EQ(2u, dir.dead[0].n_deliveries);
    EXPECT_EQ(5u, dir.dead[0].deliveries[0].what.shard);
    EXPECT_EQ(99u, dir.dead[0].deliveries[1].what.email);
}

TEST_F(RelayLock, a_file_that_cannot_list_a_delivery_proves_nothing)
{
    for (size_t i = 0; i < RELAY_LOCK_SLOTS; i++) {
        uint32_t slot = 0;
        relay_lock_delivered_note(&lock, {}, &slot);
    }
    relay_lock_release(&lock, true);
    EXPECT_FALSE(relay_lock_dir_scan(&dir, 0));
}

TEST_F(RelayLock, copies_links_and_garbage_prove_nothing)
{
    const std::string file = path + "/00000000000000ab";
    fs::copy_file(file, path + "/copy");
    fs::copy_file(file, path + "/00000000000000AB");
    fs::rename(path + "/copy", file);
    fs::create_symlink(file, path + "/0000000000000001");
    std::ofstream(path + "/0000000000000002") << "short";
    std::ofstream(path + "/0000000000000003") << "";
    ASSERT_EQ(0, mkfifo((path + "/0000000000000004").c_str(), 0600));
    EXPECT_FALSE(relay_lock_dir_scan(&dir, 0));
    EXPECT_FALSE(fs::exists(path + "/0000000000000002"));
    EXPECT_TRUE(fs::exists(path + "/0000000000000003")); /* its relay may be starting */
}

TEST_F(RelayLock, the_newest_dead_relays_are_kept)
{
    for (uint64_t id = 1000; id < 1010 + QUEUE_DEAD_RELAYS_MAX; id++) {
        struct relay_lock other;
        ASSERT_EQ(OK, relay_lock_take(&other, &dir, id, &why));
        const struct timespec times[] = {{0, UTIME_OMIT}, {static_cast<time_t>(id), 0}};
        ASSERT_EQ(0, futimens(other.fd, times));
        relay_lock_release(&other, true);
    }
    ASSERT_TRUE(relay_lock_dir_scan(&dir, 0));
    EXPECT_FALSE(relay_lock_dir_scan(&dir, 0));
    ASSERT_EQ(size_t{QUEUE_DEAD_RELAYS_MAX}, dir.n_dead);
    for (size_t i = 0; i < dir.n_dead; i++) {
        EXPECT_GE(dir.dead[i].id, 1010u);
    }
}

TEST_F(RelayLock, a_directory_that_others_can_write_is_refused)
{
    struct relay_lock_dir open_to_all;
    fs::permissions(path, fs::perms::all);
    EXPECT_EQ(ERR_IO, relay_lock_dir_open(&open_to_all, path.c_str(), &why));
    EXPECT_FALSE(relay_lock_dir_scan(&open_to_all, 0));
}

} // namespace
