/* Two shards and a directory, and the mover that drives an account from one to the other. */
#pragma once

#include <functional>

extern "C" {
#include "storage/driver/mover.h"
#include "storage/mailbox/moving.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace move_test
{

using namespace shard_test;

class Rig
{
  public:
    Shard directory{0, 5};
    Shard one{1, 6};
    Shard two{2, 7};
    struct mover mover;
    int sent = 0;
    /* Called before each request. False: the request is lost. */
    std::function<bool(const struct mover_request &)> before = [](const struct mover_request &) { return true; };
    bool lose_answers = false;

    Rig();
    ~Rig();
    Shard &shard(uint32_t n);
    enum err start(uint64_t account = kAlice, uint32_t from = 1, uint32_t to = 2);
    uint32_t state(uint32_t from = 1, uint64_t account = kAlice);
    uint32_t account_state(uint32_t in, uint64_t account = kAlice);

    /* One request and its answer. */
    enum mover_next step();

    /* Until the move is over or in that state. */
    bool run(uint32_t until = MOVE_OVER, int max = 5000);

    template <class F> auto with(uint32_t in, F f) -> decltype(f(static_cast<const struct store *>(nullptr)))
    {
        struct store s = {};
        EXPECT_EQ(OK, kv_begin(shard(in).kv, false, &s.t));
        memcpy(s.prefix, shard(in).prefix, 5);
        auto r = f(&s);
        kv_abort(s.t);
        return r;
    }

    /* An account's rows in a shard. They must be the same after a move, except for the places of bodies. */
    std::map<std::string, std::string> rows_of(uint32_t in, uint64_t account = kAlice);

  private:
    Result send();
    struct mover_request request_;
};

} // namespace move_test
