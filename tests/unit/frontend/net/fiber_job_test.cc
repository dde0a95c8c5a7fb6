extern "C" {
#include "frontend/net/fiber_job.h"
}

#include <gtest/gtest.h>

#include <functional>
#include <future>

extern "C" {
#include "frontend/net/fiber.h"
}

namespace
{

constexpr uint64_t HOUR_MS = 3600 * 1000;

struct FiberJob : testing::Test {
    fiber_job j = {};
    std::function<void()> body;
    err second = OK;
    int cancels = 0;

    void start(std::function<void()> f)
    {
        body = std::move(f);
        j.on_cancel = [](void *self) { static_cast<FiberJob *>(self)->cancels++; };
        ASSERT_EQ(OK, fiber_job_start(
                          &j, "pb-test", [](void *self) { static_cast<FiberJob *>(self)->body(); }, this));
    }
    void TearDown() override
    {
        fiber_job_stop(&j);
    }
};

TEST_F(FiberJob, a_stop_ends_the_sleep_of_every_fiber_and_waits_for_all)
{
    std::promise<err> spawned;
    err first = OK;
    start([&] {
        const fiber_fn slow_to_end = [](void *arg) {
            auto *self = static_cast<FiberJob *>(arg);
            const err e = fiber_job_sleep(&self->j, HOUR_MS);
            fiber_sleep(30);
            self->second = e;
        };
        spawned.set_value(fiber_spawn(j.loop, slow_to_end, static_cast<FiberJob *>(this)));
        first = fiber_job_await(&j);
    });
    EXPECT_EQ(OK, spawned.get_future().get());
    fiber_job_cancel(&j);
    fiber_job_stop(&j);
    EXPECT_EQ(first, ERR_SHUTDOWN);
    EXPECT_EQ(second, ERR_SHUTDOWN);
    EXPECT_EQ(cancels, 1);
}

TEST_F(FiberJob, a_wake_does_not_shorten_a_sleep_and_is_kept_for_one_await)
{
    std::promise<uint64_t> slept_ms;
    err again = OK;
    start([&] {
        const uint64_t began_ms = loop_mono_ms(j.loop);
        fiber_job_wake(&j);
        fiber_job_wake(&j);
        EXPECT_EQ(OK, fiber_job_sleep(&j, 50));
        EXPECT_EQ(OK, fiber_job_await(&j));
        slept_ms.set_value(loop_mono_ms(j.loop) - began_ms);
        again = fiber_job_await(&j);
    });
    EXPECT_GE(slept_ms.get_future().get(), 50u);
    fiber_job_stop(&j);
    EXPECT_EQ(again, ERR_SHUTDOWN);
}

} // namespace
