/* Look-ups of addresses at any replica of the directory, while an operator gives names to accounts, takes them away and
 * gives them to others. The frontend follows frontend/backend/directory_read.c. What is checked:
 *
 *     - an answer that a name is nobody's (also by a catch-all, or the user before a "+") was true during the call
 *     - an answer that names an account was true at some time since the leader's read that gave the index began */
#pragma once

extern "C" {
#include "storage/apply/fsm.h"
#include "storage/method/method.h"
}

#include "../cluster/node.h"

namespace names
{

cluster::Options faults(uint64_t seed);

class Names : public cluster::World
{
  public:
    Names(uint64_t seed, const cluster::Options &o) : World(seed, o)
    {
    }
    ~Names() override
    {
        close();
    }

    uint64_t changes = 0, by_leader = 0, by_replica = 0, declined = 0;

  private:
    /* A name's account, or 0, at most from the start of one change until the next is acknowledged. */
    struct Owner {
        uint64_t account, from, until;
    };
    struct Write {
        enum method method;
        std::string op, name, entry;
    };

    struct repl_fsm open(cluster::Node *n, uint32_t shard) override;
    void opened(cluster::Node *n, uint32_t shard, const uint8_t *prefix) override;
    void stopped(cluster::Node *n) override;
    void prepare() override;
    void clients() override;
    bool idle() override
    {
        return !writing_;
    }

    void change_something();
    void write_first();
    void written(const std::string &result);
    void look_up(const std::string &name);
    void ask_leader(const std::string &name);
    enum err resolve(struct read_context *rc, const std::string &name, uint64_t *out_account);
    void evaluate(const std::string &name, uint64_t account, uint64_t since);

    std::map<uint64_t, struct storage_fsm *> machines_; /* by node */
    std::map<std::string, std::vector<Owner>> owners_;
    std::deque<Write> writes_;
    bool writing_ = false;
    uint64_t mark_index_ = 0, mark_ms_ = 0;
};

} // namespace names
