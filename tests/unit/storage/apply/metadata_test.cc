/* The entries of METADATA, and the scripts that they name in the results of writes. */
#include "tests/unit/storage/apply/metadata_op.hh"
#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

using Entries = std::map<std::string, std::string>;

Entries entries(Shard &s, const std::string &mailbox, std::vector<const char *> names = {"/private", "/shared"},
                uint32_t depth = UINT32_MAX)
{
    Entries all;
    std::string after;
    for (bool more = true; more;) {
        Pb__ReadMetadata req = PB__READ_METADATA__INIT;
        req.account = kAlice;
        req.mailbox = const_cast<char *>(mailbox.c_str());
        req.names = const_cast<char **>(names.data());
        req.n_names = names.size();
        req.depth = depth;
        req.after = const_cast<char *>(after.c_str());
        Result r = s.read(METHOD_METADATA, &req.base);
        if (r.status != OK) {
            return {{"error", err_name(r.status)}};
        }
        auto page = UNPACK(Pb__ReadMetadataResult, pb__read_metadata_result, r);
        for (size_t i = 0; i < page->n_entries; i++) {
            after = page->entries[i]->name;
            EXPECT_TRUE(all.emplace(after, str(page->entries[i]->value)).second) << after;
        }
        more = page->more;
    }
    return all;
}

int annotation_rows(Shard &s)
{
    int n = 0;
    for (const auto &[key, value] : s.state()) {
        n += key[0] == SHARD_ACCOUNTS && key[9] == ACCOUNT_ANNOTATIONS;
    }
    return n;
}

class Metadata : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        rig.one.level = rig.two.level = LEVEL_METADATA;
    }
    void TearDown() override
    {
        EXPECT_EQ("", rig.one.check());
        EXPECT_EQ("", rig.two.check());
    }
    enum err set(const std::string &mailbox, const Changes &changes)
    {
        return metadata_set(s, kAlice, mailbox, changes);
    }
    /* Fills a mailbox with entries of exactly this size, names and values together. */
    enum err fill(const std::string &mailbox, size_t bytes)
    {
        enum err e = OK;
        for (char c = 'a'; bytes > 0 && e == OK; c++) {
            std::string name = std::string("/shared/") + c;
            size_t n = std::min<size_t>(bytes, METADATA_VALUE_BYTES_MAX);
            e = set(mailbox, {{name, std::string(n - name.size(), c)}});
            bytes -= n;
        }
        return e;
    }
    Rig rig;
    Shard &s = rig.one;
};

TEST_F(Metadata, values_are_bytes_and_names_have_no_case)
{
    EXPECT_EQ(LEVEL_METADATA, storage_op_level(METHOD_METADATA_SET, slice_make(nullptr, 0)));
    for (size_t n : {size_t{METADATA_VALUE_BYTES_MAX}, size_t{2 * KV_CHUNK_BYTES}, size_t{1}, size_t{0}}) {
        ASSERT_EQ(OK, set("inbox", {{"/Private/A", std::string(n, '\0')}}));
        EXPECT_EQ((Entries{{"/private/a", std::string(n, '\0')}}), entries(s, "INBOX", {"/PRIVATE/a"}, 0));
    }
    EXPECT_EQ(Entries{}, entries(s, ""));
    ASSERT_EQ(OK, set("INBOX", {{"/private/a", "x"}, {"/private/A", std::nullopt}, {"/shared/none", std::nullopt}}));
    EXPECT_EQ(0, annotation_rows(s));
}

TEST_F(Metadata, depth_counts_levels_and_not_letters)
{
    ASSERT_EQ(OK, set("", {{"/shared/a", "1"}, {"/shared/a/b", "2"}, {"/shared/a/b/c", "3"}, {"/shared/a-", "4"}}));
    EXPECT_EQ((Entries{{"/shared/a", "1"}}), entries(s, "", {"/shared/a"}, 0));
    EXPECT_EQ((Entries{{"/shared/a", "1"}, {"/shared/a/b", "2"}}), entries(s, "", {"/shared/a"}, 1));
    EXPECT_EQ(3u, entries(s, "", {"/shared/a", "/shared/a/b"}).size());
    EXPECT_EQ((Entries{{"error", "ERR_INVAL"}}), entries(s, "", {"/shared/%"}));
    EXPECT_EQ((Entries{{"error", "ERR_NOTFOUND"}}), entries(s, "a//b"));
}

