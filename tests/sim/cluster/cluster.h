/* Several nodes in one thread, from one seed: each has a volume on a kv_checked over a kv_mem with crash semantics, and
 * a clock of its own that drifts; between them is a network that delays, loses, cuts and partitions in one direction or
 * both. A workload derives from World, and has the state machine and its clients (toy.h; tests/sim/mail). World checks
 * that
 *
 *     - replicas apply the same entry at the same index with the same result, and never another one later
 *     - when the faults stop, everybody agrees within a bounded time, byte for byte, and repl_check finds nothing
 *     - a volume finds no damage and rebuilds no replica unless its disk was damaged (disks.h)
 *
 * The same seed gives the same run: print it in SCOPED_TRACE. */
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

extern "C" {
#include "replication/volume.h"
#include "storage/kv/kv_mem.h"
}

#include "backup.h"
#include "table.h"

namespace cluster
{

constexpr uint64_t WALL_MS = 1700000000000; /* when a run begins */
constexpr uint64_t MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, DAY_MS = 24 * HOUR_MS;

/* How a read is confirmed. All ways but the first are wrong, and the checkers must find them. */
enum class Reads {
    ASKED,
    UNASKED,    /* by any node that believes it leads */
    ANY_ANSWER, /* an answer also confirms reads that came after its question */
};

/* What a disk does wrong. */
enum Damage : unsigned {
    FLIPPED_VALUE = 1, /* one bit */
    FLIPPED_KEY = 2,
    GARBAGE = 4,    /* several bytes of a value */
    MISPLACED = 8,  /* a row has another row's value */
    LOST_ROW = 16,  /* a row of the state is as it was before, with its checksum */
    LOST_BODY = 32, /* chunks are absent */
    DAMAGE_SEEN_BY_READS = FLIPPED_VALUE | FLIPPED_KEY | GARBAGE | MISPLACED,
    DAMAGE_ALL = DAMAGE_SEEN_BY_READS | LOST_ROW | LOST_BODY,
};

struct Options {
    unsigned nodes = 3;
    unsigned voters = 3; /* to begin with; the others wait to be added */
    uint32_t shards = 2;
    uint32_t added_max = 0; /* shards that the workload may add: it raises `shards` when they serve */
    /* Each shard begins on `voters` nodes of its own, and a node opens a replica when the first message for it comes.
     * Otherwise node 1 founds all shards, and all nodes have all replicas open. */
    bool spread = false;
    bool staggered = false; /* not with `spread`: beside node 1, each shard begins with other voters */
    /* Long time (long_time.cc): so many outages of minutes, days and weeks divide `ms`, and weeks of rest follow. */
    unsigned outages = 0;
    int wrong_clock_percent = 0;  /* of the outages: before it, one wall clock or all are set wrong by up to two days */
    uint64_t ms = 60000;          /* with faults; then they stop */
    uint64_t converge_ms = 60000; /* the time that the cluster has after that */
    uint64_t log_entries_max = 1000;
    uint64_t log_bytes_max = 1 << 20;
    uint64_t log_age_ms = 0;
    bool sole_until_backup = false;
    uint64_t copy_bytes_per_s = 0;
    int ops_per_s = 40;
    unsigned election_ms = 0;  /* 0: the volume's own */
    uint64_t dead_ms = 5000;   /* a node that died comes back within it */
    int long_dead_percent = 0; /* share of the deaths that last four times as long */
    uint64_t stall_ms = 9000;
    int crash_per_min = 6;     /* of each node */
    int cut_per_min = 10;      /* for each pair of nodes; messages under way are lost */
    int closing_percent = 0;   /* of the deaths: only the process dies, so its connections close */
    int flap_per_min = 0;      /* the connections of two nodes, or all of a leader's, are reset, mostly for a moment */
    int partition_per_min = 3; /* a node cannot send to another one, for a while */
    int blackout_per_min = 0;  /* all nodes die at their next commits */
    int full_per_min = 4;      /* a write fails */
    int squeeze_per_min = 0;   /* a disk says for a while that it has no room: logs and stale replicas give way */
    /* Of a minority of the nodes at a time. All nodes must be voters of all shards. */
    int damage_per_min = 0;
    unsigned damage = DAMAGE_ALL;
    const char *damage_letters = "BBBCLLMMPQSSSSSTR"; /* of the rows that are hit (replication/log/key.h) */
    int damage_leader_percent = 50;
    int rollback_percent = 0; /* of the starts: on an older copy of the disk. It counts as damage of that node */
    uint64_t scrub_ms = 500;  /* between two steps of a node's scrub, on average */
    int stall_per_min = 0;    /* a disk stands still for a while: no turns run, but reads and pings go on */
    /* A leader's clock runs slow while nobody hears it, so that it believes in its lead for long. */
    int lag_per_min = 0;
    int change_per_min = 0; /* of the configuration */
    int table_per_min = 0;  /* changes of the node table, which the leaders follow (instead of change_per_min) */
    uint64_t planner_from_ms = UINT64_MAX; /* with table_per_min: from then on shards lie where the planner says */
    int backup_per_min = 0;                /* backups begun, one at a time, of workloads that can be restored */
    /* With table_per_min: each node has a host of its own and shards have three replicas. The only changes are that the
     * nodes get these zones, one after the other; 0: none. */
    std::vector<uint64_t> zones;
    uint64_t quiet_ms = 15000; /* a replica that has heard no leader for this long asks whether it is still a member */
    int transfer_per_min = 2;
    int loss_percent = 1; /* of the messages */
    uint64_t delay_ms = 5;
    uint64_t commit_ms = 2;     /* at most */
    uint64_t prefetch_ms = 0;   /* the longest dry run (replication/group/group_prefetch.h); 0: there are none */
    int drift_percent = 5;      /* how far the rates of the clocks differ at most, both ways */
    bool drift_most = false;    /* each clock has the lowest or the highest rate */
    int slow_permille = -700;   /* a clock that lags */
    unsigned lease_percent = 0; /* volume_config.lease_drift_percent */
    uint64_t skew_ms = 0;       /* how far the wall clocks differ at most */
    int jump_per_min = 0;       /* jumps of each wall clock, by a minute at most */
    int hand_over_and_stall_percent = 0; /* of the transfers */
    size_t body_max = 9000;
    int staged_percent = 10; /* share of the operations whose body is staged in pieces */
    int reads_per_s = 60;
    Reads reads = Reads::ASKED;
    bool complain = true; /* a stale read fails the test; otherwise stale reads are counted */
    bool compare = true;  /* false: only clients check, and nobody looks into the nodes */
    bool trace = false;
};

struct Counts {
    uint64_t acks, refused, unknown, elections, crashes, messages, changes, emptied, backups, commits, bytes;
    uint64_t reads, reads_refused, reads_late, reads_stale, reads_leased;
    uint64_t dry_runs;
    uint64_t plans;   /* rows that the planner has written */
    uint64_t resumed; /* copies that went on from the rows of another one */
    uint64_t damaged, healed, found, repaired, rebuilt, scrubs, converted, rollbacks;
};

class Disks;
class Node;

/* Fields as in struct proposal. done is called once: ERR_CLOSED when the node dies first. */
struct Proposal {
    uint32_t shard = 0;
    bool grows = false;
    bool is_provisional = false;
    std::string data;
    std::string body;
    uint64_t staged_index = 0;
    uint64_t staged_offset = 0;
    uint32_t staged_raw_bytes = 0;
    std::function<void(enum err, const std::string &)> done;
};

/* An entry as a replica applied it. id: of its content; result: of what apply answered. */
struct Applied {
    uint64_t id, term, result;
    bool operator==(const Applied &o) const
    {
        return id == o.id && term == o.term && result == o.result;
    }
};

class World
{
  public:
    World(uint64_t seed, const Options &o);
    virtual ~World();
    World(const World &) = delete;
    World &operator=(const World &) = delete;
    /* Load and faults, then the end: convergence and all checks. */
    void run();
    /* The parts of run(): the founder takes the others in; time with faults; the end. */
    void begin();
    void step_ms(uint64_t ms);
    void end();
    /* The connections between two nodes are reset, and made again after `ms`. */
    void flap(uint64_t a, uint64_t b, uint64_t ms);

