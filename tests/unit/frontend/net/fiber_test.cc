#include <sys/utsname.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <utility>

extern "C" {
#include "proto/base/mem.h"
}

#include "net_fixture.h"

using namespace net_test;

#ifdef __SANITIZE_ADDRESS__
extern "C" int __asan_option_detect_stack_use_after_return;
#endif

namespace
{

/* A loop in its own thread, and work for it. */
class FiberTest : public BothBackends
{
  protected:
    void start(unsigned fibers_max = 0)
    {
        struct loop_config cfg = {};
        cfg.backend = GetParam();
        cfg.fibers_max = fibers_max;
        ASSERT_EQ(loop_new(&cfg, &loop), OK);
        thread = std::thread([this] { loop_run(loop); });
    }
    void TearDown() override
    {
        if (loop != nullptr) {
            loop_stop(loop);
            thread.join();
            loop_free(loop);
        }
    }
    void on_loop(std::function<void()> f)
    {
        struct Task {
            struct loop_task task;
            std::function<void()> f;
            std::atomic<bool> done;
        } t = {{}, std::move(f), {false}};
        t.task.fn = [](struct loop *, struct loop_task *lt) {
            ((Task *)lt)->f();
            ((Task *)lt)->done = true;
        };
        loop_post(loop, &t.task);
        ASSERT_TRUE(eventually([&] { return t.done.load(); }));
    }
    struct loop *loop = nullptr;
    std::thread thread;
};
NET_BOTH_BACKENDS(FiberTest);

class TimedFiberTest : public FiberTest
{
};
NET_BOTH_BACKENDS(TimedFiberTest);

struct Toil {
    std::atomic<bool> stop{false};
    std::atomic<int> ended{0};
    std::atomic<int> naps{0};
};

/* Never waits for anything. */
void toil(void *arg)
{
    Toil *t = (Toil *)arg;
    uint64_t begin = now_ms();
    while (!t->stop && now_ms() - begin < 10000) {
        fiber_yield();
    }
    t->ended++;
}

void nap(void *arg)
{
    Toil *t = (Toil *)arg;
    for (int i = 0; i < 20; i++) {
        fiber_sleep(1);
        t->naps++;
    }
    t->stop = true;
}

size_t mappings()
{
    std::ifstream maps("/proc/self/maps");
    return (size_t)std::count(std::istreambuf_iterator<char>(maps), {}, '\n');
}

/* To find uses after return, as it does by default in Debian 13, AddressSanitizer maps a "fake stack" for each fiber.
 * These lie between our stacks, which then cannot merge. */
struct WithoutFakeStacks {
#ifdef __SANITIZE_ADDRESS__
    int before = std::exchange(__asan_option_detect_stack_use_after_return, 0);
    ~WithoutFakeStacks()
    {
        __asan_option_detect_stack_use_after_return = before;
    }
#endif
};

} // namespace

TEST_P(TimedFiberTest, those_that_yield_leave_the_loop_to_the_others)
{
    start();
    Toil t;
    on_loop([&] {
        for (int i = 0; i < 50; i++) {
            EXPECT_EQ(fiber_spawn(loop, toil, &t), OK);
        }
        EXPECT_EQ(fiber_spawn(loop, nap, &t), OK);
    });
    /* Each nap ends a few turns after its time. If it had to wait for a turn of every busy fiber, 50 * 20 turns would
     * take seconds. */
    uint64_t begin = now_ms();
    EXPECT_TRUE(eventually([&] { return t.naps == 20; }));
    EXPECT_LT(now_ms() - begin, 2000U);
    EXPECT_TRUE(eventually([&] { return t.ended == 50; }));
}

TEST_P(FiberTest, yielding_outside_of_a_fiber_is_nothing)
{
    fiber_yield();
    start();
    on_loop([] { fiber_yield(); });
}

TEST_P(FiberTest, a_wake_while_yielding_is_kept)
{
    start();
    static struct fiber *one;
    static std::atomic<int> passed;
    one = nullptr;
    passed = 0;
    auto yielder = [](void *) {
        one = fiber_self();
        uint64_t begin = now_ms();
        while (one != nullptr && now_ms() - begin < 10000) { /* until the other has woken it */
            fiber_yield();
        }
        fiber_park();
        passed++;
    };
    auto waker = [](void *) {
        fiber_sleep(20);
        fiber_wake(one);
        one = nullptr;
    };
    on_loop([&] {
        EXPECT_EQ(fiber_spawn(loop, waker, nullptr), OK);
        EXPECT_EQ(fiber_spawn(loop, yielder, nullptr), OK);
    });
    EXPECT_TRUE(eventually([&] { return passed == 1; }));
}

TEST_P(FiberTest, without_a_stack_there_is_no_place_for_a_while)
{
    start();
    static std::atomic<int> ended;
    ended = 0;
    auto count = [](void *) { ended++; };
    on_loop([&] {
        mem_fail_nth(1);
        EXPECT_EQ(fiber_spawn(loop, count, nullptr), ERR_LIMIT);
        EXPECT_EQ(fiber_spawn(loop, count, nullptr), ERR_LIMIT) << "it asks the system again at once";
    });
    enum err e = ERR_LIMIT;
    EXPECT_TRUE(eventually([&] {
        on_loop([&] { e = fiber_spawn(loop, count, nullptr); });
        return e == OK;
    }));
    EXPECT_EQ(ended, 1);
}

#ifndef __SANITIZE_THREAD__ /* it maps memory of its own for each fiber */
TEST_P(FiberTest, stacks_take_few_of_the_systems_mappings)
{
    struct utsname system;
    int major = 0;
    int minor = 0;
    ASSERT_EQ(uname(&system), 0);
    ASSERT_EQ(sscanf(system.release, "%d.%d", &major, &minor), 2);
    bool guards = major > 6 || (major == 6 && minor >= 13); /* MADV_GUARD_INSTALL */
    [[maybe_unused]] WithoutFakeStacks without;
    start();
    Toil t;
    size_t before = mappings();
    on_loop([&] {
        for (int i = 0; i < 500; i++) {
            EXPECT_EQ(fiber_spawn(
                          loop,
                          [](void *arg) {
                              fiber_sleep(300);
                              ((Toil *)arg)->ended++;
                          },
                          &t),
                      OK);
        }
    });
    EXPECT_LT(mappings(), before + (guards ? 100 : 1100));
    EXPECT_TRUE(eventually([&] { return t.ended == 500; }));
}
#endif
