#include "combined.h"

#include <algorithm>

namespace long_time
{

constexpr uint64_t PAUSE_STEP_MS = 20;
constexpr uint64_t PAUSE_WITH_FAULTS_MS = 4000; /* under some mixes of faults a split hardly gets on */

sending::Options swarm(uint64_t seed)
{
    /* The usual faults leave little time for work between outages, so every second seed has only a few of them. */
    sending::Options o = seed % 2 == 0 ? sending::swarm(seed) : sending::calm(seed);
    post::long_time(&o);
    o.wrong_clock_percent = 50;
    o.shards = 3;
    o.accounts = 1;
    o.devices = 2;
    o.pause_ms = 700;
    o.log_entries_max = 100000; /* a backup needs no log pin; logs end by their age */
    o.backup_per_min = 0;
    o.hang_per_min = 0;
    o.cross_copies = true;
    o.move_per_min = 40;
    o.added_max = 2;
    o.grow_per_min = 20;
    o.messages_hour = 0;
    o.sent_copy_percent = 0; /* the folder is the other workload's */
    o.parcels_max = 2;
    o.local_percent = 70;
    o.scheduled_percent = 40;
    o.delivery_percent = 30;
    if (seed % 2 != 0) {
        o.skew_ms = 20000;
        o.jump_per_min = 3;
        o.call_loss_percent = 1;
        o.forward_percent = o.defer_percent = 20;
        o.refuse_percent = 5;
    }
    return o;
}

/* The queue's checker counts what is in INBOX, and knows no quotas. */
static sharing::Options shares_of(const post::PostOptions &cluster)
{
    sharing::Options o;
    static_cast<post::PostOptions &>(o) = cluster;
    o.inbox = "Trash";
    o.quota_per_min = 0;
    o.revoke_per_min = 4;
    return o;
}

Combined::Combined(uint64_t seed, const sending::Options &o)
    : Post(seed, sending::with_refusals(o)), Sending(seed, o), Sharing(seed, shares_of(o)), Connected(seed, o)
{
}

Combined::~Combined()
{
    close();
}

void Combined::prepare()
{
    Post::prepare();
    share_folders();
    start_relays();
}

void Combined::clients()
{
    Post::clients();
    run_queue();
    if (!paused_) {
        change_shares();
    }
    shards_told_ = options.shards - 1;
}

void Combined::use(post::Device *d)
{
    if (!paused_) {
        chance(50) ? Sending::use(d) : Sharing::use(d);
    }
}

void Combined::check_end()
{
    Sending::check_end();
    Sharing::check_end();
}

bool Combined::users_rest()
{
    auto is_busy = [](const auto &d) { return d->busy && d->account->id != 0; };
    return std::none_of(devices_.begin(), devices_.end(), is_busy) && !rights_are_changing();
}

void Combined::restore_into(struct kv *kv)
{
    struct backup_restore_config cfg = {};
    struct backup_restored totals = {};
    packed_mail::Buffer why;
    cfg.set = &saved_.set;
    cfg.dir = saved_.dir.c_str();
    cfg.kv = kv;
    cfg.node = nodes[0]->nid();
    cfg.until_ms = BACKUP_NOW;
    cfg.new_cluster = true;
    cfg.clock = &nodes[0]->clock.base;
    ASSERT_EQ(backup_restore_cluster(&cfg, &totals, &why.b), OK) << why.str();
    EXPECT_EQ(totals.lost, 0u) << totals.lost_name;
    happened["clusters restored"]++;
    happened["queued messages restored"] += totals.queued;
}

/* Users and relays stop before the last backup, so the restore must have all that they were told, and the checkers need
 * no exception. Moves, handoffs and the cross copies of dead frontends go on during it. */
void Combined::lose_and_restore()
{
    const int grow_per_min = post.grow_per_min;
    paused_ = true;
    for (const uint64_t from = now(); !users_rest() || growing_; step_ms(PAUSE_STEP_MS)) {
        if (now() == from + PAUSE_WITH_FAULTS_MS) {
            stop_faults();
        }
        ASSERT_TRUE(now() < from + options.converge_ms && !testing::Test::HasFailure())
            << "users or splits do not finish" << summary();
    }
    post.grow_per_min = 0;
    kill_relays();
    start_move();
    back_up(&saved_, true, wall_ms());
    if (saved_.set.unsure) { /* after a gap; the next run has all that this one may lack */
        back_up(&saved_, true, wall_ms());
    }
    EXPECT_FALSE(saved_.set.unsure);
    ASSERT_FALSE(testing::Test::HasFailure());
    ASSERT_NO_FATAL_FAILURE(replace_cluster([this](struct kv *kv) { restore_into(kv); }));
    for (const auto &[id, a] : accounts_) {
        homes_[id] = where(*a, nullptr);
    }
    resolve_accounts();
    list_nodes();
    start_queue();
    resume_faults();
    post.grow_per_min = grow_per_min;
    paused_ = false;
}

void Combined::run_with_restore()
{
    const unsigned before_backup = static_cast<unsigned>(below(options.outages));
    const unsigned before_restore = static_cast<unsigned>(below(std::min(options.outages - before_backup, 3u)));
    ASSERT_NO_FATAL_FAILURE(begin());
    step_with_outages(before_backup);
    saved_.set.shards = shards_told_;
    back_up(&saved_, false, wall_ms());
    step_with_outages(before_restore);
    step_ms(options.ms / options.outages);
    ASSERT_NO_FATAL_FAILURE(lose_and_restore());
    step_with_outages(options.outages - before_backup - before_restore);
    if (!testing::Test::HasFailure()) {
        end();
    }
}

} // namespace long_time
