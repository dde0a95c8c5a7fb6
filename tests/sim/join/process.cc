/* What the program does around the plan: surveys, calls, and the writes to its data directory. */
#include "world.h"

#include <algorithm>

namespace joining
{

static int cluster_of(const struct join_answer &a)
{
    uint64_t n;
    memcpy(&n, a.cluster.b, sizeof(n));
    return static_cast<int>(n);
}

/* The pod that answers at a name; -1: none does. */
int World::reach(int from, int name) const
{
    const int to = pods[name].name;
    if (to < 0 || (to != from && (pods[from].cut || pods[to].cut))) {
        return -1;
    }
    return pods[to].process.serves || pods[to].process.listens ? to : -1;
}

void World::survey_begin(int pod)
{
    Process &p = pods[pod].process;
    const Volume &v = pods[pod].volume;
    struct join_survey &s = p.survey;
    s = {};
    s.disk = v.disk;
    s.cluster = id_of(static_cast<uint64_t>(v.cluster));
    s.node.v = v.node;
    s.first = pod == 0;
    s.pods = JOIN_PODS_NOT_ASKED;
    if (join_wants_pods(&p.plan, v.disk)) {
        s.pods = api_answers ? JOIN_PODS_KNOWN : JOIN_PODS_UNKNOWN;
    }
    s.leaving = s.pods == JOIN_PODS_KNOWN && pod >= replicas;
    s.listened_ms = now_ms - p.since_ms;
    p.replicas = replicas;
    p.listens = p.listens || v.disk != JOIN_DISK_MEMBER;
    if (!calm && faults.late && pod == PODS - 1 && clusters.size() == 1) {
        p.stalled_until_ms = UINT64_MAX;
    }
    p.asked = {pod};
    for (int i = 0; i < PODS; i++) {
        const bool listed = i < SEEDS || (s.pods == JOIN_PODS_KNOWN && i < replicas);
        if (i != pod && (listed || p.callers.count(i) != 0)) {
            p.asked.push_back(i);
        }
        s.answers[i == pod ? 0 : p.asked.size() - 1].listed |= listed;
    }
    s.n = p.asked.size();
    for (size_t i = 0; i < s.n; i++) {
        p.open.push_back(i);
    }
    std::shuffle(p.open.begin(), p.open.end(), rng);
}

/* Pod 0 is about to ask a pod, and would found a cluster. */
void World::survey_disturb(int asked)
{
    Pod &other = pods[asked];
    if (other.volume.disk == JOIN_DISK_MEMBER && chance(faults.lose_asked)) {
        lose(asked);
        start(asked);
        survey_begin(asked);
    } else if (other.process.stalled_until_ms == UINT64_MAX && clusters.size() > 1 &&
               pods[0].process.survey.listened_ms >= JOIN_LISTEN_MS) {
        other.process.stalled_until_ms = 0;
        pods[0].process.stalled_until_ms = now_ms + LONG_STALL_MS;
    }
}

void World::survey_ask(int pod)
{
    Process &p = pods[pod].process;
    const size_t i = p.open.back();
    struct join_answer &a = p.survey.answers[i];
    if (!calm && pod == 0 && p.survey.disk == JOIN_DISK_EMPTY && p.survey.listened_ms >= JOIN_LISTEN_MS) {
        survey_disturb(p.asked[i]);
    }
    const int to = reach(pod, p.asked[i]);
    p.open.pop_back();
    if (to >= 0) {
        Pod &other = pods[to];
        a.cluster = id_of(static_cast<uint64_t>(other.volume.cluster));
        a.node.v = other.volume.node;
        if (other.process.serves) {
            map_fill(to, pod, &a);
        } else {
            a.state = join_own_state(&other.process.plan, other.volume.disk);
            a.named = to == p.asked[i];
            a.first = to == 0;
            a.run = other.process.plan.run;
        }
        if (!other.process.serves && p.survey.disk == JOIN_DISK_MEMBER) {
            other.process.callers.insert(pod);
        }
    }
    if (p.open.empty()) {
        p.step = join_surveyed(&p.plan, &p.survey);
    }
}

/* The call takes one event, and its result another. The result may be lost. */
void World::call(int pod)
{
    Process &p = pods[pod].process;
    if (p.answered) {
        p.answered = false;
        p.step = join_called(&p.plan, !calm && chance(50) ? ERR_TIMEOUT : p.result);
        return;
    }
    const int cluster = cluster_of(p.survey.answers[p.step.via]);
    const int to = reach(pod, p.asked[p.step.via]);
    const bool same = to >= 0 && pods[to].process.serves && pods[to].volume.cluster == cluster;
    p.result = same ? serve_call(pod, cluster) : ERR_UNAVAILABLE;
    p.answered = true;
    if (!calm && p.step.act == JOIN_CLAIM && p.result == OK && chance(faults.lose_at_claim)) {
        lose(to);
        p.stalled_until_ms = now_ms + LONG_STALL_MS;
    }
}

void World::advance(int pod)
{
    Process &p = pods[pod].process;
    Volume &v = pods[pod].volume;
    if (p.old) {
        p.serves = v.disk == JOIN_DISK_MEMBER;
        return;
    }
    if (!p.open.empty()) {
        survey_ask(pod);
        return;
    }
    switch (p.step.act) {
    case JOIN_SERVE:
        p.serves = !p.listens; /* for one event the store is opened, and nobody listens */
        p.listens = false;
        if (p.serves) {
            survey_begin(pod);
        }
        return;
    case JOIN_WAIT:
        counts["foreign"] += p.step.reason == JOIN_REASON_FOREIGN && !p.listens;
        p.serves = false;
        p.listens = true;
        survey_begin(pod);
        return;
    case JOIN_SURVEY:
        survey_begin(pod);
        return;
    case JOIN_FOUND:
        if (faults.restore) {
            fail("a cluster was founded in place of a restore");
        }
        note("founded", pod);
        found(pod);
        p.step.act = JOIN_SERVE;
        return;
    case JOIN_ADOPT:
        if (v.disk == JOIN_DISK_EMPTY) {
            note("joined", pod);
            v = {JOIN_DISK_MEMBER, cluster_of(p.survey.answers[p.step.via]), p.claimed, v.token};
        }
        p.step.act = v.disk == JOIN_DISK_MEMBER ? JOIN_SERVE : JOIN_SURVEY;
        return;
    case JOIN_SET_ASIDE:
        if (pod >= p.replicas) {
            fail("a pod that is scaled away set its data aside");
        }
        for (const std::set<uint64_t> &voters : clusters[static_cast<size_t>(v.cluster)].voters) {
            if (voters.count(v.node) != 0) {
                fail("a voter set its data aside");
            }
        }
        note("set aside", pod);
        v = Volume();
        start(pod);
        return;
    case JOIN_CLAIM:
    case JOIN_ADD:
    case JOIN_CHECK_SPARE:
    case JOIN_REMOVE:
    case JOIN_CHECK_LEFT:
        call(pod);
        return;
    }
}

} // namespace joining