TEST_F(Metadata, a_refused_request_changes_nothing)
{
    for (const char *bad : {"", "/shared", "/shared/", "/shared//a", "/other/a", "/shared/*", "/shared/\xc3\xa4"}) {
        EXPECT_EQ(ERR_INVAL, set("", {{"/shared/good", "1"}, {bad, "2"}})) << bad;
    }
    EXPECT_EQ(ERR_INVAL, set("", {{"/shared/" + std::string(METADATA_NAME_BYTES_MAX, 'n'), ""}}));
    EXPECT_EQ(ERR_INVAL, set("", {{"/shared/a", std::string(METADATA_VALUE_BYTES_MAX + 1, 'v')}}));
    EXPECT_EQ(ERR_NOTFOUND, set("Nowhere", {{"/shared/a", "1"}}));
    EXPECT_EQ(0, annotation_rows(s));
}

TEST_F(Metadata, a_folder_at_its_bound_of_entries_can_trade_one)
{
    for (int i = 0; i < METADATA_FOLDER_ENTRIES_MAX; i += 250) {
        Changes changes;
        for (int k = i; k < i + 250; k++) {
            changes.emplace_back("/shared/" + std::to_string(k), "");
        }
        ASSERT_EQ(OK, set("INBOX", changes));
    }
    EXPECT_EQ(ERR_LIMIT, set("INBOX", {{"/shared/0", "new"}, {"/shared/more", ""}}));
    EXPECT_EQ((Entries{{"/shared/0", ""}}), entries(s, "INBOX", {"/shared/0"}));
    EXPECT_EQ(OK, set("INBOX", {{"/shared/more", ""}, {"/shared/0", std::nullopt}}));
}

TEST_F(Metadata, bytes_are_bounded_in_a_folder_and_in_the_account)
{
    ASSERT_EQ(OK, fill("INBOX", METADATA_FOLDER_BYTES_MAX));
    EXPECT_EQ(16u, entries(s, "INBOX").size()); /* in several pages */
    EXPECT_EQ(ERR_QUOTA, set("INBOX", {{"/shared/z", ""}}));
    for (int i = 1; i < METADATA_ACCOUNT_BYTES_MAX / METADATA_FOLDER_BYTES_MAX; i++) {
        ASSERT_EQ(OK, s.create(kAlice, std::to_string(i)).status);
        ASSERT_EQ(OK, fill(std::to_string(i), METADATA_FOLDER_BYTES_MAX));
    }
    EXPECT_EQ(ERR_QUOTA, set("", {{"/shared/z", ""}}));
    EXPECT_EQ(ERR_LIMIT, s.rename(kAlice, "INBOX", "Old").status);
    ASSERT_EQ(OK, s.remove(kAlice, "1").status);
    EXPECT_EQ(OK, s.rename(kAlice, "INBOX", "Old").status);
}

TEST_F(Metadata, entries_follow_a_rename_and_go_with_a_delete)
{
    const Entries parent = {{"/shared/a", "parent"}};
    ASSERT_EQ(OK, s.create(kAlice, "A/B").status);
    ASSERT_EQ(OK, set("A", {{"/shared/a", "parent"}}));
    ASSERT_EQ(OK, set("A/B", {{"/shared/a", "child"}}));
    ASSERT_EQ(OK, s.rename(kAlice, "A", "C").status);
    EXPECT_EQ(parent, entries(s, "C"));
    ASSERT_EQ(OK, s.remove(kAlice, "C").status);
    EXPECT_EQ(Entries{}, entries(s, "C"));
    EXPECT_EQ((Entries{{"/shared/a", "child"}}), entries(s, "C/B"));
    EXPECT_EQ(OK, set("C", {{"/shared/a", "of a folder that is \\NoSelect"}}));
    ASSERT_EQ(OK, s.remove(kAlice, "C/B").status);
    ASSERT_EQ(OK, s.remove(kAlice, "C").status);
    EXPECT_EQ(0, annotation_rows(s));
}

TEST_F(Metadata, a_renamed_inbox_and_the_new_one_both_have_them)
{
    const Entries want = {{"/private/b", std::string(9000, 'b')}, {"/shared/a", "1"}};
    ASSERT_EQ(OK, set("INBOX", Changes(want.begin(), want.end())));
    ASSERT_EQ(OK, s.rename(kAlice, "INBOX", "Old/Mail").status);
    EXPECT_EQ(want, entries(s, "INBOX"));
    EXPECT_EQ(want, entries(s, "Old/Mail"));
    EXPECT_EQ(Entries{}, entries(s, "Old"));
}

