/* Verbs run in this process against a real node. The program links no part of ctl. */
#include "tests/unit/deploy/admin/verbs/test_caller.hh"
#include "tests/unit/storage/node/node_fixture.hh"

namespace
{

const char *const kAlice = "alice@example.test";

class VerbTest : public NodeTest
{
  protected:
    TestCaller caller;

    void SetUp() override
    {
        NodeTest::SetUp();
        up(2);
        caller.url = "ipc://" + dir + "/ctl.sock";
        done("domain add", {{"domain", "example.test"}, {"no_dkim", nullptr}});
    }

    Result done(const std::string &name, const Args &args = {})
    {
        Result r = caller.run(name, args);
        EXPECT_EQ(VERB_DONE, r.outcome) << name << ": " << (r.notes.empty() ? "" : r.notes.back().text);
        EXPECT_EQ(0, r.unended) << name;
        return r;
    }
};

TEST_F(VerbTest, AUserIsMadeWithTheCallersSecretAndShownAsCells)
{
    EXPECT_EQ(1, done("user add", {{"address", kAlice}, {"quota", "5GiB"}}).secrets_asked);
    done("alias add", {{"address", "info@example.test"}, {"target", kAlice}, {"target", "far@elsewhere.test"}});

    Result shown = done("user show", {{"address", kAlice}});
    EXPECT_EQ("5368709120", shown.fields["quota_bytes"]);
    EXPECT_EQ("false", shown.fields["disabled"]);
    EXPECT_EQ("null", shown.fields["sieve_script"]);
    EXPECT_EQ((std::vector<Row>{{{"alias", "info@example.test"}, {"kind", "alias"}}}), shown.lists["aliases"]);
    EXPECT_EQ("alice@example.test,far@elsewhere.test", done("alias list").lists.at("").at(0)["targets"]);

    Result renamed = done("user rename", {{"address", kAlice}, {"new_address", "Al@example.test"}});
    EXPECT_EQ((Row{{"from", kAlice}, {"to", "al@example.test"}}), renamed.fields);
    ASSERT_EQ(1u, renamed.notes.size());
    EXPECT_EQ(NOTE_SENTENCE, renamed.notes[0].kind);
}

TEST_F(VerbTest, AFailureHasItsErrorAndItsParameter)
{
    Result missing = caller.run("user passwd", {{"address", kAlice}});
    EXPECT_EQ(VERB_FAILED, missing.outcome);
    EXPECT_EQ(0, missing.secrets_asked);
    ASSERT_EQ(1u, missing.notes.size());
    EXPECT_EQ(NOTE_FAILURE, missing.notes[0].kind);
    EXPECT_EQ(ERR_NOTFOUND, missing.notes[0].err);
    EXPECT_EQ("address", missing.notes[0].param);

    Result second = caller.run("domain alias", {{"domain", "example.test"}, {"other_domain", "nowhere.test"}});
    ASSERT_EQ(1u, second.notes.size());
    EXPECT_EQ("other_domain", second.notes[0].param);
    EXPECT_TRUE(done("user list").lists.at("").empty());
}

TEST_F(VerbTest, InputsAndDocumentsAreTheCallersBytes)
{
    caller.inputs["/etc/passwd"] = "b@example.test\na@example.test\n";
    Result listed = done("domain relay",
                         {{"domain", "example.test"}, {"only", nullptr}, {"file", "/etc/passwd"}, {"list", nullptr}});
    EXPECT_EQ((std::vector<Row>{{{"address", "a@example.test"}}, {{"address", "b@example.test"}}}), listed.lists[""]);

    done("alias add", {{"address", "info@example.test"}, {"target", "far@elsewhere.test"}});
    const std::string place = parent + "/exported";
    Result exported = done("account export", {{"file", place.c_str()}, {"format", "virtual"}});
    EXPECT_NE(std::string::npos, exported.document.find("far@elsewhere.test"));
    EXPECT_FALSE(std::filesystem::exists(place));
}

TEST_F(VerbTest, TwoThreadsRunVerbsAtTheSameTime)
{
    const size_t rounds = 20;
    auto work = [&](const std::string &name) {
        TestCaller own;
        own.url = caller.url;
        const std::string alias = name + "@example.test";
        for (size_t i = 0; i < rounds; i++) {
            const std::string target = name + std::to_string(i) + "@elsewhere.test";
            Result added = own.run("alias add-target", {{"address", "all@example.test"}, {"target", target.c_str()}});
            EXPECT_EQ(VERB_DONE, added.outcome);
            EXPECT_EQ(alias,
                      own.run("alias add", {{"address", alias.c_str()}, {"target", target.c_str()}}).fields["alias"]);
            EXPECT_EQ(VERB_REFUSED, own.run("user quota", {{"address", alias.c_str()}, {"messages", "1"}}).outcome);
        }
    };
    std::thread other(work, "one");
    work("two");
    other.join();
    Result left = done("alias remove-target", {{"address", "all@example.test"}, {"target", "one0@elsewhere.test"}});
    EXPECT_EQ(std::to_string(2 * rounds - 1), left.fields["left"]);
}

/* A cell that is not declared, or a value of another type, would end the program. */
TEST_F(VerbTest, EachVerbThatNeedsNoParameterGivesAWholeResult)
{
    size_t listing = 0;
    done("user add", {{"address", kAlice}});
    for (const struct verb_def *def : all_verbs()) {
        bool needs = false;
        for (const struct verb_param *p : params_of(def)) {
            needs = needs || (p->use & PARAM_REQUIRED) != 0;
        }
        Result r = needs || (def->forms & FORM_JSON) == 0 ? Result{VERB_REFUSED} : caller.run(def, {});
        if (r.outcome == VERB_DONE) {
            listing++;
            EXPECT_EQ(0, r.unended) << def->name;
            EXPECT_FALSE(r.fields.empty() && r.lists.empty()) << def->name;
        }
    }
    EXPECT_GE(listing, 20u);
}

} // namespace
