/* A first site is saved into two chains of a bad bucket, and is lost. A standby site under faults follows the bucket as
 * it was after each run, and is promoted, by processes of ctl that are killed and that overlap. What is checked:
 *
 *     - no shard serves before the promotion, and none is loaded twice while logs lead on
 *     - the promoted site has the rows and bodies of an offline restore, and UIDs above those of an earlier promotion
 *     - it gets each message that a disk of the first site has, in a folder or in a handoff, and none twice
 *     - its first backup copies no account shard, and restores to the promoted site's rows in every way */
extern "C" {
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/message/message.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/backup/backup_verify.h"
#include "storage/backup/failover/follow.h"
#include "storage/backup/failover/followed.h"
#include "storage/backup/failover/join.h"
#include "storage/backup/failover/late.h"
#include "storage/backup/failover/promote.h"
#include "storage/backup/failover/promotions.h"
#include "storage/check/check.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"
}

#include "../storage/wire.h"
#include "offline.h"
#include "rolling.h"

namespace restoring
{

namespace
{

constexpr uint64_t FAILOVER_CALLS_MAX = 50; /* of a ctl that is killed */
constexpr uint64_t JOINED_CHAIN_S = 1800001000;
constexpr struct u128 FIRST_SITE = {{1}}, STANDBY_SITE = {{2}}, RIVAL_SITE = {{3}};

struct Remains {
    Saved saved;
    std::vector<Rows> buckets; /* after each run */
    Rows before_last_run;
    uint64_t lost_ms = 0; /* By the site's own clock. */
    std::vector<Rows> disks;
    bool has_gap = false;
    bool is_rolling = false;
    struct u128 cluster = FIRST_SITE;
};

Rows disk_of(struct kv *kv)
{
    struct kv_txn *t;
    struct kv_cursor *c;
    struct slice k, v;
    Rows rows;
    EXPECT_EQ(kv_begin(kv, false, &t), OK);
    EXPECT_EQ(kv_cursor_open(t, &c), OK);
    for (enum err e = kv_cursor_seek(c, slice_make("", 1), &k, &v); e == OK; e = kv_cursor_next(c, &k, &v)) {
        rows[std::string(k.p, k.p + k.n)] = std::string(v.p, v.p + v.n);
    }
    kv_cursor_close(c);
    kv_abort(t);
    return rows;
}

class FirstSite : public RollingSite
{
  public:
    FirstSite(uint64_t seed, const post::PostOptions &o) : Post(seed, o), RollingSite(seed, o)
    {
    }

    /* gap_shard: its log gets a gap before the last run, unless it is 0. */
    void live_rolling(Remains *out, const RollingFaults &faults, uint32_t gap_shard = 0)
    {
        out->saved.set.cluster = FIRST_SITE;
        chains_take(&out->saved, faults);
        for (size_t i = 0; i < moments.size(); i += i + 1 < moments.size() ? 1 + below(3) : 1) {
            out->buckets.push_back(moments[i].objects);
        }
        out->before_last_run = out->saved.bucket->objects;
        if (gap_shard != 0) {
            out->buckets = {out->before_last_run};
            gap_make(gap_shard);
        } else {
            step_ms(options.ms / 2);
        }
        EXPECT_EQ(rotate(false), OK);
        out->buckets.push_back(out->saved.bucket->objects);
        out->has_gap = happened["gaps"] > 0;
        out->is_rolling = true;
        site_lose(out);
    }

    void live(Remains *out, bool overlaps)
    {
        sim::BackupBucket *bucket = out->saved.bucket.get();
        delegates_ = false;
        begin();
        saved_ = &out->saved;
        saved_->set.cluster = FIRST_SITE;
        grows_at_ = now() + below(5 * options.ms);
        bucket->chain_begin();
        runs_take(out, 2);
        struct backup_objects other = bucket->at;
        bucket->chain_begin();
        take(false);
        if (overlaps) {
            const sim::Bucket::Faults faults = std::exchange(bucket->faults, sim::Bucket::NOISY);
            step_ms(2 * options.skew_ms);
            std::swap(other, bucket->at);
            runs_take(out, 1);
            bucket->at = other;
            bucket->faults = faults;
        }
        runs_take(out, 2);
        if (chance(30)) {
            bucket->crash();
        }
        runs_take(out, 1);
        out->has_gap = !overlaps || options.log_entries_max < 1000 || bucket->happened["uploads forgotten"] > 0 ||
                       bucket->happened["new chains"] > 2;
        site_lose(out);
    }

