/* A post files a message into another user's folder. Its fallback is the outcome that applies if the folder refuses
 * the message, so the fallback must pass the same checks as any other outcome. */
#include "tests/unit/storage/apply/outcome_requests.h"
#include "tests/unit/storage/apply/shard.h"

extern "C" {
#include "proto/base/scope.h"
#include "proto/schema/rights.pb-c.h"
#include "storage/apply/delivery/delivery_grant.h"
}

namespace
{

class PostFallback : public testing::Test
{
  protected:
    static constexpr uint64_t kFolderOwner = 11, kScriptOwner = 12;

    /* The request is valid until the next call. */
    const Pb__OpDeliver *post_with(const outcome_requests::Verdict &fallback)
    {
        Pb__Actor actor = PB__ACTOR__INIT;
        actor.account = kScriptOwner;
        packed_actor = shard_test::packed(&actor.base);
        packed_fallback = outcome_requests::outcome(fallback);
        Pb__OpDeliver *op = parts.make(pb__op_deliver__init);
        outcome_requests::fill_delivery(parts, op, delivery, mail.raw.size(), mail.record);
        Pb__Recipient *recipient = op->n_handoffs > 0 ? op->handoffs[0]->recipients[0] : op->recipients[0];
        Pb__Post *post = recipient->post = parts.make(pb__post__init);
        post->shard = 1;
        post->actor = shard_test::bin(packed_actor);
        post->fallback = shard_test::bin(packed_fallback);
        return op;
    }

    const shard_test::Mail mail = shard_test::simple_mail(1);
    const outcome_requests::Verdict keep = {{outcome_requests::Copy{}}};
    outcome_requests::Delivery delivery = {{outcome_requests::To{kFolderOwner, outcome_requests::outcome(keep)}}};
    queue_requests::Parts parts;
    std::string packed_actor, packed_fallback;
};

TEST_F(PostFallback, an_mx_frontend_cannot_queue_unmarked_mail_through_it)
{
    SCOPED_ARENA(memory, 1 << 20);
    grant_context mx = {RESTRICTED_MX, "", &memory, nullptr};
    outcome_requests::Verdict redirect;
    redirect.redirects = {"far@away.test"}; /* The redirect lacks QUEUE_FLAG_MX. */
    EXPECT_EQ(OK, delivery_grant_deliver(&mx, post_with(keep)));
    EXPECT_EQ(ERR_PERM, delivery_grant_deliver(&mx, post_with(redirect)));
}

TEST_F(PostFallback, an_invalid_one_fails_the_whole_request)
{
    shard_test::Shard s;
    s.level = LEVEL_ARCHIVE;
    ASSERT_EQ(OK, s.create_account(kFolderOwner));
    ASSERT_EQ(OK, s.create_account(kScriptOwner));
    outcome_requests::Verdict invalid = keep;
    invalid.unless = {"short key"};
    delivery.to.push_back({kScriptOwner});
    /* In a handoff the fallback is used only later, when the sender can no longer be refused. */
    for (const uint32_t handoff_shard : {0u, 2u}) {
        delivery.to[0].shard = handoff_shard;
        EXPECT_EQ(ERR_INVAL, s.apply(METHOD_DELIVER, &post_with(invalid)->base, kScriptOwner, mail.raw).status);
        EXPECT_EQ(OK, s.apply(METHOD_DELIVER, &post_with(keep)->base, kScriptOwner, mail.raw).status);
    }
    EXPECT_EQ("", s.check());
}

} // namespace
