/* An account's Sieve scripts: pieces, drafts, quotas, and how they follow the account. */
extern "C" {
#include "proto/cluster/level.h"
#include "storage/mailbox/script.h"
}

#include "tests/unit/storage/apply/move_rig.h"
#include "tests/unit/storage/apply/script_requests.h"

using namespace move_test;
using namespace script_requests;

namespace
{

/* No two rows of it are alike. */
std::string counting(size_t n, char tag)
{
    std::string text;
    for (int i = 0; text.size() < n; i++) {
        text += tag + std::to_string(i);
    }
    return text.substr(0, n);
}

/* A put that goes piece by piece. */
struct Put {
    Shard &s;
    std::string name, program, text;
    uint64_t version = 0;
    uint32_t offset = 0;

    enum err step()
    {
        Result r = apply_packed(s, METHOD_SCRIPT_PUT, kAlice, piece(kAlice, name, program, text, version, offset));
        if (r.status == OK) {
            version = UNPACK(Pb__OpScriptPutResult, pb__op_script_put_result, r)->version;
            offset += SCRIPT_PIECE_BYTES;
        }
        return r.status;
    }

    enum err finish()
    {
        enum err e = step();
        while (e == OK && offset < program.size() + text.size()) {
            e = step();
        }
        return e;
    }
};

enum err put(Shard &s, const std::string &name, const std::string &text)
{
    return Put{s, name, "program", text}.finish();
}

enum err change(Shard &s, enum method m, const std::string &op)
{
    return apply_packed(s, m, kAlice, op).status;
}

std::string content(Shard &s, std::string name, bool text = true)
{
    Pb__ReadScript req = PB__READ_SCRIPT__INIT;
    std::string all;
    req.account = kAlice;
    req.name = name.data();
    req.text = text;
    do {
        req.offset = static_cast<uint32_t>(all.size());
        Result r = s.read(METHOD_SCRIPT, &req.base);
        if (r.status != OK) {
            return err_name(r.status);
        }
        all += r.attach;
    } while (all.size() == req.offset + SCRIPT_PIECE_BYTES);
    return all;
}

/* "a=3 b=5*": names, bytes of text, and which one is active. */
std::string listing(Shard &s)
{
    Pb__ReadScriptList req = PB__READ_SCRIPT_LIST__INIT;
    req.account = kAlice;
    Result r = s.read(METHOD_SCRIPT_LIST, &req.base);
    if (r.status != OK) {
        return err_name(r.status);
    }
    auto m = UNPACK(Pb__ReadScriptListResult, pb__read_script_list_result, r);
    std::string all;
    for (size_t i = 0; i < m->n_scripts; i++) {
        const Pb__ScriptInfo *info = m->scripts[i];
        all += (i > 0 ? " " : "") + (info->name + ("=" + std::to_string(info->text_bytes))) + (info->active ? "*" : "");
    }
    return all;
}

int rows_in(Shard &s, const std::string &tables)
{
    int n = 0;
    for (const auto &[key, value] : s.state()) {
        n += key[0] == SHARD_ACCOUNTS && tables.find(key[9]) != std::string::npos;
    }
    return n;
}

class Scripts : public testing::Test
{
  protected:
    Rig r;
    Shard &s = r.one;
    const std::string large = counting(SCRIPT_PIECE_BYTES, 'l');

    void SetUp() override
    {
        r.one.level = r.two.level = LEVEL_SIEVE;
    }

