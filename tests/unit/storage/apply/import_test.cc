/* Remote accounts: their states and freezes, what they refuse, and the import of their mail. */
#include <algorithm>
#include <random>
#include <set>

extern "C" {
#include "storage/apply/packed_check.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/imported.h"
}

#include "tests/unit/storage/apply/cross_copy_rig.h"
#include "tests/unit/storage/apply/import_requests.h"
#include "tests/unit/storage/apply/metadata_op.hh"
#include "tests/unit/storage/apply/move_rig.h"
#include "tests/unit/storage/apply/rights_requests.h"

using namespace move_test;
using import_requests::Change;
using import_requests::Folder;
using import_requests::kBase;
using import_requests::Letter;
using import_requests::Pop3;
using import_requests::Request;

namespace
{

using Uids = std::vector<uint32_t>;

struct Listed {
    uint64_t mailbox, base, modseq;
    uint32_t uidvalidity, uidnext, messages, special_use;
    std::string change_token;
};

struct State {
    std::string source, error;
    bool remote, frozen;
    uint64_t version, since, used, run_bytes, switched_ms;
};

Letter letter(uint32_t uid, uint64_t flags = 0, const std::vector<std::string> &keywords = {},
              const std::optional<Pop3> &pop3 = {})
{
    const Mail m = simple_mail(static_cast<int>(uid % 100000));
    return {uid, m.raw, m.record, flags, keywords, pop3};
}

/* Alice is remote, and Bob is local. */
class Import : public testing::Test
{
  protected:
    Rig rig;
    Shard &s = rig.one;
    const import_requests::Run run{kAlice};
    const import_requests::Run last{kAlice, 77};

    void SetUp() override
    {
        rig.one.level = rig.two.level = LEVEL_NOW;
        ASSERT_EQ(OK, status(run.set_source("old")));
    }
    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    Result send(const Request &r, uint64_t account = kAlice, const Options &o = {})
    {
        const Result result = s.apply_head(s.head_of(r.method, account, o), r.op, r.body);
        EXPECT_EQ(OK, result.error);
        s.now_ms++;
        return result;
    }
    enum err status(const Request &r, uint64_t account = kAlice)
    {
        return send(r, account).status;
    }
    uint64_t put(const Folder &f)
    {
        const Result r = send(run.put(f));
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__OpImportFolderResult, pb__op_import_folder_result, r)->mailbox;
    }
    /* False: it was there. */
    bool add(const Request &message)
    {
        const Result r = send(message);
        EXPECT_EQ(OK, r.status);
        return !UNPACK(Pb__OpImportMessageResult, pb__op_import_message_result, r)->existed;
    }
    void make_local()
    {
        const import_requests::Run own(kAlice, s.now_ms);
        ASSERT_EQ(OK, status(own.freeze()));
        ASSERT_EQ(OK, status(own.make_local()));
    }

    State state(uint64_t account = kAlice)
    {
        Pb__ReadAccount q = PB__READ_ACCOUNT__INIT;
        q.account = account;
        const Result r = s.read(METHOD_ACCOUNT, &q.base);
        auto a = UNPACK(Pb__ReadAccountResult, pb__read_account_result, r);
        const Pb__Remote none = PB__REMOTE__INIT;
        const Pb__Remote &m = a->remote != nullptr ? *a->remote : none;
        return {m.source,         m.run_error, m.remote != 0, m.frozen != 0, a->version, a->credentials->since,
                a->used_messages, m.run_bytes, m.switched_ms};
    }
    std::map<std::string, Listed> folders(bool late = false, int *out_pages = nullptr)
    {
        std::map<std::string, Listed> all;
        std::string after;
        do {
            Pb__ReadImportFolders q = PB__READ_IMPORT_FOLDERS__INIT;
            q.account = kAlice;
            q.late = late;
            q.after = bin(after);
            const Result r = s.read(METHOD_IMPORT_FOLDERS, &q.base);
            EXPECT_EQ(OK, r.status);
            auto page = UNPACK(Pb__ReadImportFoldersResult, pb__read_import_folders_result, r);
            for (size_t i = 0; i < page->n_folders; i++) {
                const Pb__ImportedFolder &f = *page->folders[i];
                const Listed listed = {f.mailbox, f.base_modseq, f.modseq,      f.uidvalidity,
                                       f.uidnext, f.messages,    f.special_use, str(f.change_token)};
                EXPECT_TRUE(all.emplace(f.name, listed).second) << f.name;
            }
            after = str(page->next);
            if (out_pages != nullptr) {
                ++*out_pages;
            }
        } while (!after.empty());
        return all;
    }
    Result fetch(uint64_t mailbox, uint32_t columns, uint64_t changed_since = 0)
    {
        return s.fetch(kAlice, mailbox, uid_range(1, UINT32_MAX - 1), columns, 0, 0, changed_since);
    }
    Uids uids_in(const std::string &name, uint64_t changed_since = 0)
    {
        const Result r = fetch(s.mailbox_id(kAlice, name), 0, changed_since);
        return column<uint32_t>(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r)->uid);
    }
    static std::map<uint32_t, Pop3> pop3_of(Shard &in, uint64_t mailbox)
    {
        std::map<uint32_t, Pop3> all;
        for (uint32_t from = 1; from != 0;) {
            const Result r = in.fetch(kAlice, mailbox, uid_range(1, UINT32_MAX - 1), FETCH_COL_POP3, from);
            auto page = UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r);
            for (size_t i = 0; i < page->n_pop3; i++) {
                all[page->pop3[i]->uid] = {page->pop3[i]->place, str(page->pop3[i]->uidl)};
            }
            from = page->next_uid;
        }
        return all;
    }
    static int rows_of(Shard &in, enum account_table table)
    {
        int n = 0;
        for (const auto &[key, value] : in.state()) {
            n += key[0] == SHARD_ACCOUNTS && key[9] == static_cast<char>(table);
        }
        return n;
    }
    template <class F> void write_rows(F change)
    {
        struct store st = {};
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
        change(&st);
        ASSERT_EQ(OK, kv_commit(st.t));
    }
};

