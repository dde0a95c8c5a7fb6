/* Requests that protobuf-c would accept, and that must not reach it (storage/mailbox/pb_check.h). */
extern "C" {
#include "storage/mailbox/pb_check.h"
}

#include "tests/unit/storage/node/node_fixture.hh"

namespace
{

const std::string kFieldZero("\x80\x00\x01", 3);

std::string varint(size_t n)
{
    return n < 128 ? std::string(1, static_cast<char>(n)) : static_cast<char>(n | 128) + varint(n >> 7);
}

std::string field(size_t number, const std::string &content)
{
    return varint(number << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) + varint(content.size()) + content;
}

enum err check(unsigned method, const std::string &request)
{
    return pb_check(method_info(method)->request, slice_make(request.data(), request.size()));
}

class MalformedTest : public NodeTest
{
  protected:
    Account alice;

    void SetUp() override
    {
        NodeTest::SetUp();
        up();
        make_domain();
        alice = make_account("alice", 1);
    }

    enum err send(const Account &to, unsigned method, const std::string &request)
    {
        struct rpc_call c = call_of(to.shard, to.id, method, request, "");
        return run(&c).e();
    }
};

TEST_F(MalformedTest, FieldZeroDoesNotMakeCredentialsUnreadable)
{
    const std::string account = "\x08" + varint(alice.id);
    const std::string hash = field(1, "$argon2id$");
    EXPECT_EQ(ERR_INVAL, send(alice, METHOD_CREDENTIALS_SET, account + field(2, hash + kFieldZero)));
    EXPECT_EQ(OK, send(alice, METHOD_CREDENTIALS_SET, account + field(2, hash)));
}

TEST_F(MalformedTest, AMessageThatComesManyTimesDoesNotExhaustTheMemoryOfApply)
{
    std::string messages; /* Credentials, each with one app password */
    for (int i = 0; i < 20000; i++) {
        messages += field(2, field(22, ""));
    }
    EXPECT_EQ(ERR_INVAL, send(alice, METHOD_CREDENTIALS_SET, messages));
    EXPECT_EQ(OK, deliver(message("afterwards"), alice).e());
}

TEST_F(MalformedTest, AnUnknownFieldDoesNotHideThatTheLevelIsSet)
{
    /* A new node refuses the method as unsupported until it has raised the cluster's level. */
    ASSERT_TRUE(eventually([&] { return send({}, METHOD_CLUSTER_SET, "\x08\x01") == ERR_PERM; }));
    EXPECT_EQ(ERR_PERM, send({}, METHOD_CLUSTER_SET, "\x7d\x01\x7a\x7f\x01\x08\x01"));
}

TEST(PbCheck, LooksInFrontOfARequestAndIntoItsOutcomes)
{
    for (const auto &[inner, status] : {std::pair{kFieldZero, ERR_INVAL}, {field(99, kFieldZero), OK}}) {
        for (size_t front = 2044; front <= 2047; front++) {
            EXPECT_EQ(status, check(METHOD_COPY, field(front, inner))) << front;
        }
        EXPECT_EQ(status, check(METHOD_DELIVER, field(1, field(7, field(2, inner)))));
        EXPECT_EQ(status, check(METHOD_ARCHIVE_PACK, field(6, field(1, inner))));
    }
}

TEST(PbCheck, AllowsOneMerge)
{
    EXPECT_EQ(OK, check(METHOD_DELIVER, field(2, "") + field(2, "")));
    EXPECT_EQ(ERR_INVAL, check(METHOD_DELIVER, field(2, "") + field(2, "") + field(2, "")));
}

TEST(PbCheck, BoundsTheNesting)
{
    std::string key = "\x08\x01";
    for (int depth = 1; depth < PB_DEPTH_MAX; depth++) {
        key = field(2, key);
    }
    EXPECT_EQ(OK, check(METHOD_SEARCH, field(3, key)));
    EXPECT_EQ(ERR_LIMIT, check(METHOD_SEARCH, field(3, field(2, key))));
}

} // namespace
