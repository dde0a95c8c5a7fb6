/* The last replica that is left of a group becomes a group of its own. */
extern "C" {
#include "replication/offline/restore.h"
}

#include "peers_fixture.h"

namespace
{

class Survivor : public Peers
{
  protected:
    static constexpr uint64_t LEFT = 3;

    /* Node 3's log has more than it has applied when all nodes stop: the leader had not told it yet. */
    void lose_the_others()
    {
        start();
        for (int i = 0; i < 30; i++) {
            ASSERT_EQ(one(1, "mail" + std::to_string(i), std::string(9000, 'b')), OK);
        }
        for (int i = 0; i < 50 && status(LEFT).log_last == status(LEFT).applied; i++) {
            ASSERT_EQ(one(1, "late" + std::to_string(i)), OK);
            late = i + 1;
        }
        ASSERT_GT(status(LEFT).log_last, status(LEFT).applied);
        last = status(LEFT).log_last;
        for (uint64_t id = 1; id <= 3; id++) {
            stop(id);
        }
    }

    /* Without `finishes`, the recovery stops after it has applied and dropped the log. */
    enum err recover(bool finishes = true)
    {
        Node *n = nodes[LEFT].get();
        const struct restore_config cfg = {n->kv, SHARD, {1}};
        struct repl_fsm fsm = n->machine.fsm();
        struct restore *r = nullptr;
        uint64_t entries = 0;
        enum err e = restore_adopt(&cfg, &fsm, &r);
        if (e != OK) {
            return e;
        }
        restore_prefix(r, n->machine.prefix);
        e = restore_own_log(r, &entries);
        e = e == OK && finishes ? restore_end(r, restore_index(r) + 1000) : e;
        restore_free(r);
        return e;
    }

    /* The store is node 1's of another cluster now. */
    void must_go_on()
    {
        std::swap(nodes[1]->kv, nodes[LEFT]->kv);
        open(1);
        run(100);
        ASSERT_TRUE(leads(1)) << "it is the only voter";
        EXPECT_GT(status(1).log_last, last + 1000) << "others may know what was at these indexes";
        for (int i = 0; i < 30; i++) {
            EXPECT_NE(state(1).find("mail" + std::to_string(i)), std::string::npos) << i;
        }
        for (int i = 0; i < late; i++) {
            EXPECT_NE(state(1).find("late" + std::to_string(i)), std::string::npos) << "acknowledged, not yet applied";
        }
        ASSERT_EQ(one(1, "new"), OK);
        expect_clean(1);
        stop(1);
        std::swap(nodes[1]->kv, nodes[LEFT]->kv);
    }

    uint64_t last = 0;
    int late = 0;
};

TEST_F(Survivor, HasAllThatWasAcknowledgedAndGoesOn)
{
    lose_the_others();
    ASSERT_EQ(recover(), OK);
    ASSERT_EQ(recover(), OK) << "once more changes nothing";
    must_go_on();
}

TEST_F(Survivor, ARecoveryThatWasBrokenOffGoesOn)
{
    lose_the_others();
    int broken = 0;
    enum err e = ERR_FULL;
    for (uint64_t nth = 1; e != OK && nth < 5000; nth += 3) {
        kv_mem_faults(nodes[LEFT]->kv)->put_full_nth = nth;
        e = recover();
        broken += e != OK;
        ASSERT_TRUE(e == OK || e == ERR_FULL) << err_text(e);
    }
    kv_mem_faults(nodes[LEFT]->kv)->put_full_nth = 0;
    ASSERT_EQ(e, OK);
    EXPECT_GT(broken, 3);
    must_go_on();
}

TEST_F(Survivor, ARecoveryThatStoppedAfterDroppingTheLogCanBeRepeated)
{
    lose_the_others();
    ASSERT_EQ(recover(false), OK);
    ASSERT_EQ(recover(), OK);
    must_go_on();
}

TEST_F(Survivor, AStoreWithoutTheReplicaIsNoSurvivor)
{
    EXPECT_EQ(recover(), ERR_NOTFOUND);
}

} // namespace
