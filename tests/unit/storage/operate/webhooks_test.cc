/* Webhooks' events: their way through the outbox, their bounds, leases, and changes of health. */
extern "C" {
#include "storage/directory/cluster.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/operate/webhook_requests.hh"

using namespace shard_test;
using namespace tenant_requests;
using namespace webhook_requests;

namespace
{

class Webhooks : public ::testing::Test
{
  protected:
    Webhooks()
    {
        directory.level = s.level = LEVEL_WEBHOOKS;
        all({tenant_set("one"), tenant_set("two"), domain_give("a.test", 1), domain_give("b.test", 2),
             user_add("anna@a.test")});
        EXPECT_EQ(0u, rows());
        hook = directory.index;
        all({hook_set("billing", 0, 40)});
        EXPECT_EQ(OK, s.create_account(1));
    }

    void TearDown() override
    {
        EXPECT_EQ("", directory.check() + s.check());
    }

    void all(const std::vector<Request> &requests)
    {
        for (const Request &r : requests) {
            EXPECT_EQ(OK, run(directory, r)) << method_info(r.method)->name;
        }
    }

    void in_account(const std::vector<Request> &requests)
    {
        for (const Request &r : requests) {
            EXPECT_EQ(OK, s.apply_head(s.head_of(r.method, 1, {}), r.op).status);
        }
    }

    static struct store begin(Shard &in)
    {
        struct store store = {};
        memcpy(store.prefix, in.prefix, sizeof(store.prefix));
        EXPECT_EQ(OK, kv_begin(in.kv, true, &store.t));
        return store;
    }

    /* Sends the whole outbox, and counts what is due then. */
    size_t collect()
    {
        uint64_t end;
        const struct store store = begin(s);
        all({outbox_events(store, &end)});
        kv_abort(store.t);
        return due().size();
    }

    size_t rows()
    {
        const std::string table = std::string(reinterpret_cast<char *>(directory.prefix), 5) + "dh";
        return directory.rows(slice_make(table.data(), table.size())).size();
    }

    std::vector<Delivered> due()
    {
        Pb__ReadWebhookDeliveries q = PB__READ_WEBHOOK_DELIVERIES__INIT;
        q.webhook = hook;
        q.due = true;
        const Result r = directory.read(METHOD_WEBHOOK_DELIVERIES, &q.base);
        auto page = UNPACK(Pb__ReadWebhookDeliveriesResult, pb__read_webhook_deliveries_result, r);
        std::vector<Delivered> found;
        for (size_t i = 0; i < page->n_deliveries; i++) {
            found.emplace_back(*page->deliveries[i]);
        }
        secrets = 1 + (page->webhook->previous_secret.len > 0);
        return found;
    }

    /* Only its numbers may be used. */
    Pb__Webhook status()
    {
        const Pb__ReadWebhooks q = PB__READ_WEBHOOKS__INIT;
        const Result r = directory.read(METHOD_WEBHOOKS, &q.base);
        return *UNPACK(Pb__ReadWebhooksResult, pb__read_webhooks_result, r)->webhooks[0];
    }

    void answer(const Delivered &d, uint32_t http_status, uint32_t retry_ms = 0)
    {
        all({hook_attempt(hook, d.id, d.version, http_status, retry_ms)});
    }

    void add_users(int n)
    {
        std::vector<std::string> names;
        while (n-- > 0) {
            names.push_back(std::to_string(users++) + "@a.test");
        }
        all({users_add(names, {})});
    }

    Shard directory{0};
    Shard s{1};
    uint64_t hook = 0;
    int users = 0, secrets = 0;
};

TEST_F(Webhooks, a_pause_stops_all_senders_until_it_ends_and_needs_its_level)
{
    Pb__OpWebhookReport pause = PB__OP_WEBHOOK_REPORT__INIT;
    pause.webhook = hook;
    pause.pause_ms = 60000;
    add_users(2);
    all({request_of(METHOD_WEBHOOK_REPORT, pause.base)});
    EXPECT_TRUE(status().due);

    directory.level = LEVEL_WEBHOOK_PAUSE;
    all({request_of(METHOD_WEBHOOK_REPORT, pause.base)});
    EXPECT_FALSE(status().due);
    EXPECT_EQ(ERR_LOCKED, run(directory, hook_lease(hook, 7, 1000)));
    directory.now_ms += pause.pause_ms;
    EXPECT_TRUE(status().due);
    EXPECT_EQ(1u, status().pauses);
    answer(due().at(0), 200);
    EXPECT_EQ(0u, status().pauses);
}

TEST_F(Webhooks, a_retry_a_refusal_and_an_older_level_give_no_event)
{
    const struct entry_head head = directory.head_of(METHOD_DIR_ACCOUNT_ADD, 0, {});
    for (int i = 0; i < 2; i++) {
        EXPECT_EQ(OK, directory.apply_head(head, user_add("bob@a.test").op).status);
    }
    EXPECT_EQ(ERR_EXISTS, run(directory, user_add("bob@a.test")));
    all({users_add({"bob@a.test"}, {}), domain_give("a.test", 1)});
    s.level = LEVEL_WEBHOOKS - 1;
    ASSERT_EQ(OK, s.deliver({1}, simple_mail(1)).status);
    in_account({account_hold(1), account_quota(1, 1)});
    EXPECT_EQ(1u, collect());
}

TEST_F(Webhooks, a_hold_arrives_once_with_the_present_name_and_not_at_a_later_webhook)
{
    in_account({account_hold(1), account_hold(1)});
    all({user_rename("anna@a.test", "anna@b.test", 1)});
    answer(due().at(0), 200);
    ASSERT_EQ(1u, collect());
    EXPECT_EQ("anna@b.test two", due()[0].name + " " + due()[0].tenant);
    answer(due()[0], 200);
    EXPECT_EQ(0u, collect());
    directory.now_ms += 5 * 60000;
    hook = directory.index;
    all({hook_set("later")});
    EXPECT_EQ(0u, collect());
}

TEST_F(Webhooks, a_mailbox_that_is_full_again_and_again_gives_one_event_a_day)
{
    ASSERT_EQ(OK, s.deliver({1}, simple_mail(1)).status);
    in_account({account_quota(1, 1), account_quota(1, 0), account_quota(1, 1)});
    EXPECT_EQ(1u, collect());
    s.now_ms += WEBHOOK_DAY_MS + 1;
    s.deliver({1}, simple_mail(2));
    EXPECT_EQ(1u, collect());
    in_account({account_quota(1, 0), account_quota(1, 1)});
    EXPECT_EQ(2u, collect());
}

TEST_F(Webhooks, waiting_events_are_the_last_to_make_room_and_are_counted)
{
    add_users(40);
    for (uint32_t http_status : {200, 200, 200, 500}) {
        answer(due().back(), http_status);
    }
    EXPECT_EQ(2u, status().delivered);
    directory.now_ms += WEBHOOK_DAY_MS;
    add_users(4);
    EXPECT_EQ(0u, status().dropped);
    add_users(3);
    EXPECT_EQ(3u, status().dropped);
    EXPECT_EQ(40u, due().size());
    EXPECT_EQ("3@a.test", due().at(0).name);
    all({events_drop(directory.now_ms - 60000)});
    EXPECT_EQ(36u, status().dropped);
    EXPECT_TRUE(status().failing);
}

TEST_F(Webhooks, a_removed_one_goes_in_steps_and_leaves_no_row)
{
    const uint64_t version = directory.index;
    all({hook_set("billing", hook)});
    for (int i = 0; i < 3; i++) {
        add_users(400);
    }
    all({hook_set("billing", version, 0), events_drop(0), user_add("late@a.test")});
    EXPECT_EQ(1 + 2 * 200u, rows());
    EXPECT_EQ(ERR_NOTFOUND, run(directory, hook_lease(hook, 1, 1000)));
    all({events_drop(0)});
    EXPECT_EQ(0u, rows());
}

TEST_F(Webhooks, a_lease_keeps_others_out_until_it_ends_and_a_late_report_undoes_no_resend)
{
    add_users(1);
    const Delivered read = due().at(0);
    all({hook_lease(hook, 1, 5000), hook_lease(hook, 2, 0)});
    EXPECT_FALSE(status().due);
    EXPECT_EQ(ERR_LOCKED, run(directory, hook_lease(hook, 2, 5000)));
    directory.now_ms += 5000;
    EXPECT_TRUE(status().due);
    all({hook_lease(hook, 2, 5000), hook_send(hook, read.id)});
    answer(read, 500);
    EXPECT_EQ(1u, due().size());
}

TEST_F(Webhooks, it_is_failing_after_an_hour_without_a_sender_or_without_a_success)
{
    all({hook_send(hook, "", true)});
    answer(due().at(0), 500);
    add_users(1);
    for (int i = 0; i < 2; i++) {
        EXPECT_EQ(i == 1, status().failing != 0);
        directory.now_ms += 61 * 60000;
        EXPECT_TRUE(status().failing);
        answer(due().at(0), i == 0 ? 500 : 200, 60 * 60000);
    }
    EXPECT_FALSE(status().failing);
}

TEST_F(Webhooks, it_is_failing_while_one_event_is_refused_and_others_are_taken)
{
    add_users(1);
    answer(due().at(0), 500, 120 * 60000);
    directory.now_ms += 61 * 60000;
    add_users(1);
    answer(due().at(0), 200);
    EXPECT_TRUE(status().failing);
}

TEST_F(Webhooks, an_event_that_was_given_up_long_ago_makes_no_new_one_late)
{
    add_users(1);
    answer(due().at(0), 500, 1000);
    directory.now_ms += 1000;
    answer(due().at(0), 500);
    directory.now_ms += 2 * WEBHOOK_DAY_MS;
    add_users(1);
    EXPECT_FALSE(status().failing);
}

TEST_F(Webhooks, a_drill_sends_nothing)
{
    struct arena arena;
    struct dir_cluster cluster;
    add_users(1);
    arena_init(&arena, 1 << 20);
    const struct store store = begin(directory);
    ASSERT_EQ(OK, dir_cluster_get(&store, &arena, &cluster));
    cluster.failover = PB__FAILOVER_STATE__FAILOVER_DRILL;
    ASSERT_EQ(OK, dir_cluster_put(&store, &cluster));
    ASSERT_EQ(OK, kv_commit(store.t));
    arena_fini(&arena);
    EXPECT_FALSE(status().due);
    EXPECT_EQ(ERR_LOCKED, run(directory, hook_lease(hook, 1, 5000)));
}

TEST_F(Webhooks, health_gives_one_event_when_all_reports_have_differed_for_long_enough)
{
    std::string events;
    for (char seen : std::string("xx.xx.xxxx.x...")) {
        directory.now_ms += 60000;
        all({health_seen(seen == '.', 120000)});
        events += std::to_string(due().size());
    }
    EXPECT_EQ("000000001111112", events);
}

TEST_F(Webhooks, the_old_secret_signs_for_a_day_and_the_list_has_neither)
{
    all({hook_set("billing", hook)});
    EXPECT_EQ(0u, status().secret.len + status().previous_secret.len);
    for (int wanted : {2, 1}) {
        due();
        EXPECT_EQ(wanted, secrets);
        directory.now_ms += WEBHOOK_DAY_MS;
    }
}

TEST_F(Webhooks, bad_requests_are_refused)
{
    EXPECT_EQ(ERR_STALE, run(directory, hook_set("billing")));
    EXPECT_EQ(ERR_INVAL, run(s, hook_set("elsewhere")));
    EXPECT_EQ(ERR_INVAL, run(directory, event_add("short", "anna@a.test")));
    EXPECT_EQ(ERR_INVAL, run(directory, event_add(std::string(16, 'i'), std::string(3000, 'n'))));
    EXPECT_EQ(ERR_NOTFOUND, run(directory, hook_send(hook, std::string(600, 'i'))));
    for (int i = 1; i <= WEBHOOKS_MAX; i++) {
        EXPECT_EQ(i < WEBHOOKS_MAX ? OK : ERR_QUOTA, run(directory, hook_set(std::to_string(i))));
    }
}

} // namespace
