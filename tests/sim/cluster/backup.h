/* Backups of a simulated cluster's shards (backup.cc). A full backup comes by pulls from a node that believes it leads;
 * increments are entries of that node's log or of a later leader's. Both are restored by replication/offline/restore.h,
 * and the result is compared with a replica at the same entry. */
#pragma once

#include <memory>
#include <string>
#include <vector>

extern "C" {
#include "replication/volume.h"
}

namespace cluster
{

class World;
class Node;

class Backup
{
  public:
    explicit Backup(World *w) : world_(w)
    {
    }
    ~Backup();
    Backup(const Backup &) = delete;
    Backup &operator=(const Backup &) = delete;
    /* Every millisecond. */
    void tick();

  private:
    struct Pull;
    void begin();
    void pull();
    void took();
    void increment();
    bool entries(Node *n);
    void compare(Node *n);
    void drop();
    World *world_;
    Node *from_ = nullptr; /* NULL: no backup is under way */
    uint32_t shard_ = 0;
    uint64_t copy_ = 0;
    uint64_t next_at_ = 0;
    int increments_ = 0;               /* increments to be taken after the full backup */
    std::shared_ptr<Pull> pull_;       /* under way; also the volume's */
    std::vector<std::string> batches_; /* of the full backup */
    bool based_ = false;
    uint64_t full_index_ = 0, full_term_ = 0;
    std::string entries_;
    uint64_t index_ = 0, term_ = 0; /* the last that is saved */
};

} // namespace cluster
