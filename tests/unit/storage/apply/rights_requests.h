/* Requests about shared folders, and requests of guests. */
#pragma once

#include <algorithm>
#include <utility>

extern "C" {
#include "proto/mail/rights.h"
#include "proto/schema/rights.pb-c.h"
}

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

/* --- for failure_cases.hh --- */

/* The owner shares all with account 12, and INBOX with anyone; in the directory anyone has a pointer to it. */
inline void set_up_shares(Shard &s, uint64_t owner)
{
    const uint64_t guest = s.shard.v == 0 ? 0 : 12;
    s.level = LEVEL_SHARES;
    ASSERT_EQ(OK, apply_packed(s, METHOD_SHARE_POINTER_SET, guest, pointer_request(guest, owner)).status);
    if (guest != 0) {
        ASSERT_EQ(OK, share(s, owner, "", guest, RIGHTS_ALL));
        ASSERT_EQ(OK, share(s, owner, "INBOX", GRANTEE_ANYONE, RIGHT_READ));
    }
}

struct ShareCase {
    enum method method;
    std::string op;
    uint64_t account; /* 0: it goes to the directory */
};

/* Changes of rights and pointers, what changes rights on the way, and a guest's requests. */
inline std::vector<ShareCase> share_cases(uint64_t owner)
{
    std::vector<ShareCase> all;
    Pb__OpMailboxCreate create = PB__OP_MAILBOX_CREATE__INIT;
    Pb__OpMailboxDelete remove = PB__OP_MAILBOX_DELETE__INIT;
    Pb__OpMailboxRename rename = PB__OP_MAILBOX_RENAME__INIT;
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    Pb__OpAccountRename leave = PB__OP_ACCOUNT_RENAME__INIT;
    create.account = remove.account = rename.account = begin.account = leave.account = owner;
    leave.name = const_cast<char *>("alice@other.test");
    create.name = rename.to = const_cast<char *>("Work/b/c");
    remove.name = begin.mailbox = const_cast<char *>("Work");
    rename.from = const_cast<char *>("INBOX");
    begin.size = 200000;
    all.push_back({METHOD_RIGHTS_SET, acting(12) + rights_request(owner, "Work", GRANTEE_ANYONE, RIGHT_READ), owner});
    all.push_back({METHOD_RIGHTS_SET, rights_request(owner, "", 12, 0), owner});
    all.push_back({METHOD_MAILBOX_CREATE, acting(12) + packed(&create.base), owner});
    all.push_back({METHOD_MAILBOX_DELETE, acting(12) + packed(&remove.base), owner});
    all.push_back({METHOD_MAILBOX_RENAME, acting(12) + packed(&rename.base), owner});
    all.push_back({METHOD_STAGE_BEGIN, acting(12) + packed(&begin.base), owner});
    all.push_back({METHOD_ACCOUNT_RENAME, packed(&leave.base), owner});
    for (uint64_t guest : {uint64_t{0}, uint64_t{12}}) {
        all.push_back({METHOD_SHARE_POINTER_SET, pointer_request(guest, 13), guest});
        all.push_back({METHOD_SHARE_POINTER_SET, pointer_request(guest, owner, 1, true), guest});
    }
    return all;
}

} // namespace rights_requests