    void TearDown() override
    {
        EXPECT_EQ("", r.one.check());
        EXPECT_EQ("", r.two.check());
    }
};

TEST_F(Scripts, need_their_level)
{
    for (enum method m : {METHOD_SCRIPT_PUT, METHOD_SCRIPT_ACTIVATE, METHOD_SCRIPT_RENAME, METHOD_SCRIPT_DELETE}) {
        EXPECT_EQ(LEVEL_SIEVE, storage_op_level(m, slice_make(nullptr, 0)));
    }
}

TEST_F(Scripts, a_put_compares_versions_up_to_its_last_piece_and_activates_only_then)
{
    const std::string first = piece(kAlice, "a", "p", large) + comparing(0, 0, true);
    EXPECT_EQ(LEVEL_SCRIPT_COMPARE, storage_op_level(METHOD_SCRIPT_PUT, slice_make(first.data(), first.size())));
    s.level = LEVEL_SCRIPT_COMPARE;
    Result begun = apply_packed(s, METHOD_SCRIPT_PUT, kAlice, first);
    ASSERT_EQ(OK, begun.status);
    const uint64_t draft = UNPACK(Pb__OpScriptPutResult, pb__op_script_put_result, begun)->version;
    const std::string last = piece(kAlice, "a", "p", large, draft, SCRIPT_PIECE_BYTES);
    Put other{s, "b", "p", "t"};
    ASSERT_EQ(OK, other.finish());
    ASSERT_EQ(OK, change(s, METHOD_SCRIPT_ACTIVATE, activation(kAlice, "b")));
    EXPECT_EQ(ERR_EXISTS, change(s, METHOD_SCRIPT_PUT, last + comparing(0, 0, true)));
    EXPECT_EQ(ERR_EXISTS,
              change(s, METHOD_SCRIPT_PUT, piece(kAlice, "b", "p", "") + comparing(0, other.version, false)));
    EXPECT_EQ("b=1*", listing(s));
    EXPECT_EQ(OK, change(s, METHOD_SCRIPT_PUT, last + comparing(0, other.version, true)));
    EXPECT_EQ("a=192000* b=1", listing(s));
}

TEST_F(Scripts, below_its_level_a_comparison_is_ignored_as_by_an_older_replica)
{
    s.level = LEVEL_SCRIPT_COMPARE - 1;
    EXPECT_EQ(OK, change(s, METHOD_SCRIPT_PUT, piece(kAlice, "a", "p", "t") + comparing(7, 7, true)));
    EXPECT_EQ("a=1", listing(s));
}

TEST_F(Scripts, come_back_as_they_were_put_at_every_border)
{
    for (size_t p : {0, 1, SCRIPT_DATA_BYTES, SCRIPT_PIECE_BYTES + 1}) {
        for (size_t t : {0, SCRIPT_DATA_BYTES - 1, SCRIPT_PIECE_BYTES - 1, SCRIPT_PIECE_BYTES}) {
            Put one{s, "a", counting(p, 'p'), counting(t, 't')};
            ASSERT_EQ(OK, one.finish());
            EXPECT_TRUE(one.program == content(s, "a", false)) << p << " " << t;
            EXPECT_TRUE(one.text == content(s, "a")) << p << " " << t;
        }
    }
    EXPECT_EQ(1, rows_in(s, "U"));
}

TEST_F(Scripts, the_active_one_stays_so_under_a_new_name_or_content_and_cannot_be_deleted)
{
    ASSERT_EQ(OK, put(s, "b", "bb"));
    ASSERT_EQ(OK, put(s, "a", "a"));
    EXPECT_EQ(err_name(ERR_NOTFOUND), content(s, ""));
    EXPECT_EQ(ERR_NOTFOUND, change(s, METHOD_SCRIPT_ACTIVATE, activation(kAlice, "B")));
    ASSERT_EQ(OK, change(s, METHOD_SCRIPT_ACTIVATE, activation(kAlice, "b")));
    ASSERT_EQ(OK, put(s, "b", "new"));
    ASSERT_EQ(OK, put(s, "a", "aa"));
    EXPECT_EQ(ERR_EXISTS, change(s, METHOD_SCRIPT_RENAME, renaming(kAlice, "b", "a")));
    EXPECT_EQ(ERR_NOTFOUND, change(s, METHOD_SCRIPT_RENAME, renaming(kAlice, "x", "y")));
    ASSERT_EQ(OK, change(s, METHOD_SCRIPT_RENAME, renaming(kAlice, "b", "c")));
    EXPECT_EQ("a=2 c=3*", listing(s));
    EXPECT_EQ("new", content(s, ""));
    EXPECT_EQ(ERR_LOCKED, change(s, METHOD_SCRIPT_DELETE, deletion(kAlice, "c")));
    ASSERT_EQ(OK, change(s, METHOD_SCRIPT_ACTIVATE, activation(kAlice, "")));
    ASSERT_EQ(OK, change(s, METHOD_SCRIPT_DELETE, deletion(kAlice, "c")));
    ASSERT_EQ(OK, change(s, METHOD_SCRIPT_DELETE, deletion(kAlice, "a")));
    EXPECT_EQ(ERR_NOTFOUND, change(s, METHOD_SCRIPT_DELETE, deletion(kAlice, "a")));
    EXPECT_EQ(0, rows_in(s, "UVW"));
}

TEST_F(Scripts, a_reader_that_has_the_version_gets_no_bytes)
{
    Put one{s, "a", "program", "text"};
    ASSERT_EQ(OK, one.finish());
    Pb__ReadScript req = PB__READ_SCRIPT__INIT;
    req.account = kAlice;
    req.name = one.name.data();
    req.have_version = one.version;
    EXPECT_EQ("", s.read(METHOD_SCRIPT, &req.base).attach);
    ASSERT_EQ(OK, put(s, "a", "text"));
    EXPECT_EQ("program", s.read(METHOD_SCRIPT, &req.base).attach);
    req.offset = UINT32_MAX;
    EXPECT_EQ("", s.read(METHOD_SCRIPT, &req.base).attach);
}

TEST_F(Scripts, two_puts_of_one_name_do_not_mix_and_each_counts_with_its_last_piece)
{
    ASSERT_EQ(OK, put(s, "a", "old"));
    ASSERT_EQ(OK, change(s, METHOD_SCRIPT_ACTIVATE, activation(kAlice, "a")));
    Put x{s, "a", "p", counting(2 * SCRIPT_PIECE_BYTES, 'x')};
    Put y{s, "a", "p", counting(2 * SCRIPT_PIECE_BYTES, 'y')};
    for (Put *p : {&x, &y, &y, &x}) {
        ASSERT_EQ(OK, p->step());
        EXPECT_EQ("a=3*", listing(s));
    }
    ASSERT_EQ(OK, y.step());
    EXPECT_TRUE(y.text == content(s, ""));
    ASSERT_EQ(OK, x.step());
    EXPECT_TRUE(x.text == content(s, ""));
}

TEST_F(Scripts, bad_pieces_are_refused)
{
    Put x{s, "a", "p", large + large};
    ASSERT_EQ(OK, x.step());
    auto send = [&](const std::string &text, uint64_t version, uint32_t offset) {
        return change(s, METHOD_SCRIPT_PUT, piece(kAlice, "a", "p", text, version, offset));
    };
    EXPECT_EQ(ERR_STALE, send(x.text, x.version, 0));
    EXPECT_EQ(ERR_STALE, send(x.text, x.version, 2 * SCRIPT_PIECE_BYTES));
    EXPECT_EQ(ERR_STALE, send(x.text, x.version + 1, SCRIPT_PIECE_BYTES));
    EXPECT_EQ(ERR_STALE, send(x.text, 0, SCRIPT_PIECE_BYTES));
    EXPECT_EQ(ERR_INVAL, send(large, x.version, SCRIPT_PIECE_BYTES));
    EXPECT_EQ(ERR_NOTFOUND, change(s, METHOD_SCRIPT_ACTIVATE, activation(kAlice, "a")));
    ASSERT_EQ(OK, x.finish());
    EXPECT_EQ(ERR_STALE, send(x.text, x.version, static_cast<uint32_t>(x.text.size() + 1)));
    EXPECT_EQ(ERR_INVAL, put(s, "", "t"));
    EXPECT_EQ(ERR_INVAL, put(s, std::string(SCRIPT_NAME_BYTES_MAX + 1, 'n'), "t"));
    EXPECT_EQ(ERR_INVAL,
              change(s, METHOD_SCRIPT_RENAME, renaming(kAlice, "a", std::string(SCRIPT_NAME_BYTES_MAX + 1, 'n'))));
    EXPECT_EQ(OK, put(s, std::string(SCRIPT_NAME_BYTES_MAX, 'n'), "t"));
}

TEST_F(Scripts, drafts_are_few_and_do_not_last)
{
    std::vector<Put> puts(SCRIPT_DRAFTS_MAX + 1, Put{s, "a", "p", large});
    for (Put &p : puts) {
        s.now_ms++;
        ASSERT_EQ(OK, p.step());
    }
    EXPECT_EQ(SCRIPT_DRAFTS_MAX, rows_in(s, "U"));
    EXPECT_EQ(ERR_STALE, puts[0].step());
    EXPECT_EQ(OK, puts[1].step());
    s.now_ms += 11 * 60 * 1000;
    ASSERT_EQ(OK, put(s, "a", "t"));
    EXPECT_EQ(2, rows_in(s, "UV"));
}

TEST_F(Scripts, their_number_is_limited_also_when_others_come_between_two_pieces)
{
    for (int i = 1; i < SCRIPTS_MAX; i++) {
        ASSERT_EQ(OK, put(s, std::to_string(i), "t"));
    }
    Put slow{s, "slow", "p", large};
    ASSERT_EQ(OK, slow.step());
    ASSERT_EQ(OK, put(s, "quick", "t"));
    EXPECT_EQ(ERR_LIMIT, slow.step());
    EXPECT_EQ(ERR_LIMIT, put(s, "more", "t"));
    EXPECT_EQ(OK, put(s, "1", "replaced"));
}

TEST_F(Scripts, their_bytes_are_limited)
{
    const std::string largest(SCRIPT_TEXT_BYTES_MAX, 't');
    EXPECT_EQ(ERR_QUOTA, put(s, "a", largest + "t"));
    EXPECT_EQ(ERR_QUOTA, (Put{s, "a", std::string(SCRIPT_PROGRAM_BYTES_MAX + 1, 'p'), ""}.finish()));
    for (const char *name : {"a", "b", "c", "d", "a"}) {
        ASSERT_EQ(OK, put(s, name, largest));
    }
    EXPECT_EQ(ERR_QUOTA, put(s, "e", "t"));
}

TEST_F(Scripts, move_with_the_account_and_go_with_it)
{
    uint64_t draft = give_scripts(s, kAlice);
    ASSERT_EQ(OK, r.start());
    ASSERT_TRUE(r.run());
    EXPECT_EQ(err_name(ERR_MOVED), listing(r.one));
    ASSERT_EQ(OK, (Put{r.two, "draft", "p", std::string(SCRIPT_PIECE_BYTES, 'd'), draft, SCRIPT_PIECE_BYTES}.step()));
    EXPECT_EQ("draft=192000 off=5000 on=5000*", listing(r.two));
    EXPECT_EQ("", r.two.check());
    r.one.purge_all();
    EXPECT_EQ(0, rows_in(r.one, "UVW"));
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAlice;
    ASSERT_EQ(OK, r.two.apply(METHOD_ACCOUNT_REMOVE, &op.base, kAlice).status);
    r.two.purge_all();
    EXPECT_EQ(0, rows_in(r.two, "UVW"));
}

TEST_F(Scripts, an_entry_of_an_earlier_level_does_not_take_their_rows)
{
    r.two.level = LEVEL_SIEVE - 1;
    ASSERT_EQ(OK, put(s, "a", "t"));
    ASSERT_EQ(OK, r.start());
    r.run();
    EXPECT_EQ(0, rows_in(r.two, "UVW"));
    EXPECT_EQ("a=1", listing(r.one));
}

/* What the check says after the damage. */
std::string damaged(const std::function<enum err(const struct store *, struct script *)> &damage)
{
    Rig r;
    struct store s = {};
    struct arena arena;
    struct scripts all;
    const struct script *on;
    give_scripts(r.one, kAlice);
    arena_init(&arena, 1 << 20);
    memcpy(s.prefix, r.one.prefix, sizeof(s.prefix));
    EXPECT_EQ(OK, kv_begin(r.one.kv, true, &s.t));
    EXPECT_EQ(OK, scripts_load(&s, {kAlice}, &arena, &all));
    EXPECT_EQ(OK, scripts_find(&all, "on", &on));
    struct script copy = *on;
    EXPECT_EQ(OK, damage(&s, &copy));
    EXPECT_EQ(OK, kv_commit(s.t));
    arena_fini(&arena);
    return r.one.check();
}

TEST(ScriptsCheck, finds_each_kind_of_damage)
{
    const std::pair<const char *, std::function<enum err(const struct store *, struct script *)>> cases[] = {
        {"the active Sieve script does not exist",
         [](const struct store *s, struct script *on) { return script_del(s, {kAlice}, on->version); }},
        {"two Sieve scripts have the same name",
         [](const struct store *s, struct script *on) {
             on->name = const_cast<char *>("off");
             return script_put(s, {kAlice}, on);
         }},
        {"a part of a stored Sieve script is missing",
         [](const struct store *s, struct script *on) {
             on->version++;
             return script_put(s, {kAlice}, on);
         }},
        {"a piece of script content belongs to no Sieve script",
         [](const struct store *s, struct script *on) {
             on->text_bytes--;
             on->filled_bytes--;
             return script_put(s, {kAlice}, on);
         }},
        {"the Sieve scripts cannot be read", [](const struct store *s, struct script *on) {
             on->filled_bytes++;
             return script_put(s, {kAlice}, on);
         }}};
    for (const auto &[finding, damage] : cases) {
        EXPECT_NE(std::string::npos, damaged(damage).find(finding)) << finding;
    }
}

} // namespace
