extern "C" {
#include "storage/directory/reports.h"
#include "proto/cluster/level.h"
#include "proto/schema/tls_report.pb-c.h"
}

#include "tests/unit/storage/directory/report_requests.h"

using namespace shard_test;

namespace
{

using Lines = std::vector<std::string>;

class Reports : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_REPORTS;
    }

    enum err apply(enum method m, const std::string &request)
    {
        return s.apply_head(s.head_of(m, 0, {}), request).status;
    }

    enum err add(const std::vector<Seen> &all)
    {
        return apply(METHOD_DMARC_COUNT, dmarc_count_request(s.now_ms, all));
    }

    enum err add_tls(const char *domain, const char *ip = "", const std::string &policy = "")
    {
        Pb__TlsCount count = PB__TLS_COUNT__INIT, *list[] = {&count};
        count.day = report_day(s.now_ms);
        count.domain = const_cast<char *>(domain);
        count.receiving_ip = const_cast<char *>(ip);
        count.policy_text = const_cast<char *>(policy.c_str());
        count.sessions = 3;
        Pb__OpTlsCount op = PB__OP_TLS_COUNT__INIT;
        op.counts = list;
        op.n_counts = 1;
        return apply(METHOD_TLS_COUNT, packed(&op.base));
    }

    /* The reports, or the rows of one. */
    Lines read(Pb__Report *of = nullptr)
    {
        Lines lines;
        std::string next;
        do {
            Pb__ReadDmarcCounts q = PB__READ_DMARC_COUNTS__INIT;
            q.of = of;
            q.after = bin(next);
            Result r = s.read(METHOD_DMARC_COUNTS, &q.base);
            EXPECT_EQ(OK, r.status);
            auto page = UNPACK(Pb__ReadDmarcCountsResult, pb__read_dmarc_counts_result, r);
            for (size_t i = 0; of == nullptr && i < page->n_reports; i++) {
                const Pb__Report *h = page->reports[i];
                lines.push_back(std::to_string(h->day - report_day(first_ms)) + " " + h->domain + " " +
                                (h->policy != nullptr ? h->policy->p : "tls") + " " + std::to_string(h->count) + "-" +
                                std::to_string(h->omitted));
            }
            for (size_t i = 0; i < page->n_rows; i++) {
                lines.push_back(page->rows[i]->ip + (" " + std::to_string(page->rows[i]->messages)));
            }
            next = str(page->next);
        } while (!next.empty());
        std::sort(lines.begin(), lines.end());
        return lines;
    }

    Lines rows(const char *domain)
    {
        Pb__Report of = report_named(first_ms, domain);
        return read(&of);
    }

    Lines tls_rows(const char *domain)
    {
        Lines lines;
        Pb__ReadTlsCounts q = PB__READ_TLS_COUNTS__INIT;
        q.day = report_day(s.now_ms);
        q.domain = const_cast<char *>(domain);
        Result r = s.read(METHOD_TLS_COUNTS, &q.base);
        auto page = UNPACK(Pb__ReadTlsCountsResult, pb__read_tls_counts_result, r);
        for (size_t i = 0; i < page->n_counts; i++) {
            const Pb__TlsCount *c = page->counts[i];
            lines.push_back(std::to_string(c->sessions) + " " + c->receiving_ip + " " + c->policy_text);
        }
        return lines;
    }

    /* Under the first day. */
    void overwrite(enum directory_table table, const std::string &rest, const std::string &value)
    {
        struct store st = {};
        struct key k;
        ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        dir_key(&k, &st, table);
        key_u32(&k, report_day(first_ms));
        key_bytes(&k, rest.data(), rest.size());
        ASSERT_EQ(OK, store_put_row(&st, &k, value.data(), value.size()));
        ASSERT_EQ(OK, kv_commit(st.t));
    }

    /* Rows of 2 KiB. */
    void flood(size_t n, const std::function<std::string(size_t)> &domain)
    {
        for (size_t i = 0; i < n;) {
            std::vector<Seen> batch;
            for (; i < n && batch.size() < REPORT_BATCH_MAX; i++) {
                batch.push_back({domain(i), std::to_string(i) + std::string(2048, 'x')});
            }
            ASSERT_EQ(OK, add(batch));
        }
    }

    Shard s{0};
    const uint64_t first_ms = s.now_ms;
    const uint64_t midnight_ms = report_day_begin_ms(report_day(first_ms) + 1);
};

