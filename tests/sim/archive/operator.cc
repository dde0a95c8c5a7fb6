/* The course of a seed, and what the operator does in it. */
extern "C" {
#include "proto/base/log.h"
#include "proto/schema/setting.pb-c.h"
}

#include "../mail/swarm.h"
#include "run.h"
#include "site.h"

namespace archiving
{

constexpr unsigned ROUNDS = 30;
constexpr int TRIES_MAX = 200;
constexpr auto CLAIM = PB__READ_ARCHIVE_ORDER__KIND__CLAIM, RUN = PB__READ_ARCHIVE_ORDER__KIND__RUN,
               RECALL = PB__READ_ARCHIVE_ORDER__KIND__RECALL, VERIFY = PB__READ_ARCHIVE_ORDER__KIND__VERIFY;

Site::Site(uint64_t seed, const post::PostOptions &o, Outside *outside)
    : Post(seed, o), Connected(seed, o), outside_(outside), id_(++outside->clusters)
{
    cache_begin();
    origin_ = &node_origin_;
}

Site::~Site()
{
    close();
}

/* A restore would miss an erased account that still has a name. */
void Site::prepare()
{
    Post::prepare();
    removable_ = accounts_.size();
    const std::string name = restoring::address_of(removable_);
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    op.name = mail::text(name);
    ASSERT_EQ(ask(0, METHOD_DIR_ACCOUNT_REMOVE, &op.base).status, OK);
}

/* --- accounts --- */

/* It does not wait. A success counts as `event`. */
void Site::tell(uint32_t shard, enum method m, uint64_t account, const ProtobufCMessage *op, const char *event)
{
    const post::CallRef c = own_call(nodes[0].get(), shard, m, account, mail::pack(op));
    c->keep = m == METHOD_ACCOUNT_REMOVE;
    send_own(c, [this, event](const post::Answer &a) { happened[event] += a.status == OK; });
}

/* Any shard if it is not known. */
uint32_t Site::home_of(uint64_t account)
{
    uint32_t home = 1;
    for (uint32_t shard = 1; shard < options.shards; shard++) {
        look_latest(shard, [&](const struct store *s) {
            each_account(s, [&](const struct store *, uint64_t id) { home = id == account ? shard : home; });
        });
    }
    return home;
}

void Site::move(uint64_t account)
{
    const uint32_t from = home_of(account);
    Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
    op.account = account;
    op.to = 1 + (from + below(options.shards - 2)) % (options.shards - 1);
    tell(from, METHOD_MOVE_START, account, &op.base, "moves begun");
    if (chance(40)) {
        later(50 + below(300), [=, this] { give_up_move(from, account); });
    }
}

void Site::give_up_move(uint32_t shard, uint64_t account)
{
    struct move_row row = {};
    Pb__OpMoveStep op = PB__OP_MOVE_STEP__INIT;
    look_latest(shard, [&](const struct store *s) { EXPECT_EQ(store_optional(move_get(s, {account}, &row)), OK); });
    op.account = account;
    op.id = {sizeof(row.id), row.id};
    op.state = MOVE_ABORTING;
    tell(shard, METHOD_MOVE_STEP, account, &op.base, "moves given up");
}

void Site::remove(uint64_t account, bool erase)
{
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = account;
    op.erase = erase;
    tell(home_of(account), METHOD_ACCOUNT_REMOVE, account, &op.base, erase ? "accounts erased" : "accounts removed");
}

void Site::restore_account(uint64_t account)
{
    const std::string name = restoring::address_of(account);
    Pb__OpAccountRestore op = PB__OP_ACCOUNT_RESTORE__INIT;
    op.account = account;
    op.name = mail::text(name);
    tell(home_of(account), METHOD_ACCOUNT_RESTORE, account, &op.base, "accounts restored");
}

/* --- ctl archive --- */

Pb__ReadArchiveOrder Site::order_of(Pb__ReadArchiveOrder__Kind kind)
{
    Pb__ReadArchiveOrder what = PB__READ_ARCHIVE_ORDER__INIT;
    what.id = stamp();
    what.kind = kind;
    what.read = chance(50);
    what.account = kind != CLAIM && !quiet() && chance(15) ? 1 + below(accounts_.size()) : 0;
    return what;
}

void Site::order_all(Pb__ReadArchiveOrder__Kind kind)
{
    for (uint32_t shard = 1; shard < options.shards; shard++) {
        order(shard, order_of(kind));
    }
}

bool Site::try_claim(bool force)
{
    Pb__ReadArchiveOrder what = order_of(CLAIM);
    what.force = force;
    for (int i = 0; i < TRIES_MAX; i++, work(20)) {
        const mail::Msg<Pb__ReadArchiveOrderResult> result(&pb__read_archive_order_result__descriptor, order(0, what));
        if (result->done) {
            return result->owner;
        }
    }
    return false;
}

/* If a forced claim stands still for a day between its writes to the buckets and to the directory, the cluster takes it
 * for the claim of a copy, and reports a dispute. The operator then repeats the claim, as that report advises. */
void Site::claim()
{
    const bool force = std::exchange(outside_->owner, id_) != 0;
    for (int i = 0; !testing::Test::HasFailure(); i++) {
        const uint64_t began_ms = now();
        if (try_claim(force) && now() - began_ms < DAY_MS) {
            return;
        }
        ASSERT_LT(i, TRIES_MAX) << "the buckets cannot be claimed";
        disturb_buckets();
    }
}

void Site::set(Pb__Setting *setting)
{
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    setting->name = const_cast<char *>("*");
    op.setting = setting;
    EXPECT_TRUE(testing::Test::HasFailure() || ask(0, METHOD_SETTING_SET, &op.base).status == OK);
}

void Site::recall(uint64_t account, bool recalled)
{
    Pb__OpArchiveRecall op = PB__OP_ARCHIVE_RECALL__INIT;
    op.account = account;
    op.recalled = recalled;
    tell(home_of(account), METHOD_ARCHIVE_RECALL, account, &op.base, recalled ? "recalls" : "recalls undone");
}

void Site::recall_all(bool recalled)
{
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__ArchivePolicy policy = PB__ARCHIVE_POLICY__INIT;
    policy.recalled = recalled;
    setting.kind = PB__SETTING_KIND__SETTING_ARCHIVE;
    setting.archive = &policy;
    set(&setting);
}

void Site::leave_archive()
{
    recall_all(true);
    order_all(RECALL);
    work_until_idle();
    EXPECT_EQ(check_live(), 0u) << "a recall has left mail in the buckets";
    recall_all(false);
}

void Site::adopt(const archive_name &pack, const char *event)
{
    Pb__OpArchiveDead op = PB__OP_ARCHIVE_DEAD__INIT;
    op.owner = pack.account.v;
    op.pack = pb_bytes(slice_make(pack.id.b, sizeof(pack.id)));
    op.bytes = 1 + below(100000);
    tell(1 + below(options.shards - 1), METHOD_ARCHIVE_DEAD, 0, &op.base, event);
}

void Site::adopt_strays()
{
    for (const archive_name &pack : strays()) {
        adopt(pack, "strays adopted");
    }
}

void Site::adopt_live_pack()
{
    each_account([this](const struct store *s, uint64_t account) {
        const std::vector<archive_pack> packs = packs_of(s, ARCHIVE_PACKS, account);
        if (!packs.empty()) {
            adopt(packs[below(packs.size())].name, "live packs adopted");
        }
    });
}

/* --- backups --- */

void Site::record_chains()
{
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__BackupTime time = PB__BACKUP_TIME__INIT;
    Pb__BackupPlace place = PB__BACKUP_PLACE__INIT;
    Pb__BackupPlace *places[] = {&place};
    place.oldest_s = chains_.front().began_ms / 1000;
    time.taken_s = chains_.back().to_ms / 1000;
    time.places = places;
    time.n_places = time.has_places = 1;
    setting.kind = PB__SETTING_KIND__SETTING_BACKUP;
    setting.backup = &time;
    set(&setting);
}

/* As `ctl backup rotate`. Each chain is restored just before it goes. */
void Site::rotate(bool new_chain, size_t chains_max)
{
    if (testing::Test::HasFailure()) {
        return;
    }
    new_chain = new_chain || chains_.empty() || chains_.back().cluster != id_;
    Chain &chain = new_chain ? chains_.emplace_back() : chains_.back();
    chain.cluster = id_;
    chain.set.shards = shards_told_;
    chain.to_ms = wall_ms();
    back_up(&chain, !new_chain, wall_ms());
    if (new_chain) {
        chain.began_ms = chain.to_ms;
        chain.from_ms = wall_ms();
    }
    if (chain.set.unsure) { /* after a gap; the next run has all that this one may lack */
        back_up(&chain, true, wall_ms());
    }
    for (; chains_.size() > chains_max && !testing::Test::HasFailure(); chains_.pop_front()) {
        check_chain(chains_.front());
    }
    record_chains();
}

void Site::restore_from(const Chain &chain, uint64_t until_ms)
{
    late_.clear();
    replace_cluster([&](struct kv *kv) {
        struct backup_restore_config cfg = {};
        struct backup_restored totals = {};
        packed_mail::Buffer why;
        cfg.set = &chain.set;
        cfg.dir = chain.dir.c_str();
        cfg.kv = kv;
        cfg.node = nodes[0]->nid();
        cfg.until_ms = until_ms;
        cfg.new_cluster = true;
        cfg.clock = &nodes[0]->clock.base;
        ASSERT_EQ(backup_restore_cluster(&cfg, &totals, &why.b), OK) << why.str();
        EXPECT_EQ(totals.lost, 0u) << totals.lost_name;
    });
    for (const auto &[id, a] : accounts_) {
        homes_[id] = home_of(id);
    }
    resolve_accounts();
}

/* All disks are lost. The packs that were made after the restore's time are strays, which later times still need. */
void Site::take_over()
{
    const Chain &chain = chains_[below(chains_.size())];
    restore_from(chain, some_time(chain));
    id_ = ++outside_->clusters;
    for (auto it = acknowledged_.begin(); it != acknowledged_.end();) {
        it = it->second < chain.began_ms ? std::next(it) : acknowledged_.erase(it);
    }
    record_chains();
    order_all(RUN);
    EXPECT_FALSE(try_claim(false));
    resume_faults();
    claim();
    adopt_strays();
    happened["takeovers"]++;
}

/* It lets all its packs die, and waits until they would be due. */
void Site::run_as_clone(const Site &original, const Chain &chain, uint64_t until_ms)
{
    begin();
    leap(original.now() - now());
    restore_from(chain, until_ms);
    happened["archived mail read by clones"] += check_live();
    for (const auto &[id, a] : accounts_) {
        id == removable_ ? remove(id, true) : recall(id, true);
    }
    rotate(true, 1);
    for (const auto kind : {RECALL, VERIFY, RUN}) {
        order_all(kind);
        work(500);
        leap(CONFIG.keep_ms + DAY_MS);
        rotate(true, 1);
    }
    EXPECT_FALSE(try_claim(false));
}

/* The original stands still meanwhile. */
void Site::run_clone()
{
    SCOPED_TRACE("in a clone");
    post::PostOptions o = post;
    o.nodes = o.voters = 1;
    Site clone(rng_u64(rng()), o, outside_);
    clone.run_as_clone(*this, chains_.back(), some_time(chains_.back()));
    happened["archived mail read by clones"] += clone.happened["archived mail read by clones"];
    happened["emails recalled by clones"] += clone.happened["emails recalled"];
}

/* --- rounds --- */

void Site::disturb_buckets()
{
    for (Bucket &b : outside_->buckets) {
        b.down_from = chance(4) ? b.requests + below(20) : UINT64_MAX;
        b.faults = {10, 0, 40, chance(20) ? 500u : 30u};
        if (!clocks_wrong_ && chance(15)) {
            b.forget_since(now() - std::min(now(), CONFIG.settle_ms - MINUTE_MS));
        }
        if (b.is_frail && chance(20)) {
            b.decay();
        }
    }
}

void Site::pass_time()
{
    const uint64_t most_ms[] = {HOUR_MS, 4 * HOUR_MS, DAY_MS, 3 * DAY_MS, 10 * DAY_MS, 20 * DAY_MS, 60 * DAY_MS};
    leap(21 * MINUTE_MS + below(most_ms[below(std::size(most_ms))]));
}

void Site::operate()
{
    const uint64_t account = 1 + below(accounts_.size());
    const std::pair<int, std::function<void()>> actions[] = {
        {30, [&] { order_all(RUN); }},
        {8, [&] { order_all(VERIFY); }},
        {8, [&] { order_all(RECALL); }},
        {50, [&] { recall(account, chance(15)); }},
        {12, [&] { move(account); }},
        {4, [&] { remove(removable_, false); }},
        {70, [&] { restore_account(removable_); }},
        {5, [&] { adopt_strays(); }},
        {8, [&] { adopt_live_pack(); }},
        {15, [&] { land_late_proposal(); }},
    };
    for (const auto &[percent, action] : actions) {
        if (chance(percent)) {
            action();
        }
    }
}

void Site::round()
{
    has_room_ = chance(85);
    for (int i = 0; i < 2; i++) {
        operate();
        work(200 + below(400));
        disturb_buckets();
    }
}

/* The clocks may be wrong in this round. */
uint32_t Site::await_outage()
{
    round();
    return World::await_outage();
}

void Site::run_for_months(CopyKind copy)
{
    const uint64_t backups_at = below(ROUNDS / 3);
    const uint64_t clone_at = ROUNDS / 2 + below(ROUNDS / 2);
    const uint64_t copy_at = ROUNDS / 3 + below(ROUNDS / 2);
    const uint64_t takeover_at = ROUNDS / 2 + below(ROUNDS * 2 / 3);
    const uint64_t erasure_at = ROUNDS / 2 + below(ROUNDS / 2);
    ASSERT_NO_FATAL_FAILURE(begin());
    claim();
    for (unsigned i = 0; i < ROUNDS && !testing::Test::HasFailure(); i++) {
        if (i == clone_at) {
            run_clone();
        }
        if (i == copy_at) {
            run_copy(copy);
        }
        if (i == takeover_at) {
            take_over();
        }
        if (i == erasure_at) {
            remove(removable_, true);
        }
        round();
        if (i == backups_at || (i > backups_at && chance(40))) {
            rotate(chance(40), 2);
        }
        chance(15) ? step_with_outages(1) : pass_time();
    }
    if (!testing::Test::HasFailure()) {
        end();
    }
}

/* --- the end --- */

void Site::rest(uint64_t ms)
{
    for (const uint64_t leap_ms : {ms, 2 * CONFIG.settle_ms}) {
        if (!testing::Test::HasFailure()) {
            converge();
            leap(leap_ms);
            step_ms(2 * options.election_ms);
            converge();
            work_until_idle();
        }
    }
}

/* The periodic passes alone must archive, repair and delete all that is left. */
void Site::check_end()
{
    archivers_.clear(); /* and with them their orders */
    has_room_ = true;
    for (Bucket &b : outside_->buckets) {
        b.stop_faults();
    }
    for (const auto &[id, a] : accounts_) {
        recall(id, false);
    }
    while (!late_.empty()) {
        land_late_proposal();
    }
    adopt_strays();
    step_ms(100);
    for (int i = 0; i < 3; i++) {
        rest(CONFIG.interval_ms + HOUR_MS);
    }
    leap(CONFIG.keep_ms);
    rotate(true, 1);
    rest(DAY_MS);
    ASSERT_FALSE(testing::Test::HasFailure());
    check_archived();
    check_objects();
    check_chain(chains_.back());
    leave_archive();
    converge();
}

/* The usual faults leave little time for work between two leaps, so there are fewer of them. */
static post::PostOptions options_of(uint64_t seed)
{
    post::PostOptions o = post::swarm(seed);
    post::long_time(&o);
    o.ms = 200 * o.outages;
    o.wrong_clock_percent = seed % 3 == 0 ? 60 : 0;
    o.log_age_ms = seed % 4 < 2 ? 0 : DAY_MS;
    o.log_entries_max = 100000;
    o.accounts = o.devices = 1;
    o.pause_ms = 600;
    o.handoffs = o.cross_copies = true;
    o.backup_per_min = o.move_per_min = o.jump_per_min = 0;
    o.delay_ms = o.commit_ms = o.call_delay_ms = 2;
    o.skew_ms /= 40;
    o.crash_per_min /= 2;
    o.partition_per_min /= 4;
    o.call_loss_percent = std::min(o.call_loss_percent, 1);
    return o;
}

std::map<std::string, uint64_t> run(uint64_t seed)
{
    Outside outside;
    log_set_level(LOG_LEVEL_ERROR);
    outside.buckets.emplace_back(seed);
    outside.buckets[0].keeps_owner = seed % 5 < 2;
    if (seed % 2 == 0) {
        outside.buckets.emplace_back(~seed);
        outside.buckets[seed / 4 % 2].is_frail = true;
    }
    Site site(seed, options_of(seed), &outside);
    site.run_for_months(static_cast<CopyKind>(seed % COPY_KINDS));
    site.happened["crashes"] = site.counts.crashes;
    for (const Bucket &b : outside.buckets) {
        for (const auto &[what, n] : b.happened) {
            site.happened[what] += n;
        }
    }
    return site.happened;
}

} // namespace archiving