/* --- states --- */

TEST_F(Import, only_an_account_that_never_had_mail_gets_a_source)
{
    const import_requests::Run bob(kBob);
    EXPECT_EQ(ERR_INVAL, status(bob.set_source(""), kBob));
    EXPECT_EQ(ERR_LIMIT, status(bob.set_source(std::string(256, 'n')), kBob));
    ASSERT_EQ(OK, s.append(kBob, "INBOX", simple_mail(1)).status);
    ASSERT_EQ(OK, s.expunge(kBob, s.mailbox_id(kBob, "INBOX"), uids({1})).status);
    EXPECT_EQ(ERR_NONEMPTY, status(bob.set_source("old"), kBob));
    EXPECT_EQ(ERR_INVAL, status(bob.back(), kBob));
    EXPECT_EQ(ERR_PERM, status(bob.note(1, ""), kBob));
    EXPECT_EQ(1, rows_of(s, ACCOUNT_REMOTE));

    add(run.message(put({"INBOX"}), letter(1)));
    const uint64_t version = state().version;
    EXPECT_EQ(OK, status(run.set_source("old")));
    EXPECT_EQ(ERR_NONEMPTY, status(run.set_source("other")));
    EXPECT_EQ(version, state().version);
}

TEST_F(Import, an_account_is_made_remote_at_its_level)
{
    const Request create = import_requests::Run(30).create();
    const std::string many = std::string{'\x0a', static_cast<char>(create.op.size())} + create.op;
    EXPECT_EQ(LEVEL_MIGRATION, storage_op_level(METHOD_ACCOUNT_CREATE, packed_mail::view(create.op)));
    EXPECT_EQ(LEVEL_MIGRATION, storage_op_level(METHOD_ACCOUNT_CREATE_MANY, packed_mail::view(many)));
    ASSERT_EQ(OK, status({METHOD_ACCOUNT_CREATE_MANY, many}, 0));
    EXPECT_TRUE(state(30).remote);
    EXPECT_EQ("old", state(30).source);
    EXPECT_EQ(ERR_LOCKED, s.append(30, "INBOX", simple_mail(1)).status);
}

TEST_F(Import, each_change_of_state_ends_the_sessions_and_nothing_else_does)
{
    const import_requests::Run other(kAlice, 78);
    const std::pair<Request, bool> steps[] = {
        {last.freeze(), true},      {last.freeze(), false}, {last.renew(), false},   {run.note(5, "no"), false},
        {other.release(), false},   {last.release(), true}, {last.release(), false}, {other.freeze(), true},
        {other.make_local(), true}, {run.back(), true},     {run.back(), false}};
    for (const auto &[request, ends] : steps) {
        const uint64_t before = state().version;
        ASSERT_EQ(OK, status(request));
        EXPECT_EQ(before + ends, state().version);
        EXPECT_EQ(state().version, state().since);
    }
    EXPECT_EQ("no", state().error);
    EXPECT_EQ(5u, state().run_bytes);
    EXPECT_NE(0u, state().switched_ms);
    EXPECT_TRUE(state().remote);
}

TEST_F(Import, a_long_error_is_cut_between_characters)
{
    ASSERT_EQ(OK, status(run.note(0, std::string(REMOTE_ERROR_BYTES_MAX - 1, 'e') + "\xc3\xa4")));
    EXPECT_EQ(std::string(REMOTE_ERROR_BYTES_MAX - 1, 'e'), state().error);
}

TEST_F(Import, a_freeze_ends_for_its_owner_before_it_ends_for_others)
{
    ASSERT_EQ(OK, status(last.freeze()));
    s.now_ms += 200000;
    ASSERT_EQ(OK, status(last.renew()));
    s.now_ms += 200000;
    EXPECT_EQ(OK, status(last.put({"a"})));
    s.now_ms += 100000 - REMOTE_FREEZE_MARGIN_MS;
    EXPECT_TRUE(state().frozen);
    for (const Request &r : {last.make_local(), last.renew(), last.freeze(), last.put({"a"})}) {
        EXPECT_EQ(ERR_STALE, status(r));
    }
    EXPECT_EQ(ERR_LOCKED, status(run.put({"a"})));
    s.now_ms += REMOTE_FREEZE_MARGIN_MS;
    EXPECT_FALSE(state().frozen);
    EXPECT_TRUE(state().remote);
    EXPECT_EQ(OK, status(run.put({"a"})));
}

