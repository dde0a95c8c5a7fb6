extern "C" {
#include "storage/node/writer/write_queue.h"
#include "proto/rpc/method.h"
}

#include <deque>
#include <gtest/gtest.h>

namespace
{

class WriteQueue : public ::testing::Test
{
  protected:
    WriteQueue()
    {
        write_queue_init(&q);
    }

    bool add(uint64_t account, unsigned method)
    {
        struct account_write &added = w.emplace_back();
        added.account.v = account;
        added.method = method;
        return write_queue_add(&q, &added);
    }

    struct write_queue q;
    std::deque<struct account_write> w;
};

TEST_F(WriteQueue, an_upload_keeps_its_order)
{
    EXPECT_TRUE(add(7, METHOD_STAGE_CHUNK));
    EXPECT_FALSE(add(7, METHOD_STAGE_CHUNK));
    EXPECT_FALSE(add(7, METHOD_DELIVER));
    for (size_t i = 0; i < 3; i++) {
        ASSERT_EQ(&w[i], write_queue_take(&q));
        EXPECT_EQ(nullptr, write_queue_take(&q));
        EXPECT_EQ(i < 2, write_queue_done(&q, &w[i]));
    }
}

TEST_F(WriteQueue, accounts_of_one_bucket_do_not_wait_for_each_other)
{
    EXPECT_TRUE(add(7, METHOD_DELIVER));
    EXPECT_TRUE(add(7 + WRITE_QUEUE_BUCKETS, METHOD_DELIVER));
}

TEST_F(WriteQueue, new_mail_does_not_wait_for_bulk_writes_of_its_account)
{
    EXPECT_TRUE(add(7, METHOD_EXPUNGE));
    ASSERT_EQ(&w[0], write_queue_take(&q));
    for (unsigned method : {METHOD_STORE, METHOD_COPY, METHOD_MOVE, METHOD_MAILBOX_DELETE, METHOD_PURGE}) {
        EXPECT_FALSE(add(7, method));
    }
    EXPECT_TRUE(add(7, METHOD_DELIVER));
    ASSERT_EQ(&w.back(), write_queue_take(&q));
    EXPECT_FALSE(write_queue_done(&q, &w.back()));
    EXPECT_TRUE(write_queue_done(&q, &w[0]));
    EXPECT_EQ(&w[1], write_queue_take(&q));
}

} // namespace
