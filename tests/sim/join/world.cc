/* Kubernetes, the faults, and what must hold at the end. */
#include "world.h"

#include <algorithm>

namespace joining
{

constexpr int EVENTS = 2500;
constexpr int CALM_EVENTS = 1500;
constexpr uint64_t EVENT_MS = 100;

struct u128 id_of(uint64_t n)
{
    struct u128 id = {};
    memcpy(id.b, &n, sizeof(n));
    return id;
}

World::World(uint64_t seed, const Faults &f) : rng(seed), faults(f), clusters(1), replicas(f.replicas)
{
    for (int i = 0; i < PODS; i++) {
        pods[i].name = i;
    }
}

bool World::chance(int permille)
{
    return pick(1000) < permille;
}

int World::pick(int n)
{
    return static_cast<int>(rng() % static_cast<uint64_t>(n));
}

void World::note(const std::string &what, int pod)
{
    counts[what]++;
    history += std::to_string(now_ms) + " pod " + std::to_string(pod) + ": " + what + "\n";
}

void World::fail(const std::string &rule)
{
    if (broken.empty()) {
        broken = rule + "\n" + history;
    }
}

void World::start(int pod)
{
    Process &p = pods[pod].process;
    p = Process();
    p.runs = true;
    p.old = !calm && chance(50);
    p.since_ms = now_ms;
    p.plan.restores = faults.restore;
    p.plan.run = id_of(++serial);
    p.step.act = JOIN_SURVEY;
    if (pods[pod].volume.token == 0) {
        pods[pod].volume.token = ++serial;
    }
}

void World::lose(int pod)
{
    note("volume lost", pod);
    pods[pod].process = Process();
    pods[pod].volume = Volume();
}

/* A pod that is scaled away drains if it can, and lives on for a while. */
void World::kubelet(int pod)
{
    Pod &p = pods[pod];
    if (pod < replicas) {
        if (!p.process.runs || (p.process.old && (calm || chance(100)))) {
            start(pod);
        }
    } else if (p.process.runs && chance(100)) {
        p.process = Process();
    } else if (p.process.serves && replicas >= SEEDS && !p.cut && has_majority(p.volume.cluster, 0, p.volume.node) &&
               remove(p.volume.cluster, p.volume.node) == OK) {
        note("drained", pod);
    }
}

void World::restore_job()
{
    Volume &v = pods[0].volume;
    if (v.disk == JOIN_DISK_UNFINISHED) {
        found(0);
        note("restored", 0);
    } else if (v.disk == JOIN_DISK_EMPTY && clusters.size() == 1) {
        v.disk = JOIN_DISK_UNFINISHED;
    }
}

void World::fault()
{
    const int i = pick(PODS);
    Pod &p = pods[i];
    const bool member = p.volume.disk == JOIN_DISK_MEMBER;
    const bool young = member && std::count_if(pods.begin(), pods.end(), [](const Pod &other) {
                                     return other.volume.disk == JOIN_DISK_MEMBER;
                                 }) == 1;
    if (chance(faults.crash)) {
        p.process = Process();
    }
    if (chance(young ? faults.lose_young : faults.lose) || (faults.late && i == 0 && member && chance(20))) {
        lose(i);
    } else if (p.process.serves && p.name == i && chance(faults.zombie)) {
        note("lives on unseen", i);
        clusters[static_cast<size_t>(p.volume.cluster)].zombies.insert(p.volume.node);
        p.process = Process();
        p.volume = Volume();
        p.name = -1;
    }
    p.cut = p.cut ? !chance(50) : chance(faults.cut);
    if (p.name == i && chance(faults.stale)) {
        p.name = pick(PODS);
    } else if (p.name >= 0 && chance(50)) {
        p.name = i;
    }
    if (chance(faults.stall)) {
        p.process.stalled_until_ms = now_ms + static_cast<uint64_t>(pick(300)) * EVENT_MS;
    }
    api_answers = api_answers ? !chance(faults.api) : chance(10);
    if (chance(faults.scale)) {
        replicas = pick(PODS + 1);
        note("scaled to " + std::to_string(replicas), 0);
    }
}

void World::heal()
{
    calm = true;
    api_answers = true;
    replicas = PODS;
    for (Cluster &c : clusters) {
        c.zombies.clear();
    }
    for (int i = 0; i < PODS; i++) {
        pods[i].cut = false;
        pods[i].name = i;
        pods[i].process.stalled_until_ms = 0;
    }
}

void World::event()
{
    const int pod = pick(PODS);
    now_ms += EVENT_MS;
    if (!calm) {
        fault();
    }
    if (chance(200)) {
        kubelet(pod);
    } else if (faults.restore && chance(10)) {
        restore_job();
    } else if (pods[pod].process.serves && chance(200)) {
        place(pods[pod].volume.cluster, static_cast<size_t>(pick(2)));
    } else if (pods[pod].process.runs && pods[pod].process.stalled_until_ms <= now_ms) {
        advance(pod);
    }
}

/* Without faults every pod becomes a voter, unless a majority's volumes are gone. Then those that wait say why. */
void World::check_end()
{
    int cluster = 0;
    for (const Pod &p : pods) {
        cluster = std::max(cluster, p.volume.cluster);
    }
    if (cluster == 0) {
        if (!faults.restore) {
            fail("no cluster was founded");
        }
        return;
    }
    const bool whole = has_majority(cluster, 0) && has_majority(cluster, 1);
    counts[whole ? "whole at the end" : "no majority at the end"]++;
    for (int i = 0; i < PODS; i++) {
        const Pod &p = pods[i];
        const bool votes = p.process.serves && p.volume.cluster == cluster &&
                           clusters[static_cast<size_t>(cluster)].voters[1].count(p.volume.node) != 0;
        const bool other = p.volume.disk == JOIN_DISK_MEMBER && p.volume.cluster != cluster;
        if (whole && other && p.process.serves) {
            fail("pod " + std::to_string(i) + " serves another cluster than the majority");
        }
        if (whole && !other && !votes) {
            fail("pod " + std::to_string(i) + " did not become a voter");
        }
        if (!p.process.serves && p.process.step.act == JOIN_WAIT && p.process.step.reason == JOIN_REASON_NONE) {
            fail("pod " + std::to_string(i) + " waits without a reason");
        }
    }
}

std::string World::run()
{
    for (int i = 0; i < EVENTS && broken.empty(); i++) {
        event();
    }
    heal();
    for (int i = 0; i < CALM_EVENTS && broken.empty(); i++) {
        event();
    }
    check_end();
    return broken;
}

} // namespace joining
