/* The workload of sim_cluster: a state machine that records its entries, and checks from outside. An acknowledged entry
 * is applied once; a read sees everything that was acknowledged or read before it began; bodies read back as they were
 * written. */
#pragma once

#include "cluster.h"
#include "node.h"

namespace cluster
{

class Toy;

/* State of the machine, under the shard's prefix:
 *   'c' id % 256    how many entries had such an id, and the last one: rows that are overwritten
 *   'd' id(8)       the answer, which a retry finds: index(8) of the entry that did it, count(8) of its row 'c'
 *   'e' index(8)    id(8) term(8) count(8)
 *   'b' index(8)    id(8) bytes(8) of a body that lives
 *   's' index(8)    id(8) bytes(8): reservation of a staged body, and what its chunks added
 * Entry: kind(1) id(8) argument(8) filler. W write; K kill the body of entry `argument`; R reserve; C use what is
 * staged at `argument`; A abort it. */
class Machine
{
  public:
    Toy *world = nullptr;
    Node *node = nullptr;
    uint32_t shard = 0;
    uint8_t prefix[5] = {};
    struct Seen {
        uint64_t index, id, term, count;
    };
    std::vector<Seen> open; /* applied, not committed */

    struct repl_fsm fsm();
    static enum err apply(void *ctx, struct kv_txn *t, struct repl_position pos, struct slice data, uint32_t body_bytes,
                          struct buf *result);
    static void committed(void *ctx);
    static void aborted(void *ctx);
    static enum err staged(void *ctx, struct kv_txn *t, uint64_t index, uint32_t bytes);
    static void moved(void *ctx, const uint8_t prefix[5]);
    void see(const Seen &s);
    enum err last_index(struct kv_txn *t, uint64_t *out);
    /* Reads the first living body from entry `index` on, and that entry's row. */
    void read_body(struct kv_txn *t, uint64_t index);
    /* The state has what the entries that were seen make of it. */
    void check_complete(struct kv_txn *t);
    void check_entries(struct kv_txn *t);
    void check_bodies(struct kv_txn *t);
};

/* Reports the body of a row 'b' if it lacks bytes. */
enum err scrub_body(struct kv_txn *t, const uint8_t prefix[5], struct slice key, struct slice row);
std::string entry(char kind, uint64_t id, uint64_t argument, size_t filler);

/* One client operation, tried until it is answered or given up. */
struct Op {
    uint64_t id = 0;
    Proposal p;
    int tries = 0;
};
using OpRef = std::shared_ptr<Op>;

class Toy : public World
{
  public:
    Toy(uint64_t seed, const Options &o);
    ~Toy() override;

  protected:
    struct repl_fsm open(Node *n, uint32_t shard) override;
    void opened(Node *n, uint32_t shard, const uint8_t *prefix) override;
    void stopped(Node *n) override;
    void clients() override;
    void check_rows(Node *n, struct kv_txn *t, bool at_end) override;
    void check_end() override;
    enum err scrub_row(struct kv_txn *t, const uint8_t *prefix, struct slice key, struct slice row) override;

  private:
    struct Upload {
        uint64_t index = 0; /* of the reservation */
        uint64_t have = 0;
        int pieces_left = 0;
        bool busy = false;
    };
    void propose();
    void readers();
    void look(Node *n, uint32_t shard, uint64_t floor, enum err status);
    void attempt(const OpRef &op);
    void answered(const OpRef &op, enum err status, const std::string &result);
    void upload_answered(const OpRef &op, Upload *u, enum err status, const std::string &result);

    std::vector<std::map<uint32_t, Machine>> machines_;  /* [node][shard] */
    std::vector<std::map<uint64_t, std::string>> acked_; /* by shard: id -> answer */
    std::vector<uint64_t> floors_;                       /* by shard: highest index that was acknowledged or read */
    std::multimap<uint64_t, OpRef> retries_;             /* by time */
    std::vector<Upload> uploads_;
    std::map<uint64_t, size_t> upload_of_; /* op id -> shard */
    uint64_t next_id_ = 1;
    uint64_t load_credit_ = 0;
    uint64_t read_credit_ = 0;
};

/* Copies that take seconds and are broken off all the time, by crashes on both sides and by new leaders. */
Options broken_copies(uint64_t seed);
/* All shards begin on three of several nodes, and the planner has to even that out, in some runs after an upgrade. */
Options uneven(uint64_t seed);
/* Disks that damage rows, among the other faults. */
Options bad_disks(uint64_t seed);
/* Nodes often start on an older copy of their disk. */
Options rollbacks(uint64_t seed);

} // namespace cluster
