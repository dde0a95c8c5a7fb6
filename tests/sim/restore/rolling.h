/* A cluster that is saved into rolling chains, as `ctl backup rotate` does it. Shards stop answering, logs get gaps,
 * nodes fail in the middle of transfers, and runs are killed. Increments are taken while bases are copied. */
#pragma once

extern "C" {
#include "storage/backup/increment/increment.h"
}

#include "restoring.h"

namespace restoring
{

struct RollingFaults {
    bool lags = true;
    bool gaps = true;
    size_t keep = 1;
};

class RollingSite : public Source
{
  public:
    /* The bucket after a manifest was written, or after old chains were deleted. */
    struct Moment {
        std::map<std::string, std::string> objects;
        uint64_t chain;
    };

    RollingSite(uint64_t seed, const post::PostOptions &o) : Post(seed, o), Source(seed, o)
    {
        delegates_ = true;
    }

    std::vector<Moment> moments;

  protected:
    /* Begins the simulation, and takes three chains. The last increment has all shards. */
    void chains_take(Saved *out, const RollingFaults &faults);
    /* One run of `backup rotate`. Its ctl is killed after so many calls. */
    enum err rotate(bool starts_chain, uint64_t calls = UINT64_MAX);
    void gap_make(uint32_t shard);
    void calling() override;

  private:
    struct Run;
    enum err manifest_write(Run *run, const std::function<enum err(encrypted_run *, const backup_take_config *)> &make);
    enum err increment(Run *run);
    enum err merge(Run *run);
    enum err rounds_run(Run *run);
    void prune(size_t keep);

    Run *copying_ = nullptr;       /* The run whose bases are being copied. */
    std::vector<uint64_t> chains_; /* The newest first. */
    std::map<uint64_t, bool> is_incomplete_;
};

} // namespace restoring