TEST_F(Reports, messages_add_up_under_the_policy_that_came_last)
{
    ASSERT_EQ(OK, add({{"a.test"}, {"a.test.test"}, {"a.test", "::1"}}));
    ASSERT_EQ(OK, add({{"a.test", "::1", "reject"}}));
    ASSERT_EQ(OK, add_tls("a.test"));
    EXPECT_EQ((Lines{"0 a.test reject 6-0", "0 a.test tls 3-0", "0 a.test.test none 2-0"}), read());
    EXPECT_EQ((Lines{"192.0.2.1 2", "::1 4"}), rows("a.test"));
    EXPECT_EQ("", s.check());
}

TEST_F(Reports, a_day_is_closed_before_its_reports_can_go)
{
    const std::string count = dmarc_count_request(first_ms, {{"a.test"}});
    const std::string done = report_done_request(report_named(first_ms, "a.test"));
    ASSERT_EQ(OK, add({{"a.test.test"}}));
    ASSERT_EQ(OK, add_tls("a.test"));
    s.now_ms = midnight_ms + REPORT_OPEN_MS - 1000;
    ASSERT_EQ(OK, apply(METHOD_DMARC_COUNT, count));
    EXPECT_EQ(ERR_INVAL, apply(METHOD_REPORT_DONE, done));
    s.now_ms += 1000;
    ASSERT_EQ(OK, apply(METHOD_DMARC_COUNT, count));
    EXPECT_EQ((Lines{"0 a.test none 2-0", "0 a.test tls 3-0", "0 a.test.test none 2-0", "1 a.test none 2-0"}), read());
    EXPECT_EQ(OK, apply(METHOD_REPORT_DONE, done));
    EXPECT_EQ(OK, apply(METHOD_REPORT_DONE, done));
    EXPECT_EQ((Lines{"0 a.test tls 3-0", "0 a.test.test none 2-0", "1 a.test none 2-0"}), read());
    EXPECT_EQ("", s.check());
}

TEST_F(Reports, a_full_report_counts_what_it_leaves_out)
{
    flood(1100, [](size_t) { return "big.test"; });
    size_t kept = rows("big.test").size();
    EXPECT_NEAR(DIR_REPORT_BYTES_MAX / 2090, kept, 10);
    flood(1, [](size_t) { return "big.test"; }); /* a row that it has */
    ASSERT_EQ(OK, add({{"small.test"}}));
    EXPECT_EQ((Lines{"0 big.test none 2202-" + std::to_string(2 * (1100 - kept)), "0 small.test none 2-0"}), read());
    EXPECT_EQ("", s.check());
}

TEST_F(Reports, invented_subdomains_do_not_crowd_out_other_domains)
{
    uint8_t used[8];
    put_le64(used, DIR_REPORT_FREE_BYTES);
    overwrite(DIRECTORY_REPORT_ROOM, "\xff\xff", std::string(used, used + sizeof(used)));
    flood(100, [](size_t i) { return std::to_string(i) + ".a.many.test"; });
    ASSERT_EQ(OK, add({{"other.test", std::string(2048, 'x')}}));
    Lines all = read();
    EXPECT_EQ("0 other.test none 2-0", all.back());
    EXPECT_NEAR(DIR_REPORT_FREE_BYTES / DIR_REPORT_GROUPS / 2150,
                std::count_if(all.begin(), all.end(), [](const std::string &l) { return l.back() == '0'; }), 3);
    EXPECT_EQ("", s.check());
}

TEST_F(Reports, pages_have_each_report_once)
{
    for (int i = 0; i < 11; i++) {
        std::vector<Seen> batch;
        for (int k = 0; k < 100; k++) {
            batch.push_back({std::to_string(100 * i + k) + ".test"});
        }
        ASSERT_EQ(OK, add(batch));
    }
    Lines all = read();
    EXPECT_EQ(1100, std::unique(all.begin(), all.end()) - all.begin());
    EXPECT_EQ(1100u, all.size());
}

