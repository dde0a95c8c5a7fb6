/* Stored audit lines, and a node's last hour. */
extern "C" {
#include "storage/audit/audit_rows.h"
#include "storage/method/activity.h"
#include "storage/outbox/outbox.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/operate/audit_requests.hh"

using namespace shard_test;
using namespace audit_requests;
using Subjects = std::vector<std::string>;

namespace
{

class AuditLines : public ::testing::Test
{
  protected:
    AuditLines()
    {
        directory.level = s.level = LEVEL_AUDIT;
    }

    static enum err write(Shard &in, enum method m, const std::string &op, uint64_t account = 0)
    {
        return in.apply_head(in.head_of(m, account, {}), op).status;
    }

    static std::string domain_set(const char *name, bool remove = false)
    {
        Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
        op.name = const_cast<char *>(name);
        op.remove = remove;
        return packed(&op.base);
    }

    Subjects list(const std::function<void(Pb__ReadAudit &)> &vary = [](Pb__ReadAudit &) {})
    {
        Pb__ReadAudit q = PB__READ_AUDIT__INIT;
        Subjects found;
        std::string after;
        vary(q);
        calls = 0;
        do {
            q.after = bin(after);
            Result r = directory.read(METHOD_AUDIT, &q.base);
            EXPECT_EQ(OK, r.status);
            auto page = UNPACK(Pb__ReadAuditResult, pb__read_audit_result, r);
            for (size_t i = 0; i < page->n_lines; i++) {
                found.push_back(page->lines[i]->change->subject);
            }
            after = str(page->next);
        } while (++calls < 100 && !after.empty());
        return found;
    }

    /* The outbox as an OpAuditAdd. */
    std::string outbox(size_t *out_lines)
    {
        std::string op;
        const std::string table = std::string(reinterpret_cast<char *>(s.prefix), 5) + "Ax";
        *out_lines = 0;
        for (const auto &row : s.rows(slice_make(table.data(), table.size()))) {
            EXPECT_LT(row.second.size(), 128u);
            op += "\x0a" + std::string(1, static_cast<char>(row.second.size())) + row.second;
            ++*out_lines;
        }
        return op;
    }

    Shard directory{0};
    Shard s{1};
    size_t calls = 0;
};

TEST_F(AuditLines, a_change_has_one_line_however_often_it_is_sent_and_a_refusal_has_none)
{
    const struct entry_head head = directory.head_of(METHOD_DOMAIN_SET, 0, {});
    const std::string op = Words("a.test", 0, "a.test").prefix() + domain_set("a.test");
    EXPECT_EQ(OK, directory.apply_head(head, op).status);
    EXPECT_EQ(OK, directory.apply_head(head, op).status);
    EXPECT_EQ(ERR_NOTFOUND,
              write(directory, METHOD_DOMAIN_SET, Words("b.test", 0, "").prefix() + domain_set("b.test", true)));
    EXPECT_EQ(Subjects{"a.test"}, list());
    EXPECT_EQ("", directory.check());
}

TEST_F(AuditLines, a_write_whose_line_cannot_be_stored_is_not_made)
{
    const auto before = directory.state();
    EXPECT_EQ(ERR_INVAL, write(directory, METHOD_DOMAIN_SET,
                               Words(std::string(4000, 's'), 0, "").prefix() + domain_set("a.test")));
    EXPECT_EQ(ERR_INVAL, write(directory, METHOD_DOMAIN_SET,
                               Words("s", 0, std::string(600, 'd')).prefix() + domain_set("a.test")));
    EXPECT_EQ(ERR_INVAL, write(directory, METHOD_DOMAIN_SET, std::string("\xea\x7f\x00", 3) + domain_set("a.test")));
    EXPECT_EQ(before, directory.state());
}

TEST_F(AuditLines, an_entry_of_an_older_level_stores_what_an_older_program_does)
{
    directory.level = LEVEL_AUDIT - 1;
    EXPECT_EQ(OK, write(directory, METHOD_DOMAIN_SET, Words("a.test", 0, "").prefix() + domain_set("a.test")));
    EXPECT_EQ(Subjects{}, list());
}

TEST_F(AuditLines, an_outbox_can_be_sent_again_and_drops_only_what_was_sent)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    size_t lines;
    op.account = 7;
    ASSERT_EQ(OK, s.create_account(7));
    ASSERT_EQ(OK, write(s, METHOD_QUOTA_SET, Words("first", 1, "a.test").prefix() + packed(&op.base), 7));
    s.now_ms += 1000;
    const uint64_t between = outbox_position(s.now_ms);
    s.now_ms += 1000;
    ASSERT_EQ(OK, write(s, METHOD_QUOTA_SET, Words("second", 1, "a.test").prefix() + packed(&op.base), 7));
    for (int i = 0; i < 2; i++) {
        EXPECT_EQ(OK, write(directory, METHOD_AUDIT_ADD, outbox(&lines)));
        EXPECT_EQ((Subjects{"second", "first"}), list());
    }
    EXPECT_EQ(OK, write(s, METHOD_AUDIT_DROP, drop_request(0, between)));
    EXPECT_NE(std::string::npos, outbox(&lines).find("second"));
    EXPECT_EQ(1u, lines);
    EXPECT_EQ("", s.check() + directory.check());
}

TEST_F(AuditLines, a_flood_pushes_out_only_its_owners_lines)
{
    const uint64_t keep = 2000;
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD,
                        Words("tenant", 2, "b.test").add(1, keep) + Words("domain", 0, "c.test").add(2, keep) +
                            Words("cluster", 0, "").add(3, keep)));
    for (uint64_t ms = 10; ms < 60; ms++) {
        ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD, Words(std::to_string(ms), 1, "a.test").add(ms, keep)));
    }
    const Subjects all = list();
    EXPECT_EQ(12u, all.size());
    EXPECT_EQ("59", all.front());
    EXPECT_EQ((Subjects{"51", "cluster", "domain", "tenant"}), Subjects(all.end() - 4, all.end()));
    EXPECT_EQ("", directory.check());
}

