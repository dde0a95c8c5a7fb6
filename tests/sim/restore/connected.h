/* A simulated cluster that `ctl` calls (storage/backup/backup_connection.h). Time passes, with its faults, while a call
 * waits. */
#pragma once

extern "C" {
#include "proto/schema/backup_read.pb-c.h"
#include "storage/backup/backup_transfer.h"
#include "storage/backup/take/backup_take.h"
}

#include "../mail/post.h"

namespace restoring
{

struct Saved;

class Connected : public virtual post::Post
{
  public:
    Connected(uint64_t seed, const post::PostOptions &o) : Post(seed, o), shards_told_(o.shards - 1)
    {
    }

    bool leaders_lack_logs = false; /* Backups must read most log entries from followers. */
    ~Connected() override;

  protected:
    /* One process of ctl. Once it has made its last call, every call is ERR_CLOSED. */
    struct Ctl {
        explicit Ctl(Connected *w, uint64_t calls = UINT64_MAX);
        struct backup_connection connection;
        Connected *world;
        uint64_t calls_left;
        std::shared_ptr<ProtobufCMessage> reply;
    };

    post::Answer ask(uint32_t shard, enum method m, const ProtobufCMessage *request, uint64_t account = 0,
                     const std::string &body = "");
    /* One run of `ctl backup`, whose clock shows ctl_ms. The logs must last until it ends. */
    struct backup_taken back_up(Saved *saved, bool incremental, uint64_t ctl_ms);
    /* Around each call of a Ctl. */
    virtual void calling()
    {
    }
    virtual void replied(Ctl *, uint32_t, enum method, const ProtobufCMessage *)
    {
    }
    /* False: the node is dead, or has no such replica. */
    static bool look(cluster::Node *n, uint32_t shard, const std::function<void(const struct store *)> &at);

    uint32_t shards_told_;                 /* the account shards that the cluster has, as far as ctl can know */
    bool delegates_ = false;               /* Nodes run the transfers, and some of them fail halfway. */
    std::set<uint32_t> unreachable_;       /* These shards run, but do not answer ctl. */
    std::map<uint32_t, uint64_t> trimmed_; /* By shard: ctl gets no log entry below this index. */

  private:
    /* delegated.cc */
    enum err delegate(Ctl *ctl, struct transfer *t, struct buf *why);
    std::string staging_of(uint64_t node);
    std::string staging_;

    static enum err connection_call(const struct backup_connection *l, struct shard_id shard, method_call call,
                                    struct buf *attach);
    post::Answer route(uint32_t shard, const method_call &call);
    post::Answer follower_ask(uint32_t shard, const Pb__ReadBackupFollowerLog *request);
    bool leader_lacks(uint32_t shard, uint64_t index);
    void serve_ctl(cluster::Node *n, const post::CallRef &c, const Reply &reply);
    post::Answer group_of(cluster::Node *n, uint32_t shard);
};

} // namespace restoring
