extern "C" {
#include "storage/node/requests/account_queue.h"
}

#include <gtest/gtest.h>

namespace
{

struct Requests {
    struct account_queue s;
    struct rpc_request r[8] = {};

    Requests()
    {
        account_queue_init(&s);
    }
    ~Requests()
    {
        account_queue_fini(&s);
    }
    void add(int n, uint64_t account)
    {
        r[n].head.account.v = account;
        EXPECT_EQ(OK, account_queue_add(&s, &r[n]));
    }
    /* Its number, -1: none may begin. */
    int take()
    {
        struct rpc_request *q = account_queue_take(&s);
        return q == nullptr ? -1 : (int)(q - r);
    }
    void done(uint64_t account)
    {
        account_queue_done(&s, {account});
    }
};

TEST(AccountQueue, AnAccountHasOneAtATimeInTheirOrder)
{
    Requests q;
    q.add(0, 7);
    q.add(1, 7);
    EXPECT_EQ(0, q.take());
    EXPECT_EQ(-1, q.take());
    q.add(2, 7);
    q.done(7);
    EXPECT_EQ(1, q.take());
    q.done(7);
    EXPECT_EQ(2, q.take());
    EXPECT_EQ(-1, q.take());
    q.done(7);
}

TEST(AccountQueue, AccountsTakeTurnsHoweverManyOneHas)
{
    Requests q;
    for (int i = 0; i < 4; i++) {
        q.add(i, 7);
    }
    q.add(4, 8);
    q.add(5, 9);
    EXPECT_EQ(0, q.take());
    EXPECT_EQ(4, q.take());
    q.done(7);
    q.done(8);
    EXPECT_EQ(5, q.take());
    EXPECT_EQ(1, q.take());
    q.done(9);
    q.done(7);
    EXPECT_EQ(2, q.take());
    q.done(7);
    EXPECT_EQ(3, q.take());
    q.done(7);
}

} // namespace
