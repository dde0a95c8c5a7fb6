/* The parser of words and the usage lines, with the descriptors of all verbs. */
#include <algorithm>
#include <random>
#include <set>

extern "C" {
#include "deploy/admin/ctl/ctl_words.h"
}

#include "tests/unit/deploy/admin/verbs/test_caller.hh"

namespace
{

using Words = std::vector<std::string>;
using Pairs = std::vector<std::pair<std::string, std::string>>;

struct Parsed {
    bool good;
    Pairs args; /* a flag has "" */
    std::string problem;
    size_t words; /* that the arguments and the form account for */
};

std::string option_of(const struct verb_param *p)
{
    std::string word = std::string("--") + p->name;
    std::replace(word.begin(), word.end(), '_', '-');
    return word;
}

Parsed parse(const struct verb_def *def, Words words)
{
    std::vector<char *> argv;
    for (std::string &w : words) {
        argv.push_back(w.data());
    }
    Args args(words.size());
    struct ctl_words got = {args.data()};
    Parsed p = {ctl_words_parse(def, (int)argv.size(), argv.data(), &got)};
    p.problem = got.problem != nullptr ? got.problem : "";
    p.words = (size_t)got.json + got.table;
    for (size_t i = 0; i < got.n_args; i++) {
        const struct verb_param *param = verb_param_find(def, args[i].name);
        auto value = std::find(argv.begin(), argv.end(), args[i].text);
        bool named = (param->use & PARAM_OPTION) != 0 && value != argv.begin() && value != argv.end() &&
                     value[-1] == option_of(param);
        EXPECT_TRUE(verb_param_is_flag(param) == (value == argv.end()) || (param->use & PARAM_BARE) != 0);
        p.args.push_back({args[i].name, args[i].text != nullptr ? args[i].text : ""});
        p.words += 1 + named;
    }
    return p;
}

const struct verb_def *verb_named(const std::string &name)
{
    auto all = all_verbs();
    return *std::find_if(all.begin(), all.end(), [&](const struct verb_def *def) { return def->name == name; });
}

TEST(CtlWords, WordsGoToTheirParameters)
{
    const struct verb_def *add = verb_named("alias add");
    EXPECT_EQ((Pairs{{"address", "-a@x"}, {"forward", ""}, {"target", "b@x"}, {"target", "-"}}),
              parse(add, {"-a@x", "--forward", "b@x", "-"}).args);
    EXPECT_EQ("unknown option", parse(add, {"a@x", "b@x", "--json"}).problem);
    EXPECT_EQ("the option is given twice", parse(add, {"--forward", "a@x", "--forward"}).problem);

    const struct verb_def *set = verb_named("domain set");
    EXPECT_EQ((Pairs{{"pending", "yes"}, {"domain", "x.test"}}), parse(set, {"--pending", "x.test"}).args);
    EXPECT_EQ((Pairs{{"domain", "x.test"}, {"pending", "yes"}}), parse(set, {"x.test", "--pending"}).args);
    EXPECT_EQ((Pairs{{"pending", "no"}, {"domain", "x.test"}}), parse(set, {"--pending", "no", "x.test"}).args);

    const struct verb_def *expunge = verb_named("mail expunge");
    EXPECT_EQ((Pairs{{"mailbox", "--odd"}}), parse(expunge, {"--mailbox", "--odd"}).args);
    EXPECT_EQ("the option's value is missing", parse(expunge, {"--mailbox", "--dry-run"}).problem);
    EXPECT_EQ("unknown option", parse(expunge, {"--dry_run"}).problem);
    EXPECT_EQ("use either --json or --table, not both", parse(expunge, {"--table", "--json"}).problem);
    EXPECT_FALSE(parse(expunge, {"a@x", "b@x"}).good);
}

/* Above all a line that was written by hand. */
TEST(CtlWords, AUsageLineNamesTheOptionsThatAreTakenAndNoOthers)
{
    for (const struct verb_def *def : all_verbs()) {
        char room[CTL_USAGE_BYTES];
        const std::string line = ctl_usage(def, room);
        std::set<std::string> named, taken;
        for (size_t at = line.find("--"); at != std::string::npos; at = line.find("--", at + 1)) {
            named.insert(line.substr(at, line.find_first_of(" ])|", at) - at));
        }
        for (const struct verb_param *p : params_of(def)) {
            bool is_filter = line.find("FILTER...") != std::string::npos && named.count(option_of(p)) == 0 &&
                             verb_param_find(verb_named("queue list"), p->name) != nullptr;
            if ((p->use & PARAM_OPTION) != 0 && !is_filter) {
                taken.insert(option_of(p));
            }
        }
        if ((def->forms & FORM_JSON) != 0) {
            taken.insert("--json");
        }
        EXPECT_EQ(taken, named) << def->name;
        EXPECT_LT(line.size() + 1, sizeof(room)) << def->name;
    }
}

TEST(CtlWords, OptionsMayStandAnywhereAmongThePositions)
{
    std::mt19937 random(1);
    for (const struct verb_def *def : all_verbs()) {
        for (int round = 0; round < 50; round++) {
            std::vector<std::pair<Words, Pairs::value_type>> items;
            for (const struct verb_param *p : params_of(def)) {
                if ((p->use & PARAM_POSITION) != 0) {
                    items.push_back({{p->name}, {p->name, p->name}});
                }
            }
            for (const struct verb_param *p : params_of(def)) {
                if ((p->use & PARAM_OPTION) != 0 && random() % 2 == 0) {
                    const bool flag = verb_param_is_flag(p);
                    const char *value = (p->use & PARAM_BARE) != 0 ? "no" : "-1";
                    items.insert(
                        items.begin() + (ptrdiff_t)(random() % (items.size() + 1)),
                        {flag ? Words{option_of(p)} : Words{option_of(p), value}, {p->name, flag ? "" : value}});
                }
            }
            Words words;
            Pairs wanted;
            for (const auto &item : items) {
                words.insert(words.end(), item.first.begin(), item.first.end());
                wanted.push_back(item.second);
            }
            Parsed p = parse(def, words);
            ASSERT_TRUE(p.good) << def->name << ": " << p.problem;
            ASSERT_EQ(wanted, p.args) << def->name;
        }
    }
}

/* A word that was dropped could be a filter, and the verb would then change more than was asked for. */
TEST(CtlWords, RandomWordsAreRefusedOrAllAccountedFor)
{
    std::mt19937 random(2);
    size_t good = 0;
    size_t bad = 0;
    for (const struct verb_def *def : all_verbs()) {
        Words choice = {"",    "-", "--",     "-x",     "-a@b",    "--a@b",
                        "a@b", "7", "\xff\n", "--json", "--table", "--" + std::string(300, 'x')};
        for (const struct verb_param *p : params_of(def)) {
            choice.insert(choice.end(), {option_of(p), option_of(p) + "=1", p->name});
        }
        for (int round = 0; round < 200; round++) {
            Words words(random() % 6);
            std::generate(words.begin(), words.end(), [&] { return choice[random() % choice.size()]; });
            Parsed p = parse(def, words);
            ASSERT_TRUE(!p.good || (p.words == words.size() && p.problem.empty()))
                << def->name << " " << testing::PrintToString(words);
            (p.good ? good : bad) += !words.empty();
        }
    }
    EXPECT_GT(good, 1000u);
    EXPECT_GT(bad, 1000u);
}

} // namespace
