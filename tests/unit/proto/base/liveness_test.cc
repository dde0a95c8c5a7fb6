extern "C" {
#include "proto/base/liveness.h"
}

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <thread>

namespace
{

TEST(Liveness, AllMustBeatBetweenTwoGoodAnswers)
{
    struct liveness fast;
    struct liveness slow;
    liveness_begin(&fast, "fast");
    liveness_begin(&slow, "slow");
    EXPECT_EQ(liveness_take_stalled(), nullptr);
    liveness_beat(&fast);
    EXPECT_STREQ(liveness_take_stalled(), "slow");
    liveness_beat(&slow);
    EXPECT_EQ(liveness_take_stalled(), nullptr); // the earlier beat of the other one still counts
    EXPECT_STREQ(liveness_take_stalled(), "fast");
    liveness_end(&fast);
    liveness_end(&slow);
    EXPECT_EQ(liveness_take_stalled(), nullptr);
}

bool disk_wait_becomes(bool wanted)
{
    for (int i = 0; i < 20000; i++) {
        if (liveness_disk_wait() == wanted) {
            return true;
        }
        usleep(1000);
    }
    return false;
}

// The kernel keeps the parent of a vfork in the same state as a thread that waits for a disk.
TEST(Liveness, AThreadThatWaitsInTheKernelIsSeen)
{
    int gate[2];
    ASSERT_EQ(pipe(gate), 0);
    std::thread waiter([&] {
        char c;
        long child = syscall(SYS_clone, CLONE_VFORK | SIGCHLD, 0, 0, 0, 0);
        if (child == 0) {
            syscall(SYS_read, gate[0], &c, 1);
            syscall(SYS_exit, 0);
        }
        waitpid(static_cast<pid_t>(child), nullptr, 0);
    });
    EXPECT_TRUE(disk_wait_becomes(true));
    EXPECT_EQ(write(gate[1], "", 1), 1);
    waiter.join();
    EXPECT_TRUE(disk_wait_becomes(false));
    close(gate[0]);
    close(gate[1]);
}

} // namespace
