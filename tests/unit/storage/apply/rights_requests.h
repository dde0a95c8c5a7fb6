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

uint32_t letters(const char *text);

/* What stands in front of a guest's request. */
std::string acting(uint64_t guest, const char *domain = "example.test", bool anyone = true);

/* While it exists, the shard's requests are a guest's. */
struct As {
    As(Shard &shard, const std::string &front);
    As(Shard &shard, uint64_t guest) : As(shard, acting(guest))
    {
    }
    ~As();
    Shard &s;
};

/* Without a mailbox it is about the whole account. */
std::string rights_request(uint64_t owner, const std::string &mailbox, uint64_t grantee, uint32_t rights,
                           uint64_t generation = 0, Pb__OpRightsSet__Mode mode = PB__OP_RIGHTS_SET__MODE__REPLACE);

uint64_t generation_of(Shard &s, uint64_t owner);

enum err share(Shard &s, uint64_t owner, const std::string &mailbox, uint64_t grantee, uint32_t rights);

/* Guest 0 is anyone of example.test. */
std::string pointer_request(uint64_t guest, uint64_t owner, uint64_t generation = 0, bool remove = false);

/* --- for failure_cases.hh --- */

/* The owner shares all with account 12, and INBOX with anyone; in the directory anyone has a pointer to it. */
void set_up_shares(Shard &s, uint64_t owner);

struct ShareCase {
    enum method method;
    std::string op;
    uint64_t account; /* 0: it goes to the directory */
};

/* Changes of rights and pointers, what changes rights on the way, and a guest's requests. */
std::vector<ShareCase> share_cases(uint64_t owner);

} // namespace rights_requests
