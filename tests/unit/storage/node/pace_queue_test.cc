#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>

extern "C" {
#include "proto/rpc/method.h"
#include "storage/node/requests/pace_queue.h"
}

namespace
{

constexpr uint64_t QUIET = 999999;
constexpr uint32_t BYTES = 100000;
/* Each second allows 10 searches of 50 ms, 200 reads, and 100 writes. */
constexpr busy_limits LIMITS = {500000, 200 * BYTES, 100 * BYTES, 0};

struct PaceQueue : testing::Test {
    std::unique_ptr<pace_queue> q = std::make_unique<pace_queue>();
    std::deque<rpc_request> requests;
    uint64_t now_ms = 1000000;

    PaceQueue()
    {
        pace_queue_init(q.get(), &LIMITS);
    }

    rpc_request *request(uint64_t account, method m, uint32_t bytes = BYTES)
    {
        rpc_request &r = requests.emplace_back();
        r.head.method = m;
        r.head.for_append = m == METHOD_STAGE_CHUNK;
        r.head.account.v = account;
        r.head.shard.v = 1;
        r.head.budget_ms = 30000;
        r.deadline_ms = now_ms + r.head.budget_ms;
        r.attach.n = r.reply_bytes = bytes;
        r.read_us = 50000;
        return &r;
    }

    pace_decision admit(rpc_request *r)
    {
        return pace_queue_admit(q.get(), r, now_ms);
    }

    /* Admits a request, and answers it at once if it may run. */
    pace_decision send(uint64_t account, method m, uint32_t bytes = BYTES)
    {
        rpc_request *r = request(account, m, bytes);
        const pace_decision decision = admit(r);
        if (decision == PACE_RUN) {
            pace_queue_answered(q.get(), r, now_ms);
        }
        return decision;
    }

    rpc_request *take()
    {
        rpc_request *r = pace_queue_take(q.get(), now_ms);
        if (r != nullptr) {
            pace_queue_passed_on(q.get(), &r->head, now_ms);
            pace_queue_answered(q.get(), r, now_ms);
        }
        return r;
    }

    void make_busy(uint64_t account, method m)
    {
        now_ms += PACE_OTHERS_MS;
        for (int i = 0; i < 200; i++) {
            ASSERT_EQ(PACE_RUN, send(account, m));
        }
    }

    /* Sends requests of a busy account beside a quiet one, until one has to wait. */
    void make_waiting(uint64_t account, method m)
    {
        make_busy(account, m);
        send(QUIET, METHOD_SELECT);
        int sent = 0;
        while (send(account, m) != PACE_WAIT) {
            ASSERT_LT(++sent, 3);
        }
    }

    /* Each client sends its next request a millisecond after its last one was answered. Returns each client's count. */
    std::map<uint64_t, int> run_clients(uint64_t clients, method m, uint64_t ms, bool beside_quiet,
                                        uint32_t bytes = BYTES)
    {
        std::map<uint64_t, int> answered;
        for (const uint64_t end_ms = now_ms + ms; now_ms < end_ms; now_ms++) {
            if (beside_quiet && now_ms % 100 == 0) {
                EXPECT_EQ(PACE_RUN, send(QUIET, METHOD_FETCH, 1000));
            }
            for (uint64_t account = 1; account <= clients; account++) {
                if (!is_waiting[account]) {
                    is_waiting[account] = send(account, m, bytes) == PACE_WAIT;
                    answered[account] += !is_waiting[account];
                }
            }
            while (const rpc_request *r = take()) {
                is_waiting[r->head.account.v] = false;
                answered[r->head.account.v]++;
            }
        }
        return answered;
    }