TEST_F(Import, a_repeated_request_does_not_freeze_again)
{
    const Options same = {"0123456789abcdef"};
    ASSERT_EQ(OK, send(last.freeze(), kAlice, same).status);
    ASSERT_EQ(OK, status(last.make_local()));
    EXPECT_EQ(OK, send(last.freeze(), kAlice, same).status);
    EXPECT_EQ(ERR_STALE, status(last.freeze()));
    EXPECT_EQ(ERR_INVAL, status(run.freeze()));
    EXPECT_FALSE(state().frozen);
}

TEST_F(Import, a_new_freeze_fences_the_former_owner_unless_that_is_lasting)
{
    const import_requests::Run next(kAlice, 78);
    ASSERT_EQ(OK, status(last.freeze()));
    ASSERT_EQ(OK, status(next.freeze(true)));
    EXPECT_EQ(ERR_STALE, status(last.put({"a"})));
    EXPECT_EQ(ERR_STALE, status(last.make_local()));
    EXPECT_EQ(ERR_LOCKED, status(last.freeze()));
    EXPECT_EQ(OK, status(next.renew()));
    s.now_ms += 100 * REMOTE_FREEZE_MS;
    EXPECT_TRUE(state().frozen);
    ASSERT_EQ(OK, status(run.release()));
    EXPECT_FALSE(state().frozen);
}

TEST_F(Import, no_run_changes_a_switched_account_even_while_it_is_frozen)
{
    const uint64_t inbox = put({"INBOX"});
    put({"a"});
    add(run.message(inbox, letter(1)));
    make_local();
    for (bool frozen : {false, true}) {
        ASSERT_EQ(OK, status(frozen ? last.freeze(true) : run.release()));
        for (const auto &by : {run, last}) {
            for (const Request &r :
                 {by.put({"INBOX", 8}), by.remove("a"), by.subscribe("a"), by.change_token({"a"}, "s"),
                  by.message(inbox, letter(2)), by.change(inbox, {{1, true}}), by.make_local()}) {
                EXPECT_EQ(ERR_PERM, status(r)) << r.method;
            }
        }
    }
    EXPECT_EQ(Uids{1}, uids_in("INBOX"));
}

/* --- guards --- */

TEST_F(Import, nothing_else_changes_the_mail_of_a_remote_or_frozen_account)
{
    const uint64_t inbox = put({"INBOX"});
    add(run.message(inbox, letter(1)));
    auto changes = [&] {
        cross_copy_test::CrossCopy to_alice(s, kBob, s, kAlice);
        cross_copy_test::CrossCopy from_alice(s, kAlice, s, kBob);
        return std::set<enum err>{s.append(kAlice, "INBOX", simple_mail(2)).status,
                                  s.store(kAlice, inbox, uids({1}), 1, FLAG_SEEN).status,
                                  s.copy(kAlice, inbox, uids({1}), "Sent").status,
                                  s.move(kAlice, inbox, uids({1}), "Sent").status,
                                  s.expunge(kAlice, inbox, uids({1})).status,
                                  s.undelete(kAlice, inbox, {{1, 1}}).status,
                                  to_alice.open(),
                                  from_alice.start(uids({1}))};
    };
    auto folder_changes = [&] {
        return std::set<enum err>{s.create(kAlice, "x").status, s.rename(kAlice, "x", "y").status,
                                  s.remove(kAlice, "y").status};
    };
    EXPECT_EQ(std::set<enum err>{ERR_LOCKED}, changes());
    EXPECT_EQ(std::set<enum err>{OK}, folder_changes());
    make_local();
    ASSERT_EQ(OK, status(last.freeze()));
    EXPECT_EQ(std::set<enum err>{ERR_LOCKED}, changes());
    EXPECT_EQ(std::set<enum err>{ERR_LOCKED}, folder_changes());
    s.now_ms += REMOTE_FREEZE_MS;
    EXPECT_EQ(std::set<enum err>{OK}, changes());
    EXPECT_EQ(std::set<enum err>{OK}, folder_changes());
}

TEST_F(Import, a_move_into_an_account_that_is_frozen_meanwhile_leaves_the_message_where_it_was)
{
    make_local();
    ASSERT_EQ(OK, s.append(kBob, "INBOX", simple_mail(1)).status);
    cross_copy_test::CrossCopy move(s, kBob, s, kAlice);
    ASSERT_EQ(OK, move.begin(uids({1})));
    move.until_sent(METHOD_CROSS_COPY_ADD);
    ASSERT_EQ(OK, status(last.freeze()));
    EXPECT_EQ(ERR_LOCKED, move.finish());
    EXPECT_EQ(1u, state(kBob).used);
    EXPECT_EQ(0u, state().used);
}

TEST_F(Import, guests_get_their_rights_with_the_switch_and_a_replacement_keeps_them)
{
    put({"Team"});
    ASSERT_EQ(OK, rights_requests::share(s, kAlice, "Team", kBob, RIGHTS_ALL));
    ASSERT_EQ(OK, metadata_set(s, kAlice, "Team", {{"/shared/comment", "ours"}}));
    const uint64_t team = folders()["Team"].mailbox;
    EXPECT_EQ(team, put({"Team"}));
    EXPECT_NE(team, put({"Team", 8}));
    put({"Team/Private"});
    auto as_bob = [&](const char *name) {
        const rights_requests::As guest(s, kBob);
        return s.select(kAlice, name).status;
    };
    auto listed = [&] {
        const rights_requests::As guest(s, kBob);
        Pb__ReadMailboxes q = PB__READ_MAILBOXES__INIT;
        q.account = kAlice;
        const Result r = s.read(METHOD_MAILBOXES, &q.base);
        return UNPACK(Pb__ReadMailboxesResult, pb__read_mailboxes_result, r)->n_mailboxes;
    };
    EXPECT_EQ(ERR_NOTFOUND, as_bob("Team"));
    EXPECT_EQ(0u, listed());
    make_local();
    EXPECT_EQ(OK, as_bob("Team"));
    EXPECT_EQ(ERR_NOTFOUND, as_bob("Team/Private"));
    EXPECT_EQ(1u, listed());
    EXPECT_EQ(2, rows_of(s, ACCOUNT_ANNOTATIONS));
}

