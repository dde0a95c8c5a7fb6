extern "C" {
#include "proto/mail/namespace.h"
}

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace
{

constexpr folder_namespace kPlain = {false, false};
constexpr folder_namespace kDots = {false, true};
constexpr folder_namespace kPrefix = {true, false};
constexpr folder_namespace kCourier = {true, true};

std::string translated(char *(*translate)(folder_namespace, const char *, struct arena *), folder_namespace ns,
                       const std::string &name)
{
    struct arena arena;
    arena_init(&arena, 4096);
    std::string out = translate(ns, name.c_str(), &arena);
    arena_fini(&arena);
    return out;
}

TEST(Namespace, names_translate_both_ways)
{
    const struct {
        folder_namespace ns;
        const char *client, *stored;
    } cases[] = {
        {kPlain, "INBOX/a.b", "INBOX/a.b"},           {kDots, "INBOX.a/b", "INBOX/a.b"},
        {kPrefix, "INBOX/Lists/a.b", "Lists/a.b"},    {kCourier, "INBOX", "INBOX"},
        {kCourier, "INBOX.Lists.News", "Lists/News"}, {kCourier, "INBOX.a/b", "a.b"},
        {kCourier, "INBOX.INBOX", "INBOX/INBOX"},     {kCourier, "INBOX.inbox.Sent", "INBOX/inbox/Sent"},
        {kCourier, "INBOX.INBOXES", "INBOXES"},       {kCourier, "INBOX.INBOX/Sent", "INBOX.Sent"},
    };
    for (const auto &c : cases) {
        EXPECT_EQ(c.stored, translated(namespace_stored_name, c.ns, c.client));
        EXPECT_EQ(c.client, translated(namespace_client_name, c.ns, c.stored));
    }
}

TEST(Namespace, the_prefix_may_be_left_out_or_in_any_case)
{
    EXPECT_EQ("Lists/News", translated(namespace_stored_name, kCourier, "Lists.News"));
    EXPECT_EQ("Sent", translated(namespace_stored_name, kCourier, "inbox.Sent"));
    EXPECT_EQ("", translated(namespace_stored_name, kCourier, ""));
}

TEST(Namespace, no_two_listed_names_have_one_stored_name)
{
    std::vector<std::string> names = {"INBOX.INBOX", "INBOX.inbox", "INBOX.a"};
    for (size_t i = 0; names.size() < 1000; i++) {
        for (const char *more : {".INBOX", "/INBOX", ".a", "/a", "a"}) {
            names.push_back(names[i] + more);
        }
    }
    for (const std::string &name : names) {
        EXPECT_EQ(name, translated(namespace_client_name, kCourier, translated(namespace_stored_name, kCourier, name)));
    }
}

TEST(Namespace, texts_and_messages_give_it_back)
{
    struct buf why;
    buf_init(&why, 4096);
    for (folder_namespace ns : {kPlain, kDots, kPrefix, kCourier}) {
        folder_namespace parsed = {!ns.inbox_prefix, !ns.dot_separator};
        ASSERT_EQ(OK, namespace_parse(namespace_prefix(ns), namespace_separator(ns), &parsed, &why));
        EXPECT_TRUE(namespace_equal(ns, parsed));
        EXPECT_TRUE(namespace_equal(ns, namespace_of(namespace_message(ns))));
    }
    folder_namespace untouched = kPlain;
    for (auto [prefix, separator] :
         {std::pair{"INBOX.", "/"}, {"INBOX", "."}, {"Mail/", "/"}, {"", ""}, {"", ".."}, {"INBOX^", "^"}}) {
        EXPECT_EQ(ERR_INVAL, namespace_parse(prefix, separator, &untouched, &why)) << prefix << separator;
    }
    EXPECT_TRUE(namespace_equal(kPlain, untouched));
    buf_fini(&why);
}

} // namespace
