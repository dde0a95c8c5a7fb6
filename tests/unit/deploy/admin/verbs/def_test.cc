/* The descriptors of all verbs, and the checks that the dispatcher makes by them. */
#include <algorithm>
#include <set>

#include "tests/unit/deploy/admin/verbs/test_caller.hh"

namespace
{

bool is_snake_case(const std::string &name)
{
    return !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string::npos;
}

bool has_text(const char *text)
{
    return text != nullptr && text[0] != '\0';
}

void expect_declared(const struct verb_def *def, const char *names)
{
    std::istringstream list(names != nullptr ? names : "");
    for (std::string name; std::getline(list, name, '|');) {
        EXPECT_NE(nullptr, verb_param_find(def, name.c_str())) << name;
    }
}

void expect_described(const struct verb_cell *cells)
{
    std::set<std::string> names;
    for (const struct verb_cell *c = cells; c->name != nullptr; c++) {
        SCOPED_TRACE(c->name);
        std::string flat = c->name;
        std::replace(flat.begin(), flat.end(), '.', '_'); /* a dot nests */
        EXPECT_TRUE(is_snake_case(flat.c_str()) && names.insert(c->name).second);
        EXPECT_TRUE(c->type >= CELL_TEXT && c->type <= CELL_LIST);
        EXPECT_TRUE(has_text(c->help));
        ASSERT_EQ(c->type == CELL_LIST, c->cells != nullptr);
        if (c->type == CELL_LIST) {
            expect_described(c->cells);
        }
    }
    EXPECT_FALSE(names.empty());
}

TEST(Descriptors, EachParameterHasATypeAndHelp)
{
    for (const struct verb_def *def : all_verbs()) {
        SCOPED_TRACE(def->name);
        EXPECT_TRUE(has_text(def->help));
        EXPECT_LE(params_of(def).size(), (size_t)VERB_PARAMS_MAX);
        for (const struct verb_param *p : params_of(def)) {
            SCOPED_TRACE(p->name);
            EXPECT_TRUE(is_snake_case(p->name) && verb_param_find(def, p->name) == p);
            EXPECT_TRUE(p->type >= PARAM_FLAG && p->type <= PARAM_OUTPUT);
            EXPECT_TRUE(has_text(p->help));
            EXPECT_TRUE(p->type == PARAM_SECRET || (p->use & (PARAM_OPTION | PARAM_POSITION)) != 0);
            EXPECT_TRUE(p->type != PARAM_CHOICE || has_text(p->choices));
            EXPECT_TRUE(p->type != PARAM_SECRET || has_text(p->label));
            expect_declared(def, p->needs);
            expect_declared(def, p->excludes);
        }
    }
    EXPECT_GT(all_verbs().size(), 100u);
}

TEST(Descriptors, EachCellHasATypeAndHelp)
{
    for (const struct verb_def *def : all_verbs()) {
        SCOPED_TRACE(def->name);
        EXPECT_TRUE(def->forms == 0 || def->rows != nullptr || def->fields != nullptr);
        for (const struct verb_cell *cells : {def->rows, def->fields}) {
            if (cells != nullptr) {
                expect_described(cells);
            }
        }
    }
}

/* No node is there, so a verb that ran would fail instead. */
TEST(Dispatcher, AWrongRequestIsRefusedWithTheParameterAtFault)
{
    const struct verb_arg user = {"address", "a@example.test"};
    const struct verb_arg domain = {"domain", "example.test"};
    const struct {
        const char *verb;
        Args args;
        const char *param;
    } cases[] = {
        {"user show", {}, "address"},
        {"user show", {user, {"colour", "red"}}, "colour"},
        {"user show", {user, user}, "address"},
        {"user show", {{"address", nullptr}}, "address"},
        {"user remove", {user, {"erase", "yes"}}, "erase"},
        {"user add", {user, {"password", "secret"}}, "password"},
        {"user index", {user, {"state", "of"}}, "state"},
        {"user quota", {user, {"bytes", "lots"}, {"messages", "-1"}}, "messages"},
        {"user list", {{"domain", "a@b"}}, "domain"},
        {"domain alias", {domain}, "other_domain"},
        {"domain alias", {domain, {"other_domain", "other.test"}, {"off", nullptr}}, "other_domain"},
        {"domain default-quota", {domain, {"existing", nullptr}}, "existing"},
        {"mail expunge", {user, {"before", "soon"}}, "before"},
        {"mail expunge", {user, {"before", "2d"}, {"mailbox", ""}}, "mailbox"},
    };
    TestCaller caller;
    caller.url = "ipc:///nonexistent/ctl.sock";
    for (const auto &c : cases) {
        SCOPED_TRACE(std::string(c.verb) + " " + c.param);
        Result r = caller.run(c.verb, c.args);
        EXPECT_EQ(VERB_REFUSED, r.outcome);
        ASSERT_EQ(1u, r.notes.size());
        EXPECT_EQ(ERR_INVAL, r.notes[0].err);
        EXPECT_EQ(c.param, r.notes[0].param);
        EXPECT_FALSE(r.notes[0].text.empty());
    }
    EXPECT_EQ(VERB_FAILED, caller.run("user show", {user}).outcome);
}

} // namespace
