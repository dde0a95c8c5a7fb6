/* A stream cannot be rewound, but a shard's copy must begin again when its leader changes. */
#include <fcntl.h>

#include "cluster.h"

using namespace backup_test;

namespace
{

class InterruptedStream : public ::testing::Test, protected SavedCluster
{
  protected:
    void SetUp() override
    {
        ASSERT_NE(0u, append(1));
        stream_fd = open((dir.path + "/stream").c_str(), O_RDWR | O_CREAT, 0600);
        ASSERT_GE(stream_fd, 0);
        changes_leader = home(1);
    }
    void TearDown() override
    {
        close(stream_fd);
    }
};

TEST_F(InterruptedStream, IsReceivedWithoutTheCancelledFile)
{
    Folder to;
    struct backup_set set;
    struct backup_verified verified = {};
    ASSERT_EQ(OK, try_take(false)) << why.text();
    ASSERT_EQ(UINT32_MAX, changes_leader);
    ASSERT_EQ(0, lseek(stream_fd, 0, SEEK_SET));
    ASSERT_EQ(OK, backup_receive(to.path.c_str(), backup_fd_read, &stream_fd, &set, &why.b)) << why.text();
    EXPECT_EQ(dir.set.n, set.n);
    EXPECT_EQ(OK, backup_verify_from(to.path.c_str(), &set, 0, &verified, &why.b)) << why.text();
    backup_set_fini(&set);
}

TEST_F(InterruptedStream, FailsWhileAnOlderReleaseMayReceiveIt)
{
    at(0).level = LEVEL_STREAM_CANCEL - 1;
    EXPECT_EQ(ERR_STALE, try_take(false));
    EXPECT_NE(std::string::npos, why.text().find("the copy of the shard ended")) << why.text();
}

} // namespace