/* --- messages --- */

TEST_F(Import, messages_keep_their_uids_in_any_order_under_one_modseq)
{
    const uint32_t high = UINT32_MAX - 1;
    const uint64_t inbox = put({"INBOX", 7, UINT32_MAX});
    Uids all = {high, 0x80000000};
    for (uint32_t uid = 1; uid < 300; uid += 1 + uid % 3) {
        all.push_back(uid);
    }
    std::shuffle(all.begin(), all.end(), std::mt19937(1));
    s.events();
    for (uint32_t uid : all) {
        Letter m = letter(uid, uid % 2 == 0 ? FLAG_SEEN : FLAG_DELETED);
        m.packs = uid % 4;
        EXPECT_TRUE(add(run.message(inbox, m)));
    }
    EXPECT_EQ(0u, s.events().size());
    EXPECT_FALSE(add(run.message(inbox, letter(high))));
    EXPECT_EQ(ERR_INVAL, status(run.message(inbox, letter(0))));
    EXPECT_EQ(ERR_INVAL, status(run.message(inbox, letter(UINT32_MAX))));
    EXPECT_EQ(ERR_NOTFOUND, status(run.message(s.mailbox_id(kAlice, "Sent"), letter(1))));
    make_local();

    std::sort(all.begin(), all.end());
    const Result selected = s.select(kAlice, "INBOX");
    auto box = UNPACK(Pb__ReadSelectResult, pb__read_select_result, selected);
    EXPECT_EQ(all, uid_list(str(box->uids)));
    EXPECT_EQ(kBase, box->info->highestmodseq);
    EXPECT_EQ(7u, box->info->uidvalidity);
    EXPECT_EQ(0u, box->info->recent);
    const Result fetched = fetch(inbox, FETCH_COL_MODSEQ | FETCH_COL_INTERNAL | FETCH_COL_SAVED);
    auto rows = UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, fetched);
    EXPECT_EQ(std::vector<uint64_t>(all.size(), kBase), column<uint64_t>(rows->modseq));
    EXPECT_EQ(1500000000, column<int64_t>(rows->internal_s)[0]);
    EXPECT_EQ(1500000001, column<int64_t>(rows->save_s)[0]);
    EXPECT_EQ(all, uids_in("INBOX", 12345));
    EXPECT_EQ(Uids{}, uids_in("INBOX", kBase));
    EXPECT_EQ(letter(high).raw, s.body(kAlice, inbox, high));
    EXPECT_EQ(ERR_LIMIT, s.append(kAlice, "INBOX", simple_mail(1)).status);
}

TEST_F(Import, a_staged_body_passes_the_quota_and_is_dropped_if_its_uid_is_taken)
{
    Pb__OpQuotaSet quota = PB__OP_QUOTA_SET__INIT;
    quota.account = kAlice;
    quota.quota_bytes = 1;
    s.warnings = {90, 100, true};
    ASSERT_EQ(OK, s.apply(METHOD_QUOTA_SET, &quota.base, kAlice).status);
    const uint64_t inbox = put({"INBOX"});
    add(run.message(inbox, letter(1)));
    for (bool is_new : {true, false}) {
        Letter m = letter(2);
        Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
        begin.account = kAlice;
        begin.size = static_cast<uint32_t>(m.raw.size());
        m.staged_index = s.index;
        ASSERT_EQ(OK, s.apply(METHOD_STAGE_BEGIN, &begin.base, kAlice).status);
        s.put_staged(m.staged_index, m.raw);
        EXPECT_EQ(is_new, add(run.message(inbox, m)));
        EXPECT_EQ(!is_new, s.body_dead(m.staged_index));
    }
    Pb__OpQuotaWarn warn = PB__OP_QUOTA_WARN__INIT;
    warn.account = kAlice;
    ASSERT_EQ(OK, s.apply(METHOD_QUOTA_WARN, &warn.base, kAlice).status);
    EXPECT_EQ(0, rows_of(s, ACCOUNT_QUEUED));
    make_local();
    ASSERT_EQ(OK, s.apply(METHOD_QUOTA_WARN, &warn.base, kAlice).status);
    EXPECT_EQ(1, rows_of(s, ACCOUNT_QUEUED));
}

TEST_F(Import, the_leader_refuses_a_compressed_body_that_is_not_what_it_claims)
{
    Letter m = letter(1);
    m.packs = PACKED_ALL;
    const Request r = run.message(1, m);
    EXPECT_EQ(OK, storage_packed_check(r.method, packed_mail::view(r.op), packed_mail::view(r.body)));
    EXPECT_EQ(ERR_INVAL, storage_packed_check(r.method, packed_mail::view(r.op), packed_mail::view(m.raw)));
}

