/* A failure of the archiver ends its step, and reaches the operator with a reason. */
#include "tests/unit/storage/apply/shard.h"

extern "C" {
#include "storage/archive/archive_orders.h"
#include "storage/archive/archive_steps.h"
}

namespace
{

class ArchiveFailure : public testing::Test
{
  protected:
    void SetUp() override
    {
        x.shard = s.shard;
        x.account = {11};
        x.host.cluster.ctx = &s;
        x.host.snapshot = [](void *ctx, shard_id, struct store *out) {
            const auto *shard = static_cast<shard_test::Shard *>(ctx);
            memcpy(out->prefix, shard->prefix, sizeof(out->prefix));
            return kv_begin(shard->kv, false, &out->t);
        };
        const archive_orders_config config = {};
        ASSERT_EQ(OK, s.create_account(x.account.v));
        ASSERT_EQ(OK, archiver_init(&x));
        ASSERT_EQ(OK, archive_orders_new(&config, &orders));
    }

    void TearDown() override
    {
        archive_orders_free(orders);
        archiver_fini(&x);
    }

    /* Returns the reasons in the answer to an order for one account. The first call adds the order. */
    std::string poll_order(uint64_t account)
    {
        Pb__ReadArchiveOrder request = PB__READ_ARCHIVE_ORDER__INIT;
        request.kind = PB__READ_ARCHIVE_ORDER__KIND__RUN;
        request.id = request.account = account;
        SCOPED_BUF(answer, 2 * ARCHIVE_REASONS_BYTES);
        EXPECT_EQ(OK, archive_orders_answer(orders, s.shard, &request, 0, &answer));
        const shard_test::Message<Pb__ReadArchiveOrderResult> result(
            pb__read_archive_order_result__unpack(nullptr, answer.len, buf_slice(&answer).p));
        return result->reasons;
    }

    shard_test::Shard s;
    archiver x = {};
    archive_orders *orders = nullptr;
};

TEST_F(ArchiveFailure, an_unreadable_account_fails_the_step)
{
    archive_task task = {ARCHIVE_WORK_PACK, s.shard};
    kv_mem_faults(s.kv)->get_corrupt_nth = 1;
    EXPECT_EQ(ERR_CORRUPT, archive_task_step(&x, &task));
    EXPECT_EQ(0u, task.left);
}

/* Retrying instead would never end if the damage is permanent, or if the node no longer leads the shard. */
TEST_F(ArchiveFailure, a_read_error_ends_the_search_for_unused_packs)
{
    kv_mem_faults(s.kv)->get_corrupt_nth = 1;
    EXPECT_EQ(ERR_CORRUPT, archive_kill(&x));
    EXPECT_EQ(OK, archive_kill(&x));
}

TEST_F(ArchiveFailure, only_the_order_that_waits_for_the_account_gets_the_reason_and_only_once)
{
    for (uint64_t account : {11, 12}) {
        ASSERT_EQ("", poll_order(account));
    }
    for (int i = 0; i < 2; i++) {
        archive_order order;
        ASSERT_TRUE(archive_orders_next(orders, 0, true, &order));
        order.state = archive_order::ARCHIVE_ORDER_SETTLING;
        archive_orders_save(orders, &order);
    }
    archiver_fail(&x, ERR_TIMEOUT);
    archive_orders_report(orders, x.shard, x.account, &x.report);
    archive_orders_report(orders, x.shard, x.account, &x.report);
    EXPECT_EQ("shard 1, account 11: timed out\n", poll_order(11));
    EXPECT_EQ("", poll_order(12));
}

} // namespace
