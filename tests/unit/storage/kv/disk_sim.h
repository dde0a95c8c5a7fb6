/* The disk below LMDB: this program's pwrite, writev, fdatasync and fsync stand in front of libc's. They can fail, and
 * they can keep a record from which every state is made that a power cut may leave behind. Only `fault` is
 * thread-safe. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <vector>

namespace disk
{

/* A WRITE lies in a cache until a SYNC of its file. NAMES: the folder is synced, with the names of files that nothing
 * was written to yet. BLOCKS: fallocate; never kept in `record`. */
enum class Kind { WRITE, SYNC, NAMES, BLOCKS };

struct Event {
    Kind kind;
    std::string file; /* what its name has behind the volume's: "", "-wal0", ... */
    uint64_t offset;
    std::string bytes; /* NAMES: each as in `file`, one a line */
    /* LMDB's meta pages: a write to them that fails leaves the outcome unknown. */
    bool is_meta() const
    {
        return kind == Kind::WRITE && file.empty() && offset < 2 * 4096;
    }
    bool is_log() const
    {
        return file.rfind("-wal", 0) == 0;
    }
};

/* A test may replace this function while the store's checkpoint thread looks it up. */
class FaultHook
{
  public:
    using Function = std::function<int(const Event &e, size_t *io_n)>;

    FaultHook &operator=(Function f);
    std::shared_ptr<const Function> get() const;

  private:
    mutable std::mutex lock;
    std::shared_ptr<const Function> function = std::make_shared<Function>();
};

/* Called before each event, when its bytes are not there yet. Returns 0, or the errno with which the event fails. May
 * shorten a write (*io_n). */
extern FaultHook fault;
/* What statvfs says of the file system: 4 KiB free, or 4 GiB. */
extern bool full;
/* Where events that succeed are kept, if anywhere. */
extern std::vector<Event> *record;

/* By file name as in Event. */
using Image = std::map<std::string, std::string>;

/* The disk's contents after the first `n` events: what is certainly there, and what may be there besides. */
class Platter
{
  public:
    void take(const Event &e);
    /* The power goes while `last` (or nothing) is under way: a random choice of the unsynced sectors has arrived,
     * `last` among them. share: how likely each one, 0 to 1. A file of which nothing has arrived is not there. */
    Image cut(const Event *last, double share, std::mt19937_64 &rng) const;

  private:
    Image synced;
    std::vector<Event> unsynced;
};

} // namespace disk