TEST_F(Import, changes_leave_no_trace_and_a_removed_uid_can_come_again)
{
    s.keeps = true;
    const uint64_t inbox = put({"INBOX"});
    for (uint32_t uid : {1u, 2u, 3u}) {
        add(run.message(inbox, letter(uid, FLAG_SEEN, {"old"}, Pop3{uid, "u"})));
    }
    const Result r = send(run.change(inbox, {{1, false, FLAG_FLAGGED, {"new", "not an atom"}},
                                             {2, true},
                                             {3, false, FLAG_SEEN, {"OLD"}, Pop3{3, "u"}},
                                             {4, true}}));
    auto counts = UNPACK(Pb__OpImportChangeResult, pb__op_import_change_result, r);
    EXPECT_EQ((Uids{1, 1, 1}), (Uids{counts->updated, counts->removed, counts->keywords_left_out}));
    const Result fetched = fetch(inbox, FETCH_COL_FLAGS);
    EXPECT_EQ((std::vector<uint64_t>{FLAG_FLAGGED | 2 << FLAG_KEYWORD_SHIFT, FLAG_SEEN | 1 << FLAG_KEYWORD_SHIFT}),
              column<uint64_t>(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, fetched)->flags));
    EXPECT_EQ(0, rows_of(s, ACCOUNT_CHANGES) + rows_of(s, ACCOUNT_EXPUNGED) + rows_of(s, ACCOUNT_KEPT));
    EXPECT_TRUE(add(run.message(inbox, letter(2))));
    EXPECT_EQ((std::map<uint32_t, Pop3>{{1, {1, "u"}}, {3, {3, "u"}}}), pop3_of(s, inbox));
    EXPECT_EQ(kBase, folders()["INBOX"].modseq);
}

TEST_F(Import, a_bad_request_changes_nothing)
{
    const uint64_t inbox = put({"INBOX"});
    add(run.message(inbox, letter(1)));
    std::vector<Change> many;
    for (uint32_t uid = 1; uid <= OP_UIDS_MAX + 1; uid++) {
        many.push_back({uid, true});
    }
    const std::pair<Request, enum err> requests[] = {
        {run.change(inbox, many), ERR_LIMIT},
        {run.change(inbox, {{1, true}, {1, true}}), ERR_INVAL},
        {run.change(inbox, {{1, true}, {2, false, {}, {}, Pop3{1, "a\r\nb"}}}), ERR_INVAL},
        {run.message(inbox, letter(2, 0, {}, Pop3{1, std::string(POP3_UIDL_BYTES_MAX + 1, 'u')})), ERR_INVAL},
        {run.message(inbox, letter(100)), ERR_INVAL},
        {run.put({"INBOX", 0}), ERR_INVAL},
        {run.put({"INBOX", 8, 0}), ERR_INVAL},
        {run.put({"INBOX", 8, 1, IMPORT_BASE_MAX}), ERR_INVAL},
        {run.put({"a//b"}), ERR_INVAL},
        {run.remove("inbox"), ERR_INVAL},
        {run.change_token({"INBOX", 8}, "s"), ERR_NOTFOUND},
        {run.change_token({"INBOX"}, std::string(IMPORT_CHANGE_TOKEN_BYTES_MAX + 1, 's')), ERR_LIMIT}};
    for (const auto &[request, error] : requests) {
        EXPECT_EQ(error, status(request)) << request.method;
    }
    EXPECT_EQ(Uids{1}, uids_in("INBOX"));
}

/* --- folders --- */

TEST_F(Import, a_folder_keeps_its_octets_and_its_missing_parents_are_noselect)
{
    const std::string composed = "a/b/Caf\xc3\xa9", decomposed = "a/b/Cafe\xcc\x81";
    const uint64_t first = put({composed, 7, 100, kBase, false, SPECIAL_USE_JUNK});
    EXPECT_EQ(ERR_NOTFOUND, status(run.remove(decomposed)));
    EXPECT_NE(first, put({decomposed}));
    EXPECT_EQ(SPECIAL_USE_JUNK, folders()[composed].special_use);
    EXPECT_EQ(first, put({composed, 7, 50}));
    EXPECT_NE(0u, put({"a"}));
    auto all = folders();
    EXPECT_EQ(10u, all.size());
    EXPECT_EQ(0u, all.at("a/b").mailbox);
    EXPECT_EQ(100u, all[composed].uidnext);
    EXPECT_EQ(SPECIAL_USE_NONE, all[composed].special_use);
    EXPECT_EQ(0u, all["Sent"].base);
    EXPECT_EQ(ERR_NONEMPTY, status(run.remove("a/b")));
    const int subscribed = rows_of(s, ACCOUNT_SUBSCRIBED);
    EXPECT_EQ(OK, status(run.subscribe("gone")));
    EXPECT_EQ(subscribed + 1, rows_of(s, ACCOUNT_SUBSCRIBED));
    EXPECT_EQ(OK, status(run.subscribe("gone", false)));
    EXPECT_EQ(subscribed, rows_of(s, ACCOUNT_SUBSCRIBED));
}

TEST_F(Import, every_change_clears_the_change_token)
{
    const uint64_t inbox = put({"INBOX"});
    for (const Request &change : {run.message(inbox, letter(1)), run.change(inbox, {{1, true}}), run.put({"INBOX"})}) {
        ASSERT_EQ(OK, status(run.change_token({"inbox"}, "done")));
        EXPECT_EQ("done", folders()["INBOX"].change_token);
        ASSERT_EQ(OK, status(change));
        EXPECT_EQ("", folders()["INBOX"].change_token);
    }
}

