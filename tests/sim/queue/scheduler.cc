#include "scheduler.h"

namespace sending
{

constexpr uint64_t DRAIN_MS = 500;

static std::string string_of(struct slice s)
{
    return std::string(s.p, s.p + s.n);
}

Scheduler::Scheduler(Sending *world, cluster::Node *node) : world_(world), node_(node), terms_(world->holders.size())
{
    struct scheduler_host host = {};
    host.ctx = this;
    host.backlogs_max = world->queue.backlogs_max;
    host.snapshot = snapshot;
    host.propose = propose;
    host.answer = answer;
    host.failed = failed;
    host.ask_pod = world->queue.pods ? ask_pod : nullptr;
    EXPECT_EQ(scheduler_new(&host, static_cast<uint32_t>(terms_.size()), &scheduler_), OK);
}

Scheduler::~Scheduler()
{
    scheduler_free(scheduler_);
}

struct scheduler_time Scheduler::time() const
{
    return {node_->clock.mono_ms, node_->clock.wall_ms};
}

enum err Scheduler::snapshot(void *ctx, struct shard_id shard, struct store *out)
{
    auto *self = static_cast<Scheduler *>(ctx);
    if (self->snapshot_ == nullptr) {
        TRY(kv_begin(self->node_->kv, false, &self->snapshot_));
    }
    *out = {};
    out->t = self->snapshot_;
    return volume_state_prefix(self->node_->volume, shard, out->prefix);
}

enum err Scheduler::propose(void *ctx, const struct scheduler_proposal *p)
{
    auto *self = static_cast<Scheduler *>(ctx);
    post::CallRef c = self->world_->own_call(self->node_, p->shard.v, p->method, 0, string_of(p->op));
    self->world_->happened[std::string("scheduler's ") + mail::method_name(p->method)]++;
    self->world_->propose(self->node_, c, [weak = self->weak_from_this(), ticket = p->ticket](const post::Answer &a) {
        if (auto alive = weak.lock()) {
            scheduler_done(alive->scheduler_, ticket, a.status, slice_make(a.meta.data(), a.meta.size()),
                           alive->time());
            alive->run_at_ = 0;
        }
    });
    return OK;
}

void Scheduler::answer(void *, void *call, enum err status, struct slice result)
{
    std::unique_ptr<Reply> reply(static_cast<Reply *>(call));
    post::Answer a;
    a.status = status;
    a.meta = string_of(result);
    (*reply)(a);
}

void Scheduler::failed(void *ctx, struct shard_id shard, enum err why)
{
    static_cast<Scheduler *>(ctx)->world_->happened[std::string("scheduler failed: ") + err_name(why)]++;
    EXPECT_TRUE(why != ERR_CORRUPT && why != ERR_INVAL && why != ERR_NOTFOUND)
        << "the scheduler of shard " << shard.v << ": " << err_name(why);
}

enum err Scheduler::ask_pod(void *ctx, const Pb__QueueRelayHost *pod)
{
    static_cast<Scheduler *>(ctx)->pods_asked_.emplace_back(pod->name);
    return OK;
}

void Scheduler::take(const std::string &request, Reply reply)
{
    scheduler_take(scheduler_, new Reply(std::move(reply)), slice_make(request.data(), request.size()), time());
    run_at_ = 0;
}

/* The scheduler runs only when it was told something or has asked to, so a wake-up that it forgets shows. */
void Scheduler::turned()
{
    for (uint32_t s = 1; s < terms_.size(); s++) {
        uint64_t term;
        if (node_->shards.count(s) == 0) {
            continue;
        }
        if (!volume_leads(node_->volume, {s}, &term)) {
            term = 0;
        }
        scheduler_lead(scheduler_, {s}, term);
        size_t n;
        const struct queue_event *events = storage_fsm_queue_events(world_->machine(node_, s).fsm, &n);
        for (size_t i = 0; i < n; i++) {
            scheduler_event(scheduler_, {s}, &events[i], time());
        }
        if (n > 0 || term != terms_[s]) {
            run_at_ = 0;
        }
        terms_[s] = term;
    }
}

void Scheduler::tick()
{
    if (world_->now() >= stop_at_) {
        kv_mem_crash(node_->disk);
    }
    if (node_->clock.mono_ms < run_at_ || kv_mem_crashed(node_->disk)) {
        return;
    }
    uint64_t wait = scheduler_run(scheduler_, time());
    run_at_ = wait == SCHEDULER_NEVER ? wait : node_->clock.mono_ms + wait;
    if (snapshot_ != nullptr) {
        kv_abort(snapshot_);
        snapshot_ = nullptr;
    }
    for (std::string &name : pods_asked_) {
        Pb__QueueRelayHost pod = PB__QUEUE_RELAY_HOST__INIT;
        pod.name = pod.pod_uid = name.data();
        world_->happened["pods held for dead"]++;
        scheduler_pod_known(scheduler_, &pod, true, time());
    }
    pods_asked_.clear();
}

void Scheduler::drain()
{
    (void)scheduler_drain(scheduler_);
    run_at_ = 0;
    stop_at_ = std::min(stop_at_, world_->now() + DRAIN_MS);
}

} // namespace sending