  private:
    void calling() override
    {
        slow_until_ != 0 ? Source::calling() : RollingSite::calling();
    }

    void site_lose(Remains *out)
    {
        step_ms(options.ms);
        handoff_await();
        for (const auto &n : nodes) {
            if (n->alive() && !kv_mem_crashed(n->disk)) {
                out->disks.push_back(disk_of(n->kv));
            }
        }
        out->lost_ms = node_wall_ms(true);
        saved_ = nullptr;
        end();
    }

    void runs_take(Remains *out, int n)
    {
        for (int i = 0; i < n; i++) {
            step_ms(below(options.ms / 2));
            take(true);
            out->buckets.push_back(out->saved.bucket->objects);
        }
    }

    void handoff_await()
    {
        for (int ms = 0, found = 0; ms < 5000 && found == 0; ms++) {
            step_ms(1);
            for (uint32_t shard = 1; shard < options.shards; shard++) {
                struct handoff_due due;
                look(nodes[0].get(), shard,
                     [&](const struct store *s) { found += handoff_due_find(s, 0, 0, &due) == OK; });
            }
        }
    }
};

std::string octets_of(const struct store *s, struct body_ref body)
{
    packed_mail::Buffer octets;
    EXPECT_EQ(content_body_read(s, body, 0, body.bytes, &octets.b), OK);
    return octets.str();
}

class StandbySite : public Target
{
  public:
    StandbySite(uint64_t seed, const post::PostOptions &o, Remains *first)
        : Post(seed, o), Target(seed, o), first_(first), bucket_(first->saved.bucket.get())
    {
        root_ = bucket_->at;
        root_.prefix[0] = '\0';
        is_loading = storage_check_is_loading;
        delegates_ = first->is_rolling;
    }

    /* The bucket is lost while the site downloads a shard, or soon after it has emptied the shard. */
    void promote_during_reload(bool is_in_download)
    {
        struct followed chains = {};
        struct promote_config cfg = {};
        packed_mail::Buffer why;
        chains.root = root_;
        begin();
        bucket_->objects = first_->buckets.front();
        EXPECT_EQ(pass(&chains, UINT64_MAX), OK) << why_;
        bucket_->objects = first_->buckets.back();
        on_reload_ = [&](Ctl *ctl) {
            if (is_in_download) {
                bucket_->down_from = 0;
            } else {
                ctl->calls_left = 2 + below(4); /* The second call empties the shard. */
            }
        };
        const enum err e = pass(&chains, UINT64_MAX);
        happened["reloads interrupted"] += e != OK;
        followed_fini(&chains);
        bucket_->down_from = 0;
        end();
        Ctl ctl(this);
        ASSERT_EQ(promote_stop_pass(&ctl.connection, &why.b), OK) << why.str();
        cfg.ranges = 1;
        cfg.as_is = true;
        struct backup_loaded loaded;
        EXPECT_EQ(promote_run(&ctl.connection, &cfg, &loaded, &why.b), OK) << why.str();
    }

    void follow()
    {
        struct followed chains = {};
        chains.root = root_;
        begin();
        for (const Rows &objects : first_->buckets) {
            bucket_->objects = objects;
            bucket_->faults = {5, 0, 0, 50};
            rival_ = [this] { rival_pass(); };
            (void)pass(&chains, below(FAILOVER_CALLS_MAX));
            rival_ = nullptr;
            bucket_->faults = sim::Bucket::NOISY;
            if (chance(70) || &objects == &first_->buckets.back()) {
                EXPECT_EQ(pass(&chains, UINT64_MAX), OK) << why_;
            }
        }
        followed_fini(&chains);
    }

