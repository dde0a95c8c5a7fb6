extern "C" {
#include "storage/directory/tls_counts.h"
}

#include <set>

extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/report.h"
}

#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

using LineSet = std::multiset<std::string>;

class TlsCounts : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_QUEUE;
    }

    /* Two sessions with each domain. */
    enum err add(const std::vector<std::string> &domains, const char *result = "", uint32_t days_ahead = 0)
    {
        std::vector<Pb__TlsCount> counts(domains.size(), PB__TLS_COUNT__INIT);
        std::vector<Pb__TlsCount *> list;
        for (Pb__TlsCount &count : counts) {
            count.day = uint32_t(s.now_ms / REPORT_DAY_MS) + days_ahead;
            count.domain = count.host = const_cast<char *>(domains[list.size()].c_str());
            count.result = const_cast<char *>(result);
            count.sessions = 2;
            list.push_back(&count);
        }
        Pb__OpTlsCount op = PB__OP_TLS_COUNT__INIT;
        op.counts = list.data();
        op.n_counts = list.size();
        return s.apply(METHOD_TLS_COUNT, &op.base, 0).status;
    }

    LineSet read(const char *domain = "")
    {
        LineSet lines;
        std::string next;
        do {
            Pb__ReadTlsCounts q = PB__READ_TLS_COUNTS__INIT;
            q.domain = const_cast<char *>(domain);
            q.after = bin(next);
            Result r = s.read(METHOD_TLS_COUNTS, &q.base);
            EXPECT_EQ(OK, r.status);
            auto page = UNPACK(Pb__ReadTlsCountsResult, pb__read_tls_counts_result, r);
            for (size_t i = 0; i < page->n_counts; i++) {
                const Pb__TlsCount *c = page->counts[i];
                lines.insert(std::string(c->domain) + " " + std::to_string(c->sessions) + c->result);
            }
            next = str(page->next);
        } while (!next.empty());
        return lines;
    }

    void overwrite(enum directory_table table, const std::string &rest, uint32_t value)
    {
        struct store st = {};
        struct key k;
        ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        dir_key(&k, &st, table);
        key_bytes(&k, rest.data(), rest.size());
        ASSERT_EQ(OK, store_put_row(&st, &k, &value, sizeof(value)));
        ASSERT_EQ(OK, kv_commit(st.t));
    }

    Shard s{0};
};

TEST_F(TlsCounts, sessions_add_up_by_domain_and_result)
{
    ASSERT_EQ(OK, add({"a.test", "a.test.test", "a.test"}));
    ASSERT_EQ(OK, add({"a.test"}, "-expired"));
    ASSERT_EQ(OK, add({"a.test"}));
    EXPECT_EQ((LineSet{"a.test 6", "a.test 2-expired"}), read("A.test"));
    EXPECT_EQ(3u, read().size());
    EXPECT_EQ("", s.check());
}

TEST_F(TlsCounts, pages_have_each_row_once)
{
    LineSet want;
    for (int i = 100; i < 550; i++) {
        std::string longest = std::to_string(i) + std::string(250, 'x');
        ASSERT_EQ(OK, add({longest}));
        want.insert(longest + " 2");
    }
    EXPECT_EQ(want, read());
}

TEST_F(TlsCounts, rows_last_a_week)
{
    ASSERT_EQ(OK, add({"old.test"}));
    s.now_ms += uint64_t{DIR_TLS_COUNT_DAYS} * REPORT_DAY_MS;
    ASSERT_EQ(OK, add({"a.test"}));
    EXPECT_EQ((LineSet{"old.test 2", "a.test 2"}), read());
    s.now_ms += REPORT_DAY_MS;
    ASSERT_EQ(OK, add({"a.test"}));
    EXPECT_EQ((LineSet{"a.test 2", "a.test 2"}), read());
    EXPECT_EQ("", s.check());
}

TEST_F(TlsCounts, a_full_table_loses_its_oldest_rows)
{
    ASSERT_EQ(OK, add({"old.test"}));
    overwrite(DIRECTORY_TLS_ROWS, "", DIR_TLS_COUNT_ROWS_MAX - 1);
    ASSERT_EQ(OK, add({"a.test", "b.test"}, "", 1));
    EXPECT_EQ((LineSet{"a.test 2", "b.test 2"}), read());
}

TEST_F(TlsCounts, a_bad_count_refuses_its_batch)
{
    EXPECT_EQ(ERR_INVAL, add({"a.test", ""}));
    EXPECT_EQ(ERR_INVAL, add({"a.test", std::string(254, 'x')}));
    EXPECT_EQ(ERR_INVAL, add({"a.test"}, "\x1b[2J"));
    EXPECT_EQ(ERR_INVAL, add({"a.test"}, "", 2));
    EXPECT_EQ(ERR_LIMIT, add(std::vector<std::string>(REPORT_BATCH_MAX + 1, "a.test")));
    EXPECT_EQ(LineSet{}, read());
}

TEST_F(TlsCounts, check_finds_a_row_that_is_none)
{
    overwrite(DIRECTORY_TLS_COUNTS, "stray", 7);
    EXPECT_NE(std::string::npos, s.check().find("a count of TLS results for TLS reports cannot be read"));
    EXPECT_NE(std::string::npos, s.check().find("TLS result counts for TLS reports is wrong"));
}

} // namespace