TEST_F(Import, both_lists_of_folders_come_in_pages)
{
    std::string deep;
    for (int i = 0; i < NAME_DEPTH_MAX - 1; i++) {
        deep += std::string(NAME_COMPONENT_BYTES_MAX, 'd') + "/";
    }
    for (uint32_t i = 100; i < 170; i++) {
        const Folder f = {deep + std::to_string(i) + std::string(NAME_COMPONENT_BYTES_MAX - 3, 'e'), 1 + i % 3};
        put(f);
        ASSERT_EQ(OK, status(run.change_token(f, std::string(IMPORT_CHANGE_TOKEN_BYTES_MAX, 's'))));
    }
    int pages = 0;
    EXPECT_EQ(6u + 15 + 70, folders(false, &pages).size());
    EXPECT_EQ(70u, folders(true, &pages).size());
    EXPECT_EQ(4, pages);
}

TEST_F(Import, modseq_rises_with_a_replacement_and_with_a_second_switch)
{
    s.keeps = true;
    const uint64_t first = put({"INBOX"});
    add(run.message(first, letter(1)));
    const uint64_t second = put({"INBOX", 7, 100, 5, true});
    EXPECT_EQ(ERR_NOTFOUND, status(run.message(first, letter(2))));
    EXPECT_GT(folders()["INBOX"].base, kBase);
    s.purge_all();
    EXPECT_EQ(0u, s.kept(kAlice).size());
    add(run.message(second, letter(1)));
    make_local();
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(5)).status);
    EXPECT_EQ((Uids{1, 100}), uids_in("INBOX"));
    const uint64_t seen = folders()["INBOX"].modseq;

    ASSERT_EQ(OK, status(run.back()));
    EXPECT_EQ(0u, folders()["INBOX"].base);
    EXPECT_EQ(ERR_NOTFOUND, status(run.change(second, {{1, true}})));
    add(run.message(put({"INBOX"}), letter(1, FLAG_SEEN)));
    make_local();
    EXPECT_EQ(Uids{1}, uids_in("INBOX", seen));
    s.purge_all();
    EXPECT_EQ(2u, s.kept(kAlice).size()) << "mail that the source may lack can be brought back";
}

TEST_F(Import, new_folders_get_a_uidvalidity_that_no_imported_one_has)
{
    const uint32_t high = IMPORTED_UIDVALIDITY_HIGH;
    for (uint32_t v : {UINT32_MAX, high + 1, high, high - 1}) {
        put({std::to_string(v), v});
    }
    make_local();
    ASSERT_EQ(OK, s.remove(kAlice, std::to_string(high)).status);
    ASSERT_EQ(OK, s.create(kAlice, std::to_string(high)).status);
    EXPECT_EQ(high + 2, folders()[std::to_string(high)].uidvalidity);
    EXPECT_EQ(UINT32_MAX, folders()[std::to_string(UINT32_MAX)].uidvalidity);
}

TEST_F(Import, a_rename_does_not_bring_a_shared_uidvalidity_to_another_name)
{
    for (const char *name : {"INBOX", "INBOX/sub", "a/x", "b/x", "c"}) {
        put({name, 7});
    }
    put({"b/own", 8});
    ASSERT_EQ(OK, s.rename(kAlice, "c", "d").status);
    EXPECT_EQ(7u, folders()["d"].uidvalidity) << "as at the source";
    make_local();
    ASSERT_EQ(OK, s.remove(kAlice, "a/x").status);
    ASSERT_EQ(OK, s.remove(kAlice, "a").status);
    ASSERT_EQ(OK, s.rename(kAlice, "b", "a").status);
    ASSERT_EQ(OK, s.rename(kAlice, "INBOX", "e").status);
    auto all = folders();
    EXPECT_GT(all["a/x"].uidvalidity, 8u);
    EXPECT_GT(all["e"].uidvalidity, all["a/x"].uidvalidity);
    EXPECT_EQ((Uids{8, 7, 7}), (Uids{all["a/own"].uidvalidity, all["d"].uidvalidity, all["INBOX/sub"].uidvalidity}));
}

/* --- late mail --- */

TEST_F(Import, late_mail_is_appended_once_whatever_has_become_of_its_folder)
{
    for (const char *name : {"INBOX", "renamed", "deleted"}) {
        put({name});
    }
    ASSERT_EQ(OK, status(run.change_token({"deleted"}, "done")));
    EXPECT_EQ(ERR_PERM, status(run.late({"INBOX"}, 100, letter(100))));
    EXPECT_EQ(ERR_PERM, status(import_requests::Run(kBob).late({"INBOX"}, 1, letter(1)), kBob));
    make_local();
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
    ASSERT_EQ(OK, s.rename(kAlice, "renamed", "other").status);
    ASSERT_EQ(OK, s.remove(kAlice, "deleted").status);
    s.purge_all();
    EXPECT_EQ("done", folders(true)["deleted"].change_token);
    const uint64_t seen = folders()["INBOX"].modseq;
    for (bool first : {true, false}) {
        for (const char *name : {"INBOX", "renamed", "deleted"}) {
            EXPECT_EQ(first, add(run.late({name}, 100, letter(105))));
        }
        EXPECT_EQ(first, add(run.late({"Sent", 9}, 1, letter(3))));
    }
    EXPECT_EQ((Uids{101, 102}), uids_in("INBOX", seen));
    EXPECT_EQ(Uids{100}, uids_in("other"));
    EXPECT_EQ(Uids{1}, uids_in("Sent"));
    EXPECT_EQ((Uids{106, 4}), (Uids{folders(true)["deleted"].uidnext, folders(true)["Sent"].uidnext}));
    EXPECT_EQ(ERR_STALE, status(run.late({"INBOX"}, 107, letter(108)))) << "it has overtaken UID 106";
    ASSERT_EQ(OK, status(last.freeze()));
    EXPECT_EQ(ERR_LOCKED, status(run.late({"INBOX"}, 106, letter(106))));
}

