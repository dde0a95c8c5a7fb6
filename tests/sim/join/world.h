/* The pods of a StatefulSet with cluster.start = auto or restore, from one seed. Each process runs the program's plan
 * (deploy/program/join/plan.h). Everything around it is a model: volumes, names, Kubernetes, and clusters with a node
 * table and two groups. Each answer of a survey, each call and each write to a disk is an event of its own, so that
 * faults fall between any two of them. */
#pragma once

#include <array>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

extern "C" {
#include "deploy/program/join/plan.h"
}

namespace joining
{

constexpr int PODS = 5;
constexpr int SEEDS = 3;
constexpr uint64_t LONG_STALL_MS = 40000;

/* How often each fault comes, in a thousand events. */
struct Faults {
    int crash = 0;
    int lose = 0;       /* a volume */
    int lose_young = 0; /* the volume of a cluster's only member */
    int cut = 0;
    int stale = 0; /* a name leads to another pod */
    int api = 0;
    int scale = 0;
    int stall = 0;
    int zombie = 0; /* a pod that is cut off is replaced while its process lives on */
    /* At the worst moments, in a thousand of those: */
    int lose_at_claim = 0; /* the member that took a claim loses its volume, and the answer is slow */
    int lose_asked = 0;    /* a member loses its volume just before an empty pod 0 asks it */
    bool late = false;     /* the last pod stands still until pod 0, which has lost its volume, has asked it */
    int replicas = 3;
    bool restore = false;
};

struct Volume {
    enum join_disk disk = JOIN_DISK_EMPTY;
    int cluster = 0;
    uint64_t node = 0;
    uint64_t token = 0;
};

struct Process {
    bool runs = false;
    bool serves = false;
    bool listens = false;
    bool old = false; /* a program that knows no surveys, and listens only when it serves */
    uint64_t since_ms = 0;
    uint64_t stalled_until_ms = 0;
    struct join_plan plan = {};
    struct join_step step = {};
    struct join_survey survey = {};
    std::vector<int> asked;   /* pods, by answer */
    std::vector<size_t> open; /* answers that have not come yet */
    std::set<int> callers;
    bool answered = false; /* the call is done, and its result on the way */
    enum err result = OK;
    uint64_t claimed = 0;
    int replicas = 0;       /* of the StatefulSet, when the survey began */
    bool was_spare = false; /* at the last look at the groups, each had a majority without the node */
};

struct Pod {
    Volume volume;
    Process process;
    bool cut = false;
    int name = 0; /* the pod that its name leads to */
};

struct Row {
    int pod;
    uint64_t token;
    bool removed;
};

struct Cluster {
    std::map<uint64_t, Row> rows;
    std::array<std::set<uint64_t>, 2> voters; /* of the directory and of one more shard */
    std::set<uint64_t> zombies;               /* nodes that live on, cut off, beside a new pod */
};

class World
{
  public:
    World(uint64_t seed, const Faults &f);
    /* Events with faults, then without any. Returns the first rule that was broken, with the history. */
    std::string run();

    std::map<std::string, int> counts; /* of what happened */

  private:
    /* world.cc */
    bool chance(int permille);
    int pick(int n);
    void note(const std::string &what, int pod);
    void fail(const std::string &rule);
    void start(int pod);
    void lose(int pod);
    void kubelet(int pod);
    void restore_job();
    void fault();
    void heal();
    void event();
    void check_end();
    /* clusters.cc */
    int pod_of(int cluster, uint64_t node) const;
    bool is_up(int cluster, uint64_t node) const;
    bool has_majority(int cluster, size_t shard, uint64_t without = 0) const;
    uint64_t holder(int cluster, int pod) const;
    void found(int pod);
    void place(int cluster, size_t shard);
    void map_fill(int of, int requester, struct join_answer *out) const;
    enum err groups_check(int cluster, const struct join_step &step) const;
    enum err remove(int cluster, uint64_t node);
    enum err serve_call(int pod, int cluster);
    /* process.cc */
    int reach(int from, int name) const;
    void survey_begin(int pod);
    void survey_disturb(int asked);
    void survey_ask(int pod);
    void call(int pod);
    void advance(int pod);

    std::mt19937_64 rng;
    Faults faults;
    std::array<Pod, PODS> pods;
    std::vector<Cluster> clusters; /* by id; 0 is not used */
    int replicas;
    bool api_answers = true;
    bool calm = false;
    uint64_t now_ms = 0;
    uint64_t serial = 0;
    std::string history;
    std::string broken;
};

struct u128 id_of(uint64_t n);

} // namespace joining
