/* Backups of a cluster under load and faults, and their restores. Accounts move all the time, and a shard is added. A
 * full backup and increments are taken into real files, and restored to some time: offline, account by account, and
 * into a second cluster under faults, by processes of ctl that are killed and that overlap. What is checked:
 *
 *     - no run ends unsure, although some seeds have very short logs
 *     - each account lives in one shard, which its name leads to, with all changes that it had by that time
 *     - mail that is moved between two accounts all the time is there once
 *     - the second cluster has the rows and bodies of the offline restore
 *     - none of its shards serves while another is not ready
 *
 * A backup in a bucket has more increments, so that logs are merged, and its runs are repeated until one succeeds. */
#pragma once

extern "C" {
#include "storage/backup/restore/backup_load.h"
}

#include "../bucket.hh"
#include "connected.h"

namespace restoring
{

using Happened = std::map<std::string, uint64_t>;

/* One seed, from the first mail to the last comparison. */
void run(uint64_t seed, Happened *happened, bool in_bucket = false);

/* Takes backups while the leaders lack most log entries, and restores them into a data directory. */
void followers_run(uint64_t seed, Happened *happened);

/* Simulates one seed in which a standby site follows the backups and is promoted (failover.cc). */
void failover_run(uint64_t seed, Happened *happened);

/* Simulates one seed of rolling chains, and restores many of their states (rolling.cc). */
void rolling_run(uint64_t seed, Happened *happened);
/* As failover_run, with rolling chains. */
void rolling_failover_run(uint64_t seed, Happened *happened);
/* A promoted site continues the chain that it has followed, and is restored from it (failover.cc). */
void joined_run(uint64_t seed, Happened *happened);
/* The bucket is lost while a standby site reloads a shard, and the site is promoted (failover.cc). */
void bucket_loss_run(uint64_t seed, Happened *happened);

post::PostOptions source_options(uint64_t seed);
post::PostOptions target_options(uint64_t seed, uint32_t shards);

/* A backup in a directory of its own. */
struct Saved {
    Saved();
    ~Saved();
    Saved(const Saved &) = delete;
    Saved &operator=(const Saved &) = delete;

    std::string dir;
    std::unique_ptr<sim::BackupBucket> bucket; /* has the backup instead */
    struct backup_set set;
    uint64_t from_ms = 0, to_ms = 0; /* the times that it is meant to cover */
    bool has_late_mail = false;      /* Late mail doubles the messages that were moved between accounts. */
    /* By time and account: a MODSEQ that the account had when no clock showed that time yet. */
    std::map<uint64_t, std::map<uint64_t, uint64_t>> modseqs;
};

std::string address_of(uint64_t account);
/* Of the stores that a restore has made, by shard. While a shard lags, mail may be doubled. */
void partners_check(const std::map<uint32_t, struct store> &shards, bool lags);
/* Restores the backup into memory, and checks the accounts 1 to `accounts`. */
void offline_check(const Saved &saved, uint64_t until_ms, uint64_t accounts);

/* Restores the backup into a running cluster, and compares that with an offline restore. other_ms: as for
 * Target::restore. */
void running_check(uint64_t seed, const Saved &saved, uint64_t until_ms, uint64_t other_ms, Happened *happened);

class Source : public Connected
{
  public:
    Source(uint64_t seed, const post::PostOptions &o) : Post(seed, o), Connected(seed, o)
    {
        shards_told_ -= o.empty_shards;
        post.cross_copies = true;
    }
    ~Source() override
    {
        close();
    }
    void save(Saved *out);

  protected:
    void prepare() override;
    void clients() override;
    void calling() override;
    void opened(cluster::Node *n, uint32_t shard, const uint8_t *prefix) override;
    void logs_pin(uint64_t ms);
    void move_somebody();
    void note_modseqs();
    void take(bool incremental);
    void take_often();
    uint64_t node_wall_ms(bool latest) const;
    /* moved_mail.cc */
    void partners_make();
    void partners_move(size_t from);

    Saved *saved_ = nullptr;
    uint64_t grows_at_ = UINT64_MAX;
    uint64_t renews_at_ = UINT64_MAX;
    uint64_t slow_until_ = 0;
    std::set<uint64_t> pinning_; /* the nodes that have the file node.hold */
    post::Account partners_[2];
    uint64_t inbox_ = 0; /* of both */
    bool partners_busy_ = false;
};

class Target : public Connected
{
  public:
    Target(uint64_t seed, const post::PostOptions &o) : Post(seed, o), Connected(seed, o), phases_(o.shards)
    {
    }
    ~Target() override
    {
        close();
    }
    /* other_ms: a restore to that time is begun first, and thrown away; 0: none is. */
    void restore(const Saved &saved, uint64_t until_ms, uint64_t other_ms);
    /* When all replicas agree. */
    void each_shard(const std::function<void(uint32_t, const struct store *)> &look_at);

  protected:
    void clients() override;
    void calling() override;
    void replied(Ctl *ctl, uint32_t shard, enum method m, const ProtobufCMessage *reply) override;
    void check_end() override
    {
    }
    void regroup(cluster::Node *n, uint32_t shard);
    void probe(cluster::Node *n, uint32_t shard);
    enum err load(uint64_t calls);

    struct backup_load_config cfg_ = {};
    std::vector<uint32_t> phases_; /* the furthest that any ctl has heard of */
    bool to_be_dropped_ = false;   /* the restore that runs */
    bool may_overlap_ = false;
};

} // namespace restoring
