/* The nodes' disks: when their rows get checksums, their scrubs, and with options.damage_per_min what they do wrong.
 * A node is damaged a few times, and then left alone until it has healed. At most a minority is damaged at a time. */
#pragma once

extern "C" {
#include "replication/raft/message.h"
#include "replication/volume_health.h"
}

#include "node.h"

namespace cluster
{

inline std::string text(struct slice s)
{
    return std::string(reinterpret_cast<const char *>(s.p), s.n);
}

std::string text_of(const std::string &key);
/* Of a copy's rows. */
void expect_sound_chunks(struct slice rows);

/* What a replica has told others binds it, also after it was rebuilt. */
class Promises
{
  public:
    void sent(const World &w, const struct repl_message &m);
    /* Its term may go back. What it has acknowledged still binds it. */
    void rolled_back(uint64_t node);

  private:
    using Position = std::pair<uint64_t, uint64_t>; /* term and index */
    struct Replica {
        uint64_t term = 0;
        uint64_t vote = 0;                         /* in that term */
        std::map<uint64_t, uint64_t> acknowledged; /* term of a leader -> highest index */
        std::map<uint64_t, uint64_t> told;         /* node -> term of the last message, without acknowledgements */
        std::map<uint64_t, Position> stood;        /* term -> where its log ended when it asked for votes */
    };
    void voted(const World &w, const struct repl_message &m, Replica *r);
    std::map<std::pair<uint64_t, uint32_t>, Replica> replicas_; /* by node and shard */
};

class Disks
{
  public:
    Disks(World *w, uint64_t seed);
    /* Every millisecond. */
    void tick();
    /* Before a node opens its store again, after it has, and before it closes its volume. */
    void starting(Node *n);
    void started(Node *n);
    void stopping(Node *n);
    void sent(const std::string &message);
    /* Whether all damage is healed. */
    bool rests(std::string *why);

  private:
    using Rows = std::map<std::string, std::string>;
    struct Disk {
        uint64_t checksums_at = 0;
        struct volume_health health = {}; /* as last counted */
        struct volume_scrub scrub = {};
        bool scrubbing = false;
        uint64_t scrub_at = 0;
        std::set<uint32_t> unscrubbed; /* shards without a clean scrub since the last damage */
        int hits_left = 0;
        std::vector<std::pair<Damage, std::string>> when_down; /* how, and the prefix of the rows */
        std::set<std::string> hit;                             /* keys */
        uint64_t lose_at = 0;                                  /* != 0: one write since `earlier` is lost then */
        std::string earlier_prefix;
        Rows earlier;
        Rows copy; /* of all rows, at an earlier start */
        bool is_rolled_back = false;
    };
    uint64_t below(uint64_t n);
    Disk &disk_of(const Node *n);
    void count(Node *n);
    void scrub(Node *n);
    bool has_healed(Node *n, std::string *why);
    bool equals_a_sound_one(Node *n, uint32_t shard);
    void look_at_damaged(Node *n);
    bool may_be_damaged(const Node *n) const;
    void choose();
    void roll_back(Node *n);
    void hit(Node *n);
    void spoil(Node *n, Damage how, const std::string &prefix);
    void flip_key(Node *n, const std::string &key, const std::string &value);
    void lose_body(Node *n, const std::string &prefix);
    void lose_write(Node *n);
    void write(Node *n, const char *what, const std::string &key, const std::string *value);

    World *world_;
    struct rng rng_;
    std::vector<Disk> disks_;
    Promises promises_;
};

} // namespace cluster