/* --- the rows --- */

TEST_F(Import, pop3_entries_come_in_pages_and_go_with_their_messages)
{
    const uint64_t inbox = put({"INBOX", 7, 2000});
    std::map<uint32_t, Pop3> entries;
    Letter m = letter(1);
    for (m.uid = 1; m.uid <= 1000; m.uid++) {
        m.pop3 = entries[m.uid] = {5000 - m.uid, std::string(POP3_UIDL_BYTES_MAX, static_cast<char>('!' + m.uid % 94))};
        add(run.message(inbox, m));
    }
    ASSERT_EQ(OK, status(run.change(inbox, {{1, false, {}, {}, Pop3{0, ""}}, {2, false, {}, {}, Pop3{0, "own"}}})));
    make_local();
    ASSERT_EQ(OK, s.expunge(kAlice, inbox, uids({3})).status);
    ASSERT_EQ(OK, s.move(kAlice, inbox, uids({4}), "Trash").status);
    for (uint32_t gone : {1u, 3u, 4u}) {
        entries.erase(gone);
    }
    entries[2] = {0, "own"};
    EXPECT_TRUE(entries == pop3_of(s, inbox));
    EXPECT_EQ(997, rows_of(s, ACCOUNT_POP3));
}

TEST_F(Import, size_estimates_need_their_level_and_go_with_their_messages)
{
    const uint64_t inbox = put({"INBOX"});
    add(run.message(inbox, letter(5)));
    add(run.message(inbox, letter(6)));
    const Request estimates = run.change(inbox, {{5, false, {}, {}, {}, 900}, {6, false, {}, {}, {}, 901}});
    auto older = s.head_of(estimates.method, kAlice, {});
    older.level = LEVEL_SIZE_ESTIMATES - 1;
    EXPECT_EQ(OK, s.apply_head(older, estimates.op, estimates.body).status);
    EXPECT_EQ(0, rows_of(s, ACCOUNT_ESTIMATES));
    ASSERT_EQ(OK, status(estimates));
    EXPECT_EQ(2, rows_of(s, ACCOUNT_ESTIMATES));
    ASSERT_EQ(OK, status(run.change(inbox, {{5, true}})));
    EXPECT_EQ(1, rows_of(s, ACCOUNT_ESTIMATES));
}

std::string file_entry(uint32_t n, char value = 'v')
{
    std::string entry(IMPORT_FILE_BYTES, value);
    entry.replace(0, IMPORT_FILE_KEY_BYTES, std::to_string(100000000000 + n));
    return entry;
}

TEST_F(Import, entries_of_files_need_their_level_and_come_in_pages)
{
    std::string all;
    for (uint32_t n = 0; n < IMPORT_FILES_MAX; n++) {
        all += file_entry(n);
    }
    const Request first = last.files(all);
    EXPECT_EQ(ERR_PERM, status(run.files(all)));
    EXPECT_EQ(ERR_STALE, status(first));
    ASSERT_EQ(OK, status(last.freeze()));
    auto older = s.head_of(first.method, kAlice, {});
    older.level = LEVEL_LATE_FILES - 1;
    EXPECT_EQ(ERR_UNSUPPORTED, s.apply_head(older, first.op, first.body).status);
    EXPECT_EQ(ERR_INVAL, status(last.files("short")));
    EXPECT_EQ(ERR_LIMIT, status(last.files(all, file_entry(1))));
    ASSERT_EQ(OK, status(first));
    ASSERT_EQ(OK, status(last.make_local()));
    const std::string more = file_entry(IMPORT_FILES_MAX) + file_entry(IMPORT_FILES_MAX + 1);
    ASSERT_EQ(OK, status(run.files(more, file_entry(0, 'w'))));
    std::string listed, after;
    do {
        Pb__ReadImportFolders q = PB__READ_IMPORT_FOLDERS__INIT;
        q.account = kAlice;
        q.files = true;
        q.after = bin(after);
        const Result r = s.read(METHOD_IMPORT_FOLDERS, &q.base);
        auto page = UNPACK(Pb__ReadImportFoldersResult, pb__read_import_folders_result, r);
        listed += str(page->files);
        after = str(page->next);
    } while (!after.empty());
    EXPECT_TRUE(all.substr(IMPORT_FILE_BYTES) + more == listed);
}

