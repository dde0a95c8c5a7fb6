/* The host of the real dispatcher on a simulated node, for one life of its process. It goes on while the node's disk
 * hangs. */
#ifndef TESTS_SIM_QUEUE_DISPATCHER_H
#define TESTS_SIM_QUEUE_DISPATCHER_H

#include "sending.h"
#include "storage/dispatch/dispatch.h"

namespace sending
{

class Dispatcher : public std::enable_shared_from_this<Dispatcher>
{
  public:
    using Reply = std::function<void(const post::Answer &)>;

    Dispatcher(Sending *world, cluster::Node *node);
    ~Dispatcher();
    Dispatcher(const Dispatcher &) = delete;
    Dispatcher &operator=(const Dispatcher &) = delete;

    void take(const std::string &request, Reply reply);
    /* After each turn of the volume. */
    void turned();
    /* Every millisecond. */
    void tick();
    /* SIGTERM: the process ends a moment later. */
    void drain();

  private:
    static enum err snapshot(void *ctx, struct shard_id shard, struct store *out);
    static enum err propose(void *ctx, const struct dispatch_proposal *p);
    static void answer(void *ctx, void *call, enum err status, struct slice result);
    static void failed(void *ctx, struct shard_id shard, enum err why);
    struct dispatch_time time() const;

    Sending *world_;
    cluster::Node *node_;
    struct dispatch *dispatch_ = nullptr;
    struct kv_txn *snapshot_ = nullptr;
    std::vector<uint64_t> terms_; /* by shard, as the dispatcher was told */
    uint64_t run_at_ = 0;         /* by the node's clock */
    uint64_t stop_at_ = UINT64_MAX;
};

} // namespace sending

#endif /* TESTS_SIM_QUEUE_DISPATCHER_H */