TEST_F(AuditLines, a_users_flood_leaves_the_lines_of_administrators_and_other_users)
{
    const uint64_t keep = 16 * 1024;
    Words other("other", 1, "a.test");
    Words flood(std::string(1000, 'f'), 1, "a.test");
    other.audit.user = 7;
    flood.audit.user = 8;
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_DROP, ""));
    const auto empty = directory.state();
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD, Words("admin", 1, "a.test").add(1, keep) + other.add(2, keep)));
    for (uint64_t ms = 10; ms < 40; ms++) {
        ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD, flood.add(ms, keep)));
    }
    EXPECT_EQ((Subjects{flood.subject, flood.subject, flood.subject, "other", "admin"}), list());
    EXPECT_EQ("", directory.check());
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_DROP, drop_request(40, 0)));
    EXPECT_EQ(empty, directory.state());
}

TEST_F(AuditLines, a_scope_is_read_without_walking_others_lines)
{
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD,
                        Words("old", 1, "a.test", 1).add(1) + Words("new", 2, "a.test", 2).add(2)));
    for (uint64_t batch = 0; batch < 26; batch++) {
        std::string op;
        for (uint64_t i = 0; i < OUTBOX_BATCH_ROWS_MAX; i++) {
            op += Words("other", 3, "b.test").add(10 + batch * OUTBOX_BATCH_ROWS_MAX + i);
        }
        ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD, op));
    }
    EXPECT_EQ(Subjects{"old"}, list([](Pb__ReadAudit &q) { q.subject = const_cast<char *>("OLD"); }));
    EXPECT_EQ(2u, calls);
    EXPECT_EQ(Subjects{"old"}, list([](Pb__ReadAudit &q) { q.tenant = 1; }));
    EXPECT_EQ(1u, calls);
    EXPECT_EQ((Subjects{"new", "old"}), list([](Pb__ReadAudit &q) {
                  q.domain = const_cast<char *>("a.test");
                  q.limit = 1;
              }));
    EXPECT_EQ(Subjects{"new"}, list([](Pb__ReadAudit &q) {
                  q.domain = const_cast<char *>("a.test");
                  q.has_generation = true;
                  q.generation = 2;
              }));
    EXPECT_EQ(1u, calls);
}