TEST_F(Metadata, entries_move_with_the_account_and_go_with_it)
{
    const Entries want = {{"/shared/" + std::string(METADATA_NAME_BYTES_MAX - 8, 'n'), std::string(9000, 'v')}};
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAlice;
    ASSERT_EQ(OK, set("Sent", Changes(want.begin(), want.end())));
    ASSERT_EQ(OK, set("", {{"/shared/empty", ""}}));
    ASSERT_EQ(OK, rig.start());
    ASSERT_TRUE(rig.run());
    EXPECT_EQ(want, entries(rig.two, "Sent"));
    EXPECT_EQ((Entries{{"/shared/empty", ""}}), entries(rig.two, ""));
    EXPECT_EQ("", rig.two.check());
    ASSERT_EQ(OK, rig.two.apply(METHOD_ACCOUNT_REMOVE, &op.base, kAlice).status);
    rig.one.purge_all();
    rig.two.purge_all();
    EXPECT_EQ(0, annotation_rows(rig.one) + annotation_rows(rig.two));
}

TEST_F(Metadata, an_entry_of_an_earlier_level_does_not_take_their_rows)
{
    rig.two.level = LEVEL_METADATA - 1;
    ASSERT_EQ(OK, set("", {{"/shared/a", "1"}}));
    ASSERT_EQ(OK, rig.start());
    rig.run();
    EXPECT_EQ(0, annotation_rows(rig.two));
    EXPECT_EQ(1u, entries(s, "").size());
}

TEST(MetadataCheck, finds_a_missing_piece_and_wrong_totals)
{
    Shard s;
    struct store st = {};
    struct key k;
    ASSERT_EQ(OK, s.create_account(kAlice));
    ASSERT_EQ(OK, metadata_set(s, kAlice, "", {{"/shared/a", std::string(9000, 'v')}}));
    memcpy(st.prefix, s.prefix, sizeof(st.prefix));
    ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
    key_mailbox(&k, &st, {kAlice}, ACCOUNT_ANNOTATIONS, 0);
    key_bytes(&k, "/shared/a", 10);
    key_u16(&k, 1);
    ASSERT_EQ(OK, store_del_must(&st, &k));
    ASSERT_EQ(OK, kv_commit(st.t));
    EXPECT_NE(std::string::npos, s.check().find("METADATA annotation lacks its folder or its first piece"));
    EXPECT_NE(std::string::npos, s.check().find("totals of IMAP METADATA annotations are wrong"));
}

std::string due(const Pb__ScriptEvent *event)
{
    return event == nullptr ? "" : std::string(event->script) + " in " + event->mailbox;
}

TEST_F(Metadata, the_mailbox_names_the_script_before_the_server_does)
{
    auto appended = [&](const char *to) {
        Result r = s.append(kAlice, to, simple_mail(1));
        return due(UNPACK(Pb__OpAppendResult, pb__op_append_result, r)->event);
    };
    EXPECT_EQ("", appended("INBOX"));
    ASSERT_EQ(OK, set("", {{METADATA_SCRIPT_ENTRY, "all"}}));
    ASSERT_EQ(OK, set("Junk", {{METADATA_SCRIPT_ENTRY, "junk"}}));
    ASSERT_EQ(OK, set("Sent", {{METADATA_SCRIPT_ENTRY, ""}}));
    EXPECT_EQ("all in INBOX", appended("inbox"));
    EXPECT_EQ("junk in Junk", appended("Junk"));
    EXPECT_EQ("", appended("Sent"));
    Result moved = s.move(kAlice, s.mailbox_id(kAlice, "INBOX"), uids({1}), "Junk");
    EXPECT_EQ("junk in Junk", due(UNPACK(Pb__OpCopyResult, pb__op_copy_result, moved)->event));
}

TEST_F(Metadata, a_store_says_which_flags_have_changed)
{
    ASSERT_EQ(OK, set("", {{METADATA_SCRIPT_ENTRY, "all"}}));
    for (uint64_t flags : {FLAG_SEEN | FLAG_DRAFT, FLAG_FLAGGED}) {
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1), flags).status);
    }
    auto replace = [&] { return s.store(kAlice, s.mailbox_id(kAlice, "INBOX"), uids({1, 2}), 0, FLAG_FLAGGED); };
    Result first = replace();
    auto changed = UNPACK(Pb__OpStoreResult, pb__op_store_result, first);
    ASSERT_EQ("all in INBOX", due(changed->event));
    EXPECT_EQ((std::vector<uint64_t>{FLAG_SEEN | FLAG_DRAFT | FLAG_FLAGGED, 0}),
              column<uint64_t>(changed->event->toggled));
    Result again = replace();
    EXPECT_EQ("", due(UNPACK(Pb__OpStoreResult, pb__op_store_result, again)->event));
}

} // namespace
