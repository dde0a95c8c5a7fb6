/* The workloads of tests/sim/queue and tests/sim/shares on the same accounts, through months with outages (README.md).
 * Accounts move and shards are split. Once the cluster is lost, and goes on from its backup. */
#pragma once

#include "../queue/swarm.h"
#include "../restore/restoring.h"
#include "../shares/sharing.h"

namespace long_time
{

/* Each seed's mix of load and faults. */
sending::Options swarm(uint64_t seed);

class Combined : public sending::Sending, public sharing::Sharing, public restoring::Connected
{
  public:
    Combined(uint64_t seed, const sending::Options &o);
    ~Combined() override;
    /* In place of World::run. */
    void run_with_restore();

  private:
    void prepare() override;
    void clients() override;
    void use(post::Device *d) override;
    void check_end() override;
    bool users_rest();
    void lose_and_restore();
    void restore_into(struct kv *kv);

    restoring::Saved saved_;
    bool paused_ = false; /* users begin nothing */
};

} // namespace long_time