    /* Returns the ranges that other sites may have used. */
    uint32_t promote(bool after_rival, const struct u128 &own = STANDBY_SITE)
    {
        struct promote_config cfg = {};
        packed_mail::Buffer why;
        uint32_t used = 1;
        if (after_rival) {
            EXPECT_EQ(promotions_add(&root_, &RIVAL_SITE, &FIRST_SITE, &used, &why.b), OK) << why.str();
        }
        EXPECT_EQ(promotions_add(&root_, &own, &first_->cluster, &cfg.ranges, &why.b), OK) << why.str();
        (void)promotion(cfg, 2 + below(FAILOVER_CALLS_MAX));
        rival_ = [&] { chance(50) ? rival_pass() : (void)promotion(cfg, below(FAILOVER_CALLS_MAX)); };
        (void)promotion(cfg, below(2 * FAILOVER_CALLS_MAX));
        rival_ = nullptr;
        EXPECT_EQ(promotion(cfg, UINT64_MAX), OK) << why_;
        end();
        return used;
    }

    /* Returns how many messages were new. */
    uint64_t late_mail(const Rows &disk)
    {
        const Memory store(disk);
        const uint64_t before = happened["late messages"];
        Ctl ctl(this);
        struct late_config cfg = {};
        struct late_found found = {};
        packed_mail::Buffer why;
        cfg.stores = &store.kv;
        cfg.n_stores = 1;
        cfg.cluster = FIRST_SITE;
        cfg.ctx = this;
        cfg.take = [](void *me, struct late_item *item) { return static_cast<StandbySite *>(me)->item_send(item); };
        EXPECT_EQ(late_find(&ctl.connection, &cfg, &found, &why.b), OK) << why.str();
        EXPECT_TRUE(disk_of(store.kv) == disk) << "the old disk has been changed";
        end();
        return happened["late messages"] - before;
    }

    /* Adds a manifest to the promoted site's own chain. The first copies only the directory and the shards without
     * logs. */
    void back_up_promoted(const struct u128 &own, uint64_t chain_s, bool incremental)
    {
        Ctl ctl(this);
        struct backup_set set = {};
        struct encrypted_run run = {};
        struct backup_take_config take = {};
        struct backup_taken taken = {};
        uint64_t gaps = 0; /* A full disk may trim a log. */
        packed_mail::Buffer why;
        Pb__OpClusterSet cluster = PB__OP_CLUSTER_SET__INIT;
        cluster.level = level();
        cluster.replicas = 3;
        EXPECT_EQ(ask(0, METHOD_CLUSTER_SET, &cluster.base).status, OK); /* A restore reads the level there. */
        backup_chain_prefix(chain_s, &bucket_->at);
        set.cluster = own;
        set.shards = shards_told_;
        set.objects = bucket_->at;
        take.set = run.set = &set;
        take.dir = "bucket";
        take.level = level();
        take.wall_ms = nodes[0]->clock.wall_ms;
        take.incremental = run.incremental = incremental;
        run.is_rolling = true;
        take.ctx = &gaps;
        take.new_full = [](void *ctx, struct shard_id, const char *) { ++*static_cast<uint64_t *>(ctx); };
        const auto write = [&] {
            const struct increment_config cfg = {&take, nullptr, UINT64_MAX};
            struct increment_lag lag;
            TRY(encrypted_run_begin(&run, take.wall_ms, bucket_->names(), &why.b));
            if (incremental) {
                TRY(increment_take(&ctl.connection, &cfg, &taken, &lag, &why.b));
            } else {
                set.cluster = FIRST_SITE; /* A cluster with the promoted site's rows and another id must not join. */
                EXPECT_EQ(join_prepare(&ctl.connection, &run, &why.b), ERR_NOTFOUND);
                set.cluster = own;
                TRY(join_prepare(&ctl.connection, &run, &why.b));
                TRY(increment_take_first(&ctl.connection, &take, &nodes[0]->clock.base, bucket_->names(), &taken,
                                         &why.b));
            }
            return encrypted_run_commit(&run, &why.b);
        };
        EXPECT_EQ(write(), OK) << why.str();
        backup_set_fini(&set);
        end();
        if (!incremental) {
            EXPECT_GE(gaps, trimmed_gaps_);
            EXPECT_EQ(taken.full_backups, 1 + gaps + shards_told_ - followed_shards_);
        }
    }

    void wait_until(uint64_t wall_ms)
    {
        step_ms(u64_minus(wall_ms, nodes[0]->clock.wall_ms));
    }

    void log_trim(uint32_t shard)
    {
        trimmed_[shard] = volume_applied(leader_of(shard)->volume, {shard}) + 1;
        trimmed_gaps_++;
    }