TEST_F(Import, a_late_file_comes_once_by_its_entry_whatever_the_mark_is)
{
    put({"INBOX"});
    make_local();
    ASSERT_EQ(OK, status(run.files(file_entry(1))));
    const Request late = run.late({"INBOX"}, 0, letter(3), file_entry(2));
    auto older = s.head_of(late.method, kAlice, {});
    older.level = LEVEL_LATE_FILES - 1;
    EXPECT_EQ(ERR_UNSUPPORTED, s.apply_head(older, late.op, late.body).status);
    EXPECT_EQ(ERR_INVAL, status(run.late({"INBOX"}, 0, letter(3), "short")));
    EXPECT_FALSE(add(run.late({"INBOX"}, 0, letter(500), file_entry(1))));
    EXPECT_TRUE(add(late));
    EXPECT_FALSE(add(run.late({"Other"}, 0, letter(0), file_entry(2, 'w'))));
    EXPECT_EQ(100u, folders(true)["INBOX"].uidnext);
    EXPECT_TRUE(add(run.late({"INBOX"}, 0, letter(500), file_entry(3))));
    EXPECT_EQ(501u, folders(true)["INBOX"].uidnext);
    EXPECT_EQ(2u, state().used);
}

TEST_F(Import, its_rows_move_with_the_account_and_go_with_it)
{
    const uint64_t inbox = put({"INBOX"});
    add(run.message(inbox, letter(5, 0, {}, Pop3{1, "u"})));
    ASSERT_EQ(OK, status(run.change(inbox, {{5, false, {}, {}, {}, 900}})));
    ASSERT_EQ(OK, status(last.freeze(true)));
    ASSERT_EQ(OK, status(last.files(file_entry(1))));
    s.purge_all(); /* a move waits for the INBOX that was replaced */
    ASSERT_EQ(OK, rig.start());
    ASSERT_TRUE(rig.run());
    EXPECT_EQ((std::map<uint32_t, Pop3>{{5, {1, "u"}}}), pop3_of(rig.two, inbox));
    EXPECT_EQ(1, rows_of(rig.two, ACCOUNT_ESTIMATES));
    EXPECT_EQ(1, rows_of(rig.two, ACCOUNT_IMPORTED_FILES));
    const Request more = last.message(inbox, letter(6));
    EXPECT_EQ(ERR_MOVED, status(more));
    EXPECT_EQ(OK, rig.two.apply_head(rig.two.head_of(more.method, kAlice, {}), more.op, more.body).status);
    EXPECT_EQ("", rig.two.check());
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAlice;
    ASSERT_EQ(OK, rig.two.apply(METHOD_ACCOUNT_REMOVE, &op.base, kAlice).status);
    for (Shard *in : {&rig.one, &rig.two}) {
        in->purge_all();
        EXPECT_EQ(0, rows_of(*in, ACCOUNT_REMOTE) + rows_of(*in, ACCOUNT_POP3) + rows_of(*in, ACCOUNT_IMPORTED));
        EXPECT_EQ(0, rows_of(*in, ACCOUNT_ESTIMATES) + rows_of(*in, ACCOUNT_IMPORTED_FILES));
    }
}

TEST_F(Import, it_goes_on_after_a_restore_has_advanced_the_numbers)
{
    const uint64_t inbox = put({"INBOX"});
    add(run.message(inbox, letter(5)));
    write_rows([](const struct store *st) {
        struct account_id from = {0};
        EXPECT_EQ(ERR_NOTFOUND, ahead_accounts(st, 10, {}, &from));
    });
    const Listed restored = folders()["INBOX"];
    EXPECT_EQ(100u, restored.uidnext);
    EXPECT_GT(restored.modseq, AHEAD_MODSEQS);
    add(run.message(inbox, letter(2)));
    EXPECT_EQ(restored.modseq, folders()["INBOX"].modseq);
}

TEST_F(Import, the_check_finds_each_kind_of_damage)
{
    const auto inbox = static_cast<uint32_t>(put({"INBOX"}));
    const struct {
        enum account_table table;
        std::vector<uint32_t> key;
        std::string value;
        const char *finding;
    } cases[] = {
        {ACCOUNT_POP3, {inbox, 1}, "1234u", "an imported POP3 UIDL or position belongs to no imported message"},
        {ACCOUNT_POP3, {inbox, 1}, "1234 ", "the imported POP3 UIDL or position of a message cannot be read"},
        {ACCOUNT_ESTIMATES, {inbox, 1}, "1234", "a size estimate belongs to no imported message"},
        {ACCOUNT_ESTIMATES, {inbox, 1}, "123", "the size estimate of an imported message cannot be read"},
        {ACCOUNT_IMPORTED_FILES, {1, 2, 3}, "123", "the record of an imported file cannot be read"},
        {ACCOUNT_IMPORTED, {7}, "x", "an imported folder cannot be read"}};
    for (const auto &c : cases) {
        struct key k;
        write_rows([&](const struct store *st) {
            key_account(&k, st, {kAlice}, c.table);
            for (uint32_t part : c.key) {
                key_u32(&k, part);
            }
            EXPECT_EQ(OK, store_put(st, &k, packed_mail::view(c.value)));
        });
        EXPECT_NE(std::string::npos, s.check().find(c.finding)) << c.finding;
        write_rows([&](const struct store *st) { EXPECT_EQ(OK, store_del_must(st, &k)); });
    }
    write_rows([&](const struct store *st) { EXPECT_EQ(OK, imported_del(st, {kAlice}, {7, inbox})); });
    EXPECT_NE(std::string::npos, s.check().find("the account has no matching import record"));
    put({"INBOX"});
}

} // namespace
