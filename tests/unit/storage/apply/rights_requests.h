/* Requests about shared folders, and requests of guests. */
#ifndef TESTS_UNIT_STORAGE_APPLY_RIGHTS_REQUESTS_H
#define TESTS_UNIT_STORAGE_APPLY_RIGHTS_REQUESTS_H

#include <algorithm>
#include <utility>

#include "proto/rpc/rights.h"
#include "proto/schema/rights.pb-c.h"
#include "tests/unit/storage/apply/shard.h"

namespace rights_requests
{

using namespace shard_test;

inline uint32_t letters(const char *text)
{
    uint32_t rights = 0;
    EXPECT_TRUE(rights_parse(slice_str(text), &rights)) << text;
    return rights;
}

/* What stands in front of a guest's request. */
inline std::string acting(uint64_t guest, const char *domain = "example.test", bool anyone = true)
{
    Pb__Actor actor = PB__ACTOR__INIT;
    Pb__Acting front = PB__ACTING__INIT;
    actor.account = guest;
    actor.domain = const_cast<char *>(domain);
    actor.anyone = anyone;
    front.actor = &actor;
    return packed(&front.base);
}

/* While it exists, the shard's requests are a guest's. */
struct As {
    As(Shard &shard, const std::string &front) : s(shard)
    {
        s.front = front;
    }
    As(Shard &shard, uint64_t guest) : As(shard, acting(guest))
    {
    }
    ~As()
    {
        s.front.clear();
    }
    Shard &s;
};

/* Without a mailbox it is about the whole account. */
inline std::string rights_request(uint64_t owner, const std::string &mailbox, uint64_t grantee, uint32_t rights,
                                  uint64_t generation = 0,
                                  Pb__OpRightsSet__Mode mode = PB__OP_RIGHTS_SET__MODE__REPLACE)
{
    Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
    std::string address = grantee == GRANTEE_ANYONE ? "" : "user" + std::to_string(grantee) + "@example.test";
    op.account = owner;
    op.mailbox = const_cast<char *>(mailbox.c_str());
    op.subtree = mailbox.empty();
    op.grantee = grantee;
    op.address = address.data();
    op.mode = mode;
    op.rights = rights;
    op.generation = generation;
    return packed(&op.base);
}

inline uint64_t generation_of(Shard &s, uint64_t owner)
{
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    req.account = owner;
    req.scope = PB__READ_RIGHTS__SCOPE__GRANTEES;
    req.grantee = GRANTEE_ANYONE;
    const std::string front = std::exchange(s.front, "");
    Result r = s.read(METHOD_RIGHTS, &req.base);
    s.front = front;
    return UNPACK(Pb__ReadRightsResult, pb__read_rights_result, r)->generation;
}

inline Result apply_packed(Shard &s, enum method m, uint64_t account, const std::string &op)
{
    return s.apply_head(s.head_of(m, account, {}), s.front + op);
}

inline enum err share(Shard &s, uint64_t owner, const std::string &mailbox, uint64_t grantee, uint32_t rights)
{
    return apply_packed(s, METHOD_RIGHTS_SET, owner,
                        rights_request(owner, mailbox, grantee, rights, generation_of(s, owner)))
        .status;
}

/* Guest 0 is anyone of example.test. */
inline std::string pointer_request(uint64_t guest, uint64_t owner, uint64_t generation = 0, bool remove = false)
{
    Pb__OpSharePointerSet op = PB__OP_SHARE_POINTER_SET__INIT;
    Pb__AccountPointer pointer = PB__ACCOUNT_POINTER__INIT;
    std::string address = "user" + std::to_string(owner) + "@example.test";
    pointer.account = owner;
    pointer.address = address.data();
    pointer.generation = generation;
    op.account = guest;
    op.domain = const_cast<char *>("example.test");
    op.owner = &pointer;
    op.remove = remove;
    return packed(&op.base);
}

} // namespace rights_requests

#endif /* TESTS_UNIT_STORAGE_APPLY_RIGHTS_REQUESTS_H */
