/* Entries that take a queue through all that can happen to it, for tests that try something on every kind of entry. */
#pragma once

extern "C" {
#include "proto/rpc/method.h"
}

#include "tests/unit/storage/queue/queue_requests.h"

namespace queue_requests
{

struct Step {
    enum method method;
    std::string op;
    std::string body = "";
};

/* For an account without emails. It ends with parcels in every state, and the account held. */
std::vector<Step> queue_story(uint64_t account, const std::string &raw, const std::string &record);

} // namespace queue_requests
