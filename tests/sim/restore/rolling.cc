#include "rolling.h"

extern "C" {
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "storage/backup/increment/log_merge.h"
#include "storage/backup/restore/backup_cuts.h"
}

#include "../mail/swarm.h"
#include "../storage/wire.h"

namespace restoring
{

constexpr uint64_t FIRST_CHAIN_S = 1800000000;
constexpr int RUN_ROUNDS_MAX = 200;

struct RollingSite::Run {
    Run(RollingSite *site, uint64_t calls) : ctl(site, calls)
    {
    }
    ~Run()
    {
        bases_free(&bases);
        backup_set_fini(&like);
    }

    Ctl ctl;
    struct bases *bases = bases_new();
    uint64_t chain = 0, predecessor = 0;
    uint64_t range_bytes_max = UINT64_MAX;
    struct backup_set like = {}; /* The state of the last manifest. */
    struct increment_lag lag = {};
    struct manifest_head manifest = {};
    packed_mail::Buffer why;
};

enum err RollingSite::manifest_write(Run *run,
                                     const std::function<enum err(encrypted_run *, const backup_take_config *)> &make)
{
    sim::BackupBucket *bucket = saved_->bucket.get();
    struct backup_set set = {};
    struct encrypted_run r = {};
    struct backup_take_config cfg = {};
    set.cluster = saved_->set.cluster;
    set.shards = shards_told_;
    set.objects = bucket->at;
    backup_chain_prefix(run->chain, &set.objects);
    cfg.set = r.set = &set;
    cfg.dir = "bucket";
    cfg.level = level();
    cfg.wall_ms = node_wall_ms(false);
    cfg.ctx = &r;
    cfg.checkpoint = [](void *ctx, buf *why) {
        return encrypted_run_checkpoint(static_cast<encrypted_run *>(ctx), why);
    };
    r.is_rolling = true;
    r.incremental = !chains_.empty();
    r.predecessor_s = run->predecessor;
    enum err e = encrypted_run_begin(&r, cfg.wall_ms, bucket->names(), &run->why.b);
    cfg.incremental = r.incremental;
    e = e == OK ? make(&r, &cfg) : e;
    if (e == OK) {
        if (chains_.empty() || chains_[0] != run->chain) {
            chains_.insert(chains_.begin(), run->chain);
        }
        is_incomplete_[run->chain] = !backup_set_is_complete(&set);
        run->manifest = r.written;
        run->predecessor = 0;
        EXPECT_EQ(backup_set_state_copy(&run->like, &set), OK);
        run->like.objects = set.objects;
        moments.push_back({bucket->objects, run->chain});
        happened["manifests with a lagging shard"] += set.lagging.n > 0;
        happened["manifests with a held shard"] +=
            set.lagging.n > run->lag.unreachable + run->lag.gaps + run->lag.large;
        happened["manifests of an incomplete chain"] += !backup_set_is_complete(&set);
    }
    backup_set_fini(&set);
    return e;
}

enum err RollingSite::increment(Run *run)
{
    return manifest_write(run, [&](encrypted_run *r, const backup_take_config *take) {
        const struct increment_config cfg = {take, run->bases, run->range_bytes_max};
        struct backup_taken taken = {};
        if (take->incremental) {
            TRY(increment_take(&run->ctl.connection, &cfg, &taken, &run->lag, &run->why.b));
        } else {
            TRY(increment_take_first(&run->ctl.connection, take, &nodes[0]->clock.base, saved_->bucket->names(), &taken,
                                     &run->why.b));
        }
        return encrypted_run_commit(r, &run->why.b);
    });
}

/* An increment comes between the merge and its manifest. */
enum err RollingSite::merge(Run *run)
{
    struct backup_objects objects = run->like.objects;
    const struct manifest_name newest = run->manifest.name;
    struct log_merge merge = {};
    backup_objects_run_draw(&objects, node_wall_ms(false), saved_->bucket->names());
    enum err e = log_merge_prepare(&run->ctl.connection, &objects, &newest, &merge, &run->why.b);
    e = e == OK && chance(50) ? increment(run) : e;
    if (e == OK) {
        happened["merged logs"] += merge.merged.n;
        e = manifest_write(run, [&](encrypted_run *r, const backup_take_config *) {
            return encrypted_run_commit_merge(r, merge.level, &merge.merged, &run->why.b);
        });
    }
    log_merge_fini(&merge);
    return e;
}

void RollingSite::calling()
{
    if (copying_ != nullptr && chance(10)) {
        Run *run = std::exchange(copying_, nullptr);
        step_ms(below(500));
        happened["increments beside a base"] += increment(run) == OK;
        buf_reset(&run->why.b);
        copying_ = run;
    }
}

/* As deploy/admin/backup/rolling.c, but it does not wait for a shard that does not answer. */
enum err RollingSite::rounds_run(Run *run)
{
    bool has_verified = false;
    TRY(increment(run));
    for (int round = 0; round < RUN_ROUNDS_MAX; round++) {
        if (bases_have_work(run->bases) || (!backup_set_is_complete(&run->like) && !has_verified)) {
            struct backup_set like = {};
            like.cluster = run->like.cluster;
            like.shards = run->like.shards;
            like.objects = run->like.objects;
            const struct bases_copy_config cfg = {&like,   "bucket", &nodes[0]->clock.base, saved_->bucket->names(),
                                                  nullptr, nullptr};
            TRY(has_verified ? OK : bases_resume(run->bases, &like, &run->why.b));
            copying_ = run;
            const enum err e = bases_copy(&run->ctl.connection, run->bases, &cfg, &run->why.b);
            copying_ = nullptr;
            TRY(e);
            TRY(bases_verify(run->bases, &like, &run->why.b));
            has_verified = true;
        } else if (run->lag.large == 0) {
            EXPECT_TRUE(run->lag.gaps == 0 || run->lag.unreachable > 0 || bases_are_exhausted(run->bases))
                << "a finished base is not listed";
            break;
        }
        TRY(increment(run));
    }
    return log_merge_is_due(&run->manifest) ? merge(run) : OK;
}

enum err RollingSite::rotate(bool starts_chain, uint64_t calls)
{
    Run run(this, calls);
    run.chain = chains_.empty() ? FIRST_CHAIN_S : chains_[0];
    if (starts_chain && !chains_.empty() && !is_incomplete_[chains_[0]]) {
        run.predecessor = run.chain++;
    }
    if (chance(20)) {
        run.range_bytes_max = 1;
    }
    logs_pin(60000);
    const enum err e = rounds_run(&run);
    EXPECT_TRUE(e == OK || run.ctl.calls_left == 0) << err_name(e) << ": " << run.why.str();
    happened["runs of ctl killed"] += e != OK;
    backup_chain_prefix(chains_.empty() ? FIRST_CHAIN_S : chains_[0], &saved_->bucket->at);
    return e;
}

void RollingSite::prune(size_t keep)
{
    bool is_incomplete[BACKUP_CHAINS_MAX];
    packed_mail::Buffer why;
    for (size_t i = 0; i < chains_.size(); i++) {
        is_incomplete[i] = is_incomplete_[chains_[i]];
    }
    for (const size_t kept = chains_to_keep(is_incomplete, chains_.size(), keep); chains_.size() > kept;) {
        const struct backup_objects old = backup_objects_of_chain(&saved_->bucket->at, chains_.back());
        EXPECT_EQ(encrypted_remove(&old, &why.b), OK) << why.str();
        chains_.pop_back();
        moments.push_back({saved_->bucket->objects, chains_[0]});
        happened["chains deleted"]++;
    }
}

void RollingSite::gap_make(uint32_t shard)
{
    step_ms(500);
    for (const auto &n : nodes) {
        if (n->alive()) {
            trimmed_[shard] = std::max(trimmed_[shard], volume_applied(n->volume, {shard}) + 1);
        }
    }
    happened["gaps"]++;
}

void RollingSite::chains_take(Saved *out, const RollingFaults &faults)
{
    begin();
    saved_ = out;
    grows_at_ = now() + below(8 * options.ms);
    step_ms(options.ms);
    (void)rotate(false, below(30));
    ASSERT_EQ(rotate(false), OK);
    for (int i = 0; i < 12 && !testing::Test::HasFailure(); i++) {
        unreachable_.clear();
        step_ms(below(options.ms));
        if (faults.gaps && chance(25)) {
            gap_make(static_cast<uint32_t>(below(shards_told_ + 1)));
        }
        if (faults.lags && chance(50)) {
            unreachable_.insert(1 + static_cast<uint32_t>(below(shards_told_)));
            step_ms(below(options.ms));
        }
        (void)rotate(i % 4 == 1, chance(25) ? below(80) : UINT64_MAX);
        prune(faults.keep);
    }
    unreachable_.clear();
    ASSERT_EQ(rotate(false), OK);
    ASSERT_FALSE(is_incomplete_[chains_[0]]);
}

namespace
{

class CheckedSite : public RollingSite
{
  public:
    CheckedSite(uint64_t seed, const post::PostOptions &o) : Post(seed, o), RollingSite(seed, o)
    {
    }
    void live(Saved *out, const RollingFaults &faults)
    {
        chains_take(out, faults);
        saved_ = nullptr;
        end();
    }
};

void moment_load(Saved *saved, const RollingSite::Moment &moment, uint64_t until_ms)
{
    packed_mail::Buffer why;
    saved->bucket->objects = moment.objects;
    backup_chain_prefix(moment.chain, &saved->bucket->at);
    ASSERT_EQ(saved->bucket->load(until_ms, &saved->set, &why.b), OK) << why.str();
    saved->to_ms = backup_set_reach_ms(&saved->set);
}

/* A time in a gap, or one whose chain is deleted, is refused. */
bool time_is_restorable(const Saved &saved, uint64_t until_ms)
{
    const struct backup_input in = {&saved.set, "", until_ms, nullptr};
    uint64_t *cuts = nullptr;
    packed_mail::Buffer why;
    const enum err e = backup_cuts_find(&in, &cuts, &why.b);
    mem_free(cuts);
    EXPECT_TRUE(e == OK || e == ERR_INVAL) << why.str();
    return e == OK;
}

} // namespace

void rolling_run(uint64_t seed, Happened *happened)
{
    post::PostOptions o = source_options(seed);
    RollingFaults faults;
    struct rng r;
    Saved saved;
    o.log_entries_max = 100000;
    faults.gaps = seed % 3 != 0;
    faults.keep = 1 + seed % 2;
    rng_seeded_init(&r, seed);
    saved.bucket = std::make_unique<sim::BackupBucket>(seed);
    saved.bucket->faults = sim::Bucket::NOISY;
    log_set_level(LOG_LEVEL_ERROR);
    CheckedSite site(seed, o);
    site.live(&saved, faults);
    for (const auto &[what, n] : site.happened) {
        (*happened)[what] += n;
    }
    const uint64_t step = post::env("PB_SIM_MOMENT_STEP", 2);
    for (size_t i = seed % step; i < site.moments.size() && !testing::Test::HasFailure(); i += step) {
        SCOPED_TRACE("moment " + std::to_string(i));
        moment_load(&saved, site.moments[i], BACKUP_NOW);
        ASSERT_FALSE(testing::Test::HasFailure());
        offline_check(saved, BACKUP_NOW, o.shards * o.accounts);
        const uint64_t until_ms = saved.to_ms - rng_below(&r, o.ms);
        moment_load(&saved, site.moments[i], until_ms);
        if (time_is_restorable(saved, until_ms)) {
            offline_check(saved, until_ms, o.shards * o.accounts);
            (*happened)["restores to a time"]++;
        }
    }
}

} // namespace restoring