    /* Remembers the entry at each index of a shard, and complains when a replica applies another one there. */
    void see(const Node *n, uint32_t shard, uint64_t index, const Applied &what);
    uint64_t now() const
    {
        return now_;
    }
    /* The frontends' clock. Those of the nodes differ from it. */
    uint64_t wall_ms() const
    {
        return WALL_MS + now_ + static_cast<uint64_t>(clocks_ahead_ms_);
    }

    Options options;
    bool (*is_loading)(struct kv_txn *t, const uint8_t prefix[5]) = nullptr; /* as repl_check's */
    const uint32_t first_shards;
    Counts counts = {};
    std::map<std::string, uint64_t> happened;      /* for the report */
    std::vector<std::map<uint64_t, Applied>> seen; /* by shard */
    std::vector<std::unique_ptr<Node>> nodes;
    std::vector<std::vector<Node *>> holders; /* by shard: the nodes that have ever opened a replica */

  protected:
    friend class Node;
    friend class Backup;
    friend class Disks;
    /* Its clock alone has jumped ahead, so it proposes nothing (storage/node/cluster/clock_watch.h). */
    bool doubts_clock(const Node *n) const;
    /* --- the workload --- */
    /* The node's process starts: a fresh state machine for the shard, and its key prefix. stopped: the process ended,
     * the volume is closed. */
    virtual struct repl_fsm open(Node *n, uint32_t shard) = 0;
    virtual void opened(Node *, uint32_t, const uint8_t *)
    {
    }
    virtual void stopped(Node *)
    {
    }
    virtual void turned(Node *)
    {
    }
    /* Every millisecond, also when quiet(). */
    virtual void clients() = 0;
    /* Whether no operation is under way that may still change the state. */
    virtual bool idle()
    {
        return true;
    }
    /* Checks the committed rows after each start, and at the end, when all entries are applied. */
    virtual void check_rows(Node *, struct kv_txn *, bool)
    {
    }
    /* As volume_scrub.state_row. */
    virtual enum err scrub_row(struct kv_txn *, const uint8_t *, struct slice, struct slice)
    {
        return OK;
    }
    /* Makes a state machine for a shard that is restored, gives it to `use` with where to tell its prefix, and throws
     * it away. Only with options.backup_per_min. */
    virtual void
    restored(uint32_t,
             const std::function<void(const struct repl_fsm &, const std::function<void(const uint8_t *)> &)> &)
    {
        FAIL() << "this workload cannot be restored";
    }
    /* The same for a dry run. A workload whose state machine checks the order of entries gives one that does nothing.
     */
    virtual void dry_machine(uint32_t shard, const uint8_t prefix[5],
                             const std::function<void(const struct repl_fsm &)> &use);
    /* After the first leaders, before the faults begin. */
    virtual void prepare()
    {
    }
    virtual void check_end()
    {
    }
    /* Long time: steps up to the moment at which an outage begins, and returns the shard that it hits. */
    virtual uint32_t await_outage();
    /* Around each leap, and each time that clocks are set wrong; then no time has passed. */
    virtual void before_leap()
    {
    }
    virtual void after_leap(uint64_t)
    {
    }
    /* After the weeks of rest: all that expires must be gone. */
    virtual void check_expired()
    {
    }

