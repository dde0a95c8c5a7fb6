#include "proto/base/pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>

namespace
{

/* Numbers that threads take; the even ones only one at a time. */
struct Work {
    struct pool *pool = nullptr;
    std::deque<int> odd, even;
    bool even_busy = false;
    std::atomic<int> begun{0}, ended{0}, done{0}, evens_at_once{0}, most{0};

    static void *take(void *owner)
    {
        auto *w = static_cast<Work *>(owner);
        std::deque<int> *from = !w->even.empty() && !w->even_busy ? &w->even : &w->odd;
        if (from->empty()) {
            return nullptr;
        }
        w->even_busy = w->even_busy || from == &w->even;
        int *n = new int(from->front());
        from->pop_front();
        return n;
    }

    static void run(void *owner, void *memory, void *work)
    {
        auto *w = static_cast<Work *>(owner);
        int n = *static_cast<int *>(work);
        delete static_cast<int *>(work);
        ++*static_cast<int *>(memory);
        if (n % 2 == 0) {
            w->most = std::max(w->most.load(), ++w->evens_at_once);
            w->evens_at_once--;
            pool_lock(w->pool);
            w->even_busy = false;
            pool_wake(w->pool);
            pool_unlock(w->pool);
        }
        w->done++;
    }

    static void begin(void *owner, void *memory)
    {
        static_cast<Work *>(owner)->begun++;
        EXPECT_EQ(0, *static_cast<int *>(memory));
    }

    static void end(void *owner, void *memory)
    {
        static_cast<Work *>(owner)->ended += 1000 + *static_cast<int *>(memory);
    }
};

TEST(Pool, runs_all_work_in_its_owners_order_before_it_is_closed)
{
    Work w;
    struct pool_config cfg = {};
    cfg.name = "pb-test";
    cfg.threads = 4;
    cfg.memory_bytes = sizeof(int);
    cfg.owner = &w;
    cfg.take = Work::take;
    cfg.run = Work::run;
    cfg.begin = Work::begin;
    cfg.end = Work::end;
    ASSERT_EQ(OK, pool_open(&cfg, &w.pool));
    for (int n = 0; n < 2000; n++) {
        pool_lock(w.pool);
        (n % 2 == 0 ? w.even : w.odd).push_back(n);
        pool_wake(w.pool);
        pool_unlock(w.pool);
    }
    pool_close(w.pool);
    EXPECT_EQ(2000, w.done);
    EXPECT_EQ(1, w.most);
    EXPECT_EQ(4, w.begun);
    EXPECT_EQ(4 * 1000 + 2000, w.ended) << "each piece was counted in the memory of a thread";
}

} // namespace
