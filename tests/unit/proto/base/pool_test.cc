extern "C" {
#include "proto/base/pool.h"
}

#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <set>
#include <thread>

#include "tests/support/polling.hh"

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

/* Pieces of work that wait until the gate is open. */
struct Gated {
    static constexpr int kThreads = 8;
    struct pool *pool = nullptr;
    int waiting = 0;
    std::atomic<int> in_vain{0}, begun{0};
    std::atomic<bool> open{false};
    std::mutex lock;
    std::set<void *> threads;

    Gated()
    {
        struct pool_config cfg = {};
        cfg.name = "pb-test";
        cfg.threads = kThreads;
        cfg.owner = this;
        cfg.take = [](void *owner) -> void * {
            auto *g = static_cast<Gated *>(owner);
            if (g->waiting == 0) {
                g->in_vain++;
                return nullptr;
            }
            g->waiting--;
            return g;
        };
        cfg.run = [](void *owner, void *memory, void *) {
            auto *g = static_cast<Gated *>(owner);
            g->lock.lock();
            g->threads.insert(memory);
            g->lock.unlock();
            g->begun++;
            EXPECT_TRUE(eventually([g] { return g->open.load(); }));
        };
        EXPECT_EQ(OK, pool_open(&cfg, &pool));
        EXPECT_TRUE(eventually([this] { return in_vain >= kThreads; }));
    }

    ~Gated()
    {
        open = true;
        pool_close(pool);
    }

    void add(int n)
    {
        pool_lock(pool);
        for (; n > 0; n--) {
            waiting++;
            pool_wake(pool);
        }
        pool_unlock(pool);
    }
};

TEST(Pool, no_work_waits_for_a_blocked_thread_while_another_is_idle)
{
    Gated g;
    g.add(Gated::kThreads - 2);
    g.add(1);
    g.add(1);
    EXPECT_TRUE(eventually([&] { return g.begun == Gated::kThreads; }));
}

TEST(Pool, one_piece_after_the_other_is_left_to_one_thread)
{
    Gated g;
    g.open = true;
    for (int n = 1; n <= 20; n++) {
        g.add(1);
        ASSERT_TRUE(eventually([&] { return g.in_vain >= Gated::kThreads + n && g.begun == n; }));
    }
    EXPECT_EQ(1u, g.threads.size());
}

} // namespace
