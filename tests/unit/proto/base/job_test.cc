extern "C" {
#include "proto/base/job.h"
}

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <thread>

namespace
{

constexpr uint64_t HOUR_MS = 3600 * 1000; /* a sleep that nothing ends fails by the test's time limit */

struct Job : testing::Test {
    job j = {};
    std::function<void()> body;

    void start(std::function<void()> f)
    {
        body = std::move(f);
        ASSERT_EQ(OK, job_start(
                          &j, "pb-test", [](void *self) { static_cast<Job *>(self)->body(); }, this));
    }
    void TearDown() override
    {
        job_stop(&j);
    }
};

TEST_F(Job, runs_on_a_thread_with_its_name_until_it_is_stopped)
{
    err slept = OK;
    char name[16] = "";
    start([&] { slept = job_sleep(&j, HOUR_MS); });
    ASSERT_EQ(0, pthread_getname_np(j.thread, name, sizeof(name)));
    job_stop(&j);
    EXPECT_STREQ(name, "pb-test");
    EXPECT_EQ(slept, ERR_SHUTDOWN);
}

TEST_F(Job, a_wake_before_a_sleep_ends_that_sleep_and_no_later_one)
{
    job_wake(&j);
    job_wake(&j);
    EXPECT_EQ(OK, job_sleep(&j, HOUR_MS));
    const auto began = std::chrono::steady_clock::now();
    EXPECT_EQ(OK, job_sleep(&j, 30));
    EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(29));
}

TEST_F(Job, no_wake_is_lost)
{
    std::atomic<int> given{0}, taken{0};
    start([&] {
        while (job_sleep(&j, HOUR_MS) == OK) {
            taken = given.load();
        }
    });
    for (int i = 1; i <= 200; i++) {
        given = i;
        job_wake(&j);
        while (taken != i) {
            std::this_thread::yield();
        }
    }
    job_stop(&j);
    EXPECT_EQ(taken, 200);
}

TEST_F(Job, one_that_was_cancelled_before_its_start_never_sleeps)
{
    std::promise<bool> refused;
    job_cancel(&j);
    start([&] { refused.set_value(job_sleep(&j, HOUR_MS) == ERR_SHUTDOWN && job_sleep(&j, HOUR_MS) == ERR_SHUTDOWN); });
    EXPECT_TRUE(refused.get_future().get());
    job_stop(&j);
}

TEST_F(Job, one_that_is_finishing_its_work_can_still_wait)
{
    job_cancel(&j);
    job_wait(&j, HOUR_MS); /* the cancellation wakes it once */
    const auto began = std::chrono::steady_clock::now();
    job_wait(&j, 30);
    EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(29));
}

} // namespace