  private:
    /* As storage/node/writer/restores.c does once the site is promoted. */
    void opened(cluster::Node *n, uint32_t shard, const uint8_t *prefix) override
    {
        Target::opened(n, shard, prefix);
        if (options.sole_until_backup) {
            volume_restoring(n->volume, VOLUME_RESTORE_CONTINUES);
        }
    }

    void calling() override
    {
        Target::calling();
        if (rival_ && chance(3)) {
            const auto rival = std::exchange(rival_, nullptr);
            rival();
            happened["runs of ctl that overlap"]++;
            rival_ = rival;
        }
    }

    enum err pass(struct followed *chains, uint64_t calls)
    {
        Ctl ctl(this, calls);
        struct follow_config cfg = {};
        packed_mail::Buffer why;
        TRY(followed_refresh(chains, first_->cluster, &why.b));
        cfg.load.set = &followed_target(chains)->set;
        cfg.load.dir = "";
        cfg.load.ctx = this;
        cfg.other = followed_other(chains);
        cfg.manifest = {followed_target(chains)->began_s, followed_target(chains)->loaded};
        cfg.reloads = [](void *ctx, struct shard_id shard) {
            StandbySite *me = static_cast<StandbySite *>(ctx);
            EXPECT_TRUE(me->first_->has_gap || !me->is_loaded_) << "shard " << shard.v << " is loaded again";
            me->happened["shards loaded again"]++;
            me->on_reload_(me->passing_);
        };
        passing_ = &ctl;
        const enum err e = follow_pass(&ctl.connection, &cfg, &why.b);
        is_loaded_ = is_loaded_ || e == OK;
        followed_shards_ = e == OK ? cfg.load.set->shards : followed_shards_;
        why_ = why.str();
        return e;
    }

    void rival_pass()
    {
        struct followed chains = {};
        chains.root = root_;
        (void)pass(&chains, below(FAILOVER_CALLS_MAX));
        followed_fini(&chains);
    }

    enum err promotion(const struct promote_config &cfg, uint64_t calls)
    {
        Ctl ctl(this, calls);
        struct backup_loaded loaded;
        packed_mail::Buffer why;
        const enum err e = promote_run(&ctl.connection, &cfg, &loaded, &why.b);
        EXPECT_EQ(loaded.totals.lost, 0u);
        why_ = why.str();
        return e;
    }

    /* Staging is ctl's part, so large messages stay out. */
    enum err item_send(struct late_item *item)
    {
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        Pb__OpLateMail op = item->op;
        struct msg_parser *parser;
        packed_mail::Buffer record;
        TRY(item->status);
        if (item->body.bytes > BODY_INLINE_MAX) {
            return OK;
        }
        const std::string octets = octets_of(item->store, item->body);
        TRY(msg_parser_new(&msg_limits_default, &parser));
        EXPECT_EQ(msg_parser_feed(parser, packed_mail::view(octets)), OK);
        EXPECT_EQ(msg_parser_finish(parser, &record.b), OK);
        msg_parser_free(parser);
        body.size = item->body.bytes;
        op.body = &body;
        op.record = {record.b.len, record.b.base};
        const post::Answer a = ask(item->shard.v, METHOD_LATE_MAIL, &op.base, op.account, octets);
        happened["late messages"] += a.meta.empty();
        return a.status;
    }

