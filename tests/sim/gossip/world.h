/* Many nodes that exchange maps and tables (storage/node/gossip), in one thread and from one seed. Gossip, the tables,
 * their file and the messages' bytes are the product's. The directory and the shards' elections are a model. */
#pragma once

#include <deque>
#include <map>
#include <random>
#include <string>
#include <vector>

extern "C" {
#include "storage/node/gossip/gossip.h"
}

namespace exchanging
{

/* Each in 1,000: of messages for `loss`, of steps of 100 ms for the others. */
struct Faults {
    unsigned loss = 0;
    unsigned crash = 0; /* and a restart, some with a damaged file */
    unsigned join = 0;  /* or a removal */
    unsigned rows = 0;  /* a row of a shard changes, often back */
    unsigned elections = 0;
    unsigned directory = 0; /* a replica of the directory moves to another node */
};

struct Node {
    uint64_t id = 0;
    bool removed = false;
    bool full = false;
    Pb__ReplicaHealth damage = PB__REPLICA_HEALTH__REPLICA_SOUND;
    int side = 0; /* of a partition */
    int64_t clock_ahead_ms = 0;
    std::string file;
    uint64_t least_version = 0; /* it has used this one, and has not lost its file since */
    uint64_t applied = 0;       /* by its replica of the directory; 0: it has none */
    std::vector<uint32_t> shards;
    uint64_t bytes = 0; /* sent and received */

    /* While it runs: */
    struct gossip *x = nullptr;
    uint64_t run = 0;
    struct tables have = {};
    uint64_t members_seq = 0; /* of the rows that gossip has */
};

struct Shard {
    std::vector<uint64_t> members;
    uint64_t leader = 0;
    uint64_t term = 0;
};

class World
{
  public:
    World(uint64_t seed, size_t n_nodes, uint32_t n_shards, size_t page_bytes = 0);
    ~World();

    void run(uint64_t ms, const Faults &faults = {});
    void start(Node &n);
    void stop(Node &n);
    void join();
    /* What the first running node has wrong; empty: nothing. */
    std::string disagreement();
    /* Runs without faults until all agree. Returns how long that took; more than max_ms: they do not. */
    uint64_t settle(uint64_t max_ms);

    Node &node(uint64_t id)
    {
        return nodes[id - 1];
    }

    std::deque<Node> nodes;
    std::vector<Shard> shards;
    std::string violation; /* the first one */

  private:
    using Rows = std::map<std::pair<Pb__TableKind, uint64_t>, std::string>;
    struct Version {
        Rows rows;
        uint64_t digest;
    };
    struct Message {
        uint64_t from, to, run, sent_ms; /* of the request */
        enum { REQUEST, ANSWER, FAILURE } kind;
        std::string bytes;
    };

    bool chance(unsigned in_1000);
    Node &any_node();
    bool reaches(const Node &a, const Node &b) const;
    void change(Pb__TableKind kind, uint64_t id, const std::string &value);
    const Version &version_at(uint64_t index) const;
    void faults_draw(const Faults &f);
    void elect(Shard &s);
    void replica_apply(Node &n);
    void tables_keep(Node &n);
    void tick(Node &n);
    void requests_send(Node &n);
    void post(Message m);
    void answer(const Message &m);
    void answer_take(const Message &m);
    std::string node_disagreement(Node &n);

    std::mt19937_64 rng_;
    size_t page_bytes_;
    unsigned loss_ = 0;
    uint64_t now_ms_ = 1000;
    uint64_t index_ = 1;                   /* of the directory's log */
    std::map<uint64_t, Version> versions_; /* by the index from which on it holds */
    std::multimap<uint64_t, Message> wire_;
};

} // namespace exchanging
