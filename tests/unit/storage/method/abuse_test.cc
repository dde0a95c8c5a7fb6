extern "C" {
#include "proto/cluster/level.h"
#include "proto/schema/abuse.pb-c.h"
#include "storage/abuse/abuse_rows.h"
}

#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

using Notes = std::map<uint64_t, bool>; /* whether each key is withdrawn */

class AbuseRows : public ::testing::Test
{
  protected:
    enum err remember(uint32_t kind, uint64_t first, size_t n, bool withdrawn = false)
    {
        std::vector<uint64_t> keys;
        std::vector<protobuf_c_boolean> marks(n, withdrawn);
        while (keys.size() < n) {
            keys.push_back(first + keys.size());
        }
        Pb__OpGuardRemember op = PB__OP_GUARD_REMEMBER__INIT;
        op.kind = kind;
        op.keys = keys.data();
        op.withdrawn = marks.data();
        op.n_keys = op.n_withdrawn = n;
        s.level = LEVEL_ABUSE;
        return s.apply(METHOD_GUARD_REMEMBER, &op.base, 0).status;
    }

    /* What is new since the last call. */
    Notes news(uint32_t kind)
    {
        Notes records;
        for (bool more = true; more; pages++) {
            Pb__ReadGuardRecall q = PB__READ_GUARD_RECALL__INIT;
            q.kind = kind;
            q.after_ms = read_ms[kind];
            Result r = s.read(METHOD_GUARD_RECALL, &q.base);
            auto page = UNPACK(Pb__ReadGuardRecallResult, pb__read_guard_recall_result, r);
            for (size_t i = 0; i < page->n_keys; i++) {
                records[page->keys[i]] = page->withdrawn[i] != 0;
                read_ms[kind] = page->at_ms[i];
            }
            more = page->more;
        }
        return records;
    }

    void claim_records(client_record_kind kind, uint64_t n)
    {
        struct store st = {};
        struct key k;
        abuse_head head;
        ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        ASSERT_EQ(OK, abuse_rows_head(&st, kind, &head));
        head.records = n;
        abuse_rows_key(&k, &st, kind, ABUSE_TABLE_HEAD);
        ASSERT_EQ(OK, store_put_row(&st, &k, &head, sizeof(head)));
        ASSERT_EQ(OK, kv_commit(st.t));
    }

    uint32_t tell(uint64_t frontend, uint64_t key, uint32_t value, uint32_t keep_ms = 1000)
    {
        const guard_count count = {key, frontend, s.mono_ms + keep_ms, value};
        return abuse_sums_update(s.sums, &count, s.mono_ms);
    }

    Shard s;
    uint64_t read_ms[CLIENT_RECORD_KINDS] = {};
    int pages = 0;
};

TEST_F(AbuseRows, a_reader_misses_no_note_when_a_new_leader_has_a_slow_clock)
{
    ASSERT_EQ(OK, remember(CLIENT_RECORD_ALLOWLIST, 1, 2));
    EXPECT_EQ((Notes{{1, false}, {2, false}}), news(CLIENT_RECORD_ALLOWLIST));
    s.now_ms -= 5000;
    ASSERT_EQ(OK, remember(CLIENT_RECORD_ALLOWLIST, 2, 1, true));
    EXPECT_EQ((Notes{{2, true}}), news(CLIENT_RECORD_ALLOWLIST));
    EXPECT_EQ("", s.check());
}

TEST_F(AbuseRows, pages_end_between_entries)
{
    for (uint64_t i = 0; i < 18; i++) {
        ASSERT_EQ(OK, remember(CLIENT_RECORD_GREYLIST, 1 + i * 250, 250));
    }
    EXPECT_EQ(4500u, news(CLIENT_RECORD_GREYLIST).size());
    EXPECT_EQ(2, pages);
}

TEST_F(AbuseRows, a_first_attempt_keeps_its_time_for_a_day)
{
    ASSERT_EQ(OK, remember(CLIENT_RECORD_GREYLIST, 1, 2));
    EXPECT_EQ(2u, news(CLIENT_RECORD_GREYLIST).size());
    ASSERT_EQ(OK, remember(CLIENT_RECORD_GREYLIST, 1, 1));
    EXPECT_EQ(Notes{}, news(CLIENT_RECORD_GREYLIST));
    s.now_ms += client_record_lifetime_ms(CLIENT_RECORD_GREYLIST);
    ASSERT_EQ(OK, remember(CLIENT_RECORD_GREYLIST, 1, 1));
    read_ms[CLIENT_RECORD_GREYLIST] = 0;
    EXPECT_EQ((Notes{{1, false}}), news(CLIENT_RECORD_GREYLIST));
}

TEST_F(AbuseRows, in_a_full_table_good_clients_stay_and_old_attempts_go)
{
    for (client_record_kind kind : {CLIENT_RECORD_ALLOWLIST, CLIENT_RECORD_GREYLIST}) {
        ASSERT_EQ(OK, remember(kind, 1, 2));
        claim_records(kind, CLIENT_RECORDS_MAX);
        ASSERT_EQ(OK, remember(kind, 2, 2, kind == CLIENT_RECORD_ALLOWLIST));
    }
    EXPECT_EQ((Notes{{1, false}, {2, true}}), news(CLIENT_RECORD_ALLOWLIST));
    EXPECT_EQ((Notes{{2, false}, {3, false}}), news(CLIENT_RECORD_GREYLIST));
    EXPECT_NE("", s.check()) << "the heads claim too many";
}

TEST_F(AbuseRows, bad_requests_are_refused)
{
    EXPECT_EQ(ERR_INVAL, remember(CLIENT_RECORD_KINDS, 1, 1));
    EXPECT_EQ(ERR_LIMIT, remember(CLIENT_RECORD_ALLOWLIST, 1, ABUSE_BATCH_MAX + 1));
    Pb__ReadGuardCount q = PB__READ_GUARD_COUNT__INIT;
    uint64_t key = 1;
    q.keys = &key;
    q.n_keys = 1;
    EXPECT_EQ(ERR_INVAL, s.read(METHOD_GUARD_COUNT, &q.base).status);
}

TEST_F(AbuseRows, a_count_replaces_its_frontends_last_and_outlives_many_small_ones)
{
    EXPECT_EQ(0u, tell(1, 7, 5));
    EXPECT_EQ(0u, tell(1, 7, 6));
    EXPECT_EQ(6u, tell(2, 7, 10, 2000));
    for (uint64_t key = 100; key < 1000; key++) {
        tell(1, key, 1);
    }
    EXPECT_EQ(16u, tell(3, 7, 0));
    s.mono_ms += 1000;
    EXPECT_EQ(10u, tell(3, 7, 0));
}

} // namespace
