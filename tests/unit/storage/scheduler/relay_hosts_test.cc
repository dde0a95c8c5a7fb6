/* The leases of relays whose pod is dead, or that an operator knows to be dead. */
extern "C" {
#include "proto/base/scope.h"
#include "proto/mail/queue_lease.h"
#include "proto/schema/queue_admin.pb-c.h"
}

#include "tests/unit/storage/scheduler/host.h"

using namespace scheduler_test;

namespace
{

constexpr uint64_t kMinute = 60000;

/* The relay in the pod has taken a message in each shard, and the other one waits for work. */
class RelayHosts : public Host
{
  protected:
    void SetUp() override
    {
        watches_pods = true;
        Host::SetUp();
        relay.host = "pod";
        relay.pod_uid = "uid";
        other.id = 2;
        serve(1000);
        send();
        send({kCarol});
        ASSERT_EQ(2u, serve(100));
    }

    /* Kubernetes answers within a second. Returns how much the other relay has got in all. */
    size_t watch(uint64_t ms, bool is_dead, std::vector<Relay *> calling = {})
    {
        Pb__QueueRelayHost pod = PB__QUEUE_RELAY_HOST__INIT;
        pod.name = relay.host.data();
        pod.pod_uid = relay.pod_uid.data();
        calling.push_back(&other);
        for (uint64_t passed_ms = 0; passed_ms < ms; passed_ms += 1000) {
            pass(1000, calling);
            for (; answered < pods_asked.size(); answered++) {
                scheduler_pod_known(d, &pod, is_dead, now);
            }
        }
        return other.work.size();
    }

    std::string saved()
    {
        SCOPED_BUF(out, SCHEDULER_HOSTS_BYTES_MAX);
        EXPECT_EQ(OK, scheduler_hosts_save(d, &out));
        return std::string(buf_slice(&out).p, buf_slice(&out).p + out.len);
    }

    enum err load(const std::string &bytes)
    {
        return scheduler_hosts_load(d, slice_make(bytes.data(), bytes.size()), now);
    }

    /* Returns whether each relay of the host is heard, by its id. */
    std::map<uint64_t, bool> declare(std::string host, std::vector<uint64_t> dead = {})
    {
        Pb__ReadQueueRelays req = PB__READ_QUEUE_RELAYS__INIT;
        SCOPED_BUF(out, RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES);
        req.host = host.data();
        req.dead = dead.data();
        req.n_dead = dead.size();
        const std::string request = packed(&req.base);
        EXPECT_EQ(OK, scheduler_relays(d, slice_make(request.data(), request.size()), now, &out));
        Message<Pb__ReadQueueRelaysResult> m(pb__read_queue_relays_result__unpack(nullptr, out.len, buf_slice(&out).p));
        std::map<uint64_t, bool> heard;
        for (size_t i = 0; i < m->n_relays; i++) {
            heard[m->relays[i]->id] = m->relays[i]->heard;
        }
        return heard;
    }

    size_t answered = 0;
};

TEST_F(RelayHosts, the_mail_of_a_dead_pod_leaves_within_a_minute_after_one_question)
{
    EXPECT_EQ(0u, watch(QUEUE_POD_LEASE_MS - 1000, true));
    EXPECT_EQ(2u, watch(kMinute - QUEUE_POD_LEASE_MS, true));
    EXPECT_EQ(std::vector<std::string>{"uid"}, pods_asked);
}

TEST_F(RelayHosts, a_pod_that_is_not_known_to_be_dead_keeps_its_whole_lease)
{
    EXPECT_EQ(0u, watch(kLease - 1000, false));
    EXPECT_LE(pods_asked.size(), kLease / 10000);
    EXPECT_EQ(2u, watch(kLease / 4, false));
}

TEST_F(RelayHosts, a_pod_that_is_deleted_later_is_noticed)
{
    EXPECT_EQ(0u, watch(2 * kMinute, false));
    EXPECT_EQ(2u, watch(20000, true));
}

TEST_F(RelayHosts, nobody_asks_about_a_relay_that_is_heard)
{
    EXPECT_EQ(0u, watch(kLease - 1000, true, {&relay}));
    EXPECT_EQ(0u, pods_asked.size());
}

TEST_F(RelayHosts, a_silent_relay_keeps_the_lease_that_it_renews)
{
    for (int i = 0; i < 10; i++) {
        watch(QUEUE_POD_LEASE_MS - 1000, true);
        report(relay.work[0], PB__QUEUE_RESULT__WHAT__RENEW, kLease);
    }
    ASSERT_EQ(1u, other.work.size());
    EXPECT_EQ(relay.work[1].ref.account, other.work[0].ref.account);
}

TEST_F(RelayHosts, a_new_leader_counts_the_time_again)
{
    scheduler_lead(d, {1}, 0);
    EXPECT_EQ(1u, watch(kMinute, true));
    scheduler_lead(d, {1}, 2);
    EXPECT_EQ(1u, watch(QUEUE_POD_LEASE_MS - 1000, true));
    EXPECT_EQ(2u, watch(5000, true));
}

TEST_F(RelayHosts, a_restarted_node_knows_the_pod)
{
    const std::string bytes = saved();
    SCOPED_BUF(again, SCHEDULER_HOSTS_BYTES_MAX);
    serve(kMinute);
    EXPECT_EQ(ERR_NOTFOUND, scheduler_hosts_save(d, &again));
    restart();
    EXPECT_EQ(ERR_INVAL, load(bytes.substr(0, bytes.size() - 1)));
    ASSERT_EQ(OK, load(bytes));
    EXPECT_EQ(2u, watch(kMinute, true));
}

TEST_F(RelayHosts, an_operator_ends_only_the_leases_of_a_silent_relay)
{
    EXPECT_EQ((std::map<uint64_t, bool>{{relay.id, true}}), declare("pod", {relay.id}));
    EXPECT_EQ(0u, watch(31000, false));
    EXPECT_EQ(0u, declare("another").size());
    EXPECT_EQ((std::map<uint64_t, bool>{{relay.id, false}}), declare("pod", {relay.id}));
    EXPECT_EQ(2u, watch(QUEUE_DEAD_GRACE_MS + 1000, false));
}

TEST_F(RelayHosts, names_and_their_number_are_bounded)
{
    Relay many;
    many.host = std::string(QUEUE_RELAY_NAME_BYTES_MAX, 'n');
    many.pod_uid = std::string(QUEUE_POD_LABEL_BYTES_MAX, 'u');
    for (many.id = 100; many.id < 4300; many.id++) {
        call(many);
    }
    const std::string bytes = saved();
    EXPECT_EQ(0u, declare("pod").size());
    EXPECT_EQ(size_t{QUEUE_DEAD_RELAYS_MAX}, declare("").size());
    many.host += "n";
    call(many);
    EXPECT_EQ(ERR_INVAL, many.status);
    restart();
    ASSERT_EQ(OK, load(bytes));
    EXPECT_EQ(1u, declare("").count(4299));
}

} // namespace