    Remains *first_;
    sim::BackupBucket *bucket_;
    struct backup_objects root_ = {};
    std::function<void()> rival_;
    std::function<void(Ctl *)> on_reload_ = [](Ctl *) {};
    Ctl *passing_ = nullptr;
    std::string why_;
    bool is_loaded_ = false;
    uint64_t trimmed_gaps_ = 0;
    uint32_t followed_shards_ = 0;
};

/* --- checks --- */

constexpr size_t HANDOFF_FIXED_BYTES = 32;

template <typename Row> Row row_of(const std::string &value)
{
    Row row = {};
    memcpy(&row, value.data(), std::min(value.size(), sizeof(row)));
    return row;
}

/* Without the rows that depend on the range, and the stopped queue of a restore. A promotion also marks the
 * recipients of handoffs as inherited, so only the fixed part of those rows is kept. */
Rows rangeless_state_of(uint32_t shard, const struct store *s)
{
    const std::string ranged = {ACCOUNT_ROW, ACCOUNT_MAILBOXES, ACCOUNT_SUMMARIES, ACCOUNT_FAILOVER};
    Rows rows;
    for (const auto &[key, value] : state_of(shard, s)) {
        if (key != "dc" && key[0] != SHARD_HOLDS &&
            (account_in(key) == 0 || ranged.find(key[ACCOUNT_KEY_BYTES]) == std::string::npos)) {
            rows[key] = key[0] == SHARD_HANDOFFS ? value.substr(0, HANDOFF_FIXED_BYTES) : value;
        }
    }
    return rows;
}

/* The restore has skipped one range. */
void ranges_check(const struct store *restored, const struct store *promoted, uint32_t used)
{
    const Rows rows = rows_of(promoted, 'S');
    for (const auto &[key, value] : rows_of(restored, 'S')) {
        const auto saved = row_of<mailbox_row>(value);
        if (account_in(key) != 0 && key[ACCOUNT_KEY_BYTES] == ACCOUNT_MAILBOXES && saved.state == MAILBOX_LIVE &&
            lives_in(restored, account_in(key))) {
            const auto now = row_of<mailbox_row>(rows.at(key));
            ASSERT_EQ(now.uidvalidity, saved.uidvalidity);
            ASSERT_GE(now.uidnext, saved.uidnext + used * AHEAD_UIDS);
            ASSERT_GE(now.modseq, saved.modseq + used * AHEAD_MODSEQS);
        }
    }
}

/* By account and octets. */
struct Mail {
    using Name = std::pair<uint64_t, std::string>;
    std::map<Name, size_t> most; /* copies that any shard has, also of an account that has left it */
    std::set<Name> visible, waiting;