    /* long_time.cc */
    bool has_long_time() const
    {
        return options.outages > 0;
    }
    /* So many of options.outages, each after its share of options.ms. */
    void step_with_outages(unsigned n);
    /* All disks are lost. Days later `restore` fills a new one for node 1, and the other nodes join it. The faults have
     * stopped then, until resume_faults(). */
    void replace_cluster(const std::function<void(struct kv *)> &restore);
    void leap(uint64_t ms);
    void converge();
    void stop_faults();
    void resume_faults()
    {
        quiet_ = false;
    }
    std::map<std::string, std::string> rows_of(Node *n, uint32_t shard);

    bool chance(int percent);
    bool per_min(int n);
    uint64_t below(uint64_t n);
    Node *any_holder(uint32_t shard);
    bool quiet() const
    {
        return quiet_;
    }
    Node *leader_of(uint32_t shard);
    std::string summary();
    std::string summary(uint32_t shard);
    /* For destructors of workloads: answers everything that is under way. */
    void close();
    struct rng *rng()
    {
        return &rng_;
    }

  private:
    struct Link {
        uint64_t last_at = 0; /* when its last message arrives */
        uint64_t cuts = 0;
        uint64_t blocked_until = 0;
    };
    struct Message {
        uint64_t from, to;
        uint64_t cuts; /* of its link, when it was sent */
        std::string bytes;
    };
    struct Frame {
        uint64_t from, to;
        std::string bytes;
    };
    void send(Node *from, uint64_t to, std::string message);
    void send_frame(Node *from, uint64_t to, const std::string &frame);
    void send_event(uint64_t from, uint64_t to, uint64_t after_ms, char event);
    void flap_something();
    void die(Node *n);
    void deliver();
    void deliver_frames();
    void isolate(size_t i, uint64_t until);
    void faults();
    void node_faults(Node *n);
    uint64_t times_per_min(uint64_t n);
    void network_faults();
    void change_something();
    void left_replicas(Node *n);
    struct LeftReplica {
        uint64_t quiet_since = 0;
        uint64_t answer_at = 0; /* 0: nobody was asked */
        uint64_t term = 0;
        bool gone = false;
    };
    void query_members(Node *n, uint32_t shard, LeftReplica *o);
    void change_table();
    void pin_something();
    bool link_is_up(const Node *a, uint64_t b);
    void table_calm();
    std::vector<placement_node> rows_seen_by(const Node *n, const Table &t);
    void planning_begin();
    void report_load(Node *n, Node *to);
    void commit_plans();
    void run_planner(Node *n);
    void plan(Node *n);
    bool planner_rests(std::string *why);
    void follow_table(Node *n);
    bool obeys_table(uint32_t shard, std::string *why);
    bool add_server(uint32_t shard, unsigned id, std::vector<struct raft_server_info> *all);
    void add_servers_in_turn();
    bool add_servers_at_once();
    bool wait_for_leaders(uint64_t ms);
    void set_clocks_wrong();
    void hand_over_if_ailing();
    std::vector<Node *> majority_of(uint32_t shard);
    void power_off(const std::vector<Node *> &some);
    void outage();
    void rest_for_weeks();
    void check_logs_trimmed();
    bool agree(std::string *why);
    bool agrees(uint32_t shard, std::string *why);
    void compare_states();
    std::map<std::string, std::string> bodies_of(Node *n, uint32_t shard);
    std::map<std::string, std::string> state_of(struct kv *kv, const uint8_t prefix[5]);
    Backup backup_{this};
    std::unique_ptr<Disks> disks_;

    uint64_t now_ = 1000;
    int64_t clocks_ahead_ms_ = 0; /* all of them, of the true time */
    Node *ailing_ = nullptr;      /* its clock alone is wrong */
    unsigned outages_ = 0;        /* so far */
    bool quiet_ = false;
    bool started_ = false; /* the first members are there */
    struct rng rng_;
    std::vector<std::vector<Link>> links_;                               /* [from][to] */
    std::map<uint64_t, std::vector<Message>> messages_;                  /* by arrival */
    std::multimap<uint64_t, Frame> frames_;                              /* by arrival: pings and their answers */
    std::map<std::pair<uint64_t, uint32_t>, LeftReplica> left_replicas_; /* by node and shard */
    Table table_;
    std::shared_ptr<const Table> snapshot_; /* of it */
    Planning planning_;
    std::map<uint64_t, Follows> tables_; /* by node */
};

} // namespace cluster
