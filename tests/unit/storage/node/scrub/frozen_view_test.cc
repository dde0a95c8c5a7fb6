/* A view of a replica that stays the same while the store changes, and the shard's check on such a view. */
extern "C" {
#include "storage/node/scrub/frozen_view.h"
}

#include <random>

extern "C" {
#include "proto/base/kv_scope.h"
#include "replication/log/kv_checked.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace
{

using Table = std::map<std::string, std::string>;

class FrozenView : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(kv_mem_new(&disk), OK);
        ASSERT_EQ(kv_checked_open(disk, &kv), OK);
        ASSERT_EQ(kv_checked_start(kv), OK);
    }
    void TearDown() override
    {
        frozen_view_close(view);
        kv_close(kv);
    }
    static struct slice bytes(const std::string &s)
    {
        return slice_make(s.data(), s.size());
    }
    static std::string text(struct slice s)
    {
        return {reinterpret_cast<const char *>(s.p), s.n};
    }
    static std::string key(char replica, unsigned n)
    {
        return std::string("\0\0\0", 3) + replica + "S" + std::to_string(1000 + n);
    }
    static Table rows_of(struct kv_txn *t, const std::string &prefix)
    {
        Table rows;
        struct slice k;
        struct slice v;
        SCOPED_CURSOR(c);
        EXPECT_EQ(kv_cursor_open(t, &c), OK);
        for (enum err e = kv_cursor_seek(c, bytes(prefix), &k, &v); e == OK && text(k).rfind(prefix, 0) == 0;
             e = kv_cursor_next(c, &k, &v)) {
            rows[text(k)] = text(v);
        }
        return rows;
    }
    Table present_rows()
    {
        SCOPED_TXN(t);
        EXPECT_EQ(kv_begin(kv, false, &t), OK);
        return rows_of(t, key(7, 0).substr(0, 4));
    }
    /* One transaction in three replicas, with every kind of write. Some are aborted. */
    void write_randomly()
    {
        SCOPED_TXN(t);
        ASSERT_EQ(kv_begin(kv, true, &t), OK);
        for (int i = 0; i < 6; i++) {
            const std::string k = key(static_cast<char>(6 + random() % 3), static_cast<unsigned>(random() % 300));
            struct slice at;
            struct slice value;
            SCOPED_CURSOR(c);
            ASSERT_EQ(kv_cursor_open(t, &c), OK);
            if (i < 4) {
                ASSERT_EQ(kv_put(t, bytes(k), bytes(std::to_string(random()).substr(0, random() % 5))), OK);
            } else if (i == 4) {
                ASSERT_NE(kv_del(t, bytes(k)), ERR_CORRUPT);
            } else if (kv_cursor_seek(c, bytes(k), &at, &value) == OK) {
                ASSERT_EQ(kv_cursor_del(c), OK);
            }
        }
        if (random() % 5 != 0) {
            ASSERT_EQ(kv_commit(kv_txn_take(&t)), OK);
        }
    }
    void open(size_t bytes_max = 16 << 20)
    {
        ASSERT_EQ(frozen_view_open(kv, 7, bytes_max, &view), OK);
        ASSERT_EQ(frozen_view_resume(view), OK);
    }

    struct kv *disk = nullptr;
    struct kv *kv = nullptr;
    struct frozen_view *view = nullptr;
    std::mt19937 random{1};
};

TEST_F(FrozenView, ACursorSeesTheOldRowsWhileTheyAreRewrittenBetweenItsSteps)
{
    for (int i = 0; i < 200; i++) {
        write_randomly();
    }
    const Table old = present_rows();
    ASSERT_GT(old.size(), 50u);
    open();
    struct slice k;
    struct slice v;
    SCOPED_CURSOR(c);
    ASSERT_EQ(kv_cursor_open(frozen_view_txn(view), &c), OK);
    ASSERT_EQ(kv_cursor_seek(c, bytes(key(7, 0)), &k, &v), OK);
    for (const auto &[old_key, old_value] : old) {
        ASSERT_EQ(text(k), old_key);
        ASSERT_EQ(text(v), old_value);
        write_randomly();
        frozen_view_suspend(view);
        write_randomly();
        ASSERT_EQ(frozen_view_resume(view), OK);
        ASSERT_EQ(kv_get(frozen_view_txn(view), bytes(old_key), &v), OK);
        ASSERT_EQ(text(v), old_value);
        ASSERT_EQ(kv_cursor_next(c, &k, &v), OK);
    }
    frozen_view_suspend(view);
    ASSERT_EQ(frozen_view_resume(view), OK);
    ASSERT_EQ(kv_cursor_prev(c, &k, &v), OK);
    EXPECT_EQ(text(k), old.rbegin()->first);
    EXPECT_EQ(rows_of(frozen_view_txn(view), key(7, 0).substr(0, 4)), old);
    EXPECT_NE(present_rows(), old);
}

