/* One simulated node: store, clock, volume. */
#pragma once

extern "C" {
#include "replication/reads/reads.h"
}

#include "cluster.h"

namespace cluster
{

struct NodeClock {
    struct clock base; /* first: the C side sees this */
    uint64_t mono_ms;
    uint64_t wall_ms;
    uint64_t rest; /* of a millisecond, in thousandths */
    /* A millisecond, at its rate. */
    void pass(int permille)
    {
        rest += static_cast<uint64_t>(permille);
        mono_ms += rest / 1000;
        rest %= 1000;
        wall_ms++;
    }
};

class Node
{
  public:
    Node(World *w, uint64_t id, uint64_t seed);
    ~Node();
    Node(const Node &) = delete;
    Node &operator=(const Node &) = delete;

    void start();
    void stop(); /* the process ends, and requests to it are lost */
    void power_on();
    void turn();
    void look_at_leads();
    /* voters: of an added shard that this node founds. */
    void open_replica(uint32_t shard, const std::vector<uint64_t> &voters = {});
    void submit(const Proposal &p);
    void receive(uint64_t from, const std::string &message);
    void receive_frame(uint64_t from, const std::string &frame);
    /* A linearizable read. done(OK) is called when a new snapshot has everything that the read must see; with
     * Reads::UNASKED it is called at once. ERR_UNAVAILABLE: the node has died. */
    void read(uint32_t shard, uint64_t timeout_ms, std::function<void(enum err)> done);
    void tick_reads();
    bool alive() const
    {
        return volume != nullptr;
    }
    size_t unanswered() const
    {
        return flights_.size();
    }
    struct node_id nid() const
    {
        return node_id{id};
    }
    bool status(uint32_t shard, struct volume_status *out);
    /* Checks the rows of replication, then those of the workload. */
    void check_rows(bool at_end);

    const uint64_t id;
    struct kv *disk = nullptr; /* the kv_mem, for faults */
    struct kv *kv = nullptr;   /* the kv_checked over it, of the last start */
    struct volume *volume = nullptr;
    std::set<uint32_t> shards; /* whose replicas are open */
    NodeClock clock;
    struct rng rng;
    uint64_t busy_until = 0; /* a commit takes time */
    uint64_t wake_at = 0;
    uint64_t look_at = 0;
    uint64_t squeezed_until = 0;
    uint64_t dead_until = 0;
    bool stays_away = false; /* for longer, when it dies */
    uint64_t reads_at = 0;   /* when repl_reads_tick wants to be called */
    int drift_permille = 0;
    uint64_t slow_until = 0;
    uint64_t starts = 0;    /* of its process */
    bool checksums = false; /* volume_checksums_enable is called at each start */
    bool damaged = false;   /* its reads may fail with ERR_CORRUPT */
    bool diverges = false;  /* and it has lost a write: they may give older rows, and apply may have other results */

  private:
    struct Flight;
    struct Mail;
    struct Read;
    static void done(struct proposal *p, enum err status, struct slice result);
    static void send(void *ctx, struct node_id to, bool bulk, struct slice message);
    static void release(struct repl_received *r);
    static void send_frame(void *ctx, struct node_id to, struct slice frame);
    static void read_done(struct repl_read *r, enum err status);
    static uint64_t disk_free(void *ctx);
    static void wake(void *ctx);
    static void broken(void *ctx);
    static void prefetch(void *ctx, struct repl_prefetch *job);
    void dry_run(uint32_t shard, uint32_t replica,
                 const std::function<enum err(struct kv_txn *, const struct repl_fsm *)> &run);
    void end_dry_runs(uint64_t until);
    void open_store();
    void trace(uint32_t shard);
    World *world_;
    struct repl_reads *reads_ = nullptr;
    std::string last_ping_;
    std::map<uint32_t, std::string> traced_;
    std::list<Flight *> flights_;
    std::vector<Flight *> queued_;
    std::multimap<uint64_t, struct repl_prefetch *> dry_runs_; /* by the time of their end */
    std::vector<Mail *> mail_;
    size_t mail_held_ = 0;
    std::map<uint32_t, bool> led_;
};

} // namespace cluster