    void add(const struct store *s)
    {
        std::map<Name, size_t> copies;
        for (const auto &[key, value] : rows_of(s, 'S')) {
            const struct account_id a = {account_in(key)};
            struct email_row email;
            struct mailbox_row folder;
            if (a.v == 0 || key[ACCOUNT_KEY_BYTES] != ACCOUNT_MESSAGES ||
                email_get(s, a, row_of<message_row>(value).email, &email) != OK) {
                continue;
            }
            const Name name = {a.v, octets_of(s, email_body(&email))};
            most[name] = std::max(most[name], ++copies[name]);
            if (lives_in(s, a.v) && mailbox_get_live(s, a, get_be32(packed_mail::view(key).p + 10), &folder) == OK) {
                visible.insert(name);
            }
        }
        packed_mail::Buffer op;
        for (handoff_due due = {}; handoff_due_next(s->t, s->prefix, due.index, due.slot, &due, &op.b) == OK;) {
            const mail::Msg<Pb__OpDeliver> deliver(&pb__op_deliver__descriptor, op.str());
            for (size_t i = 0; i < deliver->n_recipients; i++) {
                waiting.insert({deliver->recipients[i]->account, octets_of(s, due.body)});
            }
            buf_reset(&op.b);
        }
    }
};

void late_mail_check(StandbySite *site, const Rows &disk, uint32_t shards)
{
    const Offline recovered(disk, shards);
    Mail old, before, after;
    for (const auto &[shard, s] : recovered.shards) {
        old.add(&s);
    }
    site->each_shard([&](uint32_t, const struct store *s) { before.add(s); });
    site->late_mail(disk);
    EXPECT_EQ(site->late_mail(disk), 0u) << "late mail has come twice";
    site->each_shard([&](uint32_t, const struct store *s) { after.add(s); });
    site->happened["late handoffs"] += old.waiting.size();
    site->happened["inherited handoffs"] += before.waiting.size();
    old.visible.merge(old.waiting);
    for (const Mail::Name &name : old.visible) {
        if (before.waiting.count(name) != 0) {
            ASSERT_EQ(after.most[name], before.most[name]) << "an inherited handoff has come as late mail too";
        } else if (before.most[name] == 0 && name.second.size() <= BODY_INLINE_MAX) {
            ASSERT_EQ(after.visible.count(name), 1u) << "account " << name.first << " lacks late mail";
            ASSERT_LE(after.most[name], std::max<size_t>(old.most[name], 1)) << "late mail is doubled";
        }
    }
}

void remains_follow(uint64_t seed, const post::PostOptions &o, Remains &first, Happened *happened)
{
    packed_mail::Buffer why;
    first.saved.bucket->faults = sim::Bucket::NOISY;
    ASSERT_EQ(first.saved.bucket->load(BACKUP_NOW, &first.saved.set, &why.b), OK) << why.str();
    const Offline offline(first.saved, BACKUP_NOW, true);
    /* With the first site's seed it would draw request ids that the accounts remember. */
    StandbySite site(~seed, target_options(seed, o.shards + (seed % 3 == 0)), &first);
    site.follow();
    ASSERT_FALSE(testing::Test::HasFailure());
    const uint32_t used = site.promote(seed % 2 == 1);
    ASSERT_FALSE(testing::Test::HasFailure());
    site.each_shard([&](uint32_t shard, const struct store *s) {
        SCOPED_TRACE("shard " + std::to_string(shard));
        if (offline.shards.count(shard) != 0) {
            must_be_equal(rangeless_state_of(shard, &offline.shards.at(shard)), rangeless_state_of(shard, s), "rows");
            must_be_equal(live_chunks_of(&offline.shards.at(shard)), live_chunks_of(s), "bodies");
            ranges_check(&offline.shards.at(shard), s, used);
        }
    });
    for (size_t i = 0; i < first.disks.size() && i < 2 && !testing::Test::HasFailure(); i++) {
        late_mail_check(&site, first.disks[i], o.shards - 1);
    }
    for (const auto &[what, n] : site.happened) {
        (*happened)[what] += n;
    }
}

/* A restore stops the queue, and counts the shards again. */
Rows unrestored_state_of(uint32_t shard, const struct store *s)
{
    Rows rows = state_of(shard, s);
    for (auto it = rows.begin(); it != rows.end();) {
        it = it->first == "dc" || it->first[0] == SHARD_HOLDS ? rows.erase(it) : std::next(it);
    }
    return rows;
}

void joined_rows_check(StandbySite *site, const Saved &saved, uint64_t until_ms, uint64_t accounts)
{
    const Offline offline(saved, until_ms, false);
    ASSERT_FALSE(testing::Test::HasFailure());
    site->each_shard([&](uint32_t shard, const struct store *s) {
        SCOPED_TRACE("shard " + std::to_string(shard));
        must_be_equal(unrestored_state_of(shard, &offline.shards.at(shard)), unrestored_state_of(shard, s), "rows");
        must_be_equal(live_chunks_of(&offline.shards.at(shard)), live_chunks_of(s), "bodies");
    });
    offline_check(saved, until_ms, accounts);
}

/* is_unchanged: the site has taken no mail since its promotion, so its earliest restorable time has all its rows. */
void joined_restore_check(StandbySite *site, Saved *saved, uint64_t accounts, bool is_unchanged)
{
    struct backup_verified verified = {};
    packed_mail::Buffer why;
    ASSERT_EQ(saved->bucket->load(BACKUP_NOW, &saved->set, &why.b), OK) << why.str();
    EXPECT_FALSE(backup_set_is_complete(&saved->set));
    EXPECT_EQ(backup_verify_from("", &saved->set, 0, &verified, &why.b), OK) << why.str();
    saved->modseqs.clear();
    joined_rows_check(site, *saved, BACKUP_NOW, accounts);
    const uint64_t earliest_ms = backup_set_before(&saved->set, backup_set_tip(&saved->set, {0}))->wall_ms;
    if (is_unchanged && backup_set_covers(&saved->set, earliest_ms)) {
        joined_rows_check(site, *saved, earliest_ms, accounts);
        site->happened["restores to a time"]++;
    }
}

post::PostOptions joining_options(post::PostOptions o)
{
    o.log_entries_max = 100000;
    o.sole_until_backup = true;
    o.skew_ms = 3000;
    return o;
}

/* A third site follows the promoted one across its promotion, and is promoted in turn. */
void third_site_check(uint64_t seed, const post::PostOptions &o, Remains &second, Happened *happened)
{
    second.cluster = STANDBY_SITE;
    second.buckets = {second.saved.bucket->objects};
    StandbySite site(seed + (1ull << 32), joining_options(target_options(seed + 1, second.saved.set.shards + 1)),
                     &second);
    site.follow();
    ASSERT_FALSE(testing::Test::HasFailure());
    site.promote(false, RIVAL_SITE);
    site.back_up_promoted(RIVAL_SITE, JOINED_CHAIN_S + 1, false);
    ASSERT_FALSE(testing::Test::HasFailure());
    joined_restore_check(&site, &second.saved, o.shards * o.accounts, false);
    (*happened)["chains across two promotions"]++;
}

} // namespace

void failover_run(uint64_t seed, Happened *happened)
{
    const post::PostOptions o = source_options(seed);
    Remains first;
    first.saved.bucket = std::make_unique<sim::BackupBucket>(seed);
    first.saved.bucket->faults = seed % 3 == 0 ? sim::Bucket::BAD : sim::Bucket::NOISY;
    log_set_level(LOG_LEVEL_ERROR);
    {
        FirstSite site(seed, o);
        site.live(&first, seed % 5 != 0);
        (*happened)["moves begun"] += site.happened["moves begun"];
        (*happened)["chains that logs lead into"] += !first.has_gap;
    }
    remains_follow(seed, o, first, happened);
}

static post::PostOptions rolling_remains_make(uint64_t seed, const RollingFaults &faults, uint32_t gap_shard,
                                              Remains *out, Happened *happened)
{
    post::PostOptions o = source_options(seed);
    o.log_entries_max = 100000;
    o.ms /= 2;
    out->saved.bucket = std::make_unique<sim::BackupBucket>(seed);
    log_set_level(LOG_LEVEL_ERROR);
    FirstSite site(seed, o);
    site.live_rolling(out, faults, gap_shard);
    (*happened)["moves begun"] += site.happened["moves begun"];
    (*happened)["chains that logs lead into"] += !out->has_gap;
    return o;
}

void rolling_failover_run(uint64_t seed, Happened *happened)
{
    Remains first;
    const post::PostOptions o = rolling_remains_make(seed, {true, seed % 2 == 0, 2}, 0, &first, happened);
    ASSERT_FALSE(testing::Test::HasFailure());
    remains_follow(seed, o, first, happened);
}

void joined_run(uint64_t seed, Happened *happened)
{
    Remains first;
    const post::PostOptions o = rolling_remains_make(seed, {false, false, 2}, 0, &first, happened);
    ASSERT_FALSE(testing::Test::HasFailure());
    const Rows last_bucket = first.buckets.back();
    first.buckets = {first.buckets[first.buckets.size() / 2], first.before_last_run};
    StandbySite site(~seed, joining_options(target_options(seed, o.shards + (seed % 3 == 0))), &first);
    site.follow();
    ASSERT_FALSE(testing::Test::HasFailure());
    first.saved.bucket->objects = last_bucket; /* The first site has ended one more run than this site has loaded. */
    site.wait_until(first.lost_ms);
    site.promote(false);
    if (seed % 4 == 3) {
        site.log_trim(1);
    }
    site.back_up_promoted(STANDBY_SITE, JOINED_CHAIN_S, false);
    ASSERT_FALSE(testing::Test::HasFailure());
    joined_restore_check(&site, &first.saved, o.shards * o.accounts, true);
    site.late_mail(first.disks.at(0));
    first.saved.has_late_mail = true;
    site.back_up_promoted(STANDBY_SITE, JOINED_CHAIN_S, true);
    ASSERT_FALSE(testing::Test::HasFailure());
    joined_restore_check(&site, &first.saved, o.shards * o.accounts, false);
    for (const auto &[what, n] : site.happened) {
        (*happened)[what] += n;
    }
    ASSERT_FALSE(testing::Test::HasFailure());
    seed % 2 == 0 ? running_check(seed + (1ull << 32), first.saved, BACKUP_NOW, 0, happened)
                  : third_site_check(seed, o, first, happened);
}

void bucket_loss_run(uint64_t seed, Happened *happened)
{
    Remains first;
    const post::PostOptions o = rolling_remains_make(seed, {false, false, 2}, 1, &first, happened);
    ASSERT_FALSE(testing::Test::HasFailure());
    StandbySite site(~seed, target_options(seed, o.shards), &first);
    site.promote_during_reload(seed % 2 == 0);
    for (const auto &[what, n] : site.happened) {
        (*happened)[what] += n;
    }
}

} // namespace restoring