TEST_F(AuditLines, a_tenant_reads_neither_an_earlier_owners_lines_of_its_domain_nor_internal_ones)
{
    Words internal("internal", 2, "a.test", 2);
    internal.audit.internal = true;
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD,
                        Words("old", 1, "a.test", 1).add(1) + Words("new", 2, "a.test", 2).add(2) + internal.add(3)));
    EXPECT_EQ(Subjects{"new"}, list([](Pb__ReadAudit &q) {
                  q.tenant = 2;
                  q.domain = const_cast<char *>("a.test");
                  q.for_customer = true;
              }));
}

TEST_F(AuditLines, a_line_goes_to_an_unknown_domain_only_if_its_write_adds_that_for_its_tenant)
{
    auto add = [&](const char *subject, uint64_t tenant, const char *domain) {
        Words words(subject, tenant, domain);
        words.scope.unresolved = true;
        directory.now_ms += 1000;
        ASSERT_EQ(OK, write(directory, METHOD_DOMAIN_SET, words.prefix() + domain_set(domain)));
    };
    add("added", 0, "a.test");
    add("late", 0, "a.test");
    add("not its own", 5, "b.test");
    EXPECT_EQ(Subjects{"added"}, list([](Pb__ReadAudit &q) { q.domain = const_cast<char *>("a.test"); }));
    EXPECT_EQ(Subjects{}, list([](Pb__ReadAudit &q) { q.domain = const_cast<char *>("b.test"); }));
    EXPECT_EQ(Subjects{"not its own"}, list([](Pb__ReadAudit &q) { q.tenant = 5; }));
}

TEST_F(AuditLines, old_lines_leave_no_row_and_the_check_finds_one_that_is_missing)
{
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_DROP, ""));
    const auto empty = directory.state();
    const std::string lines = Words("a", 1, "a.test").add(5) + Words("b", 0, "").add(6);
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD, lines));
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_DROP, drop_request(6, 0)));
    EXPECT_EQ(Subjects{"b"}, list());
    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_DROP, drop_request(7, 0)));
    EXPECT_EQ(empty, directory.state());

    ASSERT_EQ(OK, write(directory, METHOD_AUDIT_ADD, lines));
    const std::string table = std::string(reinterpret_cast<char *>(directory.prefix), 5) + "A";
    const auto rows = directory.rows(slice_make(table.data(), table.size()));
    EXPECT_EQ(7u, rows.size());
    for (const auto &row : rows) {
        const std::string key = table + row.first;
        struct kv_txn *t;
        ASSERT_EQ(OK, kv_begin(directory.kv, true, &t));
        ASSERT_EQ(OK, kv_del(t, slice_make(key.data(), key.size())));
        ASSERT_EQ(OK, kv_commit(t));
        EXPECT_NE("", directory.check());
        ASSERT_EQ(OK, kv_begin(directory.kv, true, &t));
        ASSERT_EQ(OK, kv_put(t, slice_make(key.data(), key.size()), slice_make(row.second.data(), row.second.size())));
        ASSERT_EQ(OK, kv_commit(t));
    }
}

TEST(Activity, a_minute_is_forgotten_after_an_hour_and_its_place_is_used_anew)
{
    const uint64_t start = 1000 * uint64_t{ACTIVITY_STEP_MS}, hour = ACTIVITY_STEPS * ACTIVITY_STEP_MS;
    struct activity *a;
    struct arena arena;
    Pb__ReadHistoryResult r = PB__READ_HISTORY_RESULT__INIT;
    ASSERT_EQ(OK, activity_new(&a));
    arena_init(&arena, 1 << 20);
    activity_count_write(a, start, 33);
    activity_count_read(a, start + 5, UINT64_MAX);
    EXPECT_EQ(OK, activity_report(a, start + hour - 1, &arena, &r));
    EXPECT_TRUE(r.n_samples == 1 && r.samples[0]->writes[1] == 1 && r.samples[0]->reads[ACTIVITY_BUCKETS - 1] == 1);
    EXPECT_EQ(OK, activity_report(a, start + hour, &arena, &r));
    EXPECT_EQ(0u, r.n_samples);
    activity_count_write(a, start + hour, 1);
    EXPECT_EQ(OK, activity_report(a, start + hour, &arena, &r));
    EXPECT_TRUE(r.n_samples == 1 && r.samples[0]->writes[0] == 1 && r.samples[0]->writes[1] == 0);
    arena_fini(&arena);
    activity_free(a);
}

} // namespace
