extern "C" {
#include "proto/rpc/method_call.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"
}

#include <gtest/gtest.h>

#include <protobuf-c/protobuf-c.h>

#include <cstring>
#include <string>
#include <type_traits>

namespace
{

void check_row(enum method m, const char *name, unsigned number, int write, const char *req, const char *rep)
{
    const struct method_info *i = method_info(number);
    ASSERT_NE(nullptr, i) << name;
    EXPECT_EQ(m, i->method);
    EXPECT_STREQ(name, i->name);
    EXPECT_EQ(write, i->write);
    ASSERT_NE(nullptr, i->request) << name;
    EXPECT_STREQ(req, i->request->short_name);
    if (strcmp(rep, "NONE") == 0) {
        EXPECT_EQ(nullptr, i->reply) << name;
    } else {
        ASSERT_NE(nullptr, i->reply) << name;
        EXPECT_STREQ(rep, i->reply->short_name);
    }
}

/* The typed calls rely on the message that the last column names, so it must be the one that the descriptor has. */
std::string reply_name(const std::string &column)
{
    if (column == "NONE") {
        return column;
    }
    const size_t begin = column.find(", ") + 2;
    return column.substr(begin, column.size() - begin - 1);
}

} // namespace

TEST(Method, EveryRowNamesTheMessagesOfTheList)
{
#define CHECK_WRITE(NAME, name, number, req, rep)                                                                      \
    check_row(METHOD_##NAME, #name, number, 1, #req, reply_name(#rep).c_str());
#define CHECK_READ(NAME, name, number, req, rep) check_row(METHOD_##NAME, #name, number, 0, #req, #rep);
    METHOD_WRITE_LIST(CHECK_WRITE)
    METHOD_READ_LIST(CHECK_READ)
}

TEST(Method, WritesAreBelowTheBorderAndReadsAbove)
{
    for (unsigned n = 0; n <= METHOD_MAX; n++) {
        const struct method_info *i = method_info(n);
        if (i != nullptr) {
            EXPECT_EQ(n <= METHOD_WRITE_MAX, i->write != 0) << n;
        }
    }
}

TEST(Method, NumbersThatNobodyHasGiveNull)
{
    EXPECT_EQ(nullptr, method_info(0));
    EXPECT_EQ(nullptr, method_info(127));
    EXPECT_EQ(nullptr, method_info(METHOD_MAX + 1));
    EXPECT_EQ(nullptr, method_info(65535));
    EXPECT_EQ(nullptr, method_info(UINT32_MAX));
}

TEST(Method, FrontendsNeedNoneThatAdministers)
{
    for (unsigned n : {METHOD_DELIVER, METHOD_SEARCH, METHOD_MAP}) {
        EXPECT_TRUE(method_for_frontends(n)) << n;
    }
    for (unsigned n : {METHOD_DOMAIN_SET, METHOD_ACCOUNT_REMOVE, METHOD_ACCOUNT_DISABLE, METHOD_NODE_SET,
                       METHOD_UNDELETE, METHOD_DIRECTORY_LIST, METHOD_BACKUP_ROWS, METHOD_SESSION_KICK, METHOD_REPLICA,
                       METHOD_HEALTH, METHOD_BACKUP_FOLLOWER_LOG, METHOD_BACKUP_EFFECTS, METHOD_BACKUP_TRANSFER}) {
        EXPECT_FALSE(method_for_frontends(n)) << n;
    }
    EXPECT_FALSE(method_for_frontends(0));
    EXPECT_FALSE(method_for_frontends(65535));
}

TEST(Method, ATypedCallAcceptsOnlyTheMessagesOfItsMethod)
{
    using Call = decltype(rpc_account);
    EXPECT_TRUE((std::is_invocable_v<Call, Pb__ReadAccount *, const Pb__ReadAccountResult **>));
    EXPECT_FALSE((std::is_invocable_v<Call, Pb__ReadMap *, const Pb__ReadAccountResult **>));
    EXPECT_FALSE((std::is_invocable_v<Call, Pb__ReadAccount *, const Pb__ReadMapResult **>));
    EXPECT_FALSE((std::is_invocable_v<Call, Pb__ReadAccount *, const ProtobufCMessage **>));
    EXPECT_TRUE((std::is_invocable_v<decltype(rpc_move), Pb__OpMove *, const Pb__OpCopyResult **>));
    EXPECT_TRUE((std::is_invocable_v<decltype(rpc_domain_set), Pb__OpDomainSet *>));
    EXPECT_FALSE((std::is_invocable_v<decltype(rpc_domain_set), Pb__OpDomainSet *, std::nullptr_t>));
}

TEST(Method, ATypedCallReceivesItsReplyInTheCallersVariable)
{
    const Pb__ReadAccount request = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult answer = PB__READ_ACCOUNT_RESULT__INIT;
    const Pb__ReadAccountResult *reply = nullptr;
    const struct method_call call = rpc_account(&request, &reply);
    EXPECT_EQ(METHOD_ACCOUNT, call.method);
    EXPECT_EQ(&request.base, call.request);
    method_reply_store(call.out_reply, &answer.base);
    EXPECT_EQ(&answer, reply);
    EXPECT_EQ(&answer, method_reply_of(call));
    EXPECT_EQ(nullptr, rpc_account(&request, nullptr).out_reply);
}