    std::map<uint64_t, bool> is_waiting;
};

TEST_F(PaceQueue, BusyAccountsShareTheRateOfEachKindOfWorkEqually)
{
    const std::map<method, int> per_second = {{METHOD_SEARCH, 10}, {METHOD_SORT_KEYS, 10}, {METHOD_FETCH, 200},
                                              {METHOD_BODY, 200},  {METHOD_APPEND, 100},   {METHOD_STORE, 100},
                                              {METHOD_COPY, 100},  {METHOD_MOVE, 100},     {METHOD_EXPUNGE, 100}};
    for (const auto &[m, rate] : per_second) {
        pace_queue_init(q.get(), &LIMITS);
        is_waiting.clear();
        run_clients(5, m, 1000, true);
        for (const auto &[account, count] : run_clients(5, m, 5000, true)) {
            EXPECT_NEAR(rate, count, 2) << "method " << m << ", account " << account;
        }
    }
}

TEST_F(PaceQueue, AnAccountWithManyWaitingRequestsGetsOnlyItsTurn)
{
    make_waiting(50, METHOD_APPEND);
    for (int i = 0; i < 150; i++) {
        ASSERT_EQ(PACE_WAIT, send(50, METHOD_APPEND));
    }
    run_clients(1, METHOD_APPEND, 500, true);
    const std::map<uint64_t, int> answered = run_clients(1, METHOD_APPEND, 1000, true);
    EXPECT_NEAR(50, answered.at(1), 2);
    EXPECT_NEAR(50, answered.at(50), 2);
}

TEST_F(PaceQueue, SmallRequestsCountAsTheMinimumSize)
{
    run_clients(1, METHOD_STORE, 2000, true, 10);
    EXPECT_NEAR(LIMITS.write_bytes_per_s / PACE_REQUEST_BYTES_MIN, run_clients(1, METHOD_STORE, 1000, true, 10)[1], 5);
}

TEST_F(PaceQueue, BusyAccountsAloneAreNotLimited)
{
    run_clients(16, METHOD_APPEND, 100, false);
    EXPECT_EQ(200, run_clients(16, METHOD_APPEND, 200, false)[16]);
}

TEST_F(PaceQueue, WaitingRequestsRunOnceTheOtherAccountsAreSilent)
{
    make_waiting(1, METHOD_SEARCH);
    for (int i = 0; i < 9; i++) {
        ASSERT_EQ(PACE_WAIT, send(1, METHOD_SEARCH));
    }
    EXPECT_EQ(nullptr, take());
    now_ms += PACE_OTHERS_MS;
    for (int i = 0; i < 10; i++) {
        EXPECT_NE(nullptr, take());
    }
    EXPECT_EQ(UINT64_MAX, pace_queue_due_ms(q.get()));
}

TEST_F(PaceQueue, ADeliveryCountsAsAnotherAccountAndIsNeverDelayed)
{
    make_busy(1, METHOD_APPEND);
    EXPECT_EQ(PACE_IGNORE, send(0, METHOD_DELIVER));
    EXPECT_EQ(PACE_RUN, send(1, METHOD_APPEND));
    EXPECT_EQ(PACE_WAIT, send(1, METHOD_APPEND));
    EXPECT_EQ(PACE_IGNORE, send(1, METHOD_DELIVER));
    rpc_request *chunk = request(1, METHOD_STAGE_CHUNK);
    chunk->head.for_append = false;
    EXPECT_EQ(PACE_IGNORE, admit(chunk));
}

TEST_F(PaceQueue, OnlyTheBusyKindOfWorkIsDelayed)
{
    make_waiting(1, METHOD_APPEND);
    EXPECT_EQ(PACE_RUN, send(1, METHOD_FETCH));
    EXPECT_EQ(PACE_RUN, send(1, METHOD_SEARCH));
    EXPECT_EQ(PACE_RUN, send(2, METHOD_APPEND));
    EXPECT_TRUE(requests[requests.size() - 4].is_background);
    EXPECT_FALSE(requests.back().is_background);
}

TEST_F(PaceQueue, OneSlowRequestDoesNotMakeAnAccountBusy)
{
    rpc_request *slow = request(1, METHOD_APPEND);
    ASSERT_EQ(PACE_RUN, admit(slow));
    now_ms += 20000;
    pace_queue_answered(q.get(), slow, now_ms);
    send(QUIET, METHOD_SELECT);
    for (int i = 0; i < 5; i++) {
        EXPECT_EQ(PACE_RUN, send(1, METHOD_APPEND));
    }
}

TEST_F(PaceQueue, AnAccountStopsBeingBusyAfterThreeSeconds)
{
    make_busy(1, METHOD_APPEND);
    const rpc_head head = requests.back().head;
    EXPECT_TRUE(busy_account_is_busy(busy_accounts_find(&q->accounts, &head, now_ms + 2990), BUSY_WRITE));
    EXPECT_FALSE(busy_account_is_busy(busy_accounts_find(&q->accounts, &head, now_ms + 3000), BUSY_WRITE));
}

TEST_F(PaceQueue, TheChunksOfOneMessageDoNotMakeAnAccountBusy)
{
    send(QUIET, METHOD_SELECT);
    for (int i = 0; i < 1000; i++) {
        ASSERT_EQ(PACE_RUN, send(1, METHOD_STAGE_CHUNK));
    }
    int appended = 0;
    while (send(1, METHOD_STAGE_CHUNK) == PACE_RUN && appended < 10) {
        for (int i = 0; i < 50; i++) {
            send(1, METHOD_STAGE_CHUNK);
        }
        send(1, METHOD_APPEND, 100);
        appended++;
    }
    EXPECT_LE(appended, 3);
}

TEST_F(PaceQueue, ARequestCannotOvertakeOneThatIsBeingPassedOn)
{
    make_waiting(1, METHOD_APPEND);
    const rpc_request *first = &requests.back();
    now_ms += 10000;
    ASSERT_EQ(first, pace_queue_take(q.get(), now_ms));
    EXPECT_EQ(PACE_WAIT, send(1, METHOD_STAGE_CHUNK));
    pace_queue_passed_on(q.get(), &first->head, now_ms);
    EXPECT_EQ(&requests.back(), take());
    EXPECT_EQ(PACE_RUN, send(1, METHOD_STAGE_CHUNK));
}

TEST_F(PaceQueue, TheNumberOfWaitingRequestsAndTheirWaitAreBounded)
{
    for (uint64_t account = 2; account <= 2 + PACE_RESERVED; account++) {
        for (int i = 0; i < 10; i++) {
            pace_queue_answered(q.get(), request(account, METHOD_SEARCH), now_ms);
        }
    }
    make_waiting(1, METHOD_SEARCH);
    for (int i = 1; i < PACE_WAITING_MAX - PACE_RESERVED; i++) {
        ASSERT_EQ(PACE_WAIT, send(1, METHOD_SEARCH));
    }
    EXPECT_EQ(PACE_REFUSE, send(1, METHOD_SEARCH));
    for (uint64_t account = 2; account < 2 + PACE_RESERVED; account++) {
        ASSERT_EQ(PACE_WAIT, send(account, METHOD_SEARCH));
    }
    EXPECT_EQ(PACE_REFUSE, send(2 + PACE_RESERVED, METHOD_SEARCH));
    EXPECT_EQ(PACE_RUN, send(QUIET, METHOD_SEARCH));
    run_clients(0, METHOD_SEARCH, PACE_WAIT_MS_MAX, true);
    EXPECT_GT(q->waiting, 200u);
    run_clients(0, METHOD_SEARCH, 1, true);
    EXPECT_EQ(0u, q->waiting);
}

TEST_F(PaceQueue, AShortDeadlineOrARateOfZeroExemptsARequest)
{
    make_waiting(1, METHOD_APPEND);
    rpc_request *urgent = request(1, METHOD_APPEND);
    urgent->head.budget_ms = 2000;
    EXPECT_EQ(PACE_IGNORE, admit(urgent));
    const busy_limits none = {};
    pace_queue_init(q.get(), &none);
    EXPECT_EQ(PACE_IGNORE, send(1, METHOD_APPEND));
}

TEST_F(PaceQueue, ReducedRatesMakeNoFurtherAccountsBusy)
{
    const busy_limits quarter = {LIMITS.search_us_per_s / 4, LIMITS.read_bytes_per_s / 4, LIMITS.write_bytes_per_s / 4,
                                 75};
    pace_queue_init(q.get(), &quarter);
    for (int i = 0; i < 1000; i++) { /* 15 reads per second are 7.5 % of the default rate, and 30 % of this one. */
        now_ms += 67;
        send(QUIET, METHOD_SELECT);
        rpc_request *r = request(1, METHOD_FETCH);
        ASSERT_EQ(PACE_RUN, admit(r));
        ASSERT_FALSE(r->is_background);
        pace_queue_answered(q.get(), r, now_ms);
    }
    make_waiting(1, METHOD_FETCH);
}

TEST_F(PaceQueue, ManyOtherAccountsDoNotDisplaceABusyOne)
{
    make_busy(2, METHOD_FETCH);
    make_waiting(1, METHOD_APPEND);
    for (uint64_t account = 100; account < 50000; account++) {
        ASSERT_EQ(PACE_RUN, send(account, METHOD_FETCH));
    }
    EXPECT_EQ(PACE_WAIT, send(1, METHOD_APPEND));
    send(2, METHOD_FETCH);
    EXPECT_EQ(PACE_WAIT, send(2, METHOD_FETCH));
}

} // namespace
