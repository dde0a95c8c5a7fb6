/* The host of the real scheduler on a simulated node, for one life of its process. It goes on while the node's disk
 * hangs. */
#pragma once

extern "C" {
#include "storage/scheduler/scheduler.h"
}

#include "sending.h"

namespace sending
{

class Scheduler : public std::enable_shared_from_this<Scheduler>
{
  public:
    using Reply = std::function<void(const post::Answer &)>;

    Scheduler(Sending *world, cluster::Node *node);
    ~Scheduler();
    Scheduler(const Scheduler &) = delete;
    Scheduler &operator=(const Scheduler &) = delete;

    void take(const std::string &request, Reply reply);
    /* After each turn of the volume. */
    void turned();
    /* Every millisecond. */
    void tick();
    /* SIGTERM: the process ends a moment later. */
    void drain();

  private:
    static enum err snapshot(void *ctx, struct shard_id shard, struct store *out);
    static enum err propose(void *ctx, const struct scheduler_proposal *p);
    static void answer(void *ctx, void *call, enum err status, struct slice result);
    static void failed(void *ctx, struct shard_id shard, enum err why);
    static enum err ask_pod(void *ctx, const Pb__QueueRelayHost *pod);
    struct scheduler_time time() const;

    Sending *world_;
    cluster::Node *node_;
    struct scheduler *scheduler_ = nullptr;
    struct kv_txn *snapshot_ = nullptr;
    std::vector<uint64_t> terms_;         /* by shard, as the scheduler was told */
    std::vector<std::string> pods_asked_; /* their names, which are their uids too */
    uint64_t run_at_ = 0;                 /* by the node's clock */
    uint64_t stop_at_ = UINT64_MAX;
};

} // namespace sending
