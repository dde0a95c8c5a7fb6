/* Copies for mailboxes that storage has given up (deploy/docs/NOTICES.md). No relay runs in sim_mail and sim_outcome,
 * so their notices stay in the queue. */
#pragma once

#include <map>
#include <string>
#include <vector>

namespace post
{

enum class End { SENDER_TOLD, OWNER_TOLD, HELD };

struct Failure {
    End end;
    uint64_t owner; /* the account that is told, if the owner is */

    bool operator==(const Failure &other) const
    {
        return end == other.end && owner == other.owner;
    }
};

/* By the recipient's address. */
using GivenUp = std::map<std::string, std::vector<Failure>>;

/* The one step that a failure must take. account 0: the recipient has none. */
inline std::vector<Failure> failure_of(bool sender_proven, uint64_t account)
{
    if (sender_proven) {
        return {{End::SENDER_TOLD, 0}};
    }
    return {{account != 0 ? End::OWNER_TOLD : End::HELD, account}};
}

} // namespace post
