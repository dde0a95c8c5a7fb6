/* The store of scripts against a real storage node. Through the hooks of its backend a test can step in between two
 * calls. */
extern "C" {
#include "frontend/sieve_host/script_store.h"
#include "frontend/backend/backend_caches.h"
#include "frontend/backend/gateway.h"
#include "frontend/backend/settings.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/mail/script.h"
}

#include "tests/unit/storage/node/node_fixture.hh"

namespace
{

struct slice view(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

std::string copy(struct slice s)
{
    return std::string(reinterpret_cast<const char *>(s.p), s.n);
}

std::string compiled(const std::string &text)
{
    struct buf program;
    struct sieve_problem problem;
    buf_init(&program, SIEVE_PROGRAM_BYTES_MAX);
    EXPECT_EQ(OK, sieve_compile(view(text), &program, &problem));
    std::string out = copy(buf_slice(&program));
    buf_fini(&program);
    return out;
}

/* Text and program take two pieces each. */
std::string large_script(char fill)
{
    std::string text;
    while (text.size() < SCRIPT_PIECE_BYTES * 3 / 2) {
        text +=
            "if header :is \"subject\" \"" + std::string(900, fill) + std::to_string(text.size()) + "\" { stop; }\r\n";
    }
    return text;
}

class ScriptStore : public NodeTest
{
  protected:
    struct backend *b = nullptr;
    struct account_ref alice = {};
    struct arena arena;
    /* Called before each call, but for those that it makes itself. Its error is the call's. */
    std::function<enum err(enum method)> before;
    int calls = 0;
    size_t attached = 0;

    static enum err on_before(void *caller, const struct backend_request *req, struct buf *)
    {
        auto *t = static_cast<ScriptStore *>(caller);
        auto hook = std::exchange(t->before, nullptr);
        enum err e = hook ? hook(req->call.method) : OK;
        t->before = hook;
        t->calls += e == OK;
        return e;
    }

    static bool on_failure(void *, const struct backend_request *, struct shard_id, enum err, uint64_t)
    {
        return false;
    }

    static void on_after(void *caller, const struct backend_request *, const struct backend_reply *reply, enum err,
                         bool)
    {
        static_cast<ScriptStore *>(caller)->attached += reply->attach.n;
    }

    void SetUp() override
    {
        NodeTest::SetUp();
        arena_init(&arena, 4 * SIEVE_ARENA_BYTES);
        up();
        make_domain();
        static const struct backend_hooks hooks = {on_before, on_failure, on_after};
        const struct backend_gateway_config cfg = {rpc_url.c_str(), nullptr, 20000, &hooks, this, nullptr};
        SCOPED_BUF(why, 1024);
        ASSERT_EQ(OK, backend_open_gateway(&cfg, &b, &why));
        ASSERT_EQ(OK, backend_require(b, FEATURE_SIEVE, nullptr));
        alice = user("alice");
    }

    void TearDown() override
    {
        backend_close(b);
        arena_fini(&arena);
        NodeTest::TearDown();
    }

    struct account_ref user(const std::string &name)
    {
        Account a = make_account(name, 1);
        struct account_ref ref = {{a.id}, {a.shard}, 0, 0, ""};
        snprintf(ref.name, sizeof(ref.name), "%s", a.name.c_str());
        return ref;
    }

    enum err put(const char *name, const std::string &text)
    {
        return script_store_put(b, &alice, name, view(text), view(compiled(text)));
    }

    std::string get(const char *name)
    {
        struct slice text;
        enum err e = script_store_get(b, &alice, name, &arena, &text);
        return e == OK ? copy(text) : err_name(e);
    }

    /* "name=program" */
    std::string load(const char *name)
    {
        struct sieve_script s;
        enum err e = script_store_load(b, &alice, name, &arena, &s);
        return e == OK ? s.name + ("=" + copy(s.program)) : err_name(e);
    }

    bool marked()
    {
        const Pb__ReadResolveResult *r;
        EXPECT_EQ(OK, backend_resolve(b, slice_str(alice.name), &arena, &r));
        return r->targets[0]->has_sieve;
    }

    void set(Pb__Setting setting, const char *name)
    {
        Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
        setting.name = const_cast<char *>(name);
        op.setting = &setting;
        ASSERT_EQ(OK, settings_set(b, &op));
    }

    void set_globals(const char *owner, std::vector<std::pair<std::string, std::string>> texts)
    {
        std::vector<Pb__GlobalScript> scripts(texts.size(), PB__GLOBAL_SCRIPT__INIT);
        std::vector<Pb__GlobalScript *> list;
        for (size_t i = 0; i < texts.size(); i++) {
            scripts[i].name = texts[i].first.data();
            scripts[i].text = {texts[i].second.size(), reinterpret_cast<uint8_t *>(texts[i].second.data())};
            list.push_back(&scripts[i]);
        }
        Pb__GlobalScripts all = PB__GLOBAL_SCRIPTS__INIT;
        Pb__Setting setting = PB__SETTING__INIT;
        all.scripts = list.data();
        all.n_scripts = list.size();
        setting.kind = PB__SETTING_KIND__SETTING_SIEVE_GLOBAL;
        setting.sieve_global = &all;
        set(setting, owner);
    }

    uint64_t activation_ms()
    {
        uint64_t begun = clock_mono_ms(clock_system());
        EXPECT_EQ(OK, script_store_activate(b, &alice, "a"));
        return clock_mono_ms(clock_system()) - begun;
    }
};

TEST(ScriptName, is_text_on_one_line)
{
    for (const char *name : {"a", " two words ", "../x", "\"\\",
                             "Gr\xc3\xbc\xc3\x9f"
                             "e\xc2\xa0\xf0\x9f\x93\xae"}) {
        EXPECT_TRUE(script_name_is_valid(slice_str(name))) << name;
    }
    for (const char *name : {"", "a\tb", "a\x7f", "\xc2\x85", "\xe2\x80\xa8", "\xe2\x80\xa9", "\xfc", "a\xc2"}) {
        EXPECT_FALSE(script_name_is_valid(slice_str(name))) << name;
    }
    EXPECT_FALSE(script_name_is_valid(slice_make("a\0b", 3)));
    EXPECT_TRUE(script_name_is_valid(view(std::string(SIEVE_NAME_BYTES_MAX, 'n'))));
    EXPECT_FALSE(script_name_is_valid(view(std::string(SIEVE_NAME_BYTES_MAX + 1, 'n'))));
}

TEST_F(ScriptStore, a_load_is_one_call_and_brings_the_program_only_when_it_has_changed)
{
    EXPECT_EQ(err_name(ERR_NOTFOUND), load(nullptr));
    ASSERT_EQ(OK, put("a", "keep;"));
    ASSERT_EQ(OK, script_store_activate_soon(b, &alice, "a"));
    EXPECT_EQ("a=" + compiled("keep;"), load(nullptr));
    ASSERT_EQ(OK, script_store_rename(b, &alice, "a", "b"));
    calls = 0;
    attached = 0;
    EXPECT_EQ("b=" + compiled("keep;"), load(nullptr));
    EXPECT_EQ(1, calls);
    EXPECT_EQ(0u, attached);
    ASSERT_EQ(OK, put("b", "discard;"));
    EXPECT_EQ("b=" + compiled("discard;"), load(nullptr));
    EXPECT_EQ("b=" + compiled("discard;"), load("b"));
    ASSERT_EQ(OK, script_store_activate(b, &alice, ""));
    EXPECT_EQ(err_name(ERR_NOTFOUND), load(nullptr));
    EXPECT_EQ(err_name(ERR_NOTFOUND), load(""));
}

TEST_F(ScriptStore, a_program_of_another_release_is_made_again_once)
{
    ASSERT_EQ(OK, script_store_put(b, &alice, "a", slice_str("discard;"), slice_str("of long ago")));
    EXPECT_EQ("a=" + compiled("discard;"), load("a"));
    calls = 0;
    EXPECT_EQ("a=" + compiled("discard;"), load("a"));
    EXPECT_EQ(1, calls);
}

TEST_F(ScriptStore, a_script_that_compiles_no_more_is_a_problem_of_the_run_and_keeps_the_mail)
{
    struct sieve_script script;
    struct sieve_result result;
    ASSERT_EQ(OK, script_store_put(b, &alice, "a", slice_str("gone;"), slice_str("of long ago")));
    ASSERT_EQ(OK, script_store_load(b, &alice, "a", &arena, &script));
    const struct sieve_message message = {slice_str("Subject: x\r\n"), 0, false, nullptr, nullptr};
    const struct sieve_facts facts = {
        SIEVE_AT_DELIVERY, "", "", nullptr, 0, "", "", "", "", "", "", "", 0, 0, false, "", "", "", ""};
    const struct sieve_host host = {};
    const struct sieve_job job = {&script, 1, &message, &facts, &host, &sieve_limits_default};
    ASSERT_EQ(OK, sieve_run(&job, &arena, &result));
    EXPECT_NE(nullptr, result.failed);
    ASSERT_EQ(1u, result.n_actions);
    EXPECT_EQ(SIEVE_ACTION_STORE, result.actions[0].kind);
}

TEST_F(ScriptStore, a_reader_never_gets_pieces_of_two_versions)
{
    const std::string x = large_script('x');
    const std::string y = large_script('y');
    int reads = 0;
    ASSERT_EQ(OK, put("a", x));
    before = [&](enum method) { return ++reads == 2 ? put("a", y) : OK; };
    EXPECT_TRUE(y == get("a"));
    before = [&](enum method) { return --reads == 2 ? put("a", x) : OK; };
    EXPECT_TRUE("a=" + compiled(x) == load("a"));
    before = [&](enum method) { return put("a", y); };
    EXPECT_EQ(err_name(ERR_UNAVAILABLE), get("a"));
}

TEST_F(ScriptStore, a_put_whose_draft_is_pushed_out_begins_again)
{
    const std::string x = large_script('x');
    int pieces = 0;
    before = [&](enum method m) {
        for (int i = 0; m == METHOD_SCRIPT_PUT && pieces == 1 && i < SCRIPT_DRAFTS_MAX; i++) {
            int others = 0;
            std::this_thread::sleep_for(std::chrono::milliseconds(2)); /* so that they are younger */
            before = [&](enum method n) { return n == METHOD_SCRIPT_PUT && ++others == 2 ? ERR_TIMEOUT : OK; };
            EXPECT_EQ(ERR_TIMEOUT, script_store_put(b, &alice, "other", view(x), slice_str("")));
        }
        pieces += m == METHOD_SCRIPT_PUT;
        return OK;
    };
    ASSERT_EQ(OK, put("a", x));
    EXPECT_EQ(2 + (x.size() + compiled(x).size()) / SCRIPT_PIECE_BYTES + 1, static_cast<size_t>(pieces));
    EXPECT_TRUE(x == get("a"));
    EXPECT_EQ(err_name(ERR_NOTFOUND), get("other"));
}

TEST_F(ScriptStore, wherever_the_steps_break_off_no_script_is_active_without_the_mark)
{
    enum err e = ERR_TIMEOUT;
    for (int n = 1; n < 20 && e != OK; n++) {
        int left = n;
        alice = user("u" + std::to_string(n));
        before = [&](enum method) { return --left <= 0 ? ERR_TIMEOUT : OK; };
        e = put("a", "keep;");
        if (e == OK) {
            e = script_store_activate_soon(b, &alice, "a");
        }
        before = nullptr;
        EXPECT_TRUE(marked() || get("a") == err_name(ERR_NOTFOUND)) << n;
    }
    EXPECT_EQ(OK, e);
}

TEST_F(ScriptStore, a_wrong_name_marks_nobody)
{
    EXPECT_EQ(ERR_NOTFOUND, script_store_activate(b, &alice, "a"));
    EXPECT_EQ(ERR_INVAL, put("a\n", "keep;"));
    EXPECT_FALSE(marked());
}

TEST_F_ALSO_TIMED(ScriptStore, only_the_first_activation_waits_and_only_for_the_rest_of_the_time)
{
    Pb__HasScripts mark = PB__HAS_SCRIPTS__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    setting.kind = PB__SETTING_KIND__SETTING_HAS_SCRIPTS;
    setting.has_scripts = &mark;
    ASSERT_EQ(OK, put("a", "keep;"));
    const uint64_t begun = clock_wall_ms(clock_system());
    mark.set_ms = begun - BACKEND_RESOLVED_MS - 2700; /* 3 s are allowed for clocks and the write */
    set(setting, alice.name);
    EXPECT_LT(activation_ms(), time_limit_ms(BACKEND_RESOLVED_MS));
    EXPECT_GE(clock_wall_ms(clock_system()), begun + 300);

    const Pb__Setting *stored;
    ASSERT_EQ(OK, settings_get(b, setting.kind, alice.name, &arena, &stored));
    EXPECT_TRUE(stored->has_scripts->known);
    mark.known = true;
    mark.set_ms = begun + 3600000; /* by a clock that was ahead */
    set(setting, alice.name);
    EXPECT_LT(activation_ms(), time_limit_ms(BACKEND_RESOLVED_MS));
}

TEST_F(ScriptStore, an_answer_that_was_long_under_way_is_cached_for_less)
{
    const Pb__ReadResolveResult *r;
    before = [](enum method) {
        std::this_thread::sleep_for(std::chrono::milliseconds(2010)); /* all that an unknown address is cached for */
        return OK;
    };
    ASSERT_EQ(OK, backend_resolve(b, slice_str("bob@example.test"), &arena, &r));
    before = nullptr;
    user("bob");
    ASSERT_EQ(OK, backend_resolve(b, slice_str("bob@example.test"), &arena, &r));
    EXPECT_EQ(1u, r->n_targets);
}

TEST_F(ScriptStore, room_is_what_a_put_would_find)
{
    const std::string largest(SIEVE_SCRIPT_BYTES_MAX, ' ');
    EXPECT_EQ(ERR_QUOTA, script_store_has_room(b, &alice, "a", largest.size() + 1));
    for (const char *name : {"a", "b", "c", "d"}) {
        ASSERT_EQ(OK, script_store_has_room(b, &alice, name, largest.size()));
        ASSERT_EQ(OK, put(name, largest));
    }
    EXPECT_EQ(OK, script_store_has_room(b, &alice, "a", largest.size()));
    EXPECT_EQ(ERR_QUOTA, script_store_has_room(b, &alice, "e", 1));
    EXPECT_EQ(ERR_QUOTA, put("e", " "));
}

TEST_F(ScriptStore, the_chain_has_the_cluster_outside_and_the_domain_inside)
{
    const std::string texts[] = {"keep;", "stop;", "discard;", "keep; keep;", "stop; stop;"};
    struct sieve_script chain[SCRIPT_CHAIN_MAX];
    uint32_t n = 0;
    set_globals("*", {{"after", texts[4]}, {"before", texts[0]}, {"both", "keep;"}, {"wide", "keep;"}});
    set_globals("example.test", {{"after", texts[3]}, {"before", texts[1]}, {"both", "stop;"}});
    ASSERT_EQ(OK, put("a", texts[2]));
    ASSERT_EQ(OK, script_store_activate_soon(b, &alice, "a"));
    calls = 0;
    ASSERT_EQ(OK, script_store_load_chain(b, &alice, &arena, chain, &n));
    ASSERT_EQ(5u, n);
    for (uint32_t i = 0; i < n; i++) {
        EXPECT_EQ(compiled(texts[i]), copy(chain[i].program)) << i;
        EXPECT_EQ(i == 2, chain[i].location == SIEVE_PERSONAL) << i;
    }
    ASSERT_EQ(OK, script_store_load_chain(b, &alice, &arena, chain, &n));
    EXPECT_EQ(4, calls) << "each owner's global scripts once, and the user's script each time";
    ASSERT_EQ(OK, script_store_load_global(b, &alice, "both", &arena, chain));
    EXPECT_EQ(compiled("stop;"), copy(chain[0].program));
    EXPECT_EQ(OK, script_store_load_global(b, &alice, "wide", &arena, chain));
    EXPECT_EQ(ERR_NOTFOUND, script_store_load_global(b, &alice, "a", &arena, chain));
}

TEST_F(ScriptStore, a_failed_call_never_shortens_the_chain)
{
    struct sieve_script chain[SCRIPT_CHAIN_MAX];
    uint32_t n = 0;
    set_globals("*", {{"before", "keep;"}});
    set_globals("example.test", {{"after", "keep;"}});
    ASSERT_EQ(OK, script_store_put(b, &alice, "a", slice_str("discard;"), slice_str("of long ago")));
    ASSERT_EQ(OK, script_store_activate_soon(b, &alice, "a"));
    enum err e = ERR_TIMEOUT;
    for (int nth = 1; nth < 10 && e != OK; nth++) {
        int left = nth;
        before = [&](enum method) { return --left == 0 ? ERR_TIMEOUT : OK; };
        e = script_store_load_chain(b, &alice, &arena, chain, &n);
        EXPECT_EQ(left > 0 ? OK : ERR_TIMEOUT, e) << nth;
    }
    EXPECT_EQ(3u, n);
}

} // namespace