TEST_F(FrozenView, ItBeginsAfterTheTransactionThatIsOpen)
{
    struct kv_txn *t;
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    EXPECT_EQ(kv_put(t, bytes(key(7, 1)), bytes("first half")), OK);
    EXPECT_EQ(frozen_view_open(kv, 7, 1 << 20, &view), OK);
    EXPECT_EQ(frozen_view_resume(view), ERR_LOCKED);
    EXPECT_EQ(kv_put(t, bytes(key(7, 2)), bytes("second half")), OK);
    ASSERT_EQ(kv_commit(t), OK);
    ASSERT_EQ(frozen_view_resume(view), OK);
    EXPECT_EQ(rows_of(frozen_view_txn(view), key(7, 0).substr(0, 4)).size(), 2u);
}

TEST_F(FrozenView, ItFailsInsteadOfGrowingAndTheWriterGoesOn)
{
    open(4096);
    enum err e = OK;
    for (int i = 0; i < 200 && e == OK; i++) {
        frozen_view_suspend(view);
        write_randomly();
        e = frozen_view_resume(view);
    }
    EXPECT_EQ(e, ERR_LIMIT);
    write_randomly();
}

class CheckOnFrozenView : public FrozenView
{
  protected:
    void SetUp() override
    {
        FrozenView::SetUp();
        shard = std::make_unique<shard_test::Shard>(1, 7, kv);
        for (const uint64_t account : {shard_test::kAlice, shard_test::kBob}) {
            ASSERT_EQ(shard->create_account(account), OK);
        }
        for (int i = 0; i < 12; i++) {
            change_mail();
        }
    }
    void TearDown() override
    {
        shard.reset();
        FrozenView::TearDown();
    }
    /* Both accounts get a shared body. Alice copies it, and expunges some of her older messages. */
    void change_mail()
    {
        const uint64_t inbox = shard->mailbox_id(shard_test::kAlice, "INBOX");
        const std::string older = shard_test::uids({++delivered / 2 + 1});
        ASSERT_EQ(
            shard->deliver({shard_test::kAlice, shard_test::kBob}, shard_test::simple_mail(int(delivered))).status, OK);
        ASSERT_EQ(shard->copy(shard_test::kAlice, inbox, shard_test::uids({delivered}), "Sent").status, OK);
        shard->keeps = delivered % 2 == 0;
        ASSERT_EQ(shard->expunge(shard_test::kAlice, inbox, older).status, OK);
    }
    /* Rewriting a row frees its memory, so the sanitizer notices a slice that the check keeps across a pause. */
    void move_rows_in_memory()
    {
        SCOPED_TXN(t);
        ASSERT_EQ(kv_begin(disk, true, &t), OK);
        for (const auto &[k, v] : rows_of(t, key(7, 0).substr(0, 4))) {
            ASSERT_EQ(kv_put(t, bytes(k), bytes(v)), OK);
        }
        ASSERT_EQ(kv_commit(kv_txn_take(&t)), OK);
    }
    static enum err pause(void *ctx, uint64_t, const struct check_totals *)
    {
        auto *self = static_cast<CheckOnFrozenView *>(ctx);
        frozen_view_suspend(self->view);
        if (self->pauses++ % 25 == 0) {
            self->change_mail();
        }
        self->move_rows_in_memory();
        return frozen_view_resume(self->view);
    }
    std::string check_while_mail_flows()
    {
        struct check_config cfg = {};
        cfg.ctx = this;
        cfg.pause = pause;
        cfg.finding = [](void *ctx, const struct check_finding *f) {
            static_cast<CheckOnFrozenView *>(ctx)->findings += f->what;
        };
        open();
        EXPECT_EQ(storage_check(frozen_view_txn(view), shard->prefix, &cfg, &totals), OK);
        return findings;
    }

    std::unique_ptr<shard_test::Shard> shard;
    uint32_t delivered = 0;
    unsigned pauses = 0;
    std::string findings;
    struct check_totals totals = {};
};

TEST_F(CheckOnFrozenView, ConcurrentWritesCauseNoFindings)
{
    ASSERT_EQ(shard->check(), "");
    const struct check_totals before = shard->last_totals;
    EXPECT_EQ(check_while_mail_flows(), "");
    EXPECT_EQ(totals.messages, before.messages);
    EXPECT_EQ(totals.bodies, before.bodies);
    EXPECT_GT(delivered, 24u);
}

TEST_F(CheckOnFrozenView, AWrongCountIsFoundAmongConcurrentWrites)
{
    const std::string counts = key(7, 0).substr(0, 5) + static_cast<char>(SHARD_BODY_REFS);
    SCOPED_TXN(t);
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    ASSERT_EQ(kv_put(t, bytes(rows_of(t, counts).rbegin()->first), bytes(std::string("\3\0\0\0", 4))), OK);
    ASSERT_EQ(kv_commit(kv_txn_take(&t)), OK);
    EXPECT_EQ(check_while_mail_flows(), "a message body's reference count is wrong");
}

} // namespace
