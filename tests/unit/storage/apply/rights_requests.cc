#include "tests/unit/storage/apply/rights_requests.h"

namespace rights_requests
{

uint32_t letters(const char *text)
{
    uint32_t rights = 0;
    EXPECT_TRUE(rights_parse(slice_str(text), &rights)) << text;
    return rights;
}

std::string acting(uint64_t guest, const char *domain, bool anyone)
{
    Pb__Actor actor = PB__ACTOR__INIT;
    Pb__Acting front = PB__ACTING__INIT;
    actor.account = guest;
    actor.domain = const_cast<char *>(domain);
    actor.anyone = anyone;
    front.actor = &actor;
    return packed(&front.base);
}

As::As(Shard &shard, const std::string &front) : s(shard)
{
    s.front = front;
}

As::~As()
{
    s.front.clear();
}

std::string rights_request(uint64_t owner, const std::string &mailbox, uint64_t grantee, uint32_t rights,
                           uint64_t generation, Pb__OpRightsSet__Mode mode)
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

uint64_t generation_of(Shard &s, uint64_t owner)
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

enum err share(Shard &s, uint64_t owner, const std::string &mailbox, uint64_t grantee, uint32_t rights)
{
    return apply_packed(s, METHOD_RIGHTS_SET, owner,
                        rights_request(owner, mailbox, grantee, rights, generation_of(s, owner)))
        .status;
}

std::string pointer_request(uint64_t guest, uint64_t owner, uint64_t generation, bool remove)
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

void set_up_shares(Shard &s, uint64_t owner)
{
    const uint64_t guest = s.shard.v == 0 ? 0 : 12;
    s.level = LEVEL_SHARES;
    ASSERT_EQ(OK, apply_packed(s, METHOD_SHARE_POINTER_SET, guest, pointer_request(guest, owner)).status);
    if (guest != 0) {
        ASSERT_EQ(OK, share(s, owner, "", guest, RIGHTS_ALL));
        ASSERT_EQ(OK, share(s, owner, "INBOX", GRANTEE_ANYONE, RIGHT_READ));
    }
}

std::vector<ShareCase> share_cases(uint64_t owner)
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