TEST_F(Reports, what_is_not_sent_lasts_a_week)
{
    ASSERT_EQ(OK, add({{"old.test"}}));
    s.now_ms += uint64_t{DIR_REPORT_DAYS} * REPORT_DAY_MS;
    ASSERT_EQ(OK, add({}));
    EXPECT_EQ(Lines{"0 old.test none 2-0"}, read());
    s.now_ms += REPORT_DAY_MS;
    ASSERT_EQ(OK, add({}));
    for (const auto &[key, value] : s.rows()) {
        EXPECT_NE(SHARD_DIRECTORY, key[STORE_PREFIX_BYTES]) << key;
    }
}

TEST_F(Reports, a_bad_count_refuses_its_batch)
{
    for (const Seen &bad : {Seen{""}, Seen{"a\r\nBcc:x"}, Seen{std::string(254, 'x')},
                            Seen{"a.test", std::string(REPORT_COUNT_BYTES_MAX, 'x')}}) {
        EXPECT_EQ(ERR_INVAL, add({{"good.test"}, bad}));
    }
    EXPECT_EQ(ERR_INVAL, apply(METHOD_DMARC_COUNT, dmarc_count_request(midnight_ms + REPORT_DAY_MS, {{"a.test"}})));
    EXPECT_EQ(ERR_INVAL, apply(METHOD_DMARC_COUNT, std::string("\x0a\x03\x12\x01x"))); /* a domain, and no row */
    EXPECT_EQ(ERR_LIMIT, add(std::vector<Seen>(REPORT_BATCH_MAX + 1, {"a.test"})));
    EXPECT_EQ(ERR_INVAL, add_tls("a.test", "", std::string(REPORT_POLICY_BYTES_MAX + 1, 'x')));
    EXPECT_EQ(ERR_INVAL, apply(METHOD_REPORT_DONE, ""));
    EXPECT_EQ(Lines{}, read());
}

TEST_F(Reports, a_tls_row_keeps_an_address_while_all_sessions_have_it)
{
    ASSERT_EQ(OK, add_tls("a.test", "::1", "of yesterday"));
    s.now_ms += REPORT_DAY_MS;
    ASSERT_EQ(OK, add_tls("a.test.test"));
    ASSERT_EQ(OK, add_tls("a.test", "::1", "old"));
    ASSERT_EQ(OK, add_tls("a.test", "::1", "new"));
    EXPECT_EQ(Lines{"6 ::1 new"}, tls_rows("a.test"));
    ASSERT_EQ(OK, add_tls("a.test", "::2", "new"));
    ASSERT_EQ(OK, add_tls("a.test", "::2", "new"));
    EXPECT_EQ(Lines{"12  new"}, tls_rows("a.test"));
}

TEST_F(Reports, an_entry_of_an_older_level_makes_no_report_and_keeps_no_details)
{
    s.level = LEVEL_REPORTS - 1;
    ASSERT_EQ(OK, add_tls("a.test", "no address", "text"));
    EXPECT_EQ(Lines{"3  "}, tls_rows("a.test"));
    EXPECT_EQ(Lines{}, read());
}

TEST_F(Reports, check_finds_rows_that_do_not_belong)
{
    ASSERT_EQ(OK, add({{"a.test"}}));
    overwrite(DIRECTORY_REPORT_ROWS, std::string("a.test\0stray", 12), "\x08\x01");
    overwrite(DIRECTORY_REPORT_ROWS, std::string("b.test\0stray", 12), "\x08\x01");
    overwrite(DIRECTORY_REPORT_ROOM, "\xff\xff", "x");
    overwrite(DIRECTORY_REPORTS, "stray", "x");
    for (const char *words :
         {"do not add up", "does not exist", "size of the DMARC reports", "another row that cannot be read"}) {
        EXPECT_NE(std::string::npos, s.check().find(words)) << words;
    }
}

} // namespace
