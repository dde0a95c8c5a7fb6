/* The fixture of tests that save a cluster of several shards, and restore it. */
#pragma once

#include "cluster.h"

namespace backup_test
{

class Shards : public ::testing::Test, protected SavedCluster
{
  protected:
    void take(bool incremental)
    {
        ASSERT_EQ(OK, try_take(incremental)) << why.text();
    }
    /* Once, after the shards before this one have been read. */
    void before_reading(uint32_t shard, std::function<void()> what)
    {
        before = [shard, what, due = true](uint32_t read) mutable {
            if (read == shard && std::exchange(due, false)) {
                what();
            }
        };
    }
    /* The account that has each message when the restored cluster has done its work. */
    Owners restored(uint64_t until_ms = BACKUP_NOW)
    {
        RestoredCluster r(dir, until_ms);
        EXPECT_EQ(OK, r.status) << r.why.text();
        return r.status == OK ? r.finish() : Owners{};
    }
};

} // namespace backup_test
